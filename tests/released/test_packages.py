"""A machine with the released package gets today's."""

from __future__ import annotations

import os

import release
import debian
import lib
from lib import check_equal

# A program that needs both libraries.
PROGRAM = """
#include <dt_client.h>
#include <dt_server.h>
int main (void) { dt_client_options_t options; dt_client_options_init (&options); return 0; }
"""


def _name(package: str) -> str:
    return os.path.basename(package).split("_")[0]


def test_an_upgrade_keeps_data_configuration_and_libraries(workspace: lib.Workspace) -> None:
    released = [_name(package) for package in debian.packages(workspace, release.BUILD, "old")]
    today = {
        _name(package): package for package in debian.packages(workspace, workspace.build, "new")
    }
    for name in set(today) - set(released):  # apt upgrades only what is installed.
        os.remove(today[name])
    workspace.file("program.c", PROGRAM)
    said = debian.on_a_copy_of_this_machine(
        workspace,
        r"""
        dpkg -i /mnt/old/*.deb > /tmp/dpkg 2>&1 || { cat /tmp/dpkg; exit 1; }
        echo '# mine' >> /etc/dongting/dtd.zpl
        serve dtctl put key value
        gcc /mnt/program.c -o /tmp/program -Wl,--no-as-needed $(pkg-config --cflags --libs dongting-client dongting-node)
        dpkg -i /mnt/new/*.deb > /tmp/dpkg 2>&1 || { cat /tmp/dpkg; exit 1; }
        # No file went with the old package that a new one has, and nothing is half installed.
        dpkg --verify $(cd /mnt/new; ls *.deb | sed 's/_.*//')
        dpkg --audit
        /tmp/program
        pkg-config --exists dongting-client dongting-node
        tail -n 1 /etc/dongting/dtd.zpl
        serve dtctl get key; echo
        dpkg-query --show --showformat '${db:Status-Status} ${Version}\n' $(cd /mnt/new; ls *.deb | sed 's/_.*//') | sort -u
    """,
    )
    version = os.path.basename(today["dongting-server"]).split("_")[1]
    check_equal(said.splitlines()[-3:], ["# mine", "value", f"installed {version}"], said)


if __name__ == "__main__":
    release.main(globals())
