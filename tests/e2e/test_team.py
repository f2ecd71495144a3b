"""A team that one command sets up, and clients that have only a narrow permission."""

from __future__ import annotations

import contextlib
import os
import re

import dongting_client as dongting
import lib
from lib import Workspace, check, check_equal
from helpers.access import DENIED, Guarded
from helpers.http_api import PORT, Api


def _new_key(guarded: Guarded, name: str) -> str:
    path = os.path.join(guarded.workspace.path, name + ".key")
    guarded.run("key", "new", path, "--cluster", guarded.cluster_key)
    return path


def _results(ran: lib.Ran) -> list[str]:
    return [line.split("\t")[1] for line in ran.lines]


def test_a_team_works_within_its_directory_in_a_mounted_group(workspace: Workspace) -> None:
    guarded = Guarded(workspace, groups="1-3")
    guarded.admin("mount", "m", "2")
    key = _new_key(guarded, "shop")
    add = ("team", "add", "shop", key, "--dir=m.teams.shop")
    first = (*add, "--keys=50", "--limit", "connections=100", "--limit", "watch-bytes=1MiB")
    check_equal(_results(guarded.admin(*first, "--dry-run")), ["would be set"] * 4)
    check_equal(guarded.admin("ls", "m").text, "")
    check_equal(_results(guarded.admin(*first)), ["set"] * 4)
    check_equal(_results(guarded.admin(*add)), ["unchanged"] * 4)
    quota = guarded.admin("team", "add", "shop", "--disk=2GiB").lines[1]  # in the same directory
    check("keys 50, bytes 268435456, disk 2147483648" in quota, quota)
    check_equal(guarded.admin("quota", "show", "m", "-o", "json").record()["group"], 2)
    check("connections\t100" in guarded.admin("limit", "show", "shop").text, "the limit is set")
    for line in (
        "put -p @.config.a 1",
        "versions @.config --count 5",
        "topic add @.events --partitions 2",
        "topic add @.feed --source @.config --max-bytes 1MiB",
        "topic add @.parts --partitions 1",
        "queue add @.events q",
        "queue redrive @.events.0 q --all",
        "topic rm @.events -y",
    ):
        guarded.ask(key, *line.replace("@", "m.teams.shop").split())
    for line in ("quota rm @", "mount @.x 3", "limit rm shop", "put m.teams.x 1"):
        guarded.ask(key, *line.replace("@", "m.teams.shop").split(), code=DENIED)
    _check_that_shop_sees_only_itself(guarded, key)
    for line in (  # as in dtctl team --help
        "access rm shop",
        "topic rm -y @.feed",
        "topic rm -y @.parts.0",
        "versions --off -y @.config",
        "quota rm @",
        "rm -r -y @",
        "quota rm once.shop",
        "rm -r -y once.shop",
    ):
        guarded.admin(*line.replace("@", "m.teams.shop").split())
    for command in "team show", "usage", "quota show", "limit show":
        said = guarded.admin(*command.split()).text
        check("rival" in said and "shop" not in said, said)


def _check_that_shop_sees_only_itself(guarded: Guarded, key: str) -> None:
    rival = _new_key(guarded, "rival")
    guarded.admin("team", "add", "rival", rival, "--dir=m.teams.rival", "--limit=writes=900")
    guarded.ask(rival, "topic", "add", "m.teams.rival.t")
    for command, code, expected in (
        ("quota show", 0, "m.teams.shop\tok"),
        ("limit show", 0, "shop\tconnections\t100"),
        ("topic list", 0, "m.teams.shop.feed"),
        ("team show", 0, "shop\tpast\tsince "),
        ("usage --own", 0, "shop\ttopics\tgroup 2\t2 of"),
        ("usage shop", 0, "shop\trequest-bytes\tnode 1"),
        ("usage", DENIED, "quota on m.teams.shop\tkeys"),
    ):
        said = guarded.ask(key, *command.split(), code=code).text
        check(expected in said and "rival" not in said and "all clients" not in said, said)
    for command in "usage rival", "limit show rival", "team show rival":
        check_equal(guarded.ask(key, *command.split(), code=DENIED).text, "")


def test_a_team_can_neither_hold_up_a_group_nor_fill_the_log(workspace: Workspace) -> None:
    guarded = Guarded(workspace, groups="1,2")
    guarded.admin("mount", "m", "2")
    key = _new_key(guarded, "shop")
    add = ("team", "add", "shop", key, "--dir=m.shop")
    check("work-ms 20" in guarded.admin(*add).text, "a new team has the limit")
    notes = [guarded.admin("access", "add", "solo").err for _ in range(2)]
    check("limit set solo work-ms 20" in notes[0] and notes[1] == "", notes)
    guarded.admin(*add, "--limit=work-ms=1", "--limit=connections=100")
    for operation in "put m.shop.k v", "get m.shop.k":
        large = ("txn", *[operation] * 501)
        guarded.ask(key, *large[:-1])
        said = guarded.ask(key, *large, code=8).err
        check("limit `work-ms` of 1 ms" in said, said)
        guarded.admin(*large)
    node = guarded.cluster.nodes[1]
    dongting.use_key(key)
    with contextlib.closing(dongting.Client(node.endpoint, 2, lib.WAIT_S)) as client:
        frame = [client.send(dongting.GET, ["m.shop.k"]) for _ in range(2501)]
        check_equal([client.wait(number).code for number in frame], [0] * 2500 + [dongting.BUSY])
    guarded.admin("limit", "rm", "shop", "work-ms")
    check("work-ms" not in guarded.admin(*add).text, "a limit that was lifted does not return")

    guarded.ask(key, "topic", "add", "m.shop." + "x" * 5000)
    guarded.ask(key, "topic", "add", "m.shop.t", "--partitions=70")
    guarded.admin("topic", "add", "m.u", "--partitions=70")
    node.stop()
    lines = re.findall(r"audit: shop \(key \w+\): (.*)", node.log())
    check_equal(len(lines), 61)
    check(lines[0].endswith("xxx...") and len(lines[0]) < 700, lines[0])
    check(lines[-1].startswith("changes_left_out: done: 12 more changes"), lines[-1])
    check_equal(len(re.findall(r"audit: admin .*: topic_set", node.log())), 70)


def test_a_team_is_checked_before_anything_changes(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    taken, key = guarded.add("boss", "admin teams"), _new_key(guarded, "shop")
    clerk = guarded.add("clerk", "admin @access", "all .")
    guarded.admin("put", "value", "1")
    guarded.admin("team", "add", "old", _new_key(guarded, "old"), "--dir=app.old")
    before = guarded.admin("ls", "-R").text
    for arguments, code, says in (
        (("shop", taken), 4, "boss already has this client key"),
        (("boss", taken), 4, "could remove its own quota"),
        (("shop", key, "--dir=value.x", "-n"), 4, "not a permanent directory"),
        (("shop", key, "--dir=@quota"), 2, "begin with @"),
        (("shop", key, "--dir=once"), 2, "for the markers"),
        (("anyone", key), 2, "cannot be named anyone"),
        (("shop", key, "--limit=friends=1"), 2, "--limit friends=1: there is no such limit"),
        (("shop",), 3, "--key is for your own key"),
        (("shop", guarded.cluster_key), 2, "is the cluster key"),
        (("shop", key, "--dir=app"), 4, "the directory of the team old"),
        (("shop", key, "--dir=app.old"), 4, "the directory of the team old"),
        (("shop", key, "--dir=app.old.x"), 4, "the team old could read"),
        (("old", "--dir=app.new", "-n"), 0, "also keeps its directory app.old"),
        (("shop", key, "--key", clerk), DENIED, "admin on teams.shop"),
    ):
        said = guarded.admin("team", "add", *arguments, code=code).err
        check(says in said, said)
    check_equal(guarded.admin("ls", "-R").text, before)
    guarded.ask_locally(1, "team", "add", "shop", key)


def test_a_team_has_a_bounded_place_for_its_markers(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    key, clerk = _new_key(guarded, "shop"), guarded.add("clerk", "admin @access", "admin teams")
    said = guarded.ask(clerk, "team", "add", "shop", key).err
    check("admin on once.shop" in said, said)
    guarded.admin("team", "add", "shop", "--keys=5")
    guarded.ask(key, "put", "-p", "once.shop.a", "1", code=DENIED)
    check_equal(_results(guarded.admin("team", "add", "shop")), ["unchanged"] * 3 + ["set"])
    guarded.admin("team", "add", "new", _new_key(guarded, "new"))
    guarded.ask(key, "put", "once.shop.a", "1")
    guarded.ask(key, "put", "once.new.a", "1", code=DENIED)
    check_equal(len(guarded.admin("quota", "show", "once", "-o", "json").records()), 2)


def test_markers_move_with_their_team(workspace: Workspace) -> None:
    guarded = Guarded(workspace, groups="1-3")
    guarded.admin("team", "add", "shop", _new_key(guarded, "shop"))
    guarded.admin("team", "add", "mail", _new_key(guarded, "mail"), "--dir=eu.post")
    guarded.admin("put", "once.shop.a", "1")
    guarded.admin("mkdir", "teams.none")
    operator = guarded.add("operator", "operate")

    def mounts() -> dict[str, int]:
        rows = guarded.admin("mounts", "-o", "json").records()
        return {
            row["key"]["text"]: row["group"]
            for row in rows
            if row["key"]["text"].startswith("once")
        }

    said = guarded.admin("move-subtree", "teams.shop", "--to=2", "--dry-run").err
    check("once.shop" in said, said)
    check_equal(mounts(), {})
    guarded.ask(operator, "move-subtree", "teams.shop", "--to=2")
    guarded.ask(operator, "move-subtree", "teams.none", "--to=2")
    said = guarded.admin("move-subtree", "eu", "--to=3", "--no-wait").err
    check("once.mail" in said, said)
    guarded.admin("move-subtree", "eu", "--to=3")
    check_equal(mounts(), {"once.shop": 2, "once.mail": 3})
    for _ in range(2):
        guarded.admin("move-subtree", "teams.shop", "--to=new")
        check_equal(mounts(), {"once.shop": 4, "once.mail": 3})
    guarded.admin("move-subtree", "teams.shop", "--to=parent")
    check_equal(mounts(), {"once.mail": 3})
    check_equal(guarded.admin("get", "once.shop.a").lines, ["1"])


def test_a_suspended_team_does_not_come_to_nest(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    key = _new_key(guarded, "new")
    for name, directory in ("usual", "teams.usual"), ("outer", "a.outer"), ("inner", "b.inner"):
        guarded.admin("team", "add", name, _new_key(guarded, name), "--dir", directory)
        for permission in "all", "create":
            guarded.admin("access", "revoke", name, permission, directory)
    for directory in "teams", "teams.usual", "teams.usual.x":
        said = guarded.admin("team", "add", "new", key, "--dir", directory, code=4).err
        check("the team usual" in said, said)
    for name, own, other in ("outer", "a.outer", "a.outer.x"), ("inner", "b.inner", "b"):
        guarded.admin("team", "add", "new", key, "--dir", other)
        guarded.admin("access", "grant", name, "create", own)
        said = guarded.admin("access", "grant", name, "all", own, code=4).err
        check("the team new" in said, said)
        check(f"all {own}" not in guarded.admin("access", "show", name).text, "nothing is granted")
    for name, directory in ("usual", "teams.usual"), ("usual", "b.shared"), ("usual", "b"):
        for permission in "create", "all":
            guarded.admin("access", "grant", name, permission, directory)


def test_changing_an_amount_changes_nothing_else(workspace: Workspace) -> None:
    guarded = Guarded(workspace)

    def admin(line: str, code: int = 0) -> lib.Ran:
        return guarded.admin(*line.split(), code=code)

    key = _new_key(guarded, "spy")
    admin(f"team add spy {key}")
    guarded.ask(key, "rm", "teams.spy")
    guarded.ask(key, "put", "teams.spy", "a key in place of the directory")
    for number, permission in enumerate(("create", "all"), 1):
        admin(f"access revoke spy {permission} teams.spy")
        for again in "", key:
            ran = admin(f"team add spy {again} --bytes={number}MiB")
            check_equal(_results(ran)[3], "unchanged")
            check("permissions stay as they are" in ran.err, ran)
        check_equal("spy\tstate\tsuspended" in admin("team show").lines, permission == "all")
    check_equal(_results(admin("team add spy")), ["unchanged"] * 4)
    guarded.ask(key, "get", "teams.spy", code=DENIED)

    admin("access grant spy create teams.spy")
    check(b"spy\tstate\tpartly suspended" in admin("team show").out, "it can still remove topics")
    check("is suspended" not in admin("team add spy").err, "the note does not call it suspended")

    guarded.add("old", "all teams.old")
    check_equal(admin("team add old --limit=writes=9").lines[1], "quota\tunchanged\tnone")
    admin("quota set teams.old --bytes=1000")
    ran = admin("team add old")
    check_equal(ran.lines[1], "quota\tunchanged\tbytes 1000, warn 80")
    check("create teams.old" in ran.lines[3], ran)

    admin(f"team add far {_new_key(guarded, 'far')} --dir=app.far")
    admin("access revoke far all app.far")
    check("--dir" in admin("team add far --keys=5", 3).err, "it gets no other directory")
    ran = admin("team add far --keys=5 --dir=app.far")
    check_equal(_results(ran), ["unchanged", "set", "unchanged", "unchanged"])


def test_a_team_in_nested_groups_is_counted_and_removed(workspace: Workspace) -> None:
    guarded = Guarded(workspace, groups="1-3")

    def admin(line: str, code: int = 0) -> lib.Ran:
        return guarded.admin(*line.replace("@", "teams.shop").split(), code=code)

    for line in (
        "mount -p @ 2",
        f"team add shop {_new_key(guarded, 'shop')}",
        "mount @.deep 3",
        "topic add @.key",
        "move-subtree @.key --to 3",
        "versions @.deep --count 3",
        "topic add @.t",
        "publish @.t job",
    ):
        admin(line)
    guarded.admin(
        "work", "teams.shop.t", "--consumer=q", "-n1", "--", "sh", "-c", "exit 65", code=1
    )
    lib.until(lambda: "shop\tjob-copies" in admin("usage shop").text, "the dead letter's copy")
    said = admin("usage shop").text
    # Its share of the jobs is three quarters of the three quarters that `teams` has.
    for pool in "jobs\tgroup 2\t1 of 140625", "job-copies\tgroup 2", "topic-memory\tgroup 2":
        check(f"shop\t{pool}" in said, said)
    check("KiB of 256.0 MiB" in said and "quota on teams.shop\tdisk" in said, said)

    admin("topic rm -y @.key")
    admin("put @.key value")
    check("--remove" in admin("unmount @.key", 4).err, "the advice works")
    admin("access rm shop")
    admin("topic rm -y @.t")
    check_equal([line.split()[0] for line in admin("versions @").lines], ["teams.shop.deep"])
    check("turned off" in admin("versions --off -y @.deep").err, "it says what it did")
    admin("quota rm @")
    check("those first" in admin("unmount --remove @", 4).err, "it names the order")
    mounts = [line.split() for line in admin("mounts").lines]
    for path, _ in reversed(mounts):
        admin(f"unmount --remove {path}")
    check("nothing was changed" in admin("unmount --remove @").err, "an ordinary directory")
    admin("rm -r -y @")
    for path, group in mounts:
        admin(f"-g {group} unmount {path}")
    check("mount-points" not in admin("usage").text, "no mount point is left")


def test_publishers_creators_and_workers_need_nothing_else(workspace: Workspace) -> None:
    guarded = Guarded(workspace, groups="1,2", console=PORT)
    guarded.admin("mount", "m", "2")
    maker, web = guarded.add("maker", "create m.a"), guarded.add("web", "publish m.a")
    worker = guarded.add("worker", "read m.a.t", "write m.a.t.q", "write m.a.t.r")
    for line in (
        "topic add m.a.t",
        "topic add m.a.e --partitions 2",
        "queue add m.a.e q --from end",
        "topic list m.a",
        "versions m.a.c --count 2",
    ):
        guarded.ask(maker, *line.split())
    for topic in "m.a.t", "m.a.e":
        for flag in "-kk", "--delay=1d", "--producer=p":
            guarded.ask(web, "publish", topic, "v", flag)
        guarded.ask(web, "txn", f"publish -k a {topic} v")
    for key in maker, web:
        guarded.ask(key, "read", "m.a.t", code=DENIED)
    node = guarded.cluster.nodes[1]
    Api(node, web)(201, "POST partitions/m/a/e", [{"value": "v", "key": "k"}])
    work = ("work", "m.a.t", "--consumer=q", "--count=1", "--lease=1m")
    guarded.ask(worker, *work, "--max-attempts=9", "true")
    other = ("--max-attempts=3", "--backoff=1m", "--order-by-key=yes")
    said = guarded.ask(worker, *work, *other, "true", code=4).err
    differences = (
        "--max-attempts is 9, not 3; --backoff is 1s, not 1m; --order-by-key is no, not yes"
    )
    check(differences in said and "remove the key" not in said, said)
    for status, attempts in (201, 2), (204, 2), (409, 3):
        Api(node, worker)(status, "PUT queues/m/a/t/r?declare", {"max_attempts": attempts})
    guarded.admin("access", "check", "worker", "publish", "m.a.t.q")
    guarded.admin("access", "check", "web", "write", "m.a", code=DENIED)


def test_the_limit_on_keys_that_bytes_imply_is_shown_when_it_is_near(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("quota", "set", "t", "--bytes", "1MiB", "--warn", "1")
    check_equal(guarded.admin("quota", "show", "-o", "json").record()["keys_max"], None)
    names = workspace.file("t.env", "".join(f"K{number}=\n" for number in range(400)))
    guarded.admin("apply", names, "--to", "t")
    shown = guarded.admin("quota", "show", "-o", "json").record()
    check_equal((shown["state"], shown["keys_max"], shown["disk_max"]), ("near", 32768, None))


if __name__ == "__main__":
    lib.main(globals())
