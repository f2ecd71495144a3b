#!/bin/bash
# scaling - grow a cluster from three nodes to six, split a group, and shrink again, while a client keeps writing.
# shellcheck source=demos/lib.sh
. "$(dirname "$(realpath "$0")")/../lib.sh"

mounted=(carts invoices orders reviews stock)
subtrees=("${mounted[@]}" logs.live)
archived=200000
nodes=1,2,3,4,5,6

# start ID: start one of the three initial members, or a node that joins them.
start () {
    if [ "$1" -le 3 ]; then node "$1" --members "$(members 1 2 3)"; else node "$1" --seed "$(peer 1)"; fi
}
# show arguments...: print a dtctl command, and run it.
show () {
    echo "   \$ dtctl $*"
    ask $nodes "$@" 2>&1 | sed -u 's/^/     /' || fail "dtctl $* has failed"
}
# field NAME arguments...: one field of each record that a dtctl command prints.
field () { ask $nodes "${@:2}" -o json | sed -n "s/.*\"$1\":\"\{0,1\}\([^\",}]*\).*/\1/p"; }
# healthy: wait until every group has all of its replicas.
healthy () { until_true 60 ask $nodes cluster || fail "the cluster is not healthy: $(ask $nodes cluster 2>&1)"; }

# Append the numbers 1, 2, 3 and so on to the subtrees in turn. The cluster chooses a new key each time that it applies
# a write, so a write that is applied twice leaves its number under two keys. dtctl has no session, so it cannot repeat
# a write whose node is killed before the reply, and exits with code 7.
write_numbers () {
    local number=0 subtree
    until [ -e "$place/write-end" ]; do
        number=$((number + 1))
        subtree=${subtrees[number % ${#subtrees[@]}]}
        if ask $nodes put --sequential "$subtree.entry-" $number > /dev/null 2>> "$place/writer.log"; then
            echo "$subtree $number" >> "$place/acked"
        elif [ $? = 7 ]; then
            echo "$subtree $number" >> "$place/unknown"
        else
            echo "$subtree $number" >> "$place/failed"
        fi
    done
}
# Print the subtree and the number of every stored entry.
read_numbers () {
    local subtree
    for subtree in "${subtrees[@]}"; do
        ask $nodes ls --values "$subtree" | sed "s/.*\t/$subtree /"
    done
}
# Print the mount points, and every key with its value, version and index.
contents () {
    local subtree
    ask $nodes mounts
    ask $nodes get shop
    ask $nodes ls --count-only logs.archive
    for subtree in "${subtrees[@]}"; do ask $nodes ls --long --values "$subtree"; done
}
still_writing () {
    write_more ${#subtrees[@]}
    echo "   The client is still writing to every group: $(acked) writes so far."
}
has_begun () { [ "$(field steps_done plan show "$1")" -gt 0 ]; }

say "Start three nodes, and give each of five subtrees a Raft group of its own. The subtree logs stays in group 1"
create 1 2 3
for id in 1 2 3; do start $id; done
until_true 30 ask $nodes put shop open || fail "the cluster does not serve"
healthy
group=100
for subtree in "${mounted[@]}"; do
    group=$((group + 1))
    ask $nodes group add $group > /dev/null
    ask $nodes mount "$subtree" $group > /dev/null
done
ask $nodes mkdir -p logs.live > /dev/null
show mounts
touch "$place/acked" "$place/unknown" "$place/failed"
write_numbers &
writer=$!
still_writing

say "Start three more nodes. Each needs only the address of one member"
for id in 4 5 6; do start $id; done
for id in 4 5 6; do show node add $id --empty; done
healthy
show node ls -o table

say "Spread the groups over all six nodes, and kill the node that runs this plan"
show catalog set moves-max 1
echo "   \$ dtctl balance --no-wait"
plan=$(field id balance --no-wait 2> /dev/null)
until_true 60 has_begun "$plan" || fail "plan $plan does not begin"
reconciler=$(field reconciler catalog show)
crash "$reconciler"
echo "   Node $reconciler was the reconciler, and has been killed."
has_successor () { [[ $(field reconciler catalog show) =~ ^[1-9]$ && ${BASH_REMATCH[0]} != "$reconciler" ]]; }
until_true 60 has_successor || fail "no node takes over"
echo "   Node $(field reconciler catalog show) has taken over."
show plan show "$plan"
expect "state of the plan" "$(field state plan show "$plan")" running
still_writing

say "Start node $reconciler again. The plan continues where it was"
start "$reconciler"
show catalog set moves-max default
show plan follow "$plan" --wait 1m
show node ls -o table
expect "nodes that have replicas" "$(field replicas node ls | grep -cvx 0)" 6
still_writing

say "The subtree logs outgrows group 1. Split it off, and kill the node that copies it"
# On a slow disk, so many writes can cost the leader its role. That stops the batch, which is safe to repeat.
archive () { seq -f 'put logs.archive.%.0f "an old line of the log"' $archived | ask $nodes batch -p -; }
until_true 60 archive || fail "the old lines cannot be written"
show move-subtree logs --to new --voters 4,5,6 --dry-run
mover=$(leader $nodes) || fail "group 1 has no leader"
echo "   \$ dtctl move-subtree logs --to new --voters 4,5,6 --no-wait"
plan=$(field id move-subtree logs --to new --voters 4,5,6 --no-wait 2> /dev/null)
until_true 60 has_begun "$plan" || fail "plan $plan does not begin"
crash "$mover"
echo "   Node $mover led group 1, and has been killed. The next leader starts the copy again."
show plan show "$plan"
show plan follow "$plan" --wait 2m
show mounts
target=$(field target plan show "$plan")
expect "archived keys in group $target" "$(ask $nodes --group "$target" ls --count-only logs.archive)" $archived
start "$mover"
healthy
still_writing

say "Drain node 1. It stays in the cluster, but no group needs it any more"
show node drain 1 --wait 1m
show node ls -o table
expect "replicas on node 1" "$(field replicas node ls | sed -n 1p)" 0
still_writing

say "Shrink to three nodes. None of the original nodes is left"
for id in 1 2 3; do
    show node remove $id --wait 1m
    crash $id
done
nodes=4,5,6
healthy
show node ls -o table
expect "nodes" "$(field id node ls | xargs)" "4 5 6"
expect "their replicas" "$(field replicas node ls | xargs)" "7 7 7"
still_writing

say "Stop the client, and read back what it wrote"
touch "$place/write-end"
wait "$writer"
writer=
read_numbers | sort > "$place/stored"
echo "   $(acked) writes were acknowledged, and $(wc -l < "$place/unknown") had an unknown outcome."
expect "writes that failed" "$(wc -l < "$place/failed")" 0
expect "writes that were lost" "$(sort "$place/acked" | comm -23 - "$place/stored" | wc -l)" 0
expect "entries that nobody wrote" "$(sort "$place/acked" "$place/unknown" | comm -13 - "$place/stored" | wc -l)" 0
expect "writes that were applied twice" "$(uniq -d "$place/stored" | wc -l)" 0

say "Back up the whole cluster, and then lose all of its nodes"
contents > "$place/before"
cd "$place"
show backup save backup
show backup verify backup
for id in 4 5 6; do crash $id; done

say "Restore the backup into a new cluster, and compare"
nodes=7,8,9
for id in 7 8 9; do
    "$dtd" --restore backup --node-id $id --cluster-id 8 --data-dir "$place/$id" --replicate "$(peer $id)" \
        --service "$(service $id)" --members "$(members 7 8 9)" 2>> "$place/$id.log" || fail "node $id is not restored"
    node $id --cluster-id 8 --members "$(members 7 8 9)"
done
healthy
show node ls -o table
contents > "$place/after"
diff "$place/before" "$place/after" || fail "the new cluster differs from the old one"
expect "entries in the new cluster, all with their old keys and values" "$(read_numbers | wc -l)" \
    "$(wc -l < "$place/stored")"
show put shop reopened
done_well
