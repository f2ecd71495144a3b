#!/bin/bash
# sqlite - a SQLite database on three nodes, while the leader is killed and a node is replaced.
# shellcheck source=demos/lib.sh
. "$(dirname "$(realpath "$0")")/../lib.sh"
dtsql=${DEMO_PROGRAMS:-$build/demos}/sqlite/dtsql
[ -x "$dtsql" ] || { echo "$dtsql is not there; install libsqlite3-dev, and build again" >&2; exit 2; }

# Each node reads SQL from one pipe, and answers into another.
node () {
    local id=$1
    shift
    [ -p "$place/$id.in" ] || mkfifo "$place/$id.in" "$place/$id.out"
    "$dtsql" --node-id "$id" --cluster-id 7 --data-dir "$place/$id" --members "$(members 1 2 3)" \
        --replicate "$(peer "$id")" --service "$(service "$id")" --election-time "$election_time" --heartbeat 50ms \
        --snapshot-after 1MiB --segment-size 1MiB "$@" <> "$place/$id.in" 1<> "$place/$id.out" 2> "$place/$id.log" &
    pids[$id]=$!
}
# at ID LINE: print the rows, or print the error and fail.
at () {
    local line
    echo "$2" > "$place/$1.in"
    while IFS= read -r -t 70 line; do
        [ "$line" != ok ] || return 0
        echo "$line"
        [[ $line != error:* ]] || return 1
    done < "$place/$1.out"
    fail "node $1 does not answer"
}
sql () { at "$1" "$2;"; }
balances () { sql "$1" "SELECT group_concat(name || '=' || balance, ' ') FROM accounts"; }
pay () { sql "$1" "UPDATE accounts SET balance = balance + $2 WHERE name = 'rent'; UPDATE accounts SET balance = balance - $2 WHERE name = 'cash'"; }

say "Three nodes, and SQL at any of them"
create 1 2 3
for id in 1 2 3; do node $id; done
sql 1 "CREATE TABLE accounts (name TEXT PRIMARY KEY, balance INTEGER CHECK (balance >= 0))"
sql 2 "INSERT INTO accounts VALUES ('cash', 100), ('rent', 0)"
pay 3 30
expect "at node 1" "$(balances 1)" "cash=70 rent=30"

say "A bad line changes nothing"
expect "paying too much" "$(pay 2 500)" "error: CHECK constraint failed: balance >= 0"
expect "a misspelt table" "$(sql 3 "DELETE FROM acounts")" "error: no such table: acounts"
expect "chance" "$(sql 1 "UPDATE accounts SET balance = abs(random())")" "error: random() is not deterministic"
expect "at node 3" "$(balances 3)" "cash=70 rent=30"

say "Enough rows for snapshots to replace the start of the log"
sql 1 "CREATE TABLE notes (text)"
for _ in $(seq 40); do sql 2 "INSERT INTO notes VALUES ('$(printf '%0100000d' 0)')"; done

say "The leader is killed"
old=$(leader 1,2,3)
other=$((old % 3 + 1))
third=$((other % 3 + 1))
crash "$old"
expect "at node $other" "$(balances $other)" "cash=70 rent=30"
pay $other 5

say "It comes back without loading its data again"
node "$old"
expect "at node $old" "$(balances "$old")" "cash=65 rent=35"
until_true 10 grep "resumes from its own files" "$place/$old.log" || fail "node $old has rebuilt its database"

say "Node 4 takes the place of node $third"
node 4 --join yes
at $other ".add $(members 4)"
at $other ".remove $third"
crash $third
expect "notes at node 4" "$(sql 4 "SELECT count(*) FROM notes")" 40
until_true 10 grep "snapshot installed" "$place/4.log" || fail "node 4 got no snapshot"
pay 4 5
expect "at node $old" "$(balances "$old")" "cash=60 rent=40"
done_well
