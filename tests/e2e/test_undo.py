"""Reads and reverts by time, with dtctl and over HTTP, when only the retained log has the past."""

from __future__ import annotations

import contextlib
import json
import os
import re
import time
from datetime import datetime, timezone

import lib
from helpers.access import Guarded
from helpers.console import JSON, Http
from lib import Node, Workspace, check, check_equal
from stand_in import StandIn

BUSY, REASON, REPLAYING = 70, 8, 292
SHOP = {"name": "shop", "db": {"port": 5432, "host": "db1", "password": "hunter2"}, "on": [True]}


def now() -> str:
    """A time that is in another millisecond than the writes before and after it."""
    time.sleep(0.01)
    moment = datetime.now(timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")
    time.sleep(0.01)
    return moment


def open_shop(workspace: Workspace, node: Node) -> str:
    node.ctl("apply", workspace.file("shop.json", json.dumps(SHOP)), "--to", "shop")
    node.ctl("secret", "shop.db.password")
    return now()


def lose_history(node: Node, *directories: str) -> None:
    for directory in directories:
        node.ctl("batch", "-p", "-", stdin=f"put {directory}.filler {'x' * 30000}\n".encode() * 40)


def exported(node: Node, *flags: str) -> str:
    return json.dumps(json.loads(node.ctl("export", "shop", "--format", "json", *flags).out))


def test_a_time_or_a_lost_index_is_read_and_reverted(workspace: Workspace) -> None:
    node = workspace.node(history_bytes_max="128KiB")
    then = open_shop(workspace, node)
    index = str(node.ctl("put", "mark", "x", "-o", "json").record()["index"])
    node.ctl("put", "shop.name", "bad")
    node.ctl("put", "shop.new", "bad")
    node.ctl("secret", "--off", "shop.db.password")
    node.ctl("put", "shop.db.password", "hunter3")
    node.ctl("rm", "-ry", "shop.on")
    node.ctl("rm", "shop.db.port")
    lose_history(node, "other")
    node.restart()

    for when in then, index:
        check_equal(node.ctl("get", "--at", when, "shop.name").lines, ["shop"])
        check_equal(
            node.ctl("ls", "-k", "--at", when, "shop").lines, ["%types", "db", "name", "on"]
        )
        check("db.port\t5432" in node.ctl("ls", "-Rv", "--at", when, "shop").lines, "recursive")
        check_equal(exported(node, "--at", when), json.dumps(SHOP))
        for shown in node.ctl("diff", "shop", when), node.ctl("log", "shop", "--since", when):
            check("~ shop.name\tshop\tbad" in shown.lines, shown.text)
            check("~ shop.db.password\t(secret)\t(secret)" in shown.lines, shown.text)
    node.ctl("export", "shop", workspace.path + "/copy", "--at", then)
    check_equal(sorted(os.listdir(workspace.path + "/copy"))[1:], ["db", "name", "on"])
    newest = node.ctl("log", "shop", "--since", "1h ago", "-n", "1")
    check_equal(newest.lines[1:], ["- shop.db.port\t5432"])

    in_tokyo = {**os.environ, "TZ": "JST-9"}
    check("+09:00" in node.ctl("revert", "shop", then, env=in_tokyo).err, "the moment is printed")
    check_equal(exported(node), json.dumps(SHOP))
    node.ctl("put", "shop.db.password", "hunter4")
    check("hunter" not in node.ctl("diff", "shop", now(), now()).text, "nothing has changed")
    check(b"secret" in node.ctl("get", "shop.db.%types").out, "the mark is back")
    node.ctl("revert", "shop", then, "--undo", code=2)
    node.ctl("revert", "shpo", then, code=3)
    node.ctl("revert", "shop.new", then)


def test_a_time_follows_moves_and_mount_points(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3", history_bytes_max="128KiB")
    open_shop(workspace, node)
    node.ctl("move-subtree", "shop.on", "--to", "3")
    then = now()
    node.ctl("put", "shop.db.host", "db2")
    node.ctl("move-subtree", "shop.db", "--to", "2")
    node.ctl("rm", "shop.db.port")
    node.ctl("put", "shop.db.new", "x")
    node.ctl("put", "shop.on.0", "false")
    lose_history(node, "other", "shop.db")

    check_equal(node.ctl("get", "--at", then, "shop.db.host").lines, ["db1"])
    listed = node.ctl("ls", "-v", "--at", then, "shop.db", "--from", "h", "--reverse").lines
    check_equal(listed, ["port\t5432", "password\thunter2", "host\tdb1"])
    check_equal(exported(node, "--at", then), json.dumps(SHOP))
    log = node.ctl("log", "shop", "--since", then, "-o", "json").records()
    paths = [each["path"]["text"] for each in log if not re.search("filler|%", str(each["path"]))]
    check_equal(paths, ["shop.on.0", "shop.db.new", "shop.db.port", "shop.db.host"])
    node.ctl("revert", "shop", then)
    check_equal(exported(node), json.dumps(SHOP))


def test_a_time_inside_a_transaction_is_refused_with_one_that_works(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3")
    node.ctl("mount", "-p", "bank.a", "2")
    node.ctl("mount", "bank.b", "3")

    def find_refusal() -> tuple[str, str] | None:
        began = now()
        node.ctl("txn", f"then put bank.a.k {began}", f"put bank.b.k {began}")
        written = node.ctl("log", "bank", "--since", began, "-o", "json").records()[0]["time_ms"]
        for before_ms in range(3):
            when = datetime.fromtimestamp((written - before_ms) / 1000, timezone.utc).isoformat()
            if (ran := node.ctl("diff", "bank", when, code=None)).code:
                return when, ran.err
        return None

    when, refusal = lib.until(find_refusal, "a transaction takes more than a millisecond")
    works = re.findall(r"such as (\S+Z)", refusal)[0]
    for command in "diff bank", "ls -R bank --at", "export bank --format json --at", "revert bank":
        check(works in node.ctl(*command.split(), when, code=1).err, command)
        node.ctl(*command.split(), works)


def test_what_is_in_the_way_stops_a_revert_and_its_dry_run(workspace: Workspace) -> None:
    node = workspace.node(console="tcp://127.0.0.1:*")
    node.ctl("versions", "kept", "--count", "9")
    for top in "app", "kept":
        for name in "a", "d.k", "f", "t.k", "x":
            node.ctl("put", "-p", f"{top}.{name}", "good")
        node.ctl("mkdir", "--ttl", "1h", f"{top}.gone")
        index = str(node.ctl("put", f"{top}.gone.k", "1", "-o", "json").record()["index"])
        when = now() if top == "app" else index
        for name in "d", "f", "t", "gone":
            node.ctl("rm", "-ry", f"{top}.{name}")
        for name in "a", "d", "f.live":
            node.ctl("put", "-p", "--convert", "--ttl", "1h", f"{top}.{name}", "temporary")
        node.ctl("topic", "add", f"{top}.t")
        node.ctl("put", f"{top}.x", "bad")
        for flags in [], ["-n"]:
            said = node.ctl("revert", top, when, *flags, code=4).err
            check(f": {top}.a, {top}.d, {top}.t, {top}.f.live. Remove" in said, said)
            check(
                f"{top}.d is no" in node.ctl("revert", f"{top}.d.k", when, *flags, code=4).err, top
            )
        body = json.dumps({"do": "revert", "index": int(index), "dry_run": True}).encode()
        check_equal(
            Http(node).ask("POST", f"/v1/log/{top}/a", body, {"Content-Type": JSON}).status, 409
        )
        check_equal(node.ctl("get", f"{top}.x").text, "bad")
        for name in "a", "d", "f.live":
            node.ctl("rm", f"{top}.{name}")
        node.ctl("topic", "rm", "-y", f"{top}.t")
        node.ctl("revert", top, when)
        check_equal(node.ctl("ls", "-Rv", top).text.count("good"), 5)


def test_a_secret_is_masked_under_its_former_name(workspace: Workspace) -> None:
    node = workspace.node(console="tcp://127.0.0.1:*")
    start = now()
    for name, value in ("old.pw", "hunter2"), ("old.pin", "X7"), ("old.host", "db1"):
        index = str(node.ctl("put", "-p", f"app.{name}", value, "-o", "json").record()["index"])
    then = now()
    node.ctl("mv", "app.old", "app.new")
    node.ctl("put", "app.chance", "X7")
    for name in "pw", "pin":
        node.ctl("secret", f"app.new.{name}")
    for read in f"log app --since {start}", f"diff app {then}", f"diff app {index}":
        shown = node.ctl(*read.split()).text
        check("hunter2" not in shown and shown.count("X7") == 1, shown)
        check("- app.old.host\tdb1" in shown and "+ app.chance\tX7" in shown, shown)
    http = Http(node)
    body = json.dumps({"do": "revert", "time": then, "dry_run": True}).encode()
    for shown in (
        node.ctl("diff", "app", start, then).text,
        http.get(f"/v1/log/app?since={start}&until={then}").body.decode(),
        http.ask("POST", "/v1/log/app", body, {"Content-Type": JSON}).body.decode(),
    ):
        check("hunter2" not in shown and "db1" in shown, shown)
    node.ctl("revert", "app", then)
    check_equal(json.loads(node.ctl("get", "app.old.%types").text), {"secret": ["pin", "pw"]})


def test_a_secret_is_followed_out_of_the_path_that_is_read(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    node.ctl("mount", "far", "2")
    fates = {
        "beside": ["mv beside.d beside.e", "secret beside.e.pw"],
        "twice": ["mv twice.d twice.e", "mv twice.e twice.f", "secret twice.f.pw"],
        "removed": ["mv removed.d removed.e", "secret removed.e.pw", "rm -ry removed.e"],
        "across": ["mv across.d far.e", "secret far.e.pw"],
        "into": ["mkdir vault", "secret vault", "mv into.d.pw vault.pw", "rm -ry into.d"],
    }
    for top in fates:
        node.ctl("put", "-p", f"{top}.d.pw", "hunter2")
        index = node.ctl("put", f"{top}.d.host", "db1", "-o", "json").record()["index"]
    then = now()
    for commands in fates.values():
        for command in commands:
            node.ctl(*command.split())
    for _ in "the history knows the renames", "it was loaded from its files":
        for top in fates:
            for read in (
                f"log {top}.d --since {then}",
                f"diff {top}.d {then}",
                f"diff {top}.d {index}",
            ):
                shown = node.ctl(*read.split()).text
                check("hunter2" not in shown and "db1" in shown, f"{read}: {shown}")
        node.ctl("snapshot", "take")
        node.restart()
    for top in fates:
        node.ctl("revert", f"{top}.d", then)
        check_equal(json.loads(node.ctl("get", f"{top}.d.%types").text), {"secret": ["pw"]}, top)


def test_a_revert_of_the_root_leaves_the_rules_and_quotas(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    eve = guarded.add("eve", "all misc")
    guarded.admin("put", "-p", "misc.k", "good")
    then = now()
    guarded.ask(eve, "put", "misc.k", "bad")
    guarded.admin("access", "rm", "eve")
    carol = guarded.add("carol", "all misc")
    guarded.admin("quota", "set", "misc", "--keys", "9")
    for flags in ["-n"], ["-m", "as a patch"]:
        check("access rules, quotas" in guarded.admin("revert", ".", then, *flags).err, flags)
    check_equal(guarded.ask(carol, "get", "misc.k").text, "good")
    check(guarded.ask(eve, "get", "misc.k", code=None).code != 0, "eve stays out")
    check("misc" in guarded.admin("quota", "show").text, "the quota stays")
    guarded.admin("revert", "@quota", then)
    check("misc" not in guarded.admin("quota", "show").text, "it goes back when it is named")


def test_a_revert_removes_a_permanent_key_in_the_place_of_a_temporary_one(
    workspace: Workspace,
) -> None:
    node = workspace.node()
    node.ctl("put", "-p", "app.keep", "1")
    for name in "converted", "replaced", "stays":
        node.ctl("put", "--ttl", "1h", f"app.{name}", "temporary")
    then = node.ctl(
        "lock", "app.lock", "--", "sh", "-c", "sleep 0.01; date -u +%FT%T.%3NZ; sleep 0.01"
    ).text.strip()
    node.ctl("put", "app.lock", "bad")
    node.ctl("put", "--convert", "app.converted", "bad")
    node.ctl("rm", "app.replaced")
    node.ctl("put", "-p", "app.replaced.k", "bad")
    node.ctl("revert", "app", then)
    check_equal(node.ctl("ls", "app").lines, ["keep", "stays"])


def test_each_refusal_of_an_early_time_names_the_first_that_works(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    key = guarded.add("shop", "admin shop")

    def move_through_a_group() -> None:
        guarded.admin("group", "add", "7", "--voters", "1")
        for target in "7", "parent":
            guarded.admin("move-subtree", "shop", "--to", target)
        guarded.admin("group", "rm", "7", "--yes")

    def erase_in_two_groups() -> None:
        guarded.admin("move-subtree", "shop", "--to", "new")
        guarded.admin("forget", "--versions", "shop.k", "--yes")

    for end_past in (
        lambda: guarded.ask(key, "forget", "--versions", "shop.k"),
        move_through_a_group,
        erase_in_two_groups,
    ):
        guarded.admin("put", "-p", "shop.k", "old")
        then = now()
        guarded.admin("put", "shop.k", "new")
        end_past()
        now()
        for read in "get shop.k --at", "ls -Rv shop --at", "diff shop", "log shop --since":
            said = guarded.admin(*read.split(), then, code=1).err
            earliest = re.search(r"earliest time is (\S+Z)", said)
            check(earliest, f"{read}: {said}")
            guarded.admin(*read.split(), earliest[1])


def test_other_replicas_are_asked_before_a_time_is_refused(workspace: Workspace) -> None:
    cluster = lib.Cluster(workspace).start()
    leader = cluster.nodes[cluster.leader()]
    leader.restart(past_age="0")
    cluster.ctl("put", "k", "old")
    then = now()
    cluster.ctl("put", "k", "new")
    cluster.ctl("transfer-leader", str(leader.settings["node_id"]))
    leader.ctl("snapshot", "take")
    check("~ k\told\tnew" in leader.ctl("log", "k", "--since", then).lines, "from a follower")

    for node in cluster.nodes.values():
        node.restart(past_age="0")
        cluster.leader()
        node.ctl("snapshot", "take")
    refusal = cluster.ctl("log", "k", "--since", then, code=1).err
    earliest = re.findall(r"\d{4}-\S+Z", refusal)[-1]
    check(earliest > then, refusal)
    cluster.ctl("log", "k", "--since", earliest)
    check(re.search(r"^past_from +\d{4}-.* ago\)$", leader.ctl("status").text, re.M), "status")


def test_kept_versions_answer_for_a_time_that_the_log_has_lost(workspace: Workspace) -> None:
    node = workspace.node(past_age="0", history_bytes_max="128KiB")
    open_shop(workspace, node)
    node.ctl("versions", "shop", "--count", "5")
    node.ctl("put", "shop.name", "good")
    then = now()
    node.ctl("put", "shop.name", "bad")
    lose_history(node, "other")
    node.ctl("snapshot", "take")
    check_equal(node.ctl("log", "shop", "--since", then).lines[1:], ["~ shop.name\tgood\tbad"])
    check("earliest time" in node.ctl("get", "--at", then, "shop.name", code=1).err, "a refusal")
    node.ctl("revert", "shop", then)
    check_equal(node.ctl("get", "shop.name").lines, ["good"])


def test_a_replay_may_take_longer_than_the_default_timeout(workspace: Workspace) -> None:
    ready = time.monotonic() + 6.5

    def replay(_operation: int, _body: object) -> tuple[object, ...]:
        time.sleep(0.1)
        return (BUSY, None, {REASON: REPLAYING}) if time.monotonic() < ready else (0, [0, b"old"])

    with contextlib.closing(StandIn(replay)) as node:
        get = [workspace.program("dtctl"), "-e", node.endpoint, "get", "k", "--at", "1m ago"]
        check("longer --timeout" in lib.run([*get, "-t", "500ms"], code=6).err, "it gives up")
        check_equal(lib.run(get).lines, ["old"])


def test_http_takes_a_time(workspace: Workspace) -> None:
    node = workspace.node(console="tcp://127.0.0.1:*", history_bytes_max="128KiB")
    http = Http(node)
    then = open_shop(workspace, node)
    for name in "db.password", "name", "new":
        node.ctl("put", f"shop.{name}", "bad")
        now()
    lose_history(node, "other")

    answer = http.get(f"/v1/keys/shop/name?at={then}")
    check_equal((answer.body, answer.headers["Dongting-Moment"]), (b"shop", then))
    check_equal(http.get("/v1/keys/shop/name?at=0s+ago").body, b"bad")
    check_equal(http.error("GET", "/v1/keys/shop/name?at=00:00"), "400 INVALID")
    check_equal(http.get(f"/v1/documents/shop?at={then}").json(), SHOP)
    for query, count in ("", 4), ("&recursive", 10):
        paths = [each["path"] for each in http.items(f"/v1/keys/shop/?at={then}&limit=2{query}")]
        check_equal((len(paths), len(set(paths)), "shop/new" in paths), (count, count, False))

    changes, until = [], ""
    while until is not None:
        page = http.get(f"/v1/log/shop?since={then}&limit=1{until and '&until=' + until}").json()
        check_equal(len(page["items"]), 1)
        changes += page["items"][0]["changes"]
        until = page["next_until"]
    check_equal([each["path"] for each in changes], ["shop/new", "shop/name", "shop/db/password"])
    check(changes[-1]["secret"] and "hunter2" not in str(changes), "the secret is masked")
    check(0 < http.get("/v1/log/shop?reach").json()["past_from_ms"] < time.time() * 1000, "reach")

    def revert(**fields: object) -> tuple[int, dict[str, object]]:
        body = json.dumps({"do": "revert", **fields}).encode()
        answer = http.ask("POST", "/v1/log/shop", body, {"Content-Type": JSON})
        return answer.status, answer.json()

    token = revert(time=then, dry_run=True)[1]["token"]
    check_equal(revert(time=now(), expect=token)[0], 412)
    check_equal(revert(time=then, index=1)[0], 400)
    check_equal(revert(time=then, expect=token)[0], 200)
    check_equal(exported(node), json.dumps(SHOP))


if __name__ == "__main__":
    lib.main(globals())
