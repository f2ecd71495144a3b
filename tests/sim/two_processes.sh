#!/bin/sh
# Run the same seeds in two processes and compare all that happened: two_processes.sh PROGRAM SEEDS [OPTION...]
set -eu
traces () { "$program" --once --seeds "$seeds" "$@" | grep '^traces '; }
program=$1 seeds=$2
shift 2
one=$(MALLOC_PERTURB_=85 traces "$@")
other=$(MALLOC_PERTURB_=170 PADDING=$(printf '%5000s' x) traces "$@")
echo "$one"
[ "$one" = "$other" ] || { echo "the other process: $other"; exit 1; }
