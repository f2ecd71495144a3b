"""kept_level_12 - what 0.5.0 added: the rates of very many keys, `once` markers, and a backup as a tar stream.

NODE is the data directory of a node that was killed, and STREAM a backup from half way through.
"""

import json
from typing import Any

from helpers.console import JSON, Http
from helpers.topics import ACK, HOUR_MS, Topic
from lib import Node, Workspace, check_equal
from operation_names import Op

NODE, STREAM = "level-12", "level-12.tar"
SETTINGS = {"console": "tcp://127.0.0.1:*", "segment_size": "256KiB"}
KEYS, BATCH = 21000, 1000


def count_once(node: Node, name: str) -> dict[str, Any]:
    """Increment the key `name`, unless this has been done before."""
    body = {
        "once": f"once/{name}",
        "once_ttl_ms": 24 * HOUR_MS,
        "then": [{"do": "increment", "path": name}],
    }
    headers = {"Content-Type": JSON}
    return Http(node).ask("POST", "/v1/transaction", json.dumps(body).encode(), headers).json()


def write(workspace: Workspace) -> None:
    """Have the release write the marker `early` into a snapshot and the stream, and `late` into the log alone."""
    node = workspace.node(NODE, **SETTINGS)
    node.ctl("queue", "add", "-p", "mail", "send", "--rate-per-key", "1/h")
    topic = Topic(node)
    for first in range(0, KEYS, BATCH):
        topic.call(Op.PUBLISH, ["mail", [[b"", b"%d" % (first + i)] for i in range(BATCH)]])
        token = topic.call(Op.TAKE, ["mail.send", BATCH, 0, HOUR_MS])[1]
        topic.call(Op.SETTLE, ["mail.send", token, ACK, first, BATCH])
    count_once(node, "early")
    workspace.file(STREAM, node.ctl("--timeout", "20s", "backup", "save", "-").out)
    count_once(node, "late")
    check_equal(node.ctl("get", "late").text, "1")
    node.kill()
