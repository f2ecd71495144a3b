#!/bin/bash
# bank - every transfer of a topic counts once, while consumers and leaders are killed and paused.
# shellcheck source=demos/lib.sh
. "$(dirname "$(realpath "$0")")/../lib.sh"
rounds=${1:-3}
[[ $# -le 1 && $rounds =~ ^[1-9][0-9]*$ ]] || { echo "usage: bank.sh [ROUNDS]" >&2; exit 2; }
bank=("${PYTHON:-/usr/bin/python3}" -B "$root/demos/bank/bank.py" "$(service 1),$(service 2),$(service 3)")

# start NAME ROLE: run a role of bank.py in the background.
start () {
    "${bank[@]}" "$2" 2>> "$place/$1.log" &
    pids[$1]=$!
}
# booked IDS: the position of the consumer, which is an ordinary key.
booked () { ask "$1" get bank.transfers.tellers; }
has_booked () { [ "$(booked "$1")" -ge "$2" ]; }
# book_more IDS: wait until ten more transfers are booked.
book_more () {
    local goal
    goal=$(($(booked "$1") + 10))
    until_true 40 has_booked "$1" $goal || fail "transfers are no longer booked"
    echo "   $goal transfers are booked"
}
all_but () { seq 3 | grep -vx "$1" | paste -sd ,; }

say "Three nodes, a customer that orders transfers, and two tellers that compete to book them"
for id in 1 2 3; do node $id --members "$(members 1 2 3)"; done
"${bank[@]}" open || fail "cannot open the bank"
start customer order
start teller1 book
start teller2 book
book_more 1,2,3

for _ in $(seq "$rounds"); do
    say "Teller 1 is paused"
    kill -STOP "${pids[teller1]}"
    book_more 1,2,3

    say "Teller 2 is killed, and teller 1 wakes up at a transfer that is already booked"
    crash teller2
    kill -CONT "${pids[teller1]}"
    book_more 1,2,3
    start teller2 book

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
until_true 60 has_booked 1,2,3 "$(ask 1,2,3 get bank.ordered)" || fail "some transfers were not booked"
"${bank[@]}" audit || fail "the audit"
done_well
