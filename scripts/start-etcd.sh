# start-etcd.sh - the part of start that runs a gateway for etcd's API beside a node. Sourced by start.
# shellcheck shell=bash disable=SC2154

dtetcd=$build_dir/dtkv/etcd/dtetcd
near=${endpoint#tcp://} # this host, as it is reached from here
near=${near%:*}

# gateway FOLDER PORT ENDPOINTS: start one for the node in FOLDER, unless it runs, and wait until it answers.
gateway () {
    local place=$1 at=$2 nodes_by=$3 pid deadline settings=$1/dtetcd.zpl name=$host
    if pid=$(running_gateway "$place"); then
        say "a gateway for etcd's API is already running, process $pid"
        return
    fi
    [ -x "$dtetcd" ] || die "$(short "$dtetcd") was not built; the output of cmake names the library that is missing"
    check_port "$near" "$at" --etcd=
    [ "$near" = "$host" ] || name=$(uname -n) # clients go where it says it is
    keep "$settings" <<TEXT
#   The gateway for etcd's API in $place, written by scripts/start.
listen = "http://$host:$at"
endpoint = "$nodes_by"
advertise = "http://$name:$at"
${secret:+key = \"$DTCTL_KEY\"}
TEXT
    apart "$place/dtetcd.log" "$dtetcd" --config "$settings"
    pid=$!
    echo "$pid" > "$place/dtetcd.pid"
    deadline=$((SECONDS + wait_seconds))
    until (exec 3<> "/dev/tcp/$(tr -d '[]' <<< "$near")/$at") 2> /dev/null; do
        if ! kill -0 "$pid" 2> /dev/null || [ $SECONDS -ge $deadline ]; then
            complain "the gateway for etcd's API did not start"
            show_log "$place/dtetcd.log"
            exit 1
        fi
        sleep 0.1
    done
    say "etcd's API is served on http://$host:$at (process $pid)"
}

# shown COMMAND...: print a command and run it.
shown () {
    printf '  $ %s\n' "$*"
    "$@" | sed 's/^/    /'
}

# show_etcd PORT: in a new store, a key written and read as programs for etcd do. A node with
# members or a seed may have joined an older one.
show_etcd () {
    local at=$near:$1
    echo
    if [ "$is_new" = no ] || "$dtd" ${config:+--config "$config"} --print-config | grep -qE '^(members|seed) *= "[^"]'; then
        echo "  try etcd     etcdctl --endpoints $at get greeting"
    elif command -v etcdctl > /dev/null; then
        export ETCDCTL_API=3
        shown etcdctl --endpoints "$at" put greeting hello
        shown etcdctl --endpoints "$at" get greeting
    elif command -v curl > /dev/null; then # greeting and hello, in base64
        shown curl -sS "http://$at/v3/kv/put" -d '{"key":"Z3JlZXRpbmc=","value":"aGVsbG8="}'
        echo
        shown curl -sS "http://$at/v3/kv/range" -d '{"key":"Z3JlZXRpbmc="}'
        echo
    else
        say "install etcd-client or curl to try the gateway"
    fi
}
