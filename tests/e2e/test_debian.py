"""Packages for Debian: what is in which, and what a machine has after they were installed, removed and purged."""

from __future__ import annotations

import glob
import os
import re

import debian
import lib
from lib import check, check_equal


def test_they_serve_and_leave_in_order(workspace: lib.Workspace) -> None:
    made = debian.packages(workspace, workspace.build, "new")
    names = [os.path.basename(each).split("_")[0] for each in made]
    check_equal(
        [name for name in names if name != "dongting-etcd"],  # left out without its libraries
        [
            "dongting-client",
            "dongting-doc",
            "dongting-server",
            "libdongting-client0",
            "libdongting-dev",
            "libdongting-node0",
        ],
    )
    needed = lib.run(["dpkg-deb", "--field", made[names.index("dongting-server")], "Depends"]).text
    check("libzmq5" in needed and "libhttp-parser" in needed, needed)
    unpacked = workspace.directory("unpacked")
    for package in made:
        lib.run(["dpkg-deb", "--extract", package, unpacked])
    programs = glob.glob(f"{unpacked}/usr/bin/*") + glob.glob(
        f"{unpacked}/usr/lib/**/*.so.0", recursive=True
    )
    headers = lib.run(["objdump", "-p", *programs]).text
    of_compiler = re.findall(r"NEEDED +lib(?:stdc|gcc|atomic).*|R(?:UN)?PATH .*", headers)
    check_equal(of_compiler, [], "what only a machine with this compiler has")
    found = lib.run(["lintian", "--allow-root", "--fail-on", "error", *made], code=None, wait_s=280)
    check_equal(found.code, 0, found.text)
    said = debian.on_a_copy_of_this_machine(
        workspace,
        r"""
        dpkg -i /mnt/new/*.deb > /tmp/dpkg 2>&1 || { cat /tmp/dpkg; exit 1; }
        serve dtctl put key value
        # What is restored as the manual says is what the service has.
        serve dtctl snapshot save /tmp/backup
        rm -r /var/lib/dongting/node
        chown dongting /tmp/backup
        runuser -u dongting -- dtd --restore /tmp/backup --config /etc/dongting/dtd.zpl
        serve dtctl get key; echo
        bash -ec '. /usr/share/bash-completion/completions/dtctl; complete -p dtctl | grep -o "F .*"'
        pkg-config --modversion dongting-client dongting-engine dongting-node > /dev/null
        ldconfig -p | grep -c 'libdongting-.*\.so\.0 '
        dpkg --remove dongting-server > /dev/null
        [ -e /etc/dongting/dtd.zpl ]
        dpkg --purge dongting-server > /dev/null
        [ ! -e /etc/dongting ]
        ls /var/lib/dongting
    """,
    )
    check_equal(said.splitlines()[-4:], ["value", "F _dtctl dtctl", "3", "node"], said)


if __name__ == "__main__":
    lib.main(globals())
