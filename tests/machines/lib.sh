# lib.sh - systems in directories, for the scripts beside it. They have set `root`, the sources, and read scripts/lib.sh.
# shellcheck shell=bash

suite=trixie # Debian 13
place=${root:?}/build/machines
cannot=77 # exit code: this machine has not what it takes

unable () {
    complain "$@"
    exit $cannot
}

# inside ROOT COMMAND...: run a command in the other system, which has the sources in /source. What is
# mounted for it is gone when it ends. A compiler that was chosen for this machine is none there.
inside () {
    # shellcheck disable=SC2016 # the inner shell's own
    unshare --mount --pid --fork --kill-child bash -euc '
        mkdir -p "$1/source"
        mount --bind "$2" "$1/source"
        mount -t proc proc "$1/proc"
        cd /
        exec env -u CC -u CFLAGS -u LDFLAGS -u CMAKE_C_COMPILER_LAUNCHER -u CMAKE_GENERATOR \
            -u CXX -u CXXFLAGS -u CMAKE_CXX_COMPILER_LAUNCHER \
            PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive LC_ALL=C chroot "$1" "${@:3}"' bash "$1" "$root" "${@:2}"
}

# make_base: a minimal system, made once. What an interrupted run left is no whole one.
make_base () {
    local mirror
    [ ! -e "$place/base/made" ] || return 0
    # shellcheck disable=SC2016 # the names are apt's
    mirror=$(apt-get indextargets --format '$(ORIGIN) $(LABEL) $(REPO_URI)' | sed -n 's/^Debian Debian //p' | sort -u)
    [ -n "$mirror" ] || unable "apt knows no mirror of Debian"
    rm -rf "$place/base"
    timeout 900 debootstrap --variant=minbase "$suite" "$place/base" "${mirror%%$'\n'*}" \
        || unable "debootstrap cannot make a Debian 13 from ${mirror%%$'\n'*}: no network?"
    touch "$place/base/made"
}

# add_micromamba ROOT: this machine's, with the certificate authorities that its network may need.
add_micromamba () {
    local program
    program=$(command -v micromamba) || unable "micromamba is not installed, so the system cannot get GCC and CMake"
    install "$program" "$1/usr/local/bin"
    [ ! -d /usr/local/share/ca-certificates ] || cp -rL /usr/local/share/ca-certificates "$1/usr/local/share"
}

# make_system NAME COMMAND...: a copy of the minimal system with GCC and CMake, in which a command has installed the rest.
make_system () {
    local system=$place/$1 recipe
    # A system that was made before a dependency was added is made again.
    recipe=$(cat "$root"/scripts/deps{,-toolchain} - <<< "$*" | cksum)
    [ "$(cat "$system/ready" 2> /dev/null)" != "$recipe" ] || return 0
    make_base
    rm -rf "$system"
    cp -a "$place/base" "$system"
    add_micromamba "$system"
    inside "$system" sh -euc 'apt-get -q update
        apt-get -q install -y --no-install-recommends ca-certificates
        /source/scripts/deps-toolchain /usr/local'
    inside "$system" "${@:2}"
    echo "$recipe" > "$system/ready"
}

need_debootstrap () {
    [ "$(id -u)" -eq 0 ] || unable "making a system needs root"
    command -v debootstrap > /dev/null || unable "debootstrap is not installed"
    mkdir -p "$place"
}
