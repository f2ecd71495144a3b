"""Backups as the C library and older versions of dtctl make them: take a snapshot, then read it."""

import dongting_client
import lib
from lib import check, check_equal, until
from test_backup import backup_time, cut_off_node
from operation_names import Op

NO_QUORUM = 83
STALE = {5: 2}  # the option read-mode


def test_a_node_that_is_cut_off_refuses_a_backup_to_any_client(workspace: lib.Workspace) -> None:
    _, node = cut_off_node(workspace)
    client = dongting_client.Client(node.endpoint, timeout=lib.WAIT_S)
    index = client.call(dongting_client.SNAPSHOT_TAKE, None).body[0]  # this needs no leader
    client.call(Op.SNAPSHOT_READ, [index, 0], expect=(NO_QUORUM,))
    check(
        b"EARLY" in client.call(Op.SNAPSHOT_READ, [index, 0], options=STALE).body[1],
        "a stale backup is served",
    )
    client.close()
    check_equal(backup_time(node), 0, "the time of the last backup")


def test_a_begun_snapshot_is_kept_until_it_has_been_read(workspace: lib.Workspace) -> None:
    node = workspace.node(past_age="0")
    client = dongting_client.Client(node.endpoint, timeout=lib.WAIT_S)

    def write_and_take() -> None:
        node.ctl("put", "k", "LATE")
        node.ctl("snapshot", "take")

    node.ctl("put", "k", "EARLY")
    index = client.call(Op.SNAPSHOT_BEGIN, None).body[0]
    until(lambda: not node.ctl("status", "-o", "json").record()["taking_snapshot"], "it is saved")
    for _ in range(3):
        write_and_take()
    check(b"EARLY" in client.call(Op.SNAPSHOT_READ, [index, 0]).body[1], "it has its own moment")
    write_and_take()
    client.call(Op.SNAPSHOT_READ, [index, 0], expect=(dongting_client.NOT_FOUND,))
    client.close()


def test_a_move_waits_for_the_pause_of_a_backup(workspace: lib.Workspace) -> None:
    node = workspace.node(groups="1,2")
    node.ctl("put", "-p", "app.key", "1")
    client = dongting_client.Client(node.endpoint)
    check_equal(client.call(Op.TRANSACTION_PAUSE, [60000, 0, 1]).code, 0)
    move = node.ctl_start("move-subtree", "app", "--to", "2")
    lib.until(lambda: "a backup is being taken" in node.log(), "the move waits")
    node.ctl("put", "app.key", "2")
    check_equal(move.poll(), None)
    check_equal(client.call(Op.TRANSACTION_PAUSE, [0, 0, 1]).code, 0)
    move.communicate(timeout=lib.WAIT_S)
    check_equal(move.returncode, 0)


if __name__ == "__main__":
    lib.main(globals())
