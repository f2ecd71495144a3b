"""Data that the released version wrote, and that is kept here, opens whole."""

import json
import os

import gateway
import kept
import release
from contents import GONE, GROUPS, NOT_FOUND, check_enforced, digests
from lib import Node, Workspace, check, check_equal, leave_out, main


def test_kept_data_and_backups_are_whole(workspace: Workspace) -> None:
    told = kept.unpack(workspace)
    for source in kept.SOURCES:
        found = digests(workspace, os.path.join(workspace.path, source), workspace.build)
        for group in GROUPS:
            check_equal(
                found[int(group)][1],
                told[f"{source} {group}"],
                f"digest of group {group} in {source}",
            )


def _check_0_2_0(node: Node, told: dict[str, str]) -> None:
    """Rules, quotas, attached values and etcd's keys still work."""
    if gateway.is_built(node.build):
        with gateway.running(node.workspace, node.build, node.endpoint) as running:
            check_equal(running.keys(), json.loads(told["etcd's keys"]), "etcd's keys")
    else:
        leave_out(
            "keys written through the gateway", "dtetcd was not built: its libraries are missing"
        )
    for name in ("released", "later"):  # from a snapshot, and from the log
        check_enforced(node, name)
        node.ctl(
            "session",
            "close",
            node.ctl("get", "-o", "json", f"{name}.attached").record()["owner_session_id"],
        )
        node.ctl("get", f"{name}.attached", code=NOT_FOUND)


def test_a_node_goes_on_from_kept_data(workspace: Workspace) -> None:
    told = kept.unpack(workspace)
    node = workspace.node(groups="1,5")
    node.ctl("session", "keepalive", told["session"])
    check_equal(
        node.ctl("get", "eu.orders.a.b").text,
        "in the other group",
        "what lives behind a mount point",
    )
    check_equal(
        len(node.ctl("lock", "--list", "released.lock").lines), 2, "who holds a lock, and who waits"
    )
    check(
        node.ctl("group", "add", str(GONE), code=None).code != 0,
        f"group {GONE} is never taken again",
    )
    if release.since("0.2.0"):
        _check_0_2_0(node, told)


if __name__ == "__main__":
    main(globals())
