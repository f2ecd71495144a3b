#!/bin/bash
# backup - a cluster is saved while others write; one that lost its majority goes on from what a node has.
. "$(dirname "$(realpath "$0")")/../lib.sh"

# restore ID BACKUP CLUSTER: make the data directory of a node of a new cluster of nodes 4, 5 and 6.
restore () {
    "$dtd" --restore "$2" --node-id "$1" --cluster-id "$3" --data-dir "$place/$1" --replicate "$(peer "$1")" \
        --service "$(service "$1")" --members "$(members 4 5 6)" 2>> "$place/$1.log" || fail "node $1 is not restored"
}

say "Three nodes; somebody writes, and a backup is taken meanwhile"
for id in 1 2 3; do node $id --members "$(members 1 2 3)"; done
until_true 20 ask 1,2,3 put greeting hello || fail "the cluster does not serve"
write_on 1,2,3
write_more 20
ask 1,2,3 snapshot save "$place/backup" | sed 's/^/   /'
write_more 20
write_end 1,2,3
last=$(ask 1,2,3 put -o json last word | sed -n 's/.*"index":\([0-9]*\).*/\1/p')
# Two nodes are enough to acknowledge a write, so node 3 may get it later.
until_true 20 ask 3 get last --consistency stale || fail "node 3 does not catch up"

say "Nodes 1 and 2 are lost for good: node 3 alone serves nothing"
crash 1
crash 2
rm -rf "${place:?}/1" "${place:?}/2"
if TIMEOUT=2s ask 3 put greeting again 2> /dev/null; then fail "a minority took a write"; fi
crash 3

say "Three new nodes, made of what node 3 has on its disk"
for id in 4 5 6; do
    restore $id "$place/3" 8
    node $id --cluster-id 8 --members "$(members 4 5 6)"
done
until_true 20 ask 4,5,6 get last || fail "the new cluster does not serve"
expect "what was written last" "$(ask 4,5,6 get last)" word
expect "keys that were acknowledged and are missing" \
    "$(comm -23 <(sed 's/^/k/' "$place/acked" | sort) <(ask 4,5,6 ls load | sort) | wc -l)" 0
index=$(ask 4,5,6 put -o json last again | sed -n 's/.*"index":\([0-9]*\).*/\1/p')
[ "$index" -gt "$last" ] || fail "an index came twice"
echo "   indexes went on from $last to $index: none comes twice"

say "And the backup that was taken in time would have done, too"
rm -rf "${place:?}/1"
"$dtd" --restore "$place/backup" --data-dir "$place/1" 2>&1 | sed 's/^.*restore: /   /'
done_well
