"""kept_outside - what 0.6.0 added: numbered markers, the token in a state machine's own files, and the extended
attribute of a rendered file.

All of it is in FOLDER:

    node/           a node that was killed. The marker `early` is in its snapshot, and `late` in its log alone
    sqlite/         a node of demos/sqlite that was killed. Its last row is in its log alone
    public, secret  rendered files. Not every file system has extended attributes, so those are in FILE.attribute
"""

import os
import subprocess
from collections.abc import Callable
from pathlib import Path

from helpers.console import JSON, Answer, Http
from lib import Node, Ran, Skipped, Workspace, check_equal

FOLDER = "outside"
DTSQL = "demos/sqlite/dtsql"
ATTRIBUTE = "user.dongting.secrecy"
RENDERED = ("public", "secret")


def start(workspace: Workspace) -> Node:
    workspace.directory(FOLDER)
    return workspace.node(f"{FOLDER}/node", console="tcp://127.0.0.1:*", segment_size="256KiB")


def count(node: Node, name: str, sequence: int) -> Answer:
    """Increment the key `name` in a numbered request."""
    path = f"/v1/transaction?once=once/{name}&sequence={sequence}"
    body = b'{"then": [{"do": "increment", "path": "%s"}]}' % name.encode()
    return Http(node).ask("POST", path, body, {"Content-Type": JSON})


def render(node: Node, path: str, name: str, *flags: str, word: str = "value") -> Ran:
    template = node.workspace.file("template", word + " {{value}}\n")
    return node.ctl("render", "--from", path, *flags, f"{template}:{node.data_dir}/../{name}")


def run_sql(
    workspace: Workspace,
    sql: str,
    end: Callable[[subprocess.Popen[str]], None] = subprocess.Popen.terminate,
    folder: str = FOLDER,
) -> tuple[list[str], str]:
    """Start the database, run one statement, and end it. Returns the rows and the log."""
    program = os.path.join(workspace.build, DTSQL)
    if not os.path.exists(program):
        raise Skipped("dtsql was not built: SQLite is missing")
    settings = ("--service", "tcp://127.0.0.1:*", "--segment-size", "256KiB")
    process = subprocess.Popen(
        [program, "--data-dir", f"{workspace.path}/{folder}/sqlite", *settings],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )
    workspace.processes.append(process)
    print(sql, file=process.stdin, flush=True)
    rows = []
    for line in process.stdout:
        rows.append(line.strip())
        if line.startswith(("ok", "error:")):
            break
    end(process)
    log = process.communicate()[1]
    check_equal(rows[-1:], ["ok"], f"{sql}\n{log}")
    return rows[:-1], log


def write(workspace: Workspace) -> None:
    node = start(workspace)
    check_equal(count(node, "early", 7).status, 200)
    node.ctl("put", "-p", "public.value", "old")
    node.ctl("put", "-p", "--secret", "secret.value", "hunter2")
    for name in RENDERED:
        render(node, name, name)
        file = Path(workspace.path, FOLDER, name)
        file.with_suffix(".attribute").write_bytes(os.getxattr(file, ATTRIBUTE))
    node.ctl("snapshot", "take")
    check_equal(count(node, "late", 7).status, 200)
    node.kill()
    os.remove(node.log_path)
    run_sql(workspace, "CREATE TABLE notes (text); INSERT INTO notes VALUES ('early');")
    run_sql(workspace, "INSERT INTO notes VALUES ('late');", subprocess.Popen.kill)
