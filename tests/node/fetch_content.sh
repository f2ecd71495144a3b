#!/bin/bash
# fetch_content.sh: another project fetches this one from git and links the client library; on a machine without the
# libraries of nodes, too. Where these are, it can link a node.

set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT

# What is being worked on, as a repository.
mkdir "$place/dongting"
tar -C "$root" --exclude=./build --exclude=./.git --exclude=node_modules -cf - . | tar -C "$place/dongting" -xf -
git -C "$place/dongting" init -q -b main
git -C "$place/dongting" add -A
git -C "$place/dongting" -c user.name=test -c user.email=test@localhost commit -q -m test

mkdir "$place/project"
cat > "$place/project/CMakeLists.txt" <<TEXT
cmake_minimum_required (VERSION 4.4)
project (outside C)
include (FetchContent)
FetchContent_Declare (dongting GIT_REPOSITORY file://$place/dongting GIT_TAG main)
FetchContent_MakeAvailable (dongting)
add_executable (outside outside.c)
target_link_libraries (outside PRIVATE dongting::client)
if (WITH_NODE)
    target_link_libraries (outside PRIVATE dongting::node)
endif ()
TEXT
cat > "$place/project/outside.c" <<'TEXT'
#include <dt_client_watch.h>
#include <stdio.h>

int main (void)
{
    return puts (dt_code_text (2)) < 0;
}
TEXT

# As if czmq were not installed.
cat > "$place/pkg-config" <<'TEXT'
#!/bin/bash
[[ " $* " != *libczmq* ]] && exec pkg-config "$@"
TEXT
chmod +x "$place/pkg-config"
PKG_CONFIG=$place/pkg-config cmake -S "$place/project" -B "$place/build" > "$place/log"
grep 'only the client library' "$place/log"
cmake --build "$place/build" --parallel "$(nproc)" > /dev/null
[ "$("$place/build/outside")" = "not found" ]

cmake -S "$place/project" -B "$place/build-node" -DWITH_NODE=ON \
    -DFETCHCONTENT_SOURCE_DIR_DONGTING="$place/dongting" > "$place/log"
if grep 'only the client library' "$place/log"; then exit 1; fi
cmake --build "$place/build-node" --target help > "$place/log"
grep -q dongting_node "$place/log"
echo "fetched, built and run"
