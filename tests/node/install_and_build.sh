#!/bin/bash
# install_and_build BUILD_DIR: install everything into a new place; build a program against that place only, by pkg-config and by CMake; the programs
# and their manual pages are there.

set -euo pipefail
build=$1
root=$(cd "$(dirname "$0")/../.." && pwd)
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT

for component in client node programs docs; do
    cmake --install "$build" --prefix "$place/usr" --component $component > /dev/null
done
pc_dir=$(dirname "$(find "$place/usr" -name dongting-node.pc)")
export PKG_CONFIG_PATH=$pc_dir
# shellcheck disable=SC2046
cc -Wall -Wextra -Werror "$root/demos/embedded/embedded.c" $(pkg-config --cflags --libs dongting-node dongting-client) -o "$place/by-pkg-config"
LD_LIBRARY_PATH=$(dirname "$pc_dir") "$place/by-pkg-config" > "$place/out"
tail -n 1 "$place/out"

# A state machine, its client, its node and its check, outside of this tree.
cp "$root"/demos/queue/*.[ch] "$place/"
cat > "$place/check.c" <<'TEXT'
#include <dt_machine_check.h>
#include <stdio.h>
#include "queue_machine.h"

static bool make (void *argument, uint64_t chance, uint16_t *operation, dt_buffer_t *payload)
{
    (void) argument;
    dt_buffer_write (payload, &chance, chance % 8);
    *operation = chance >> 8 & 31;
    return *operation < 16;
}

int main (void)
{
    char error[300] = "";
    dt_machine_check_t check = {.create = queue_machine_new, .make = make, .seed = 1};
    int rc = dt_machine_check (&check, error, sizeof error);
    printf ("checked %s\n", error);
    return rc;
}
TEXT
flags="-Wall -Wextra -Werror -Wno-unused-result"
# shellcheck disable=SC2046,SC2086
cc $flags "$place"/{dtqueue,dtqueue_serve,queue_client,queue_machine,queue_snapshot,queue_topic}.c \
    $(pkg-config --cflags --libs dongting-node dongting-client) -o "$place/dtqueue"
LD_LIBRARY_PATH=$(dirname "$pc_dir") "$place/dtqueue" serve --help | grep -- --data-dir > /dev/null # -q would cut it off
# shellcheck disable=SC2046,SC2086
cc $flags "$place"/{check,queue_machine,queue_snapshot,queue_topic}.c \
    $(pkg-config --cflags --libs dongting-machine-check) -o "$place/check"
LD_LIBRARY_PATH=$(dirname "$pc_dir") "$place/check"

mkdir "$place/project"
cp "$root/demos/embedded/embedded.c" "$place"/{check,queue_machine,queue_snapshot,queue_topic}.c "$place"/queue_*.h "$place/project/"
cat > "$place/project/CMakeLists.txt" <<'TEXT'
cmake_minimum_required (VERSION 3.25)
project (outside C)
# A program that was written for the released version finds this one.
find_package (dongting-node 0.1 REQUIRED)
find_package (dongting-client 0.1 REQUIRED)
add_executable (by_cmake embedded.c)
target_link_libraries (by_cmake PRIVATE dongting::node dongting::client)
add_executable (check check.c queue_machine.c queue_snapshot.c queue_topic.c)
target_link_libraries (check PRIVATE dongting::machine-check)
TEXT
cmake -S "$place/project" -B "$place/project/build" -DCMAKE_PREFIX_PATH="$place/usr" > /dev/null
cmake --build "$place/project/build" > /dev/null
"$place/project/build/by_cmake" > "$place/out"
tail -n 1 "$place/out"
"$place/project/build/check"

"$root/scripts/check-docs" --links "$place/usr/share/doc/dongting"

# The program of the tour is what it says, too.
sed -n '/^```c$/,/^```$/p' "$root/docs/start/TOUR.md" | sed '1d;$d' > "$place/hello.c"
# shellcheck disable=SC2046
cc -Wall -Wextra -Werror "$place/hello.c" $(pkg-config --cflags --libs dongting-client) -o "$place/hello"
[ -s "$place/hello.c" ]

"$place/usr/bin/dtd" --version
for page in man8/dtd.8 man8/dtutl.8 man1/dtbench.1 man1/dtctl.1; do
    grep -q '^\.SH DESCRIPTION' "$place/usr/share/man/$page"
done
grep -q '^\.SS put' "$place/usr/share/man/man1/dtctl.1"
for page in README.md docs/internals/PROTOCOL.md docs/operate/INSTALL.md demos/embedded/embedded.c demos/queue/queue_machine.c; do
    [ -s "$place/usr/share/doc/dongting/$page" ]
done
