# lib.sh - what the demos share: nodes, dtctl, expectations. Sourced by bash scripts, not run.
# shellcheck shell=bash

[ -n "${BASH_VERSION-}" ] || exec bash "$0" "$@" # when a demo is run by sh
set -euo pipefail
root=$(dirname "$(dirname "$(realpath "${BASH_SOURCE[0]}")")")
build=$(realpath -m "${BUILD_DIR:-$root/build/release}")
dtd=$build/dtkv/dtd
dtctl_program=$build/dtkv/cli/dtctl
for program in "$dtd" "$dtctl_program"; do
    [ -x "$program" ] || { echo "$program is not there; run scripts/start once, or set BUILD_DIR" >&2; exit 2; }
done
PATH=$(dirname "$(realpath "$dtctl_program")"):$PATH # for what `sh -c` is to do; it may have blanks
place=$(mktemp -d "${TMPDIR:-/tmp}/dongting-demo-XXXXXX")
declare -A pids=()
# A leader resigns when one write to its disk takes this long, and dtctl then cannot tell whether its write was applied.
# A demo that allows for such elections may choose a shorter time.
election_time=1500ms
# Twenty ports below those that the kernel gives away, and that no other demo has now.
slot=$(($$ % 600))
until mkdir "${TMPDIR:-/tmp}/dongting-demo-ports-$slot" 2> /dev/null; do slot=$(((slot + 1) % 600)); done
base_port=$((20000 + slot * 20))

clean_up () {
    local pid
    exec 2> /dev/null # bash tells of every process that is killed
    [ -z "${writer:-}" ] || kill "$writer" 2> /dev/null || true
    for pid in "${pids[@]}"; do
        kill -CONT "$pid" 2> /dev/null || true
        kill -KILL "$pid" 2> /dev/null || true
    done
    wait 2> /dev/null || true
    rm -rf "$place" "${TMPDIR:-/tmp}/dongting-demo-ports-$slot"
}
trap clean_up EXIT
trap 'exit 130' INT TERM

say () { printf '\n== %s\n' "$*"; }
fail () {
    printf '\nFAILED: %s\n' "$*" >&2
    tail -n 8 "$place"/*.log >&2
    exit 1
}
peer () { echo "tcp://127.0.0.1:$((base_port + 2 * $1))"; }
service () { echo "tcp://127.0.0.1:$((base_port + 2 * $1 + 1))"; }
# members ID...: the nodes as the setting wants them.
members () {
    local id text=
    for id in "$@"; do text+="$id=$(peer "$id"),$(service "$id") "; done
    echo "${text% }"
}
# create ID...: prepare the initial members of a new cluster, once.
create () {
    local id
    for id in "$@"; do "$dtd" --create --data-dir "$place/$id" > /dev/null || fail "node $id is not prepared"; done
}
# node ID [setting...]: start a node, or start it again.
node () {
    local id=$1
    shift
    "$dtd" --node-id "$id" --cluster-id 7 --data-dir "$place/$id" --log-file "$place/$id.log" \
        --replicate "$(peer "$id")" --service "$(service "$id")" --election-time "$election_time" --heartbeat 50ms "$@" \
        < /dev/null > /dev/null 2>> "$place/$id.log" &
    pids[$id]=$!
}
# ask IDS arguments...: dtctl against these nodes (ids joined by commas), within TIMEOUT (15s).
ask () {
    local list=$1 id endpoints=
    shift
    for id in ${list//,/ }; do endpoints+=${endpoints:+,}$(service "$id"); done
    "$dtctl_program" --endpoint "$endpoints" --timeout "${TIMEOUT:-15s}" "$@"
}
# until_true SECONDS command...: try again until it succeeds.
until_true () {
    local deadline=$((SECONDS + $1))
    shift
    until "$@" > /dev/null 2>&1; do
        [ $SECONDS -lt $deadline ] || return 1
        sleep 0.1
    done
}
# leader IDS: the id of the node that leads; a machine out of breath may be electing one just now.
leader () {
    local id deadline=$((SECONDS + 15))
    until id=$(ask "$1" members -o json | sed -n 's/.*"id":\([0-9]*\),"role":"leader".*/\1/p'); [ -n "$id" ]; do
        [ $SECONDS -lt $deadline ] || return 1
        sleep 0.1
    done
    echo "$id"
}
crash () { kill -KILL "${pids[$1]}"; wait "${pids[$1]}" 2> /dev/null || true; }
# expect WHAT FOUND WANTED: compare.
expect () {
    [ "$2" = "$3" ] || fail "$1: found '$2', expected '$3'"
    echo "   $1: $2   (as expected)"
}
# write_on IDS: put keys one after the other in the background until write_end; acknowledged ones go
# to a file.
write_on () {
    : > "$place/acked"
    (
        number=0
        while [ ! -e "$place/write-end" ]; do
            if ask "$1" put "load.k$number" "v$number" -p > /dev/null 2>&1; then
                echo "$number" >> "$place/acked"
            fi
            number=$((number + 1))
        done
    ) &
    writer=$!
}
acked () { wc -l < "$place/acked"; }
# write_more COUNT: wait until that many more were acknowledged.
write_more () {
    local reach=$(($(acked) + $1)) deadline=$((SECONDS + 30))
    until [ "$(acked)" -ge "$reach" ]; do
        [ $SECONDS -lt $deadline ] || fail "writes do not go on"
        sleep 0.05
    done
}
# write_end IDS: stop, and check that every acknowledged key is there.
write_end () {
    touch "$place/write-end"
    wait "$writer" || true
    local missing
    missing=$(comm -23 <(sed 's/^/k/' "$place/acked" | sort) <(ask "$1" ls load | sort))
    [ -z "$missing" ] || fail "acknowledged and lost: $missing"
    echo "   $(acked) writes were acknowledged, every one of them is there"
}
done_well () { printf '\nAll of it as expected.\n'; }
