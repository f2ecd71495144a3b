#!/bin/bash
# mounts - one tree over three raft groups: who writes below `sensors` does not wait for who writes below `orders`.
. "$(dirname "$(realpath "$0")")/../lib.sh"

tree () { ask 1,2,3 "$@"; }

say "Three nodes, one tree, and two more groups"
create 1 2 3
for id in 1 2 3; do node $id --members "$(members 1 2 3)"; done
until_true 20 tree put hello world || fail "the cluster does not serve"
until_true 20 tree cluster || fail "a node does not start"
tree group add 102 > /dev/null
tree group add 103 > /dev/null

say "sensors is to live in group 102, orders in group 103; nobody else has to know"
tree mount sensors 102
tree mount orders 103
tree put -p sensors.hall.t1 21.5
tree put orders.4711 paid
tree mounts
expect "read through the tree" "$(tree get sensors.hall.t1)" 21.5
expect "read from group 102" "$(tree --group 102 get sensors.hall.t1)" 21.5

say "It is still one tree to look at, and all its parts are of one moment"
tree tree 2> "$place/note"
cat "$place/note"
[ ! -s "$place/note" ] || fail "the groups were read one by one"

say "One transaction changes two groups, or neither"
tree txn 'put orders.4712 paid' 'put sensors.last 4712' > /dev/null
expect "read from group 102" "$(tree --group 102 get sensors.last)" 4712
tree txn 'put orders.4713 paid' 'rm sensors.missing' 2> /dev/null && fail "it was carried out"
tree get orders.4713 > /dev/null 2>&1 && fail "half of it was carried out"

say "sensors comes back to the first group, with its data"
tree unmount sensors 2> /dev/null && fail "it was not empty"
tree move-subtree sensors --to parent
expect "read from group 1" "$(tree --group 1 get sensors.hall.t1)" 21.5
expect "subtrees in other groups" "$(tree mounts)" "orders	103"
done_well
