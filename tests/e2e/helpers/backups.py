"""Finds, inspects and restores backups."""

import os
import re
import shutil
import time
from collections.abc import Callable
from datetime import datetime, timezone
from pathlib import Path
from typing import Any
from unittest import mock

import lib
from helpers.monitoring import ANY_PORT, metrics
from helpers.topics import Topic
from lib import Node, Workspace


def ctl_offline(workspace: Workspace, *arguments: str, code: int = 0) -> lib.Ran:
    return lib.run([workspace.program("dtctl"), *arguments], code=code)


def restore_backup(node: Node, folder: Path, *flags: str, code: int = 0) -> str:
    arguments = [node.workspace.program("dtd"), "--restore", str(folder), *flags]
    for key, value in {"data_dir": node.data_dir, **node.settings}.items():
        arguments += ["--" + key.replace("_", "-"), str(value)]
    return lib.run(arguments, code=code).err


def save_without_manifest(ctl: Callable[..., lib.Ran], folder: str | Path) -> lib.Ran:
    """Make a directory as `snapshot save --all` of releases up to 0.6.0 did."""
    whole = Path(f"{folder}.whole")
    ran = ctl("backup", "save", str(whole))
    os.makedirs(folder, exist_ok=True)
    for file in whole.glob("group-*.snapshot"):
        shutil.copy(file, folder)
    shutil.rmtree(whole)
    return ran


def scheduled_backups(folder: Path) -> list[Path]:
    """Those with a name of the schedule, oldest first."""
    found = [p for p in folder.glob("*") if re.fullmatch(r"\S+Z-node\d+-\w{8}-\d+", p.name)]
    return sorted(found, key=lambda path: int(path.name.rsplit("-", 1)[1]))


def start_with_faults(node: Node, **variables: str) -> None:
    """The variables are those of tests/fake_host.c."""
    variables["LD_PRELOAD"] = node.workspace.program("tests/e2e/libfake_host.so")
    variables["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    with mock.patch.dict(os.environ, variables):
        node.start()


def topic_at(node: Node, group: int) -> Topic:
    topic = Topic(node)
    topic.client.group = group
    return topic


def restored_node(
    workspace: Workspace, backup: Path, *flags: str, **settings: Any
) -> tuple[Node, str]:
    node = workspace.node(f"new{len(os.listdir(workspace.path))}", start=False, **settings)
    said = restore_backup(node, backup, *flags)
    return node.start(), said


def run_dtutl(node: Node, *words: str, code: int = 0) -> list[dict[str, Any]]:
    command = [
        node.workspace.program("storage/dtutl"),
        *words,
        "--data-dir",
        node.data_dir,
        "-o",
        "json",
    ]
    return list(lib.run(command, code=code).records())


def moment_now() -> str:
    """A time for --until that is after all earlier writes, and before all later ones."""
    time.sleep(0.002)
    text = datetime.now(timezone.utc).isoformat(timespec="milliseconds")
    time.sleep(0.002)
    return text


def await_shipped(node: Node) -> None:
    """The node must have the setting `metrics`."""
    now = time.time()
    lib.until(
        lambda: metrics(node).get("scheduled_backup_log_timestamp_seconds", 0) > now,
        "the log is shipped",
        period_s=0.05,
    )


def shipping_node(
    workspace: Workspace,
    fill: Callable[[Node], object] = lambda node: None,
    folder: Path | None = None,
    **settings: Any,
) -> tuple[Node, Path]:
    """Its first backup has data, so no second one follows by itself."""
    folder = folder or Path(workspace.path, "backups")
    node = workspace.node(metrics=ANY_PORT, cluster_id=5)
    node.ctl("put", "-p", "shop.k", "base")
    fill(node)
    node.settings.update(backup_dir=folder, backup_log_every="100ms", **settings)
    node.restart()
    await_shipped(node)
    return node, folder


def put_and_ship(node: Node, value: str) -> str:
    """Returns a moment that has the value, and that the shipped log reaches."""
    node.ctl("put", "shop.k", value)
    moment = moment_now()
    await_shipped(node)
    return moment


def restored_value(workspace: Workspace, backup: Path, *flags: str) -> str:
    node, _ = restored_node(workspace, backup, *flags)
    value = node.ctl("get", "shop.k").text
    node.stop()
    return value
