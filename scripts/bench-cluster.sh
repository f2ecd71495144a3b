# bench-cluster.sh - the part of bench that only clusters have. Sourced by bench.
# shellcheck shell=bash disable=SC2154

# put_rate SECONDS: puts per second, 2000 in flight, over keys that are there.
put_rate () {
    "$bin/bench/dtbench" --endpoint "$endpoint" --key-count "$keys" --op put --no-preload --duration "$1" --warmup 1 \
        --timeout 30000 --json 2> /dev/null > "$work/result" || die "puts failed"
    python3 -c 'import json, sys; print (round (json.load (open (sys.argv[1]))["throughput"]))' "$work/result"
}
ask () { "$bin/cli/dtctl" --endpoint "$endpoint" --timeout 120s "$@"; }
percent () { echo "$((100 * $1 / $2))"; }

# caught_up NODE: is it less than 10 000 entries behind? Under load it always is some.
caught_up () {
    ask members | awk -v node="$1" '$1 == node && $3 == "pipeline" && $5 < 10000 { found = 1 } END { exit !found }'
}

follower () { ask members -o json | sed -n 's/.*"id":\([0-9]*\),"role":"voter".*/\1/p' | head -n 1; }

echo
fresh_nodes
"$bin/bench/dtbench" --endpoint "$endpoint" --preload "$keys" --key-count "$keys" --op get --duration 1 --warmup 0 > /dev/null 2>&1
until ask snapshot take > /dev/null 2>&1; do sleep 0.2; done # one may be under way
before=$(put_rate "$seconds")
stopped=$(follower)
kill -STOP "${running[stopped - 1]}"
without=$(put_rate "$seconds")
kill -CONT "${running[stopped - 1]}"
until caught_up "$stopped"; do sleep 0.1; done
again=$(put_rate "$seconds")
echo "puts with node $stopped stopped: $without/s, $(percent "$without" $(((before + again) / 2))) % of the healthy cluster's ($before/s before, $again/s after)"

# newcomer ID: a node with nothing on its disk, and how others reach it.
newcomer () {
    local peer=tcp://127.0.0.1:$((first_port + 2 * $1 + 1)) service=tcp://127.0.0.1:$((first_port + 2 * $1))
    reached=(--peer "$peer" --service "$service")
    "$bin/dtd" --data-dir "$work/node$1" --node-id "$1" --cluster-id 7 --join yes --members "${members% }" \
        --replicate "$peer" --service "$service" > "$work/log$1" 2>&1 &
    running+=($!)
}

# puts_until_caught_up NODE COMMAND...: puts per second from the command that brings an empty node in until it has caught up,
# and in how many ms it did.
puts_until_caught_up () {
    local node=$1 began rounds=0 sum=0
    shift
    rm -f "$work/caught-up"
    began=$(date +%s%N)
    {
        ask "$@" "${reached[@]}" > /dev/null 2>&1
        until caught_up "$node"; do sleep 0.1; done
        date +%s%N > "$work/caught-up"
    } &
    local watcher=$!
    while [ $rounds = 0 ] || [ ! -s "$work/caught-up" ]; do
        sum=$((sum + $(put_rate "$seconds")))
        rounds=$((rounds + 1))
    done
    wait "$watcher"
    echo "$((sum / rounds)) $((($(cat "$work/caught-up") - began) / 1000000))"
}

# A node dies, and one with nothing on its disk takes its place while writes go on.
until ask snapshot take > /dev/null 2>&1; do sleep 0.2; done # one may be under way
dead=$(follower)
before=$(put_rate "$seconds")
{ kill -9 "${running[dead - 1]}" && wait "${running[dead - 1]}"; } 2> /dev/null || true
unset "running[dead - 1]"
newcomer $((nodes + 1))
read -r during ms <<< "$(puts_until_caught_up $((nodes + 1)) member replace "$dead" $((nodes + 1)))"
echo "an empty node replaces a dead node and catches up with $keys keys in $ms ms while puts continue at $during/s," \
    "$(percent "$during" "$before") % of $before/s before"

# One more joins.
until ask snapshot take > /dev/null 2>&1; do sleep 0.2; done
newcomer $((nodes + 2))
before=$(put_rate "$seconds")
read -r during ms <<< "$(puts_until_caught_up $((nodes + 2)) member add $((nodes + 2)) --observer)"
after=$(put_rate "$seconds")
echo "an empty node joins and catches up with $keys keys in $ms ms while puts continue at $during/s," \
    "$(percent "$during" "$before") % of $before/s before, $(percent "$during" "$after") % of the $after/s of a cluster with one more node to write"
