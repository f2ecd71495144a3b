# start-cluster.sh - the part of start that runs several nodes on this machine. Sourced by start.
# shellcheck shell=bash disable=SC2154

# Node I has its clients on port + 10 (I - 1), and other nodes on the port below.
service_port () { echo $((port + 10 * ($1 - 1))); }
peer_port () { echo $((port + 10 * ($1 - 1) - 1)); }

if [ -n "$known_nodes" ] && { [ "$known_nodes" != "$nodes" ] || [ "$known_port" != "$port" ]; }; then
    complain "$(short "$data") holds a cluster of $known_nodes nodes whose first port is $known_port"
    die "start that cluster, or choose another directory with --data-dir"
fi
if [ "$port" -lt 2 ] || [ "$(service_port "$nodes")" -gt 65535 ]; then
    die "with --port $port, $nodes nodes need ports $(peer_port 1) to $(service_port "$nodes"); choose another --port"
fi
case $host in
0.0.0.0 | '*' | '[::]')
    die "the nodes of a cluster advertise their address to peers and clients, so --host must be an address of this machine, not $host" ;;
esac
if pid=$(running_node "$pid_file" "$node_data"); then
    complain "a single node runs on $(short "$node_data"), process $pid, and it is not part of a cluster"
    die "stop it first: $(short "$root/scripts/stop")$([ "$data" = "$PWD/data" ] || echo " --data-dir $(short "$data")")"
fi

pids=()
members=
endpoints=
for ((i = 1; i <= nodes; i++)); do
    members+="$i=tcp://$host:$(peer_port $i),tcp://$host:$(service_port $i) "
    endpoints+=${endpoints:+,}tcp://$host:$(service_port $i)
    if pid=$(running_node "$data/$i/dtd.pid" "$data/$i/node"); then
        pids[i]=$pid
    else
        check_port "$host" "$(peer_port $i)"
        check_port "$host" "$(service_port $i)"
    fi
done
keys "$data/cluster.key" "${pids[*]:-no}" "$endpoints"
if [ -z "$known_nodes" ]; then
    for ((i = 1; i <= nodes; i++)); do
        mkdir -p "$data/$i"
        "$dtd" --create --data-dir "$data/$i/node" > /dev/null 2>&1 || true # Its start will say why.
    done
    known_id=$((RANDOM * 32768 + RANDOM + 1))
    # The nodes' data is of this cluster id for ever: without the file they would start no more.
    keep "$cluster_file" <<< "$nodes $port $known_id"
fi

for ((i = 1; i <= nodes; i++)); do
    if [ -n "${pids[i]:-}" ]; then
        say "node $i runs already, process ${pids[i]}"
        continue
    fi
    place=$data/$i
    mkdir -p "$place"
    rm -f "$place/dtd.pid"
    keep "$place/dtd.zpl" <<TEXT
#   Node $i of the cluster in $data, written by scripts/start.
node-id = $i
cluster-id = $known_id
data-dir = "$place/node"
service = "tcp://$host:$(service_port $i)"
replicate = "tcp://$host:$(peer_port $i)"
members = "${members% }"
pid-file = "$place/dtd.pid"
log-file = "$place/dtd.log"
${secret:+cluster-key = \"$secret\"}
TEXT
    say "starting node $i, clients on port $(service_port $i), peers on port $(peer_port $i)"
    arguments=(--config "$place/dtd.zpl" --data-dir "$place/node")
    [ -z "$secret" ] || arguments+=(--initial-admin "$admin")
    offer console $(($(service_port $i) + 2))
    offer zmq-api $(($(service_port $i) + 3))
    apart "$place/dtd.log" "$dtd" "${arguments[@]}"
    pids[i]=$!
done

# The whole cluster serves when a quorum confirms a read and each node is well. Where rules refuse the key at hand,
# the nodes are asked by their own doors, and the one that leads takes the read. Sets `state`.
serves () {
    local code=0 i status answered=no
    for ((i = 1; i <= nodes; i++)); do
        [ -s "$data/$i/dtd.pid" ] || return 1 # A node answers before it writes this file.
    done
    answers "$dtctl" --endpoint "$endpoints" --timeout 2s get hello || code=$?
    if [ $code = 0 ]; then
        state=$("$dtctl" --endpoint "$endpoints" cluster 2> /dev/null) || code=$?
    fi
    [ $code = 5 ] || return $code
    state=
    for ((i = 1; i <= nodes; i++)); do
        status=$(by_door "$data/$i/node" status 2> /dev/null) || return 1
        grep -q '^ready  *true' <<< "$status" || return 1
        if grep -q '^role  *leader' <<< "$status"; then
            answers by_door "$data/$i/node" get hello && answered=yes
        fi
        state+="${state:+$'\n'}$i    is ready"
    done
    [ $answered = yes ]
}
deadline=$((SECONDS + wait_seconds))
until serves; do
    for ((i = 1; i <= nodes; i++)); do
        if ! kill -0 "${pids[i]}" 2> /dev/null; then
            complain "node $i ended"
            show_log "$data/$i/dtd.log"
            complain "the other nodes keep running; fix the error in the log and start again"
            exit 1
        fi
    done
    if [ $SECONDS -ge $deadline ]; then
        complain "some nodes are still not ready after $wait_seconds s; the logs are $(short "$data")/*/dtd.log"
        "$dtctl" --endpoint "$endpoints" cluster 2>&1 | sed 's/^/    /' >&2 || true
        exit 1
    fi
    sleep 0.1
done

say "$(wc -l <<< "$state") nodes serve:"
printf '%s\n' "$state" | sed 's/^/  /'
for ((i = 1; i <= nodes; i++)); do
    if ! grep -q "^$i " <<< "$state"; then
        say "node $i is running, but was removed from the cluster; to add it again:"
        echo "  $(short "$dtctl") member add $i --peer tcp://$host:$(peer_port $i) --service tcp://$host:$(service_port $i)"
    fi
done
note_rules "$endpoints" hello
if [ -n "$etcd_port" ]; then
    for ((i = 1; i <= nodes; i++)); do # each asks the node beside it first
        own=tcp://$host:$(service_port $i)
        gateway "$data/$i" $((etcd_port + 10 * (i - 1))) "$own,$(tr ',' '\n' <<< "$endpoints" | grep -vxF "$own" | paste -sd ,)"
    done
fi
echo
if [ -n "$secret" ]; then
    printf '  first        export DTCTL_KEY=%q    (your client key; the file also holds the addresses)\n' "$DTCTL_KEY"
else
    echo "  first        export DTCTL_ENDPOINT=$endpoints"
fi
echo "  talk to it   $(short "$dtctl") put greeting hello    (any node's address is enough)"
echo "  see it       $(short "$dtctl") cluster"
page=$(address_of console "$data/1/dtd.log")
[ -z "$page" ] || echo "  look at it   $page    (in a browser, at any node; for curl see docs/reference/HTTP.md)"
show_zeromq "$data"/[1-9]*/dtd.log
echo "  crash a node kill -9 \$(cat $(short "$data")/1/dtd.pid), then run the same scripts/start again"
echo "  stop it      $(short "$root/scripts/stop")$([ "$data" = "$PWD/data" ] || echo " --data-dir $(short "$data")")"
[ -z "$etcd_port" ] || show_etcd "$etcd_port"
