"""Typed puts, the order of names and secret values, through dtctl and HTTP."""

from __future__ import annotations

import json
import os
from typing import Any

import lib
from lib import Node, Workspace, check, check_equal
from helpers.access import Guarded
from helpers.commands import run, with_group
from helpers.console import Events
from helpers.documents import PAGE, apply, check_masked, index_of
from helpers.http_api import PORT, Documents
from helpers.monitoring import metrics


def diff(node: Node, document: Any, code: int, flags: str = "") -> Any:
    return run(node, f"diff s -f - --format json {flags}", code, json.dumps(document).encode())


def exported(node: Node, path: str = "s") -> Any:
    return json.loads(run(node, f"export {path} --format json").out)


def names(node: Node, path: str = "s") -> str:
    return "".join(exported(node, path))


def test_a_batch_sees_the_types_that_its_removals_leave(workspace: Workspace) -> None:
    node = workspace.node()
    apply(node, {"a": True, "b": True})
    filler = "put s.x 1\nrm s.x\n" * 10
    run(node, "batch -", stdin=f"{filler}rm s.a\nput s.a NO\n{filler}put s.b NO\n{filler}".encode())
    check_equal(exported(node), {"a": "NO", "b": False})


def test_a_put_is_read_as_the_type_of_its_key(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Documents(node)
    apply(node, {"a": True, "b": True, "c": True, "d": True, "n": 1, "t": "x"})
    check("is a boolean" in run(node, "put s.a -", stdin=b"False\n").err, "dtctl notes it")
    node.ctl("txn", "then put s.b off", "put s.t Off")
    run(node, "batch -", stdin=b"put s.c NO\n")
    api(200, "POST transaction", {"then": [{"do": "put", "path": "s/d", "value": "0"}]})
    api.http.ask("PUT", "/v1/keys/s/n", b"16\n")
    check_equal(exported(node), {**dict.fromkeys("abcd", False), "n": 16, "t": "Off"})

    check("has the type number" in run(node, "put s.n many", 2).err, "dtctl refuses")
    run(node, "put --secret s.a flase", 2)
    check("has the type boolean" in str(api(400, "PUT keys/s/a", "maybe")), "HTTP refuses")
    run(node, "put --type number s.n many", 2)
    api(400, "PUT keys/s/a?type=number", True)
    check_equal([exported(node)[name] for name in "an"], [False, 16])

    check("converted" in run(node, "put --type number s.n 0x10").err, "a conversion is noted")
    written = index_of(run(node, "put -p --type boolean new.on yes"))
    check_equal(api(200, "GET keys/new/%25types?meta")["index"], written)
    api(201, "PUT keys/new/n?type=number", 5)
    run(node, "put --type text new.on true")
    check_equal(exported(node, "new"), {"n": 5, "on": "true"})


def test_a_layer_keeps_a_text_that_only_resembles_a_number(workspace: Workspace) -> None:
    node = workspace.node()
    apply(node, {"phone": 110, "on": True})
    apply(node, {"phone": "+4930", "on": "Off"}, to="t")
    ran = run(node, "exec --once --env s --env t -- printenv PHONE ON")
    check_equal(ran.lines, ["+4930", "false"])


def test_a_put_needs_no_permission_on_the_types(workspace: Workspace) -> None:
    guarded = Guarded(workspace, 1, metrics=PORT)
    guarded.admin("put", "-p", "--type", "boolean", "app.on", "true")
    alice = guarded.add("alice", "write app.on")
    guarded.ask(alice, "put", "app.on", "false")
    guarded.ask(alice, "put", "--type", "text", "app.on", "x", code=5)
    guarded.ask(alice, "get", "app.off", code=5)
    check_equal(metrics(guarded.cluster.nodes[1])["requests_denied_total"], 1)


def test_the_order_of_names_is_kept(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    run(node, "versions s --count 20")
    routes = {"z": {"y": "1", "x": "2"}, "m": "3", "a": "4"}
    first = index_of(apply(node, routes))
    for name in "json", "yaml", "toml", "properties", "consul":
        text = run(node, f"export s --format {name}").out
        run(node, f"diff s -f - --format {name}", 0, text)
    check_equal(json.dumps(Documents(node).read("s").json()), json.dumps(routes))

    swapped = {name: routes[name] for name in "mza"}
    check_equal(diff(node, swapped, 4).lines, ["~ s.\t(order: z, m, a -> m, z, a)"])
    reordered = index_of(apply(node, swapped))
    check_equal(run(node, "log s -n 1").lines[1:], ["~ s.\t(order: z, m, a -> m, z, a)"])
    run(node, "put s.b 5")
    diff(node, {"a": "4"}, 0, "--ignore-extra")
    run(node, "mv s.z s.y")
    check_equal(names(node), "myab")
    run(node, "mv s.y s.z")
    run(node, f"revert s {reordered} --undo")
    check_equal(names(node), "zmab")
    apply(node, {"m": {"k": "v"}, "a": "4", "z": "1"}, "--prune")
    apply(node, {"m": "k", "a": "4", "z": "1"}, "--prune")
    removal = index_of(run(node, "rm s.a"))
    run(node, f"revert s {removal} --undo")
    check_equal(names(node), "maz")

    Documents(node)(200, "POST keys/s", {"do": "copy", "to": "copy"})
    backup = os.path.join(workspace.path, "backup")
    run(node, f"snapshot save {backup}")
    run(node, f"revert s {first}")
    check_equal([names(node), names(node, "s.z"), names(node, "copy")], ["zma", "yx", "maz"])
    run(node, "put s.extra 1")
    run(node, f"snapshot restore {backup} s --yes --keep-new", 1)
    check_equal(names(node), "mazextra")


def test_a_renamed_mounted_directory_keeps_its_place(workspace: Workspace) -> None:
    node = workspace.node(groups="1-3")
    routes = {"z": {"y": {"k": "1"}, "x": {"k": "2"}}, "m": "3"}
    layouts = [{".z": 2}, {".z.y": 2, ".z.x": 3}, {"": 2, ".z": 3}, {".z": 2, ".z.y": 3}]
    for number, layout in enumerate(layouts):
        top = f"s{number}"
        apply(node, routes, "--keep-order", top)
        for path, group in layout.items():
            run(node, f"move-subtree {top}{path} --to {group}")
        if number % 2:
            node.ctl("txn", f"then mv {top}.z {top}.n")
        else:
            check("its place" not in run(node, f"mv {top}.z {top}.n").err, "no warning")
        check_equal(json.dumps(exported(node, top)), json.dumps({"n": routes["z"], "m": "3"}))

    apply(node, routes, "--keep-order")
    run(node, "move-subtree s.z --to 2")
    run(node, "mv s.z s.m", 4)
    node.ctl("txn", "if absent s.m", "then mv s.z s.n", "else put s.z.y.k 1", code=10)
    check("s.z" in run(node, "mounts").text, "a rename that does not happen moves nothing")
    run(node, "group set 2 value-bytes-max=2MiB")
    check("lost its place" in run(node, "mv s.z s.n").err, "the warning")
    check_equal(exported(node, "s.n"), routes["z"], "a directory that cannot move back")


def test_templates_follow_the_order(workspace: Workspace) -> None:
    node = workspace.node()
    apply(node, {"r": {"z": 1, "10": 2, "a": 3, "9": 4}}, "--keep-order")
    apply(node, {"r": {"y": 5, "a": 6, "b": 7}}, "--keep-order", "t")
    text = '{{#r.*}}{{*}} {{/r.*}}{{r | keys_unsorted | join(" ")}}'
    out = os.path.join(workspace.path, "out")
    run(node, f"render --from s --from t {workspace.file('in', text)}:{out}")
    with open(out, encoding="utf-8") as file:
        check_equal(file.read(), "z 10 a 9 y b z 10 a 9 y b")


def test_errors_show_no_secret(workspace: Workspace) -> None:
    node = workspace.node()
    apply(node, {"app": {"pw": "hunter1", "n": 1}})
    run(node, "secret s")
    template = workspace.file("in", "{{pw | . + 1}}")
    schema = workspace.file("schema.json", '{"properties": {"pw": {"enum": ["a"]}}}')
    for ran in (
        run(node, f"render --from s.app {template}:{template}.out", 1),
        run(node, f"apply - --format json --to s.app --schema {schema}", 2, b"{}"),
        run(node, "put s.app.n hunter2", 2),
    ):
        check(ran.err != "" and "hunter" not in ran.err, ran.err)


def test_secret_values_are_masked_in_every_view(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Documents(node)
    run(node, "versions s --count 20")
    first = index_of(apply(node, {"db": {"key": "hunter1"}, "old": "hunter1", "open": "1"}))
    run(node, "mv s.old s.pw")
    run(node, "secret s.pw")
    api(200, "POST keys/s/db", {"do": "set_secret", "secret": True})
    file = {"db": {"key": "hunter2", "new": "hunter2"}, "open": "shown", "pw": "hunter2"}
    check_masked(apply(node, file, "-n"), "a dry run")
    check_masked(api.put("s?dry_run", file), "a dry run over HTTP")
    check("hunter2" in diff(node, file, 4, "--reveal").text, "--reveal")
    apply(node, file, "--prune")
    check_equal([exported(node), api(200, "GET keys/s/pw?meta")["bytes"]], [file, 7])
    check_masked(api(200, "GET keys/s/?values&match=key"), "a search")
    for path in "s/?values&recursive", "s/?values&numeric", "s/pw?meta":
        check_masked(api(200, f"GET keys/{path}", **PAGE), path)
    check_equal(api(200, "GET keys/s/?values&find=hunter")["items"], [])
    check_equal(len(api(200, "GET keys/s/?values&find=hunter&reveal")["items"]), 3)
    check_masked(api.back("revert", first, dry_run=True), "a revert")

    api(200, "POST keys/s/db/key", {"do": "copy", "to": "s/copy"})
    before = index_of(run(node, "mv s.db.new s.moved"))
    events = Events(api.http, "/v1/watch/s?previous", **PAGE)
    events.until("ready")
    for line in "put s.pw hunter3", "rm s.pw":
        run(node, line)
        check_masked(events.until("change"), line)
    events.close()
    late = Events(api.http, f"/v1/watch/s/pw?after=1.{before}", **PAGE)
    check_masked(late.until("change"), "a change of a key that is gone by now")
    late.close()
    for line in "log s", "log s -ojson", "log s.pw", "log s.old", f"diff s {first}":
        check_masked(run(node, line), line)
    for path in "log/s", "history/s/pw":
        check_masked(api(200, f"GET {path}"), path)
        check("hunter" in json.dumps(api(200, f"GET {path}?reveal")), f"{path} reveals")
    check("shown" in run(node, "log s").text, "other values are shown")

    run(node, "secret s.open")
    run(node, f"revert s {first}")
    check_equal(run(node, "get s.%types").lines, ['{"secret":["old","open"]}'])
    check_equal(run(node, "get s.db.%types").lines, ['{"secret":["."]}'])
    run(node, "secret --off s.open")
    check("shown" in run(node, "log s.open").text, "the mark is gone")


def test_a_secret_covers_its_place_in_all_items(workspace: Workspace) -> None:
    node = workspace.node()
    run(node, "versions s --count 20")
    users = [{"pw": "hunter1"}, {"pw": "hunter2"}]
    file = {"users": users, "db[0]": {"pw": "hunter3"}, "db[1]": {"pw": "hunter4"}}
    apply(node, file)
    run(node, "secret s.users.1.pw")
    run(node, "secret s.db[0].pw")
    diff(node, file, 0)
    run(node, "put -p s.users.2.pw hunter5")
    check_masked(run(node, "log s"), "the other items")
    users[:0] = [{"name": "shown"}, {"name": "shown"}]
    check_masked(apply(node, file, "-n"), "a dry run")
    apply(node, file)
    diff(node, file, 0)
    log = run(node, "log s")
    check_masked(log, "moved items")
    check("shown" in log.text, "other places are shown")


def test_the_items_of_a_list_keep_their_marks(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Documents(node)
    run(node, "versions s --count 20")
    file = {"u": [{"pw": "hunter", "in": [{"k": "hunter"}], "l": ["hunter"] * 2}] * 3}
    apply(node, file)
    check_equal(run(node, "secret s.u.0.pw").err, "")
    run(node, "put --secret s.u.0.in.0.k hunter")
    api.http.ask("PUT", "/v1/keys/s/u/0/l/1?secret", b"hunter")
    diff(node, file, 0)
    run(node, "rm -r -y s.u.0")
    run(node, "mv s.u.2.pw s.u.2.password")
    for path in "s.u.7.pw", "s.u.7.in.0.k", "s.u.8.pw", "s.u.9.pw":
        run(node, f"put -p {path} hunter")  # These have no marks of their own.
    for number, path in enumerate(("1", "1/pw", "7", "7/pw", "7/in")):
        api(200, f"POST keys/s/u/{path}", {"do": "copy", "to": f"s/copy{number}"})
    run(node, "mv s.u.8.pw s.u.8.password")
    run(node, "mv s.u.9 s.moved")
    check_masked(run(node, "log s"), "the log")
    check_masked(api(200, "GET keys/s/?values&recursive", **PAGE), "the listing")
    check_equal(run(node, "secret --off s.u.7.pw").err, "")
    check("hunter" in run(node, "log s.u.1.pw").text, "all items lose the mark")


def test_a_key_is_not_lost_in_silence_to_keys_below_it(workspace: Workspace) -> None:
    node = workspace.node()
    for to in "s", "t":
        apply(node, {"log": "a"}, to=to)
    check(
        "s.log would lose" in run(node, "apply - --format yaml --to s", 4, b"log: {level: b}").err,
        "apply refuses",
    )
    apply(node, {"log": {"level": "b"}}, "--prune")
    for layers in "t --env s", "s --env t":
        check_equal(
            run(node, f"exec --once --env {layers} -- printenv LOG LOG_LEVEL").lines, ["a", "b"]
        )


def test_a_move_in_a_transaction_keeps_marks_and_types(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    run(node, "versions s --count 20")
    vault = {"a": "hunter", "b.c": "hunter", "d": {"k": "hunter"}}
    apply(node, {"v": vault, "f": True, "m": {"f": True}, "u": [{"pw": "hunter"}]})
    for line in "secret s.v", "secret s.u.0.pw", "put -p s.u.1.pw hunter":
        run(node, line)
    node.ctl("txn", "mv s.v.a s.m.a", "mv s.m s.n", "put s.n.f no", "mv s.v.d s.d", "mv s.u.1 s.w")
    node.ctl("txn", "mv s.f s.g", "put s.g Off", "put s.f Off")
    move = {"verb": "mv", "path": ".-s.v.b~252Ec", "to": ".-s.b~252Ec"}
    body = {"if": [{"verb": "absent", "path": "s"}], "else": [move]}
    Documents(node)(200, "POST transaction", body)
    now = exported(node)
    check_equal([now["g"], now["n"]["f"], now["f"], now["b.c"]], [False, False, "Off", "hunter"])
    check_masked(run(node, "log s"), "the log")
    check("false" in run(node, "log s.g").text, "other values are shown")


def test_a_restore_unmasks_nothing(workspace: Workspace) -> None:
    node = workspace.node()
    run(node, "versions s --count 50")
    vault = {"e": {"k": "hunter"}, "t": {"k": "hunter", "n": 1}}
    apply(node, {"v": vault, "i": {"a": {"x": "2"}}, "j": {"x": 2}, "k": "2"})
    run(node, "secret s.v")
    backup = os.path.join(workspace.path, "backup")
    run(node, f"backup save {backup}")
    run(node, "secret s.i")
    for key in "s.i.a.x", "--secret --type text s.j.x", "--secret s.k", "-p --secret s.j.new.k":
        run(node, f"put {key} hunter")
    for what in "v.e --to s.e", "v.t --to s.t", "v.e.k --to s.ek", "i", "j", "k", "v.e --to s.e":
        run(node, f"backup restore {backup} s.{what} -y")
    check_masked(run(node, "log s"), "the log")
    check_equal([exported(node, "s.j"), exported(node, "s.t")], [{"x": 2}, vault["t"]])


def test_a_restore_brings_the_mark_of_an_outer_group(workspace: Workspace) -> None:
    cluster = with_group(workspace)
    backup = os.path.join(workspace.path, "backup")
    run(cluster, "versions s --count 50")
    for line in "put -p v.e.k hunter", "move-subtree v.e --to 5", "secret v":
        run(cluster, line)
    run(cluster, f"backup save {backup}")
    for what in "v.e --to s.e", "v.e.k --to s.k":
        run(cluster, f"backup restore {backup} {what} -y")
    check_masked(run(cluster, "log s"), "the log")


def test_apply_follows_a_secret_to_other_keys(workspace: Workspace) -> None:
    node = workspace.node()
    run(node, "versions s --count 20")
    run(node, "put -p --secret s.PW hunter1")
    for flags, text in (
        ("env --expand", b"PW=hunter2\nU=x:${PW}@y\nA=sho\nB=${A}wn\n"),
        ("yaml", b"password: hunter2\n"),
    ):
        line = f"apply - --to s --prune --format {flags}"
        dry = run(node, f"{line} -n", 0, text)
        check_masked(dry, flags)
        check("shown" in dry.text, "other values are shown")
        run(node, line, 0, text)
        run(node, f"diff s -f - --format {flags}", 0, text)
    check_masked(run(node, "log s"), "the log")


def test_unmarking_names_the_mark_that_stays(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    run(node, "put -p s.a.b.k 1")
    run(node, "secret s.a")
    check("the directory s.a is marked" in run(node, "secret --off s.a.b.k").err, "dtctl")
    body = b'{"do": "set_secret", "secret": false}'
    answer = Documents(node).http.ask(
        "POST", "/v1/keys/s/a/b/", body, {"Content-Type": "application/json"}
    )
    check("the directory s.a is marked" in answer.headers["Dongting-Warning"], "HTTP")


def test_the_page_learns_which_messages_of_a_feed_are_secret(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Documents(node)
    run(node, "mkdir s")
    run(node, "topic add feed --source s --max-bytes 1MiB")
    run(node, "queue add feed q")
    for name in "pw", "gone", "open", "brief":
        run(node, f"put s.{name} x")
    for line in "secret s.pw", "secret s.gone", "rm s.gone":
        run(node, line)
    last = index_of(run(node, "rm s.brief"))

    def secrets(**headers: str) -> list[str]:
        items = api(200, "GET messages/feed", **headers)["items"]
        return [item["key"]["text"] for item in items if item.get("secret")]

    check_equal([secrets(**PAGE), secrets()], [["s.pw", "s.gone"], []])
    api(200, "POST jobs/feed/q", {"do": "take"})
    check(api(200, "GET jobs/feed/q?message=0", **PAGE)["secret"], "as a job")
    run(node, f"forget {last}")
    check_equal(secrets(**PAGE), ["s.pw", "s.gone", "s.brief"])


def test_an_expiry_is_not_logged_as_an_anonymous_write(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("put", "-p", "s.k", "1")
    guarded.admin("versions", "s", "--count", "20")
    guarded.admin("put", "--secret", "--ttl", "1s", "s.tmp", "1")
    lib.until(lambda: guarded.admin("get", "s.tmp", code=None).code != 0, "the key expires")
    log = guarded.admin("log", "s").text
    check("anyone" not in log and log.count("s.tmp was temporary and has ended") == 1, log)


def test_a_removed_secret_is_masked_without_kept_versions(workspace: Workspace) -> None:
    cluster = with_group(workspace)
    first = index_of(run(cluster, "put -p s.pw hunter1"))
    run(cluster, "put --secret s.pw hunter2")
    run(cluster, "rm s.pw")
    for path in ".", "s", "s.pw":
        check_masked(run(cluster, f"diff {path} {first}"), path)

    second = index_of(run(cluster, "put -p far.pw hunter1"))
    run(cluster, "secret far.pw")
    run(cluster, "move-subtree far --to 5")
    run(cluster, "rm far.pw")
    for path in ".", "far":
        check_masked(run(cluster, f"diff {path} {second}"), f"{path} with a mount point")


def test_a_watch_masks_a_secret_below_a_mount_point(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    for line in "group add 5", "put -p s.far.a 1", "move-subtree s.far --to 5":
        run(node, line)
    events = Events(Documents(node).http, "/v1/watch/s?previous", **PAGE)
    events.until("ready")
    for line in "put --secret s.far.pw hunter1", "put s.far.pw hunter2", "rm s.far.pw":
        run(node, line)
        check_masked(events.until("change"), line)
    run(node, "put s.far.a shown")
    check("shown" in json.dumps(events.until("change")), "other values are shown")
    events.close()


if __name__ == "__main__":
    lib.main(globals())
