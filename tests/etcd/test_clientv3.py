"""Go's clientv3 with its package concurrency against the gateway: clientv3/main.go, built offline of Debian's sources."""

from __future__ import annotations

from etcd_lib import go_program, serve
import lib
from lib import Workspace, check


def test_a_go_program_finds_all_it_relies_on(workspace: Workspace) -> None:
    program = go_program(workspace, "tests/etcd/clientv3")
    ran = lib.run([program, serve(workspace).address], code=None)
    check(ran.code == 0, ran.text + ran.err)
    print(ran.text, end="")


if __name__ == "__main__":
    lib.main(globals())
