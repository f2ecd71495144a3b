#!/bin/bash
# zeromq - a client with a plain REQ socket keeps working when its node, the leader, is killed.
# shellcheck source=demos/lib.sh
. "$(dirname "$(realpath "$0")")/../lib.sh"
here=$root/demos/zeromq
orders=300
case ${*:-python} in
python) client=("${PYTHON:-/usr/bin/python3}" -B "$here/client.py") ;;
ruby) client=(ruby "$here/client.rb") ;;
php) client=(php "$here/client.php") ;;
java) client=(java -cp /usr/share/java/zmq.jar:/usr/share/java/jeromq.jar:/usr/share/java/gson.jar "$here/Client.java") ;;
*) echo "usage: zeromq.sh [python | ruby | php | java]" >&2; exit 2 ;;
esac
simple () { echo "tcp://127.0.0.1:$((base_port + 10 + $1))"; }

say "Three nodes, and a client that orders, bills and ships $orders parcels"
create 1 2 3
for id in 1 2 3; do node $id --members "$(members 1 2 3)" --zmq-api "$(simple $id)"; done
old=$(leader 1,2,3) || fail "no leader is elected"
second=$((old % 3 + 1)) third=$(((old + 1) % 3 + 1))
mkfifo "$place/output"
NODES=$(simple "$old"),$(simple $second),$(simple $third) "${client[@]}" $orders > "$place/output" 2>&1 &
pids[0]=$!
while read -r line; do
    echo "$line" >> "$place/client.log"
    case $line in
    "shop/totals/shipped = 5")
        say "The client's node $old, which is the leader, is killed"
        crash "$old" 2> /dev/null
        kill -0 "${pids[0]}" || fail "the client had finished before the kill"
        ;;
    shop/totals/*) ;;
    *) echo "   $line" ;;
    esac
done < "$place/output"
wait "${pids[0]}" || fail "the client has failed; demos/README.md lists the packages that it needs"
unset 'pids[0]'

say "What the other nodes have"
for total in ordered billed shipped; do
    expect $total "$(ask $second,$third get shop.totals.$total)" $orders
    seen=$(sed -n "s|^shop/totals/$total = \([1-9]\)|\1|p" "$place/client.log")
    [ "$seen" = "$(seq $orders)" ] || fail "the watch has not shown each value of $total once and in order"
done
expect parcels "$(ask $second,$third ls shop.parcels | wc -l)" $orders
expect "the last parcel" "$(ask $second,$third get shop.parcels.$((orders - 1)))" order-$orders
echo "   the client's watch has shown each change once and in order"
done_well
