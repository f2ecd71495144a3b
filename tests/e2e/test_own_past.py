"""A reader sees the past only from its grant on, and a team's past depends only on the team."""

import os
import re
from pathlib import Path

import lib
from helpers.access import DENIED, Guarded
from helpers.http_api import PORT, Api
from lib import Workspace, check, check_equal

SECRET = "hunter2"
TIME = r"\d{4}-\d\d-\d\dT[\d:.]+Z"


def write(guarded, line, key=None):
    """Returns the write's index."""
    words = (*line.split(), "-o", "json")
    return str((guarded.ask(key, *words) if key else guarded.admin(*words)).record()["index"])


def add_team(guarded, name, *flags):
    key = os.path.join(guarded.workspace.path, f"{name}{len(os.listdir(guarded.workspace.path))}")
    guarded.run("key", "new", key, "--cluster", guarded.cluster_key)
    guarded.admin("team", "add", name, key, *flags)
    return key


def reads_that_show(guarded, key, top, index):
    """Which of all ways of reading the past show the secret that `top`.db.pw had at an index."""
    before = int(index) - 1
    since = "" if top == "kept" else f"--since {before}"
    shown = [
        line
        for line in (
            f"get {top}.db.pw --at {index}",
            f"ls -v {top}.db --at {index}",
            f"export {top} --at {index} --format json",
            f"diff {top} {index} --reveal",
            f"diff {top} {before} {index} --reveal",
            f"log {top} --reveal {since}",
            f"log {top}.db.pw --reveal {since}",
            f"watch {top} --from {before} --count 1",
        )
        if SECRET in (ran := guarded.ask(key, *line.split(), code=None)).text + ran.err
    ]
    api = Api(guarded.cluster.nodes[1], key)
    for path in f"keys/{top}.db.pw?at={index}", f"documents/{top}?at={index}":
        if SECRET.encode() in api.http.ask("GET", f"/v1/{path}", None, api.headers).body:
            shown.append(path)
    return shown


def test_a_new_reader_sees_no_value_that_left_before_its_grant(workspace: Workspace) -> None:
    guarded = Guarded(workspace, groups="1,2", console=f"tcp://127.0.0.1:{lib.free_ports(1)[0]}")
    guarded.admin("mount", "far", "2")
    guarded.admin("versions", "kept", "--count", "9")
    guarded.admin("mkdir", "vault")
    indexes = {}
    for top in "near", "far", "kept":
        guarded.admin("put", "-p", f"{top}.db.host", "db1")
        indexes[top] = write(guarded, f"put {top}.db.pw {SECRET}")
        guarded.admin("mv", f"{top}.db.pw", f"vault.{top}")
    guarded.admin("access", "add", "--role", "readers")
    for top in indexes:
        guarded.admin("access", "grant", "--role", "readers", "all", top, "--with-past")
    new = guarded.add("new", *(f"all {top}" for top in indexes))
    member = guarded.add("member", "role readers")
    trusted = guarded.add("trusted", "role readers --with-past")
    for restarts in False, True:  # The second round is answered by replays.
        if restarts:
            guarded.admin("snapshot", "take")
            guarded.cluster.nodes[1].restart()
        for top, index in indexes.items():
            shown = reads_that_show(guarded, trusted, top, index)
            shown = [read for read in shown if not (restarts and read.startswith("watch"))]
            check_equal(len(shown), 9 if restarts else 10, shown)  # A watch starts no replay.
            for key in new, member:
                check_equal(reads_that_show(guarded, key, top, index), [], f"{key} at {top}")
                guarded.ask(key, "revert", top, index, code=1)
                guarded.admin("get", f"{top}.db.pw", code=3)

    refusal = guarded.ask(new, "get", "near.db.pw", "--at", indexes["near"], code=1).err
    check("--with-past" in refusal and re.search(TIME, refusal), refusal)
    check("--with-past" in guarded.ask(new, "log", "kept").err, "the log says why it is short")
    index = write(guarded, "put near.db.host db2", new)
    guarded.ask(new, "put", "near.db.host", "db3")
    guarded.ask(new, "revert", "near", index)
    check_equal(guarded.admin("get", "near.db.host").text, "db2")

    check("since" not in guarded.admin("access", "show", "new").text, "times are shown on request")
    check(
        re.search(f"since {TIME}", guarded.admin("access", "show", "new", "--with-past").text), ""
    )
    guarded.admin("access", "grant", "new", "write", "near", "--with-past", code=2)
    guarded.admin("access", "grant", "new", "all", "near", "--with-past")
    check(reads_that_show(guarded, new, "near", indexes["near"]), "the grant is extended")
    check_equal(reads_that_show(guarded, new, "far", indexes["far"]), [], "and only that one")
    check("opened the past to new: read near" in guarded.cluster.nodes[1].log(), "it is audited")


def test_a_new_team_does_not_inherit_the_past_of_its_name(workspace: Workspace) -> None:
    guarded = Guarded(workspace, console=PORT)
    old = add_team(guarded, "shop")
    index = write(guarded, f"put -p teams.shop.db.pw {SECRET}", old)
    guarded.ask(old, "rm", "-r", "-y", "teams.shop.db")
    check(reads_that_show(guarded, old, "teams.shop", index), "the old team has its past")
    guarded.admin("access", "rm", "shop")
    new = add_team(guarded, "shop")
    check_equal(reads_that_show(guarded, new, "teams.shop", index), [])
    guarded.admin("team", "add", "shop", "--with-past")
    check(reads_that_show(guarded, new, "teams.shop", index), "unless it is given that")


def past_of(guarded, key):
    rows = dict(line.split("\t")[-2:] for line in guarded.ask(key, "team", "show").lines if line)
    return rows["past"].removeprefix("since ")


def test_a_team_keeps_its_past_whatever_the_others_write(workspace: Workspace) -> None:
    sizes = {"past_bytes_max": "8MiB", "segment_size": "2MiB", "history_bytes_max": "256KiB"}
    guarded = Guarded(workspace, groups="1,2", **sizes)
    node = guarded.cluster.nodes[1]
    quiet, busy = add_team(guarded, "quiet"), add_team(guarded, "busy", "--bytes=4MiB")
    good = write(guarded, "put teams.quiet.price good", quiet)
    guarded.admin("move-subtree", "teams.quiet", "--to", "2")
    guarded.admin("move-subtree", "teams.quiet", "--to", "1")
    guarded.ask(quiet, "put", "teams.quiet.price", "bad")
    first = write(guarded, "put teams.busy.report 1", busy)
    starts = past_of(guarded, quiet), past_of(guarded, busy)

    report = Path(workspace.path, "report")
    for number in range(60):  # Every other write is refused.
        report.write_bytes(os.urandom(600_000))
        path, code = ("teams.quiet.x", DENIED) if number % 2 else ("teams.busy.report", 0)
        guarded.ask(busy, "put", path, "--file", str(report), code=code)
    node.restart()
    lib.until(
        lambda: guarded.admin("get", "teams.busy.report", "--at", first, code=None).code != 0,
        "the group's log has lost the busy team's first write",
    )
    check_equal(past_of(guarded, quiet), starts[0])
    check(past_of(guarded, busy) > starts[1], "the busy team has shortened its own past")
    check("good" in guarded.ask(quiet, "log", "teams.quiet", "--since", starts[0]).text, "its log")
    guarded.ask(quiet, "revert", "teams.quiet", good)
    check_equal(guarded.admin("get", "teams.quiet.price").text, "good")


def test_a_secret_that_has_left_a_directory_is_masked_in_its_versions(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", past_age="0")
    node.ctl("mount", "far", "2")
    node.ctl("mkdir", "near")
    node.ctl("mkdir", "app")
    node.ctl("versions", "app", "--count", "20")
    node.ctl("put", "app.host", "db1")
    for top in "app", "near", "far":
        node.ctl("put", f"app.{top}", SECRET)
        node.ctl("mv", f"app.{top}", f"{top}.pw")
        node.ctl("secret", f"{top}.pw")
    node.ctl("mv", "app.host", "near.host")
    node.ctl("snapshot", "take")
    node.restart()
    for line in "log app", "log app.near", "log app.far":
        ran = node.ctl(*line.split())
        check(SECRET not in ran.text + ran.err and "(secret)" in ran.text, ran)
    check("db1" in node.ctl("log", "app").text, "a key that is no secret is shown")
    for line in "put app.a 1", "mv app.a app.b", "mv app.b app.a", "mv app.a app.c", "rm app.c":
        node.ctl(*line.split())
    check("secret" not in node.ctl("log", "app.a").text, "nor is one that has come back and gone")


def test_masking_and_erasure_follow_a_rename_in_the_past_of_a_team(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    key = add_team(guarded, "shop")
    index = write(guarded, f"put teams.shop.old {SECRET}", key)
    guarded.ask(key, "mv", "teams.shop.old", "teams.shop.pw")
    guarded.ask(key, "put", "--secret", "teams.shop.pw", "fresh")
    for line in f"diff teams.shop {index}", f"log teams.shop --since {index}":
        shown = guarded.ask(key, *line.split()).text
        check(SECRET not in shown and "teams.shop.old" in shown, shown)
    guarded.admin("forget", "--versions", "teams.shop.pw", "--hide-only")
    guarded.ask(key, "get", "teams.shop.old", "--at", index, code=1)


if __name__ == "__main__":
    lib.main(globals())
