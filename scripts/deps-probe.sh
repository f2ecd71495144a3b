# deps-probe.sh - find out what the build lacks without asking a package manager. Sourced by scripts/deps.
# shellcheck shell=bash

has_program () {
    local name
    for name in "$@"; do
        ! command -v "$name" > /dev/null || return 0
    done
    return 1
}

# has_header NAME...: one of them is below one of CMake's prefixes, or the compiler finds it.
has_header () {
    local name prefix prefixes
    IFS=: read -r -a prefixes <<< "${CMAKE_PREFIX_PATH-}:/usr/local:/usr"
    for name in "$@"; do
        for prefix in "${prefixes[@]}"; do
            [ ! -e "$prefix/include/$name" ] || return 0
        done
        ! ${CXX:-c++} -E -x c++ - <<< "#include <$name>" > /dev/null 2>&1 || return 0
    done
    return 1
}

# has_library MODULE HEADER: the header counts only if there is no pkg-config to ask.
has_library () {
    local tool list=${CMAKE_PREFIX_PATH:+$CMAKE_PREFIX_PATH:} path=${PKG_CONFIG_PATH-} directory
    tool=$(command -v "${PKG_CONFIG:-pkg-config}" || command -v pkgconf) || { has_header "$2"; return; }
    for directory in lib lib64 share; do
        path+=:${list//:/\/$directory\/pkgconfig:}
    done
    PKG_CONFIG_PATH=$path "$tool" --exists "$1"
}

# lacking: read lines "DEBIAN_PACKAGE KIND NAME...", and print those that this system lacks.
lacking () {
    local row
    while read -r -a row; do
        "has_${row[1]}" "${row[@]:2}" || printf '    %-32s Debian: %s\n' "${row[1]} ${row[2]}" "${row[0]}"
    done
}

lacking_for_build () {
    lacking <<TABLE
ninja-build             program ninja ninja-build samu
pkg-config              program ${PKG_CONFIG:-pkg-config pkgconf}
python3                 program python3
libzmq3-dev             library libzmq zmq.h
libczmq-dev             library libczmq czmq.h
liburing-dev            library liburing liburing.h
libisal-dev             library libisal isa-l.h
libxxhash-dev           library libxxhash xxhash.h
libjansson-dev          library jansson jansson.h
libedit-dev             library libedit histedit.h
zlib1g-dev              library zlib zlib.h
libssl-dev              library openssl openssl/ssl.h
libsodium-dev           library libsodium sodium.h
libyaml-dev             library yaml-0.1 yaml.h
libpcre2-dev            library libpcre2-8 pcre2.h
libsimdjson-dev         library simdjson simdjson.h
liburiparser-dev        library liburiparser uriparser/Uri.h
nlohmann-json3-dev      library nlohmann_json nlohmann/json.hpp
libmsgpack-dev          header  msgpack.h
libhttp-parser-dev      header  http_parser.h
libarchive-dev          header  archive.h
libjq-dev               header  jq.h
libkainjow-mustache-dev header  kainjow/mustache.hpp mustache.hpp
TABLE
}

lacking_for_etcd () {
    lacking <<TABLE
protobuf-c-compiler     program protoc-c protoc-gen-c
libprotobuf-c-dev       library libprotobuf-c protobuf-c/protobuf-c.h
libnghttp2-dev          library libnghttp2 nghttp2/nghttp2.h
libcrypt-dev            library libcrypt crypt.h
libcurl4-openssl-dev    library libcurl curl/curl.h
TABLE
}

# outdated COMMAND...: print a line unless the first of these commands that exists is new enough. CMake chooses a
# compiler in the same way.
outdated () {
    local tool said least=1600
    for tool in "$@"; do
        # shellcheck disable=SC2086 # CC may have several words
        said=$($tool --version 2> /dev/null) || continue
        said=${said%%$'\n'*}
        case $said in
        cmake*) least=404 ;;
        *clang*) least=2200 ;;
        esac
        [[ $said =~ (version|\))\ ([0-9]+)\.([0-9]+) ]] || return 0 # CMake will judge it.
        [ $((100 * BASH_REMATCH[2] + BASH_REMATCH[3])) -ge $least ] || echo "    $tool is too old: $said"
        return
    done
    echo "    $1 is not installed"
}

check_toolchain () {
    local found c=(cc gcc clang) cxx=(c++ g++ clang++)
    [ -z "${CC-}" ] || c=("$CC")
    [ -z "${CXX-}" ] || cxx=("$CXX")
    found=$(outdated "${c[@]}"; outdated "${cxx[@]}"; outdated cmake)
    [ -n "$found" ] || return 0
    complain "the build needs GCC 16 (or Clang 22) and CMake 4.4, but
$found
Put them first in PATH, or name the compilers in CC and CXX. With micromamba, this gets both from conda-forge:
    scripts/deps-toolchain && PATH=\$PWD/build/toolchain/bin:\$PATH"
    return 1
}

# probe: name everything that is missing. Fails unless the build can do without it.
probe () {
    local required optional
    required=$(lacking_for_build) optional=$(lacking_for_etcd)
    [ -z "$required" ] || complain "the build needs these; install each library with its headers:"$'\n'"$required"
    [ -z "$optional" ] || complain "these are missing, but only dtetcd and dtctl import-etcd need them:"$'\n'"$optional"
    [ -z "$required" ]
}
