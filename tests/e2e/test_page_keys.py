"""The Keys view in a browser: the tree, what it keeps, its dialogs, and a cluster without a quorum."""

from __future__ import annotations

import os
import pathlib
import subprocess

import lib
from lib import check
from helpers.access import Guarded
from helpers.console import find_chromium

SCRIPT = os.path.join(lib.ROOT, "tests/console/keys.js")
LIMITS = '{\n  "orders_per_minute": 600,\n  "regions": ["eu", "us"],\n  "strict": true\n}'
TYPED = '{port: 5432, pin: "20", tls: true, proxy: null, since: 2025-01-31, zones: [a], a.b: 1}'


def test_keys_are_browsed_edited_and_read_without_a_quorum(workspace: lib.Workspace) -> None:
    chromium = find_chromium()
    cluster = lib.Cluster(workspace, console="tcp://127.0.0.1:*").start()
    cluster.ctl("versions", "shop", "--count", "20")
    lines = ["put shop.db.host db1", "put shop.db.port 5432", "put far.away mounted"]
    lines += [f"put many.k{number:04} {number}" for number in range(2500)]
    cluster.ctl("batch", "-p", "-", stdin="\n".join(lines).encode(), timeout="60s")
    cluster.ctl("put", "shop.limits", LIMITS)
    cluster.ctl("move-subtree", "far", "--to", "new", timeout="60s")
    # The page must see its own writes on this node's replica.
    if cluster.leader() != 1:
        cluster.ctl("transfer-leader", "1")
    address = cluster.nodes[1].wait_log(r"console at (http://\S+/)").group(1)
    with subprocess.Popen(
        ["node", SCRIPT, chromium, address, os.environ.get("DT_SCREENSHOT", "")],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    ) as user:
        assert user.stdin and user.stdout and user.stderr
        for numbers in (2, 3), (1,):
            if user.stdout.readline() == "kill\n":
                for number in numbers:
                    cluster.nodes[number].kill()
                user.stdin.write("killed\n")
                user.stdin.flush()
        said = user.stderr.read()
    check(user.returncode == 0, said)


def test_an_edit_ends_with_its_sign_in(workspace: lib.Workspace) -> None:
    chromium = find_chromium()
    guarded = Guarded(workspace, console="tcp://127.0.0.1:*")
    guarded.admin("put", "-p", "app.db", "db1")
    writer = guarded.add("alice", "read app", "list app", "write app")
    lister = guarded.add("bob", "list app")
    address = guarded.cluster.nodes[1].wait_log(r"console at (http://\S+/)").group(1)
    script = os.path.join(lib.ROOT, "tests/console/drafts.js")
    lib.run(["node", script, chromium, address, writer, lister], wait_s=180)


def test_types_renames_and_line_endings_in_the_keys_view(workspace: lib.Workspace) -> None:
    chromium = find_chromium()
    guarded = Guarded(workspace, console="tcp://127.0.0.1:*")
    paths = "app", "brief", "plain"
    rules = [f"{verb} {path}" for verb in ("read", "list", "write") for path in paths]
    rules.append("watch plain")  # The short history is read with a watch.
    writer = guarded.add("alice", *rules)
    guarded.admin("versions", "app", "--count", "20")
    file = pathlib.Path(workspace.path, "db.yaml")
    file.write_text(TYPED)
    guarded.admin("apply", str(file), "--to", "app.db")
    guarded.admin("versions", "brief", "--count", "1")
    file.write_text("{busy: a, calm: a}")
    guarded.admin("apply", str(file), "--to", "brief")
    file.write_text("{busy: b, calm: a, mark: a}")
    guarded.admin("apply", str(file), "--to", "brief", "-m", "both keys")
    for key, text in ("calm", "b"), ("busy", "c"), ("busy", "d"):
        guarded.admin("put", f"brief.{key}", text)
    guarded.admin("forget", guarded.admin("log", "brief", "-n", "1").text.split()[1])
    address = guarded.cluster.nodes[1].wait_log(r"console at (http://\S+/)").group(1)
    script = os.path.join(lib.ROOT, "tests/console/configuration.js")
    lib.run(["node", script, chromium, address, writer], wait_s=180)


def test_values_are_edited_without_codemirror(workspace: lib.Workspace) -> None:
    chromium = find_chromium()
    node = workspace.node(console="tcp://127.0.0.1:*")
    address = node.wait_log(r"console at (http://\S+/)").group(1)
    lib.run(["node", os.path.join(lib.ROOT, "tests/console/plain_editor.js"), chromium, address])


if __name__ == "__main__":
    lib.main(globals())
