"""Documents and kept versions over HTTP (docs/reference/HTTP.md)."""

from __future__ import annotations

import json
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import lib
from lib import Cluster, Workspace, check, check_equal, until
from helpers.access import Guarded
from helpers.commands import run
from helpers.console import Events
from helpers.http_api import PORT, Documents

SHOP = {"db": {"port": 5432, "pin": "20"}, "hosts": ["a", "b"], "a.b": None, "empty": {}}


def changes(answer: Any) -> list[tuple[Any, ...]]:
    return [
        (
            item["change"],
            item["path"],
            *((item[at] or {}).get("text") for at in ("before", "after")),
        )
        for item in answer["changes"]
    ]


def says(error: Any, words: str) -> None:
    check(words in error["detail"], f"{words!r} is not in {error}")


def test_a_document_keeps_its_types_and_matches_dtctl(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Documents(node)
    api.read("s", 404)
    api.put("s", SHOP)
    api.holds("s", SHOP)
    api.holds("", {"s": SHOP})
    for name in ("json", "yaml"):
        text = api.read(f"s?format={name}").body.decode()
        check_equal(text, node.ctl("export", "s", "--format", name).out.decode())
        check_equal(api.send(f"s?format={name}&prune", text)["index"], None)
    says(api.read("s/db?format=env", 409).json(), "no_types")
    check(b"5432" in api.read("s/db?format=env&no_types").body, "the number is given as text")
    api.send("t", "a = 1", Content_Type="application/toml")
    api.holds("t", {"a": 1})
    says(api.read("s/db/port", 409).json(), "is a key")
    says(api.read("s?format=xml", 400).json(), "unknown format")
    api.read("s?prune", 400)
    api.read("@access", 400)


def test_profiles_references_and_dates(workspace: Workspace) -> None:
    api = Documents(workspace.node(console=PORT))
    text = "a: 1\nday: 2031-01-31\n---\nspring.profiles: p & q\na: 2\n"
    check("2 documents" in api.send("s?format=yaml", text)["notes"][0], "there is a note")
    check_equal(api.read("s?profile=p%2Cq").json(), {"a": 2, "day": "2031-01-31"})
    check_equal(api.send("t?format=yaml&profile=p", text)["notes"], [])
    api.holds("t", {"a": 1, "day": "2031-01-31"})
    api.send("e?format=env&expand", "A=x\nB=${A}y")
    api.holds("e", {"A": "x", "B": "xy"})
    says(api.send("e?format=env&expand", "A=$PATH", 400), "PATH has no value")


def test_a_dry_run_shows_what_its_token_applies(workspace: Workspace) -> None:
    api = Documents(workspace.node(console=PORT))
    api.put("s", {"a": 1, "b": "x", "t": "20"})
    api(201, "PUT topics/s/events")
    wanted = {"a": 2, "c": {}, "t": 20}
    plan = api.put("s?prune&dry_run", wanted)
    expected = [
        ("change", "s/a", "1", "2"),
        ("remove", "s/b", "x", None),
        ("create", "s/c/", None, None),
        ("change", "s/t", "20", "20"),
    ]
    check_equal(changes(plan), expected)
    check_equal(
        [plan[name] for name in ("index", "created", "changed", "removed")], [None, 1, 2, 1]
    )
    check_equal(
        [plan["changes"][3][f"{at}_type"] for at in ("before", "after")], ["text", "number"]
    )
    api.put(f"s?expect={plan['token']}", wanted, 412)
    api.put("s?expect=", wanted, 400)
    api.holds("s", {"a": 1, "b": "x", "t": "20"})
    check_equal(changes(api.put(f"s?prune&expect={plan['token']}", wanted)), expected)
    api.holds("s", wanted)
    says(api.put("s", {"events": 1}, 409), "a topic")
    says(api.put("s?prune", {}, 400), "allow_empty")
    check_equal(api.put("s?prune&allow_empty", {})["removed"], 3)
    api(200, "GET topics/s/events")


def test_the_etag_covers_the_subtree(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Documents(node)
    api.put("s", SHOP, 412, If_Match="*")
    api.put("s", SHOP, If_None_Match="*")
    api.put("s", SHOP, 412, If_None_Match="*")
    tag = api.tag("s")
    node.ctl("put", "other", "1")
    node.ctl("put", "s.db.alive", "1", "--ttl", "1h")
    check_equal(api.read("s", 304, If_None_Match=tag).headers["ETag"], tag)
    for command in ("put s.db.pin 21", "rm s.db.pin", "mkdir s.new"):
        node.ctl(*command.split())
        api.put("s", {"z": 1}, 412, If_Match=tag)
        tag = api.read("s", If_None_Match=tag).headers["ETag"]
    api.put("s", {"z": 1}, If_Match=tag)


def test_a_read_gives_the_index_to_watch_from(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Documents(node)

    def index(status: int, **headers: str) -> int:
        return int(api.read("s", status, **headers).headers["Dongting-Index"])

    before = api.put("other", {"a": 1})["index"]
    check_equal(index(404), before)
    written = api.put("s", {"a": "1"})["index"]
    check_equal(index(200), written)
    later = api.put("other", {"a": 2})["index"]
    check_equal(index(304, If_None_Match=api.tag("s")), later)
    changed = api.put("s", {"a": "2"})["index"]
    events = Events(api.http, f"/v1/watch/s/?after=1.{later}")
    check_equal(events.until("change")["index"], changed)
    events.close()


def test_concurrent_writers_with_if_match_lose_nothing(workspace: Workspace) -> None:
    api = Documents(workspace.node(console=PORT))
    api.put("s", {"a": 0, "b": 0})

    def count(_: int) -> None:
        status = 412
        while status == 412:
            seen = api.read("s")
            check_equal(seen.json()["a"], seen.json()["b"])
            body = json.dumps(dict.fromkeys("ab", seen.json()["a"] + 1)).encode()
            status = api.http.put("/v1/documents/s", body, If_Match=seen.headers["ETag"]).status
        check_equal(status, 200)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(count, range(20)))
    api.holds("s", {"a": 20, "b": 20})


def test_errors_name_line_and_cause(workspace: Workspace) -> None:
    api = Documents(workspace.node(console=PORT))
    check_equal(api(200, "POST check", {"format": "yaml", "text": "a: 1"}), {"valid": True})
    text = "a: 1\nb: 2\na: 3\n"
    cause = "a: duplicate key, first defined on line 1"
    found = api(200, "POST check", {"format": "yaml", "text": text})
    check_equal(found, {"valid": False, "line": 3, "cause": cause})
    error = api.send("s?format=yaml", text, 400)
    check_equal((error["line"], error["detail"]), (3, f"line 3: {cause}"))
    for name, text in (("json", '{\n"a": }'), ("toml", "a = 1\nb ="), ("env", "A=1\n\0")):
        check_equal(api(200, "POST check", {"format": name, "text": text})["line"], 2, name)
    api(400, "POST check", {"format": "yaml"})
    api(400, "POST check", {"format": "yaml", "text": "", "schema": ""})
    says(api.send("s", "5", 400), "single value")
    api.send("s", "", 400)
    says(api.put("?dry_run", {"a": "x" * 1500000}, 413), "a value can have")
    api.put("s?message=" + "m" * 1025, {}, 400)
    api.read("s", 404)


def test_what_is_too_large_is_refused(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Documents(node)
    bomb = "a0: &a0 [x]\n" + "".join(f"a{i+1}: &a{i+1} [*a{i}, *a{i}]\n" for i in range(40))
    says(api.send("s?format=yaml", bomb, 413), "aliases expand to more than 24 MiB")
    # The error at the end is never reached.
    many = "[" + "0," * 250000 + "}"
    for name in ("json", "yaml", "consul"):
        says(api.send(f"s?format={name}", many, 413), "more than 250000 values")
        says(api(413, "POST check", {"format": name, "text": many}), "more than 250000 values")
    copies = f"- &a {['x' * 70] * 998}\n" + "- *a\n" * 99
    check_equal(api(200, "POST check", {"format": "yaml", "text": copies}), {"valid": True})
    for name, text in (("json", "["), ("yaml", "["), ("toml", "a = [\n["), ("properties", "a.")):
        deep = text + text[-2:].lstrip() * 100000 + "a"
        says(api.send(f"s?format={name}", deep, 400), "levels")
    says(api.send("s", " " * (2 << 20) + "{}", 413), "2 MiB")
    says(api.put("s", [0] * 100001, 413), "100000 keys")
    says(api.put("s", {"n" * 900: [0] * 20000}, 413), "8 MiB")
    deepest = "[" * 126 + "]" * 126
    for name, text in (("json", deepest), ("yaml", deepest), ("toml", f"a = {deepest}")):
        check_equal(api(200, "POST check", {"format": name, "text": text}), {"valid": True})
        api.send(f"{name}?format={name}", text)
        again = api.read(f"{name}?format={name}").body.decode()
        check_equal(api.send(f"{name}?format={name}", again)["changes"], [])
    says(api.put("s?dry_run", {"n" * 70000: 1}, 413), "a path can have")
    node.ctl("versions", "s", "--count", "5")
    indexes = [api.put(f"s/{part}", {"v": "x" * 1000000})["index"] for part in range(9)]
    says(api.read("s", 413).json(), "8 MiB")
    says(api.back("revert", indexes[0] - 1, 413), "8 MiB")
    check_equal(len(api.read("s/8").json()["v"]), 1000000)


def test_the_log_is_paged_and_cuts_large_writes(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Documents(node)
    check_equal(api(200, "GET log/s"), {"kept": False, "next": None, "items": []})
    node.ctl("versions", "s", "--count", "5")
    check_equal(api(200, "GET log/s"), {"kept": True, "next": None, "items": []})
    first = api.put("s?message=the%20start", {"a": "1"})["index"]
    large = api.put("s", {f"k{i:05}": "v" for i in range(12000)})
    check_equal((large["created"], len(large["changes"]), large["more"]), (12000, 1000, True))
    check_equal(len(api.read("s").json()), 12001)
    last = api.put("s", {"a": "2"})["index"]
    page = api(200, "GET log/s?limit=2")
    found = [(item["index"], len(item["changes"]), item["more"]) for item in page["items"]]
    check_equal(found, [(last, 1, False), (large["index"], 1000, True)])
    check_equal(changes(page["items"][0]), [("change", "s/a", "1", "2")])
    page = api(200, f"GET log/s?before={page['next']}")
    check_equal(
        [(item["index"], item["message"]) for item in page["items"]], [(first, "the start")]
    )
    check_equal(page["next"], None)
    check_equal(api(200, "GET log/s?before=1")["items"], [])
    check_equal(api.back("undo", large["index"])["removed"], 12000)
    api.holds("s", {"a": "2"})


def test_an_undo_reads_a_bounded_amount_of_types(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Documents(node)
    node.ctl("versions", "s", "--count", "9")
    api.put("s", {"a": 1})
    for part in range(2, 6):
        check_equal(
            api.http.ask("PUT", f"/v1/keys/s/%25types{part}", b"{}".ljust(10**6)).status, 201
        )
    node.ctl("put", "s.%types", '{"number":["a","b"]}')
    index = api(200, "GET log/s?limit=1")["items"][0]["index"]
    node.ctl("put", "s.%types", '{"number":["a","b","c"]}')
    api.back("undo", index, 413)


def test_undo_and_revert_keep_types_across_a_restart(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Documents(node)
    node.ctl("versions", "s", "--count", "9")
    first = api.put("s", {"a": 1, "b": "20", "l": [1]})["index"]
    second = api.put("s", {"a": "one"})["index"]
    third = api.put("s", {"b": 20, "l": [1, True]})["index"]
    node.ctl("snapshot", "take")
    started = len(node.log())
    node.restart()
    api.http.address = node.wait_log(r"console at http://(\S+)/", started).group(1)
    plan = api.back("undo", second, dry_run=True)
    check_equal((plan["index"], changes(plan)[0]), (None, ("change", "s/a", "one", "1")))
    (types,) = (change for change in plan["changes"] if change["path"] == "s/%25types")
    check_equal(types["before"], {"text": node.ctl("get", "s.%types").text.strip()})
    api.holds("s", {"a": "one", "b": 20, "l": [1, True]})
    undone = api.back("undo", second, message="back")
    api.holds("s", {"a": 1, "b": 20, "l": [1, True]})
    newest = api(200, "GET log/s?limit=1")["items"][0]
    check_equal((newest["index"], newest["message"]), (undone["index"], "back"))
    api.put("s", {"b": 21})
    says(api.back("undo", third, 409), "s.b")
    api.back("revert", first)
    api.holds("s", {"a": 1, "b": "20", "l": [1]})
    check_equal(api.back("revert", first)["index"], None)
    says(api.back("revert", 10**9, 400), "future")
    api.back("undo", 0, 400)
    api.back("revert", first, 400, prune=True)


def test_the_log_shows_types_and_an_undo_loses_nothing_unasked(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Documents(node)
    node.ctl("versions", "s", "--count", "2")
    first = api.put("s", {"a": 1, "busy": "x"})["index"]
    api.put("s", {"a": "1"})
    for path in "s", "s/a":
        change = api(200, f"GET log/{path}?limit=1")["items"][0]["changes"][-1]
        found = [change[field] for field in ("path", "before_type", "after_type")]
        check_equal(found, ["s/a", "number", "text"])
    node.ctl("put", "out", "1")
    moved = node.ctl("mv", "out", "s.in", "-o", "json").record()["index"]
    plan = api.back("undo", moved, dry_run=True)
    check_equal(changes(plan), [("remove", "s/in", "1", None), ("create", "out", None, "1")])
    node.ctl("put", "out", "2")
    refusal = api.back("undo", moved, 409)
    says(refusal, "remove_moved")
    check_equal((refusal["error"], refusal["reason"]), ("BAD_CHANGE", "MOVED_HERE"))
    api.back("revert", moved, 400, remove_moved=True)
    check_equal(api.back("undo", moved, remove_moved=True)["removed"], 1)
    node.ctl("forget", str([api.put("s", {"busy": text})["index"] for text in "abc"][-1]))
    refusal = api.back("revert", first, 410)
    says(refusal, "skip_lost")
    check_equal(refusal["reason"], "VERSION_LOST")
    answer = api.back("revert", first, skip_lost=True)
    check(not answer["complete"] and "s.busy" in answer["notes"][0], str(answer))
    api.holds("s", {"a": 1, "busy": "c"})
    moved = node.ctl("mv", "s.busy", "away", "-o", "json").record()["index"]
    check("move_note" not in api.back("undo", moved, dry_run=True), "the history has the move")
    node.ctl("forget", str(api.put("s", {"a": 2})["index"]))
    plan = api.back("undo", moved, dry_run=True)
    check("the other end of the move" in plan["notes"][plan["move_note"]], str(plan))


def test_mount_points_are_read_and_written(workspace: Workspace) -> None:
    cluster = Cluster(workspace, 1, console=PORT).start()
    cluster.ctl("group", "add", "5")
    until(lambda: cluster.ctl("level", "raise", code=None).code == 0, "patches can be used")
    api = Documents(cluster.nodes[1])
    api.put("s", {"z": "1"})
    run(cluster, "mount s.m 5")
    api.put("s/m", [True])
    api.holds("s", {"m": [True], "z": "1"})
    tag = api.tag("s")
    api.put("s/m", [False])
    api.read("s", If_None_Match=tag)
    api.put("s", {"m": [0], "z": "1"})
    api.holds("s", {"m": [0], "z": "1"})
    api.put("s", {"m": [False], "z": "1"})
    time.sleep(0.01)  # A revert cannot order the writes of two groups within one millisecond.
    index = api.put("other", {"a": 1})["index"]
    run(cluster, "put s.z 2")
    api.put("s/m", [True])
    answer = api.back("revert", index)
    expected = [("change", "s/m/0", "true", "false"), ("change", "s/z", "2", "1")]
    check_equal((answer["complete"], changes(answer)), (True, expected))


def test_the_permissions_are_the_callers(workspace: Workspace) -> None:
    guarded = Guarded(workspace, console=PORT)
    node = guarded.cluster.nodes[1]
    guarded.admin("versions", "s", "--count", "5")
    writer = Documents(node, guarded.add("writer", "read s", "write s"))
    reader = Documents(node, guarded.add("reader", "read s"))
    stranger = Documents(node, guarded.add("stranger", "read t"))
    index = writer.put("s", {"a": 1})["index"]
    reader.holds("s", {"a": 1})
    check_equal(reader(200, "GET log/s")["items"][0]["writer_name"], "writer")
    reader.put("s", {"a": 2}, 403)
    reader.back("undo", index, 403)
    stranger.read("s", 403)
    stranger.put("s?dry_run", {"a": 2}, 403)
    stranger(403, "GET log/s")
    stranger.back("undo", index, 403, dry_run=True)
    # A long body is not parsed without the permission, so its error goes unnoticed.
    lister = Documents(node, guarded.add("lister", "list s"))
    junk = [{}] * 100000
    for api, route, words in (
        (stranger, "PUT documents/s?dry_run&format=toml", "stranger may not read s"),
        (reader, "PUT documents/s?format=toml", "reader may not write s"),
        (reader, "POST messages/s/topic", "reader may not write s.topic"),
        (lister, "POST messages/a//b", "may not read or change any key"),
        (lister, "POST transaction", "may not read or change any key"),
        (lister, "POST check", "may not read or change any key"),
    ):
        says(api(403, route, junk), words)
    bomb = "a0: &a0 [x]\n" + "".join(f"a{i+1}: &a{i+1} [*a{i}, *a{i}]\n" for i in range(40))
    lister(403, "POST check", {"format": "yaml", "text": bomb})
    says(writer(400, "POST messages/s/topic", junk), "more JSON values than any valid request")
    reader.put("s?dry_run", {"a": "x" * 9000})
    reader(200, "POST transaction", {"then": [{"do": "get", "path": "s/a"}] * 500})


def test_a_long_path_is_not_repeated_without_limit(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Documents(node)
    long = "n" * 8000
    api.put("s", {long: {"a": {f"{i:03x}": "" for i in range(600)}}})
    api.put(f"s/{long}/b", {f"{i:03x}": "" for i in range(600)})
    first = api(200, f"GET keys/s/{long}/?recursive&names&limit=10000")
    check(1000 < len(first["items"]) < 1100, "the page ends after 8 MiB of paths")
    rest = api(200, f"GET keys/s/{long}/?recursive&names&after={first['next']}")
    check_equal((len(first["items"]) + len(rest["items"]), rest["next"]), (1202, None))
    lists = api(200, "POST transaction", {"then": [{"do": "list", "path": f"s/{long}/a"}] * 3})
    check_equal([each["next"] is None for each in lists["results"]], [True, False, False])


if __name__ == "__main__":
    lib.main(globals())
