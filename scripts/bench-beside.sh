# bench-beside.sh - the part of bench that compares two builds. Sourced by bench.
# shellcheck shell=bash disable=SC2154
# The speed of a machine drifts by more than two builds differ. So the nodes of both builds run at the same time, and
# take many short turns. Each build is measured with its own dtbench, because the client library counts too.

bins=("$beside/dtkv" "$bin")
endpoints=()
for side in 0 1; do
    bin=${bins[side]}
    place=$work/side$side
    mkdir "$place"
    choose_ports $((first_port + 100))
    work=$place start_nodes
    endpoints+=("$endpoint")
done

# rate SIDE ARGUMENTS...: the throughput of one turn.
rate () {
    local side=$1
    shift
    "${bins[side]}/bench/dtbench" --endpoint "${endpoints[side]}" --duration "$seconds" --warmup 0.3 --json "$@" \
        2> "$work/progress" > "$work/result" || { cat "$work/progress" >&2; die "dtbench $* failed"; }
    sed -n 's/.*"throughput": *\([0-9]*\).*/\1/p' "$work/result"
}

# median COLUMN: of the turns.
median () {
    sort -g -k "$1" "$work/turns" |
        awk -v column="$1" '{ all[NR] = $column } END { print (all[int ((NR + 1) / 2)] + all[int (NR / 2) + 1]) / 2 }'
}

# compare NAME ARGUMENTS...: a line of the table.
compare () {
    local name=$1 turn theirs ours
    shift
    : > "$work/turns"
    for ((turn = 0; turn < turns; turn++)); do
        theirs=$(rate 0 "$@")
        ours=$(rate 1 "$@")
        awk "BEGIN { print $theirs, $ours, $ours / $theirs }" >> "$work/turns"
    done
    LC_ALL=C printf '| %s | %.0f/s | %.0f/s | %.2f |\n' "$name" "$(median 1)" "$(median 2)" "$(median 3)"
}

echo "| work | $beside | $build_dir | median of the ratios |"
echo "|---|---|---|---|"
# A new log is slower, because it has no files to recycle until its first snapshots.
for side in 0 1; do
    [ "$warmup" = 0 ] || seconds=$warmup rate $side --op put > /dev/null
done
compare "put, 2000 in flight" --op put
if [ "$nodes" = 1 ]; then
    clients=(--op put --sync --clients 100 --threads 100)
    compare "put, 100 clients with a connection each" "${clients[@]}"
    for ((turn = 0; turn < turns; turn++)); do # dtbench 0.2.0 has no --shared
        rate 1 "${clients[@]}" --shared
    done > "$work/turns"
    LC_ALL=C printf '\nput, 100 clients that share a connection: %.0f/s with %s\n' "$(median 1)" "$build_dir"
fi
