"""kept_undo - what 0.7.0 added: the past, a shipped log, erasures, markers with results, the journal, the permit of
`dtd --create`, and the side files of the SQLite demo.

All of it is in FOLDER:

    node/      a node that was killed. It has erased `secret`, and then written `shop.k` once for each of VALUES
    backups/   its backup from before those writes, and the log that it has shipped since
    journal/   a node that was killed while it had a journal
    permit/    the directory of a founder that has not started
    sqlite/    a node of demos/sqlite that was killed in the middle of a commit
"""

import shutil
import subprocess
import time
from pathlib import Path
from typing import Any

import kept_outside
from helpers import journal
from helpers.backups import await_shipped, moment_now
from helpers.monitoring import ANY_PORT
from lib import WAIT_S, Node, Workspace, check_equal, run, until

FOLDER = "undo"
VALUES = ("first", "second", "third")
SESSIONS_MAX = 500


def start(workspace: Workspace, **settings: Any) -> Node:
    workspace.directory(FOLDER)
    settings |= {"segment_size": "256KiB", "past_age": "3660d", "cluster_id": 5}
    return workspace.node(f"{FOLDER}/node", console=ANY_PORT, metrics=ANY_PORT, **settings)


def start_journal(workspace: Workspace) -> Node:
    settings = {"groups": f"1-{journal.GROUPS}", "journal": "always", "segment_size": "256KiB"}
    return workspace.node(f"{FOLDER}/journal", **settings)


def _write_node(workspace: Workspace) -> dict[str, str]:
    """Returns a moment for each of VALUES."""
    node = start(workspace)
    node.ctl("group", "set", "1", f"sessions-max={SESSIONS_MAX}")
    node.ctl("put", "secret", "hunter2")
    node.ctl("rm", "secret")
    node.ctl("forget", "--versions", "secret", "--yes")
    until(Path(node.data_dir, "groups/1/log/erased").exists, "the old files are gone")
    check_equal(kept_outside.count(node, "early", 7).status, 200)
    node.stop()
    Path(node.log_path).unlink()  # It names the console's former port.
    node = start(
        workspace, backup_dir=f"{workspace.path}/{FOLDER}/backups", backup_log_every="100ms"
    )
    await_shipped(node)
    moments = {}
    for value in VALUES:
        node.ctl("put", "-p", "shop.k", value)
        moments[value] = moment_now()
        node.ctl("snapshot", "take")
    check_equal(kept_outside.count(node, "late", 7).status, 200)
    await_shipped(node)
    node.kill()
    return moments


def _kill_in_a_commit(workspace: Workspace) -> bool:
    """The file `changes` exists only for the time of two syncs, so this can come too late."""
    folder = Path(workspace.path, FOLDER, "sqlite")
    changes = folder / "groups/1/machine/changes"
    shutil.rmtree(folder, ignore_errors=True)
    kept_outside.run_sql(workspace, "CREATE TABLE notes (text);", folder=FOLDER)

    def end(process: subprocess.Popen[str]) -> None:
        process.terminate()  # A node commits when it stops.
        deadline = time.monotonic() + WAIT_S
        while not changes.exists() and process.poll() is None and time.monotonic() < deadline:
            pass
        process.kill()

    kept_outside.run_sql(workspace, "INSERT INTO notes VALUES ('committed');", end, FOLDER)
    return changes.exists()


def write(workspace: Workspace) -> dict[str, str]:
    """Returns a moment for each of VALUES."""
    moments = _write_node(workspace)
    journal.kill_under_load(start_journal(workspace))
    run([workspace.program("dtd"), "--create", "--data-dir", f"{workspace.path}/{FOLDER}/permit"])
    until(lambda: _kill_in_a_commit(workspace), "the database is killed in a commit")
    for log in Path(workspace.path, FOLDER).glob("*.log"):
        log.unlink()
    return moments
