"""kept_sharded - a tree in three groups with what feature level 11 stores, since 0.4.0.

NODE is the data directory of a node that was killed, and BACKUP a backup from half way through.
"""

import os
from typing import Any

from lib import Node, Workspace, until

NODE, BACKUP = "sharded", "sharded-backup"
# Above 16 MiB, a group's history is saved with its snapshots.
GROUPS, HISTORY = ("1", "2", "3"), "history-bytes-max=32MiB"

USES = (
    "txn -|then put -p NAME.n 0\nput -p NAME.db.n 0\nput -p NAME.web.n 0",
    "versions NAME --count 20",
    "topic add NAME-feed --source NAME",
    "move-subtree NAME.db --to 2",
    "move-subtree NAME.web --to 3",
    "put --type number NAME.db.port 5432",
    "put NAME.db.password hidden",
    "secret NAME.db.password",
    "put --ttl 3000d NAME-temporary 1",
    "topic add NAME-jobs",
    "queue add NAME-jobs w --fair yes --rate 100/s --jitter 50%",
    "publish NAME-jobs -k k|1\n2\n3",
    "queue cancel NAME-jobs w 1",
    "topic add NAME-times",
    "timer set NAME-times yearly --cron @yearly --zone Asia/Tokyo v",
    "timer set NAME-times once --at 2099-01-01 v",
    "txn -|then put NAME.n tied\nput NAME.db.n tied\nput NAME.web.n tied",
)


def tell(node: Node, name: str) -> dict[str, list[Any]]:
    """All that does not depend on today's date."""
    told = {}
    for line, fields in (
        (f"ls -Rv {name}", ""),
        (f"log {name}", ""),
        (f"read {name}-feed", ""),
        (f"queue show {name}-jobs w", "fair rate jitter ready"),
        (f"timer list {name}-times", "timer kind cron zone"),
    ):
        starts = tuple(fields.split() or [""])
        told[line] = [
            {field: value for field, value in record.items() if field.startswith(starts)}
            for record in node.ctl(*line.split(), "-o", "json").records()
        ]
    return told


def _use(node: Node, name: str) -> dict[str, list[Any]]:
    for line in USES:
        words, _, text = line.replace("NAME", name).partition("|")
        node.ctl("--timeout", "20s", *words.split(), stdin=text.encode())
    until(lambda: node.ctl("read", f"{name}-feed").lines.count("tied") == 3, "the feed has all")
    return tell(node, name)


def write(workspace: Workspace) -> dict[str, Any]:
    """Have the release write `early` into snapshots and the backup, and `late` into the logs alone."""
    node = workspace.node(NODE, groups="1-3", segment_size="256KiB")
    for group in GROUPS:
        node.ctl("group", "set", group, HISTORY)
    _use(node, "early")
    state = node.ctl("watch", "early", "--initial", "--cursor", "-w", "1s", "-o", "json")
    node.ctl("txn", "then put early.db.n resumed", "put early.web.n resumed")
    until(lambda: node.ctl("read", "early-feed").lines.count("resumed") == 2, "the feed has all")
    told = {"early": tell(node, "early"), "cursor": state.records()[-1]["cursor"]}
    node.ctl("--timeout", "20s", "backup", "save", f"{workspace.path}/{BACKUP}")
    until(lambda: os.path.exists(f"{node.data_dir}/group_times"), "the times are saved")
    told["late"] = _use(node, "late")
    node.kill()
    return told
