#!/bin/sh
# completions.sh DTCTL SHARE - write the completions for bash, fish and zsh below the directory SHARE.
set -eu
mkdir -p "$2/bash-completion/completions" "$2/zsh/vendor-completions" "$2/fish/vendor_completions.d"
"$1" completion bash > "$2/bash-completion/completions/dtctl"
"$1" completion fish > "$2/fish/vendor_completions.d/dtctl.fish"
# zsh loads the file as the function's body when it is first called.
(echo '#compdef dtctl'; "$1" completion zsh; echo '_dtctl "$@"') > "$2/zsh/vendor-completions/_dtctl"
