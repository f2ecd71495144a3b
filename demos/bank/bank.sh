#!/bin/bash
# bank - every transfer of a work queue counts once, while workers and leaders are killed and paused.
# shellcheck source=demos/lib.sh
. "$(dirname "$(realpath "$0")")/../lib.sh"
election_time=500ms
rounds=${1:-3}
[[ $# -le 1 && $rounds =~ ^[1-9][0-9]*$ ]] || { echo "usage: bank.sh [ROUNDS]" >&2; exit 2; }
bank=("${PYTHON:-/usr/bin/python3}" -B "$root/demos/bank/bank.py" "$(service 1),$(service 2),$(service 3)")

# start NAME ROLE: run a role of bank.py in the background.
start () {
    : > "$place/$1.log"
    "${bank[@]}" "$2" >> "$place/$1.log" 2>&1 &
    pids[$1]=$!
}
# booked IDS: how many transfers are booked.
booked () { ask "$1" get bank.booked; }
has_booked () { [ "$(booked "$1")" -ge "$2" ]; }
# book_more IDS: wait until ten more transfers are booked.
book_more () {
    local goal
    goal=$(($(booked "$1") + 10))
    until_true 40 has_booked "$1" $goal || fail "transfers are no longer booked"
    echo "   $goal transfers are booked"
}
is_paused () { grep -q '^State:.*stopped' "/proc/${pids[$1]}/status"; }
# pause TELLER: pause it while it holds a transfer, whose number is left in $held.
pause () {
    until_true 60 grep -q ready "$place/$1.log" || fail "$1 does not start"
    kill -USR1 "${pids[$1]}"
    until_true 60 is_paused "$1" || fail "$1 gets no transfer"
    held=$(sed -n 's/^pausing at //p' "$place/$1.log" | tail -n 1)
}
await_takeover () {
    until_true 60 ask 1,2,3 get "bank.bookings.$held" || fail "nobody books transfer $held"
    echo "   another teller has booked its transfer, number $held"
}
all_but () { seq 3 | grep -vx "$1" | paste -sd ,; }

say "Three nodes, a customer that orders transfers, and three tellers that compete to book them"
create 1 2 3
for id in 1 2 3; do node $id --members "$(members 1 2 3)"; done
"${bank[@]}" open || fail "cannot open the bank"
for part in books transfers receipts locks; do
    ask 1,2,3 move-subtree "bank.$part" --to new > /dev/null 2>&1 || fail "cannot move bank.$part"
done
ask 1,2,3 mounts
start customer order
for id in 1 2 3; do start teller$id book; done
book_more 1,2,3

for _ in $(seq "$rounds"); do
    say "Teller 1 is paused for longer than its lease"
    pause teller1
    await_takeover
    kill -CONT "${pids[teller1]}"
    until_true 60 grep -q "^transfer $held: NotHeld" "$place/teller1.log" || fail "teller 1 was not refused"
    echo "   teller 1 wakes up, and its transaction is refused"

    say "Teller 2 is killed while it holds a transfer"
    pause teller2
    crash teller2
    await_takeover
    start teller2 book

    say "The customer is killed, and starts again under the same name"
    crash customer
    start customer order
    until_true 60 grep -q continues "$place/customer.log" || fail "the customer does not start"
    echo "   it $(grep continues "$place/customer.log")"

    old=$(leader 1,2,3)
    say "The leader, node $old, is killed"
    crash "$old"
    book_more "$(all_but "$old")"
    node "$old" --members "$(members 1 2 3)"

    old=$(leader 1,2,3)
    say "The leader, node $old, is paused"
    kill -STOP "${pids[$old]}"
    book_more "$(all_but "$old")"
    kill -CONT "${pids[$old]}"
done

say "The audit"
kill -TERM "${pids[customer]}"
wait "${pids[customer]}" || fail "the customer could not order all transfers"
unset 'pids[customer]'
"${bank[@]}" audit || fail "the audit"
done_well
