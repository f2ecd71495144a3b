#!/bin/bash
# multi_raft - groups 101 and 102 under load on three nodes, while group 103 comes, is used, and goes.
. "$(dirname "$(realpath "$0")")/../lib.sh"

# writer GROUP: put keys one after the other until the file `end` is there; the acknowledged ones go to a file.
writer () {
    local group=$1 number=0
    while [ ! -e "$place/end" ]; do
        if ask 1,2,3 --group "$group" put "load.k$number" "$group-$number" -p > /dev/null 2>&1; then
            echo "$number" >> "$place/acked-$group"
        fi
        number=$((number + 1))
    done
}
count () { wc -l < "$place/acked-$1"; }
# more COUNT GROUP...: wait until so many more were acknowledged in each.
more () {
    local wanted=$1 group reach deadline=$((SECONDS + 40))
    shift
    for group in "$@"; do
        reach=$(($(count "$group") + wanted))
        until [ "$(count "$group")" -ge $reach ]; do
            [ $SECONDS -lt $deadline ] || fail "writes to group $group do not go on"
            sleep 0.05
        done
    done
    echo "   acknowledged so far: $(for group in "$@"; do printf 'group %s: %s   ' "$group" "$(count "$group")"; done)"
}

say "Three nodes host groups 101 and 102; somebody writes to both"
create 1 2 3
for id in 1 2 3; do node $id --members "$(members 1 2 3)" --groups 101,102; done
until_true 20 ask 1,2,3 --group 102 put greeting hello || fail "the cluster does not serve"
until_true 20 ask 1,2,3 --group 101 put greeting hello || fail "the cluster does not serve"
until_true 20 ask 1,2,3 cluster || fail "a node does not start"
for group in 101 102; do
    : > "$place/acked-$group" # there before anybody counts its lines
    writer $group & pids[writer-$group]=$!
done
more 10 101 102

say "Group 103 comes to all three nodes, by one command"
ask 1,2,3 group add 103 --dry-run
ask 1,2,3 group add 103
ask 1,2,3 --group 103 put only.here 103 -p
expect "read from group 103" "$(ask 1,2,3 --group 103 get only.here)" 103
ask 1,2,3 --group 101 get only.here > /dev/null 2>&1 && fail "group 101 has the keys of group 103"
more 10 101 102

say "Node 1 is killed and comes back: it still has group 103"
crash 1
node 1 --members "$(members 1 2 3)" --groups 101,102
until_true 20 ask 1 --group 103 get only.here || fail "node 1 forgot group 103"
more 10 101 102

say "Group 103 goes again; its data is kept for the operator"
ask 1,2,3 group rm 103
[ -e "$place/2/groups/removed-103/hard_state" ] || fail "the data of group 103 is gone"
ask 1,2,3 --group 103 get only.here > /dev/null 2>&1 && fail "group 103 still answers"
ask 1,2,3 group add 103 > /dev/null 2>&1 && fail "a removed group came back"
more 10 101 102

say "All that was acknowledged in groups 101 and 102 is there"
touch "$place/end"
wait "${pids[writer-101]}" "${pids[writer-102]}"
unset "pids[writer-101]" "pids[writer-102]"
for group in 101 102; do
    missing=$(comm -23 <(sed 's/^/k/' "$place/acked-$group" | sort) <(ask 1,2,3 --group $group ls load | sort))
    [ -z "$missing" ] || fail "group $group: acknowledged and lost: $missing"
    echo "   group $group: $(count $group) writes"
done
ask 1,2,3 group ls
done_well
