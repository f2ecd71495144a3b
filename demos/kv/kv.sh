#!/bin/bash
# kv TOPIC...: what the store does with keys, by dtctl and then by a C program; all topics without a name.
. "$(dirname "$(realpath "$0")")/../lib.sh"

exec 3>&1
# dt arguments...: shown, then done. code N arguments...: the same, expected to end with this exit code.
dt () {
    local word shown=
    for word in "$@"; do
        [[ $word != *" "* ]] || word="'$word'"
        shown+=" $word"
    done
    echo "   \$ dtctl$shown" >&3
    ask 1 "$@"
}
code () {
    local wanted=$1 found=0
    shift
    dt "$@" 2>&1 || found=$?
    expect "exit code" $found "$wanted"
}

basic () {
    dt put -p shop.db.host db1
    dt put shop.db.port 5432
    expect "the value" "$(dt get shop.db.host)" db1
    dt tree shop
    code 4 rm shop
    dt rm -ry shop
}
batch () {
    printf 'put shop.a 1\nput shop.b "two words"\nget shop.b\n' | dt batch -p -
    printf 'put shop.c 3\nput nowhere.d 4\n' > "$place/changes"
    code 3 batch --atomic "$place/changes"
    code 3 get shop.c
}
transaction () {
    dt put -p shop.stock 7
    dt cas shop.stock --value 7 6
    code 4 cas shop.stock --value 7 6
    dt txn 'if value shop.stock 6' 'then put shop.stock 5' 'put shop.sold 1' 'else get shop.stock'
    code 10 txn 'if value shop.stock 6' 'then put shop.stock 5' 'else get shop.stock'
}
temporary () {
    dt put -p --ttl 3s shop.visitor ann
    dt ttl shop.visitor 60s
    dt mkdir --ttl 3s shop.cart
    dt put shop.cart.item book
    until_true 10 sh -c "! dtctl -e $(service 1) get shop.cart.item" || fail "the cart stays"
    expect "the visitor, who was renewed" "$(dt get shop.visitor)" ann
}

watch () {
    dt put -p shop.open yes
    ask 1 watch shop --initial --count 2 --wait 20s > "$place/seen" & local watcher=$!
    until_true 10 grep -q shop.open "$place/seen" || fail "the state does not come"
    dt put shop.open no
    dt rm shop.open
    wait $watcher
    sed 's/^/      /' "$place/seen"
    expect "put, put again, removed" "$(grep -c 'shop.open' "$place/seen")" 3
}

[ $# -gt 0 ] || set -- basic batch transaction temporary watch
node 1
until_true 20 ask 1 ls || fail "the node does not serve"
for topic in "$@"; do
    say "$topic, by dtctl"
    $topic
    say "$topic, in C (demos/kv/$topic.c)"
    "${DEMO_PROGRAMS:-$build/demos}/kv/demo_kv_$topic" "$(service 1)" || fail "$topic"
done
done_well
