# lib.sh - what start, stop and test share. Sourced by bash scripts, not run.
# shellcheck shell=bash

unset CDPATH # with it, cd goes elsewhere and prints where

# Print a line of this script's own on stderr or stdout, with the script's name in front.
say () {
    printf '%s: %s\n' "${0##*/}" "$*"
}
complain () {
    printf '%s: %s\n' "${0##*/}" "$*" >&2
}
die () {
    complain "$@"
    exit 1
}

# show_progress: read lines "ACTIVITY DONE TOTAL", and say when an activity has finished another fifth.
show_progress () {
    local activity count total fifths
    local -A shown
    while read -r activity count total; do
        fifths=$((5 * count / total))
        if [ $fifths -gt "${shown[$activity]-0}" ]; then
            shown[$activity]=$fifths
            say "$activity, $((20 * fifths)) %"
        fi
    done
}

# is_running PID PROGRAM ARGUMENT...: the process is this program of ours, with one of these arguments. A pid
# file may outlive its process and the number may belong to somebody else by now.
is_running () {
    local pid=$1 name=$2 program
    [[ $pid =~ ^[1-9][0-9]*$ ]] || return 1
    program=$(readlink "/proc/$pid/exe" 2> /dev/null) || return 1
    program=${program% (deleted)}
    [ "${program##*/}" = "$name" ] || return 1
    shift 2
    tr '\0' '\n' < "/proc/$pid/cmdline" 2> /dev/null | grep -qxF -f <(printf '%s\n' "$@")
}

# is_node PID DATA: the process is a dtd that runs on this data folder.
is_node () {
    is_running "$1" dtd "$2" "--data-dir=$2"
}

# running_gateway FOLDER: print the pid of the gateway for etcd's API beside the node in a folder, if it runs.
running_gateway () {
    local pid
    read -r pid 2> /dev/null < "$1/dtetcd.pid" && is_running "$pid" dtetcd "$1/dtetcd.zpl" && echo "$pid"
}

# running_node PID_FILE DATA: print the pid of the node that the pid file names, if it runs.
running_node () {
    local pid
    [ -r "$1" ] || return 1
    read -r pid < "$1" || [ -n "$pid" ] || return 1
    is_node "$pid" "$2" || return 1
    printf '%s\n' "$pid"
}

# keep FILE: write standard input to a file, which is there whole or as it was before, whatever happens.
keep () {
    local draft=$1.$$.part
    if cat > "$draft" && sync "$draft" && mv -f "$draft" "$1"; then
        sync "$(dirname "$1")"
    else
        rm -f "$draft"
        die "cannot write $1"
    fi
}

# use_ccache: compile through ccache where it is installed.
use_ccache () {
    if command -v ccache > /dev/null; then
        export CMAKE_C_COMPILER_LAUNCHER=ccache CMAKE_CXX_COMPILER_LAUNCHER=ccache
        # Without this, ccache runs the preprocessor a second time for each file that is not in the cache.
        [ -n "${CCACHE_NODEPEND-}" ] || export CCACHE_DEPEND=1
        # Let checkouts in different directories share their results, so that a fresh clone compiles only what differs.
        export CCACHE_BASEDIR=${CCACHE_BASEDIR-${root:?}}
        [ -n "${CCACHE_HASHDIR-}" ] || export CCACHE_NOHASHDIR=1
        # The tests take the product's objects from scripts/start, whose flags differ only in this one (docs/design/build.md).
        export CCACHE_IGNOREOPTIONS=-Werror
    fi
}

# apart LOG COMMAND...: run a command in the background, in a session of its own, with its output in the
# log. Nothing that is open here stays open there: who reads a pipe to its end, or waits for a lock on a
# file, would have to wait for the command.
apart () {
    local log=$1 fd
    shift
    (
        for fd in "/proc/$BASHPID/fd/"*; do
            fd=${fd##*/}
            [ "$fd" -le 2 ] || [ "$fd" = 255 ] || eval "exec $fd>&-" # 255: the shell's own, closed by itself
        done
        exec setsid "$@"
    ) < /dev/null >> "$log" 2>&1 &
}

# conda_install NAME VERSION: install a package that needs no other from conda-forge into build/NAME-VERSION.
conda_install () {
    local place=$root/build/$1-$2
    if ! command -v micromamba > /dev/null; then
        complain "$1 is not installed; put $1 in PATH, or micromamba so that this script can install it"
        return 1
    fi
    complain "installing $1 $2 from conda-forge into ${place#"$root"/}"
    mkdir -p "$root/build"
    rm -rf "$place"
    if ! micromamba create -y -p "$place" -c conda-forge --no-deps "$1=$2" > "$place.log" 2>&1; then
        complain "micromamba could not install $1; its output is in ${place#"$root"/}.log"
        return 1
    fi
}

# conda_program NAME VERSION: print the path of such a program. Unless it is in PATH, install it.
conda_program () {
    local program=$root/build/$1-$2/bin/$1
    command -v "$1" || command -v "$program" || { conda_install "$1" "$2" && echo "$program"; }
}
