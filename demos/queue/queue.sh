#!/bin/bash
# queue - a state machine of an application: a message queue on three nodes, while the leader is killed.
# shellcheck source=demos/lib.sh
. "$(dirname "$(realpath "$0")")/../lib.sh"
queue=${DEMO_PROGRAMS:-$build/demos}/queue/dtqueue
DTQUEUE_ENDPOINT=$(service 1),$(service 2),$(service 3)
export DTQUEUE_ENDPOINT

# The nodes are dtqueue's own; what lib.sh does with them stays the same.
node () {
    local id=$1
    "$queue" serve --node-id "$id" --cluster-id 7 --data-dir "$place/$id" --members "$(members 1 2 3)" \
        --replicate "$(peer "$id")" --service "$(service "$id")" --election-time "$election_time" --heartbeat 50ms \
        --snapshot-after 1MiB --segment-size 1MiB < /dev/null > /dev/null 2>> "$place/$id.log" &
    pids[$id]=$!
}

say "Three nodes whose group keeps a queue"
create 1 2 3
for id in 1 2 3; do node $id; done
until_true 20 "$queue" create jobs || fail "the cluster does not serve"
"$queue" topics

say "20000 messages, and a consumer that follows them, while the leader is killed"
"$queue" follow jobs printer > "$place/followed" & follower=$!
pids[follower]=$follower
seq 1 10000 | "$queue" produce jobs || fail "produce"
old=$(leader 1,2,3)
(for from in $(seq 10001 100 19901); do seq "$from" $((from + 99)); sleep 0.01; done) | "$queue" produce jobs & producer=$!
crash "$old"
wait $producer || fail "produce while the leader was killed"
seq 1 20000 > "$place/expected"
until_true 20 cmp -s "$place/expected" "$place/followed" || fail "the follower has $(wc -l < "$place/followed") lines"
echo "   the follower has each message once, in order (as expected)"
"$queue" consume jobs > "$place/consumed"
cmp "$place/expected" "$place/consumed" || fail "another consumer sees something else"

say "The consumer stops, comes back, and goes on where it was"
# It prints messages first and then stores its position, which query 17 returns.
has_committed () {
    PYTHONPATH=$root/dtkv/client/python /usr/bin/python3 -B - "$DTQUEUE_ENDPOINT" << 'TEXT'
import struct, sys
import dongting
with dongting.connect(sys.argv[1]) as store:
    assert store.query(17, b"\x04jobs\x07printer") == (0, struct.pack("<Q", 20000))
TEXT
}
until_true 20 has_committed || fail "the consumer does not store its position"
kill $follower
wait $follower 2> /dev/null || true
unset "pids[follower]"
echo "one more" | "$queue" produce jobs
expect "the consumer" "$("$queue" consume jobs printer)" "one more"

say "The node comes back and has the same"
node "$old"
DTQUEUE_ENDPOINT=$(service "$old") until_true 20 "$queue" topics || fail "node $old does not come back"
expect "messages there" "$("$queue" -e "$(service "$old")" consume jobs | wc -l)" 20001

say "Any language can ask it"
expect "message 20000, in Python" "$(PYTHONPATH=$root/dtkv/client/python /usr/bin/python3 -B - "$(service "$old")" << 'TEXT'
import struct, sys
import dongting
with dongting.connect(sys.argv[1]) as store:
    number, answer = store.query(16, b"\x04jobs" + struct.pack("<QIB", 20000, 0, 0))
print(number, answer[36:].decode())
TEXT
)" "0 one more"

say "A topic keeps what it was told to keep"
"$queue" create short 0 10
seq 1 100 | "$queue" produce short
expect "the topic short" "$("$queue" consume short | tr '\n' ' ')" "91 92 93 94 95 96 97 98 99 100 "
expect "a topic that is not there" "$("$queue" consume nothing 2>&1 || true)" "dtqueue: consume nothing: no such topic: create it first"

say "The same nodes keep trees, too: a group has the state machine it is added with"
ask 1,2,3 group add 2 machine=tree
ask 1,2,3 --group 2 put greeting hello
expect "read from group 2" "$(ask 1,2,3 --group 2 get greeting)" hello
done_well
