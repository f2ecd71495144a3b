#!/bin/sh
# Find a seed that shows a planted bug, then run the real code with that seed:
#
#     planted_seed.sh PLANTED_PROGRAM REAL_PROGRAM BUG SEEDS [OPTION...]
#
# The first step proves that the simulator can find the bug. The second proves that the real code
# does not have it, which the samples cannot do when the seed lies beyond their range. Both
# programs get the same options. With --shrink in place of REAL_PROGRAM, the second step reduces
# the faults of the seed instead.
#
# With --known=FAULT in place of BUG, the first step looks for a known fault of the real code.
#
# With REWRITE_SEEDS=1 in the environment, a new seed is written to planted_seeds.txt.
set -eu
planted=$1 real=$2 bug=$3 seeds=$4
shift 4
switch=--planted
case $bug in --known=*) switch=--known bug=${bug#*=} ;; esac
table=$(dirname "$0")/planted_seeds.txt
name="raft $bug"
[ "${1-}" != --preset ] || name="$2 $bug"

# search OPTION...: set `seed` to the first seed that fails. The simulators differ in their exit
# codes here, but all print the line that replays a failure.
search () {
    output=$("$planted" --once "$switch" "$bug" "$@" 2>&1) || true
    printf '%s\n' "$output" | tail -n 20
    seed=$(printf '%s\n' "$output" | sed -n 's/.*replay: .*--seed \([0-9][0-9]*\).*/\1/p' | head -n 1)
}

# The seeds before the one that showed the bug last time prove nothing, so that one is tried first.
seed=
known=$(sed -n "s/^$name //p" "$table")
[ -z "$known" ] || search --seed "$known" "$@"
[ -n "$seed" ] || search --seeds "$seeds" "$@"
if [ -z "$seed" ]; then
    echo "$bug was not found in $seeds seeds"
    exit 1
fi
if [ "$seed" != "$known" ] && [ -n "${REWRITE_SEEDS-}" ]; then
    # Several tests may run at once, so the script itself serves as their lock.
    {
        flock 9
        lines=$(grep '^#' "$table"; { grep -v -e '^#' -e "^$name " "$table"; echo "$name $seed"; } | LC_ALL=C sort)
        printf '%s\n' "$lines" > "$table.new"
        mv "$table.new" "$table"
    } 9< "$0"
elif [ "$seed" != "$known" ]; then
    echo "planted_seeds.txt is out of date: $name $seed"
fi
if [ "$real" = --shrink ]; then
    exec "$planted" --seed "$seed" --planted "$bug" --shrink "$@"
fi
echo "seed $seed shows $bug; without $switch, it must pass"
exec "$real" --once --seed "$seed" "$@"
