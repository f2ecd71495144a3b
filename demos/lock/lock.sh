#!/bin/bash
# lock - processes increment a counter under a lock, in C and by dtctl, while the leader is killed.
. "$(dirname "$(realpath "$0")")/../lib.sh"
count=${DEMO_PROGRAMS:-$build/demos}/lock/demo_lock_count
all=$(service 1),$(service 2),$(service 3)

say "Three nodes"
create 1 2 3
for id in 1 2 3; do node $id --members "$(members 1 2 3)"; done
until_true 20 ask 1,2,3 mkdir demo -p || fail "the cluster does not serve"

say "Two C programs increment it 25 times each, and a script by dtctl lock 5 times"
"$count" "$all" 25 & one=$!
"$count" "$all" 25 & two=$!
for _ in 1 2 3 4 5; do
    TIMEOUT=15s ask 1,2,3 lock demo.lock --lease 15s -- bash -c "
        n=\$(dtctl -e $all -t 15s get demo.counter 2> /dev/null || echo 0)
        dtctl -e $all -t 15s put demo.counter \$((n + 1)) > /dev/null" || fail "dtctl lock"
done
wait $one || fail "the first program"
wait $two || fail "the second program"
expect "the counter" "$(ask 1,2,3 get demo.counter)" 55

say "The same while the leader is killed"
"$count" "$all" 25 & one=$!
"$count" "$all" 25 & two=$!
old=$(leader 1,2,3)
crash "$old"
wait $one || fail "the first program"
wait $two || fail "the second program"
others=$(echo 1,2,3 | sed "s/$old,\?//; s/,$//")
expect "the counter" "$(ask "$others" get demo.counter)" 105

say "A holder that is killed keeps the lock for its lease, then the next one has it"
"$dtctl_program" -e "$all" lock demo.lock --lease 4s -- sleep 60 & one=$!
until_true 10 ask "$others" lock --list demo.lock || fail "nobody holds it"
token=$(ask "$others" lock --list demo.lock -o json | sed -n 's/.*"token":\([0-9]*\).*/\1/p')
kill -KILL $one
# shellcheck disable=SC2016
newer=$(ask "$others" lock demo.lock -- sh -c 'echo $DONGTING_LOCK_TOKEN')
echo "   token $token, then $newer"
[ "$newer" -gt "$token" ] || fail "tokens do not rise"
done_well
