"""The operations that the manual lists, and a request body for each."""

from __future__ import annotations

import os
from typing import Any

import dongting_client as dongting
import lib

PATH = b"secret.a"
BODIES: dict[str, Any] = {  # of all operations that take more than a path
    "ping": None,
    "hello": [1, 0],
    "transfer_leader": [1],
    "status": None,
    "config_prepare": [[1], [], []],
    "config_commit": [],
    "config_abort": [],
    "group_add": [[1], [], []],
    "group_remove": None,
    "group_list": None,
    "config_get": None,
    "group_restart": None,
    "config_set": [[b"sleep-after", 5000]],
    "command": [1, b""],
    "query": [1, b""],
    "rpc": [1, b""],
    "session_open": [30000],
    "session_close": [1],
    "session_keepalive": [1],
    "session_list": [],
    "session_nodes": [1],
    "group_usage": [],
    "snapshot_read": [0, 0],
    "snapshot_take": None,
    "watch_open": None,
    "watch_remove": [9, None],
    "watch_add": [1, [[1, PATH]]],
    "watch_ack": [9, 1],
    "watch_list": None,
    "put": [PATH, b"2"],
    "batch_get": [[PATH]],
    "batch_put": [[[PATH, b"2"]]],
    "batch_remove": [[PATH]],
    "compare_and_set": [PATH, 0, b"1", b"2"],
    "put_temp": [b"secret.t", b"1", 1000],
    "mkdir_temp": [b"secret.t", 1000],
    "update_ttl": [PATH, 1000],
    "lock": [b"secret.l", 0, 0],
    "unlock": [b"secret.l", 1],
    "lock_renew": [b"secret.l", 1],
    "move": [PATH, b"secret.b"],
    "increment": [PATH, 1],
    "transaction": [[], [[dongting.PUT, [PATH, b"2"]]]],
    "guarded": [[[b"secret.l", 1]], dongting.PUT, [PATH, b"2"]],
    "get_at": [PATH, 1],
    "diff": [PATH, 1],
    "mount": [b"secret.m", 2],
    "range_list": [b"secret", None, None],
    "range_remove": [b"secret", None, None],
    "patch": [b"secret", None, None, [[0, b"x", b"2"]]],
    "put_attached": [PATH, b"2", 0],
    "put_imported": [PATH, b"2", 0, 7],
    "history_seek": [PATH, 0],
    "forget": [1],
    "raise_index": [1],
    "versions_set": [PATH, 1, 0],
    "versions_diff": [PATH, 1],
    "session_open_as": [2**63, 30000],
    "session_get": [1],
    "subtree_move": [b"secret", 2, 0, 1],
    "subtree_cancel": [1],
    "topic_set": [b"secret.t", 0, []],
    "topic_trim": [PATH, 0],
    "publish": [PATH, [[b"2"]]],
    "topic_read": [PATH, 0, 0],
    "position_set": [PATH, 0],
    "queue_set": [PATH, 0, []],
    "take": [PATH, 1],
    "take_read": [PATH, 1],
    "take_extend": [PATH, 1],
    "take_end": [PATH, 1],
    "settle": [PATH, 1, 0, 0],
    "dead_settle": [PATH, 0],
    "job_cancel": [PATH, 0],
    "timer_set": [PATH, None, [[b"2"]], 1],
    "timer_cancel": [PATH, b"a"],
    "timer_get": [PATH, b"a"],
    "producer_open": [PATH, b"a"],
    "producer_remove": [PATH, b"a"],
    "topic_source": [PATH, None],
    "topic_begin": [b"secret.r", 0, 0, 0],
    "topic_fill": [PATH, 0, 0, [], []],
    "topic_finish": [PATH, None, 1, []],
    "partitions_set": [PATH, None],
    "topic_file_read": [1, 1, 0, 0, 1],
    "subtree_status": [],
    "transaction_list": [],
    "transaction_end": [1, 0],
    "transaction_pause": [0],
    "relay": [0, 5, b"\x91\xa1a"],
    "snapshot_begin": None,
    "log_read": [1, 0],
    "subtree_check": [b"secret", 1, 2, 0],
}


def operations() -> dict[int, str]:
    """Number and name of all that OPERATIONS.md lists."""
    with open(os.path.join(lib.ROOT, "docs/reference/OPERATIONS.md"), encoding="utf-8") as page:
        table = (
            page.read()
            .partition("| number | operation | body | reply body | see |\n")[2]
            .partition("\n\n")[0]
        )
    return {int(row.split("|")[1]): row.split("|")[2].strip() for row in table.splitlines()[1:]}
