#!/bin/bash
# discovery - instances of a service come, resign, are killed; whoever follows them always knows.
. "$(dirname "$(realpath "$0")")/../lib.sh"
program=${DEMO_PROGRAMS:-$build/demos}/discovery/demo_discovery
all=$(service 1),$(service 2),$(service 3)

# serve NAME: an instance; its process is then in pids[NAME].
serve () { "$program" "$all" serve web "$1" "10.0.0.$1:80" > /dev/null & pids[i$1]=$!; }
# known ADDRESS...: wait until the follower's last line names exactly these.
known () {
    # shellcheck disable=SC2016
    until_true 20 bash -c '[ "$(tail -n 1 "$0" | cut -d" " -f2- | tr " " "\n" | sort | xargs)" = "$1" ]' "$place/known" "$*" \
        || fail "known is '$(tail -n 1 "$place/known")', expected $*"
    echo "   $(tail -n 1 "$place/known")   (as expected)"
}

say "Three nodes, and somebody who needs the service"
create 1 2 3
for id in 1 2 3; do node $id --members "$(members 1 2 3)"; done
until_true 20 ask 1,2,3 mkdir services -p || fail "the cluster does not serve"
"$program" "$all" follow web > "$place/known" & pids[follow]=$!

say "Three instances come: two C programs, and a script by dtctl"
serve 1
serve 2
session=$(ask 1,2,3 session open --ttl 5s)
ask 1,2,3 put -p --session "$session" --owned services.web.3 10.0.0.3:80 > /dev/null
( while ask 1,2,3 session keepalive "$session" 2> /dev/null; do sleep 1; done ) & pids[script]=$!
known 10.0.0.1:80 10.0.0.2:80 10.0.0.3:80
ask 1,2,3 ls -v services.web

say "One ends in order: known at once"
kill -TERM "${pids[i1]}"
known 10.0.0.2:80 10.0.0.3:80

old=$(leader 1,2,3)
say "Node $old, which leads the cluster, is killed, and a new instance comes"
crash "$old"
serve 4
known 10.0.0.2:80 10.0.0.3:80 10.0.0.4:80

say "One is killed: known when its session is over"
kill -KILL "${pids[i2]}"
known 10.0.0.3:80 10.0.0.4:80
done_well
