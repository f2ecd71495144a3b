#!/bin/bash
# watch - a C program mirrors a directory while the leader is killed; dtctl watch sees a service come and go.
. "$(dirname "$(realpath "$0")")/../lib.sh"
mirror=${DEMO_PROGRAMS:-$build/demos}/watch/demo_watch_mirror
all=$(service 1),$(service 2),$(service 3)

say "Three nodes, a directory, and a program that mirrors it"
create 1 2 3
for id in 1 2 3; do node $id --members "$(members 1 2 3)"; done
until_true 20 ask 1,2,3 mkdir demo.config -p || fail "the cluster does not serve"
ask 1,2,3 put demo.config.before 1 > /dev/null
"$mirror" "$all" demo.config > "$place/mirrored" & program=$!

say "Keys are written, changed and removed while the leader is killed"
for i in 1 2 3 4 5 6 7 8 9 10; do ask 1,2,3 put "demo.config.k$i" "$i" > /dev/null; done
old=$(leader 1,2,3)
crash "$old"
others=$(echo 1,2,3 | sed "s/$old,\?//; s/,$//")
for i in 1 3 5 7 9; do ask "$others" put "demo.config.k$i" "new $i" > /dev/null; done
ask "$others" rm demo.config.k2 > /dev/null
ask "$others" put demo.config.end 1 > /dev/null
wait $program || fail "the program"
ask "$others" ls -v demo.config | sort > "$place/listed"
sort "$place/mirrored" | diff - "$place/listed" || fail "the copy differs from the directory"
expect "keys in the copy, as in the directory" "$(wc -l < "$place/mirrored")" 11

say "A service registers for two seconds at a time, and ends without a word"
index=$(ask "$others" put demo.services.web.a "10.0.0.7:80" -p --ttl 2s -o json | sed -n 's/.*"index":\([0-9]*\).*/\1/p')
seen=$(ask "$others" watch demo.services.web --depth children --from $((index - 1)) -n 3 -w 30s)
echo "$seen"
expect "what happened last" "$(echo "$seen" | tail -n 1 | cut -d ' ' -f 2-)" "remove demo.services.web.a"
done_well
