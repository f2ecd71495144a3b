"""The packages for Debian, made of a build, and a machine to install them on."""

from __future__ import annotations

import glob
import os

import lib

HERE = os.path.dirname(os.path.abspath(__file__))


def packages(workspace: lib.Workspace, build: str, place: str) -> list[str]:
    """Have cpack make the packages of a build directory; returns them, below a directory of the workspace."""
    directory = workspace.directory(place)
    lib.run(
        ["cpack", "--config", build + "/CPackConfig.cmake", "-B", directory],
        cwd=workspace.path,
        wait_s=280,
    )
    return sorted(glob.glob(directory + "/*.deb"))


def on_a_copy_of_this_machine(workspace: lib.Workspace, script: str) -> str:
    """Run a script for bash as root there. /mnt is the workspace; returns what it wrote."""
    ran = lib.run(
        [os.path.join(HERE, "throwaway"), workspace.path, "bash", "-euc", SERVE + script],
        code=None,
        wait_s=280,
    )
    if ran.code == 77:
        raise lib.Skipped(ran.err.strip())
    lib.check_equal(ran.code, 0, f"exit code, after {ran.text}\n{ran.err}\n")
    return ran.text


# serve COMMAND...: a node as the service runs it, while a command uses it.
SERVE = r"""
serve () {
    local start node
    start=$(sed -n 's/^ExecStart=//p' /usr/lib/systemd/system/dongting.service)
    install -d -o dongting -g dongting /var/lib/dongting /var/log/dongting /run/dongting
    : > /tmp/log  # The redirection below may come after grep has seen the previous node's line.
    (cd / && exec setpriv --reuid dongting --regid dongting --clear-groups $start) > /tmp/log 2>&1 &
    node=$!
    for _ in {1..600}; do
        ! grep -q 'dtd: ready' /tmp/log || break
        sleep 0.1
    done
    "$@" || { cat /tmp/log; return 1; }
    kill $node
    wait $node
}
"""
