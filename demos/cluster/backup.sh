#!/bin/bash
# backup - one cluster lives through each row of the table at the top of docs/operate/BACKUP.md.
# shellcheck source=demos/lib.sh
. "$(dirname "$(realpath "$0")")/../lib.sh"

# at: the places of the nodes that are asked. Node N listens at place N, until it moves.
at=1,2,3
# show arguments...: print a dtctl command, and run it.
show () {
    echo "   \$ dtctl ${*//$place\//}"
    TIMEOUT=30s ask $at "$@" 2>&1 | sed -u 's/^/     /' || fail "dtctl $* has failed"
}
healthy () { until_true 60 ask $at cluster || fail "the cluster is not healthy: $(ask $at cluster 2>&1)"; }
index_of_a_write () { ask $at put -o json last "$1" | sed -n 's/.*"index":\([0-9]*\).*/\1/p'; }
# restore ID CLUSTER MEMBERS SOURCE [flag...]: make the data directory of a node of a new cluster, and start the node.
restore () {
    echo "   \$ dtd --restore ${*:4} --node-id $1 ..."
    "$dtd" --restore "$place/$4" "${@:5}" --node-id "$1" --cluster-id "$2" --data-dir "$place/$1" --members "$3" \
        --replicate "$(peer "$1")" --service "$(service "$1")" 2>> "$place/$1.log" || fail "node $1 is not restored"
    node "$1" --cluster-id "$2" --members "$3"
}
# check_data LAST: the cluster has the keys, the topic and this last word.
check_data () {
    until_true 30 ask $at get last || fail "the cluster does not serve"
    expect "the host, the messages and the last word" \
        "$(ask $at get app.db.host) $(ask $at read jobs.resize | paste -sd,) $(ask $at get last)" "db1 a.png,b.png,c.png $1"
}
lose () {
    crash "$1"
    rm -rf "${place:?}/$1"
}

say "Three nodes. A backup is taken while somebody writes"
create 1 2 3
for id in 1 2 3; do node $id --members "$(members 1 2 3)"; done
until_true 20 ask $at put -p app.db.host db1 || fail "the cluster does not serve"
ask $at put last monday > /dev/null
ask $at topic add jobs.resize > /dev/null
printf '%s.png\n' a b c | ask $at publish jobs.resize > /dev/null
write_on $at
write_more 5
show backup save "$place/monday"
write_more 5
write_end $at

say "Keys and a topic are removed by mistake"
ask $at rm -r app.db --yes > /dev/null
ask $at topic rm jobs.resize --yes > /dev/null
show backup restore "$place/monday" app.db
show backup restore "$place/monday" jobs.resize
check_data monday

say "All nodes come back at new addresses, and only their settings are corrected"
healthy
for id in 1 2 3; do crash $id; done
moved="1=$(peer 5),$(service 5) 2=$(peer 6),$(service 6) 3=$(peer 7),$(service 7)"
for id in 1 2 3; do node $id --replicate "$(peer $((id + 4)))" --service "$(service $((id + 4)))" --members "$moved"; done
at=5,6,7
healthy
check_data monday

say "Node 3 is lost, and node 4 replaces it"
lose 3
node 4 --seed "$(peer 5)"
at=5,6
show node replace 3 4

say "Nodes 1 and 2 are lost too, so node 4 has no quorum"
before=$(index_of_a_write tuesday)
at=4
# Two nodes are enough to acknowledge a write, so node 4 may get it later.
until_true 20 ask $at get last --consistency stale --min-index "$before" || fail "node 4 does not catch up"
lose 1
lose 2
if TIMEOUT=1s ask $at put last never 2> /dev/null; then fail "a minority took a write"; fi
until_true 20 ask $at group revive --all --dry-run || fail "the group does not count as lost"
show group revive --all --yes
until_true 20 ask $at get last || fail "the revived group does not serve"
after=$(index_of_a_write wednesday)
[ "$after" -gt "$before" ] || fail "an index came twice"
echo "   indexes went on from $before to $after"
check_data wednesday

say "No node can run any more, but the data directory of node 4 is left"
crash 4
mkdir "$place/survivors"
mv "$place/4" "$place/survivors/node-4"
restore 8 8 "$(members 8)" survivors
at=8
check_data wednesday
lose 8

say "That directory is damaged too: the last write in its log is overwritten"
log=$(grep -rlF wednesday "$place/survivors/node-4/groups/1/log")
printf 'a failing disk' | dd of="$log" bs=1 conv=notrunc status=none seek="$(grep -abo wednesday "$log" | sed 's/:.*//;q')"
restore 9 9 "$(members 9)" survivors/node-4 --salvage
grep -o 'LOST.*' "$place/9.log" | sed 's/^/     /'
at=9
until_true 30 ask $at get last || fail "the cluster does not serve"
expect "the host" "$(ask $at get app.db.host)" db1
lose 9

say "Everything is lost but the backup"
for id in 1 2 3; do restore $id 10 "$(members 1 2 3)" monday; done
at=1,2,3
check_data monday
done_well
