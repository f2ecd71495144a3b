#!/bin/bash
# election - candidates hand the lead over: one resigns, one is killed, and the cluster's leader too.
# shellcheck source=demos/lib.sh
. "$(dirname "$(realpath "$0")")/../lib.sh"
election_time=500ms # a failover must fit well into a candidate's lease
candidate=${DEMO_PROGRAMS:-$build/demos}/election/demo_election_candidate
all=$(service 1),$(service 2),$(service 3)

# stand NAME: start a candidate; its process is then in candidate_pid.
stand () {
    "$candidate" "$all" "$1" > "$place/$1.out" & candidate_pid=$!
    pids[$1]=$candidate_pid
}
# leads NAME: has it been told that it leads?
leads () { grep -q "leads" "$place/$1.out"; }
# leader_is NAME IDS: does the tree say so?
leader_is () { ask "$2" lock --list demo.leader | grep -q "^holds.* $1$"; }
token () { sed -n 's/^[a-z]* leads //p' "$place/$1.out" | tail -1; }

say "Three nodes, and three candidates"
create 1 2 3
for id in 1 2 3; do node $id --members "$(members 1 2 3)"; done
until_true 20 ask 1,2,3 mkdir demo -p || fail "the cluster does not serve"
stand ann; ann=$candidate_pid
until_true 10 leads ann || fail "ann does not lead"
stand bob; bob=$candidate_pid
until_true 10 sh -c "dtctl -e $all lock --list demo.leader | grep -q '^waits.* bob$'" || fail "bob does not wait"
stand cid
until_true 10 sh -c "dtctl -e $all lock --list demo.leader | grep -q '^waits.* cid$'" || fail "cid does not wait"
ask 1,2,3 lock --list demo.leader

say "ann resigns (SIGTERM): bob, who has waited longest, leads at once"
kill -TERM $ann
until_true 5 leads bob || fail "bob does not lead"
leader_is bob 1,2,3 || fail "the tree says otherwise"
leads cid && fail "cid leads too"
[ "$(token bob)" -gt "$(token ann)" ] || fail "tokens do not rise"

say "bob is killed (kill -9): cid leads once the lease is over"
begin=$(date +%s%N)
kill -KILL $bob
until_true 15 leads cid || fail "cid does not lead"
echo "   after $((($(date +%s%N) - begin) / 1000000)) ms, of a lease of 3000 ms"
[ "$(token cid)" -gt "$(token bob)" ] || fail "tokens do not rise"

old=$(leader 1,2,3)
say "Node $old, which leads the cluster, is killed: cid goes on leading"
crash "$old"
others=$(echo 1,2,3 | sed "s/$old,\?//; s/,$//")
until_true 15 leader_is cid "$others" || fail "cid does not lead any more"
sleep 4 # longer than the lease
leader_is cid "$others" || fail "cid does not lead any more"
expect "times cid lost the lead" "$(grep -c lost "$place/cid.out" || true)" 0

say "A script stands too, by dtctl elect, and leads once cid resigns"
# shellcheck disable=SC2016
"$dtctl_program" -e "$all" elect demo.leader --value dan --lease 3s -- sh -c 'echo "dan leads $DONGTING_LOCK_TOKEN"; exec sleep 60' \
    > "$place/dan.out" & pids[dan]=$!
until_true 10 sh -c "dtctl -e $all lock --list demo.leader | grep -q '^waits.* dan$'" || fail "dan does not wait"
kill -TERM "${pids[cid]}"
until_true 10 leads dan || fail "dan does not lead"
leader_is dan "$others" || fail "the tree says otherwise"
[ "$(token dan)" -gt "$(token cid)" ] || fail "tokens do not rise"
done_well
