#!/bin/bash
# transfer - leadership is handed from node to node; nobody waits for a time-out.
# shellcheck source=demos/lib.sh
. "$(dirname "$(realpath "$0")")/../lib.sh"
election_time=500ms

say "Three nodes; somebody writes"
create 1 2 3
for id in 1 2 3; do node $id --members "$(members 1 2 3)"; done
until_true 20 ask 1,2,3 put greeting hello || fail "the cluster does not serve"
write_on 1,2,3
write_more 10
# Where processes wait long for a processor, another election may come between.
hand_to () { ask 1,2,3 transfer-leader "$1" && [ "$(leader 1,2,3)" = "$1" ]; }
for target in 1 2 3 1; do
    say "Node $target is to lead"
    until_true 20 hand_to $target || fail "node $target does not lead"
    echo "   it does"
    begin=$(date +%s%N)
    write_more 1
    echo "   the next write was acknowledged $((($(date +%s%N) - begin) / 1000000)) ms later"
done
write_end 1,2,3
done_well
