"""An undo takes back some writes and keeps the later ones, and no way back revives anything."""

from __future__ import annotations

import json
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from datetime import datetime, timezone
from typing import Any

import lib
from dongting_client import Client
from helpers.access import Guarded
from helpers.console import JSON, Http, bearer, new_token
from helpers.http_api import PORT, Api
from lib import Node, Workspace, check, check_equal

SHOP = {"name": "shop", "orders": {"z": 1, "a": {"paid": True}, "pin": "1234"}, "tags": ["x", 2]}


def now() -> str:
    """A time that is in another millisecond than the writes before and after it."""
    time.sleep(0.02)
    moment = datetime.now(timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")
    time.sleep(0.02)
    return moment


def run(node: Node, line: str, code: int = 0) -> lib.Ran:
    return node.ctl(*line.split(), code=code)


def write(node: Node, line: str) -> int:
    return int(run(node, f"{line} -o json").record()["index"])


def apply(node: Node, path: str, document: Any, *flags: str) -> None:
    text = json.dumps(document).encode()
    node.ctl("apply", "-", "--format", "json", "--to", path, *flags, stdin=text)


def holds(node: Node, path: str, document: Any) -> None:
    """With the types and the order of names."""
    found = json.loads(run(node, f"export {path} --format json").out)
    check_equal(json.dumps(found), json.dumps(document))


def test_removed_orders_come_back_beside_the_new_ones(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3")
    layouts = {
        "plain": [],
        "kept": ["versions kept --count 9"],
        "moved": ["move-subtree moved --to 2"],
        "inner": ["move-subtree inner.orders --to 2"],
        "deep": ["move-subtree deep.orders.a --to 3"],
    }
    for top, commands in layouts.items():
        apply(node, top, SHOP)
        for line in f"secret {top}.orders.pin", *commands:
            run(node, line)
        for flags in "", "--in-parts", "-m why":
            for way in "period", "write":
                began = now()
                removal = write(node, f"rm -ry {top}.orders")
                ended = now()
                apply(node, f"{top}.orders", {"zz": 2.5})
                run(node, f"put {top}.name {way}")
                when = f"{began} --to {ended}" if way == "period" else removal
                undo = f"revert {top} {when} --undo {flags}"
                check(f"+ {top}.orders.z" in run(node, f"{undo} -n").lines, undo)
                run(node, f"get {top}.orders.z", 3)
                run(node, undo)
                holds(node, top, {**SHOP, "name": way, "orders": {**SHOP["orders"], "zz": 2.5}})
                types = json.loads(run(node, f"get {top}.orders.%types").out)
                check_equal(types["secret"], ["pin"], undo)
                check("nothing to undo" in run(node, undo).err, "a repetition does nothing")
                run(node, f"rm {top}.orders.zz")


def test_keys_that_changed_again_are_named_and_nothing_is_written(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    apply(node, "s", {"a": 1, "b": 1, "c": 1, "back": 1, "swap": 1, "d": {"k": 1}})
    began = now()
    apply(node, "s", {"a": 2, "b": 2, "back": 2, "swap": {"k": 1}, "d": {}, "l": [1]}, "--prune")
    run(node, "put s.back 1")
    ended = now()
    for line in "s.b 3", "s.c 3", "s.back 3", "s.swap.later 1", "s.l.1 x":
        run(node, f"put {line}")
    before = run(node, "ls -Rv s").text
    for flags in "", "-n", "--in-parts":
        said = run(node, f"revert s {began} --undo --to {ended} {flags}", 4).err
        check("because s.b, s.c, s.l.1, s.swap.later (4 in all) were" in said, said)
    api = Api(node)
    undo = {"do": "undo", "time": began, "to": ended}
    check("s.b, s.c" in api(409, "POST log/s", undo)["detail"], "over HTTP")
    check_equal(run(node, "ls -Rv s").text, before)

    for line in "rm -ry s.d", "put s.d key", "put s.b 2", "rm s.c", "rm s.swap.later", "rm s.l.1":
        run(node, line)
    apply(node, "s", {"b": 2})
    check("s.d is a key now" in run(node, f"revert s {began} --undo --to {ended} -n", 4).err, "d")
    run(node, "rm s.d")
    token = api(200, "POST log/s", {**undo, "dry_run": True})["token"]
    api(200, "POST log/s", {**undo, "expect": token})
    found = json.loads(run(node, "export s --format json").out)
    check_equal(found, {"a": 1, "b": 1, "c": 1, "back": 3, "swap": 1, "d": {"k": 1}})
    api(400, "POST log/s", {"do": "undo", "time": began})
    api(400, "POST log/s", {"do": "revert", "time": began, "to": ended})
    for line in f"{began} --undo", f"{began} --to {ended}", f"{ended} --undo --to {began}":
        run(node, f"revert s {line}", 2)


def test_a_new_type_is_a_later_change(workspace: Workspace) -> None:
    node = workspace.node()
    run(node, "mkdir -p s.old")
    for path in "s.old", "s.new":
        began = now()
        apply(node, path, {"k": 1})
        ended = now()
        apply(node, path, {"k": "1"})
        said = run(node, f"revert s {began} --undo --to {ended}", 4).err
        check(f"{path}.k was changed again" in said, said)


def test_a_period_may_be_given_by_indexes_and_come_from_kept_versions(workspace: Workspace) -> None:
    node = workspace.node()
    run(node, "versions kept --count 9")
    for top in "plain", "kept":
        first = write(node, f"put -p {top}.first 1")
        run(node, f"put -p {top}.new.bad 1")
        last = write(node, f"rm {top}.first")
        later = write(node, f"put {top}.new.later 1")
        if top == "kept":
            run(node, f"forget {later}")
        run(node, f"revert {top} {first} --undo --to {last}")
        holds(node, top, {"first": "1", "new": {"later": "1"}})


def test_renames_go_back_also_from_outside_the_path(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    run(node, "mount far 2")
    apply(node, "shop", SHOP)
    for source in "near.d", "far.d":
        apply(node, source, {"n": 1, "l": [True]})
        for way in "period", "write":
            began = now()
            index = write(node, f"mv {source} shop.in")
            if way == "period":
                run(node, "mv shop.in shop.on")
                run(node, "mv shop.orders shop.old")
            when = f"{began} --to {now()}" if way == "period" else index
            run(node, f"put shop.name {way}")
            run(node, f"revert shop {when} --undo")
            holds(node, source, {"n": 1, "l": [True]})
            holds(node, "shop", {**SHOP, "name": way})
    index = write(node, "mv shop.orders shop.old")
    run(node, "secret shop.old.pin")
    run(node, f"revert . {index} --undo")
    check_equal(json.loads(run(node, "get shop.orders.%types").out)["secret"], ["pin"])


def test_one_write_is_undone_in_whichever_group_it_was(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3", history_bytes_max="128KiB")
    run(node, "mount -p s.a 2")
    run(node, "mount s.b 3")
    writes = [write(node, f"put s.{path} 1") for path in ("a.k", "own", "b.k")]
    both = node.ctl("txn", "then put s.a.t 1", "put s.b.t 1", "-o", "json").records()[0]["index"]
    writes += [both, *(write(node, f"put s.{path} 1") for path in ("a.later", "later"))]
    node.restart()
    left = ["a.k", "own", "b.k", "a.t", "b.t", "a.later", "later"]
    for index, gone in zip(writes, (["a.k"], ["own"], ["b.k"], ["a.t", "b.t"])):
        now()
        run(node, f"revert s {index} --undo")
        left = [path for path in left if path not in gone]
        keys = [line for line in run(node, "ls -Rk s").lines if line not in ("a", "b")]
        check_equal(keys, sorted(left))
    run(node, f"revert s {writes[-1] + 100000} --undo", 2)


def test_the_log_names_the_moment_before_each_write(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2,3", console=PORT)
    began = now()
    apply(node, "shop", SHOP)
    run(node, "move-subtree shop --to 2")
    run(node, "move-subtree shop.orders --to 3")
    for number in range(8):
        run(node, f"put shop.orders.pin {number}")
        before = run(node, "export shop --format json").text
        run(node, "rm -ry shop")
        removal = run(node, f"log shop --since {began} -n 1 -o json").records()
        check(len(removal) > 10, "all groups' shares are one write")
        (moment,) = {each["revert_to"] for each in removal}
        check(run(node, f"log shop --since {began}").lines[0].endswith(moment), "for people too")
        run(node, f"revert shop {moment}")
        check_equal(run(node, "export shop --format json").text, before)
        run(node, f"move-subtree {('shop', 'shop.orders')[number % 2]} --to 2")

    api = Api(node)
    for number in range(40):  # Many of them share a millisecond.
        Http(node).put("/v1/keys/fast", str(number).encode())
    items, until = [], ""
    while until is not None:
        page = api(200, f"GET log/fast?since={began}&limit=7{until and '&until=' + until}")
        items, until = items + page["items"], page["next_until"]
    check_equal(len(items), 40)
    for item in items[:-1]:
        (moment,) = item["revert_to"].values()
        value = Http(node).get(f"/v1/keys/fast?at={moment}").body.decode()
        check_equal(value, item["changes"][0]["before"]["text"])


def test_a_diff_lists_only_what_differs(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    for top in "one", "two":
        apply(node, top, {"again": "x", "back": "x", "d": {"k": 1}, "real": "x", "same": 1})
        run(node, f"put {top}.live x --ttl 1h")
        index, then = write(node, f"put {top}.mark x"), now()
        for line in "put {}.same 1", "rm {}.again", "put {}.back y", "mv {0}.d {0}.e":
            run(node, line.format(top))
        if top == "two":
            run(node, "move-subtree two --to 2")
        for line in "put {}.again x", "put {}.back x", "mv {0}.e {0}.d", "put {}.live x --ttl 2h":
            run(node, line.format(top))
        run(node, f"put {top}.real y")
        for when in index, then, f"{then} {now()}":
            check_equal(run(node, f"diff {top} {when}").lines, [f"~ {top}.real\tx\ty"])
            check_equal(run(node, f"diff {top} {when} -k").lines, [f"~ {top}.real"])
        for when in index, then:
            check_equal(run(node, f"get {top}.back --at {when}").lines, ["x"])


def test_only_the_transactions_that_are_taken_back_stop_counting(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    api = Api(node)

    def pay(status: int, marker: str, path: str) -> Any:
        body = {"once": marker, "then": [{"do": "put", "path": path, "value": "1"}]}
        return api(status, "POST transaction", body)

    run(node, "mount far 2")
    for top in "shop", "far":
        for place in f"{top}/once", f"once/{top}", "once":
            for way in "revert", "undo":
                marker = f"{place}/{top}-{way}-{len(place)}"
                run(node, f"mkdir -p {top}.paid")
                run(node, "mkdir -p other")
                pay(200, f"{marker}-early", f"{top}/paid/early")
                began = now()
                pay(200, marker, f"{top}/paid/bad")
                pay(200, f"{marker}-other", "other/k")
                numbered = f"/v1/keys/{top}/paid/n?once={marker}-numbered&sequence=1"
                Http(node).put(numbered, b"1")
                ended = now()
                pay(200, f"{marker}-late", f"{top}/paid/late")
                undo = f"--undo --to {ended}" if way == "undo" else ""
                run(node, f"revert {top}.paid {began} {undo} -n")
                check(pay(200, marker, f"{top}/paid/bad")["repeated"], "a dry run voids nothing")
                run(node, f"revert {top}.paid {began} {undo}")
                pay(409, marker, f"{top}/paid/bad")
                pay(200 if undo else 409, f"{marker}-late", f"{top}/paid/late")
                check(pay(200, f"{marker}-early", f"{top}/paid/early")["repeated"], marker)
                check(pay(200, f"{marker}-other", "other/k")["repeated"], marker)
                check(Http(node).put(numbered, b"1").json()["repeated"], "numbered ones stay")
                run(node, f"rm -ry {top}.paid")


def test_a_team_undoes_with_its_own_key(workspace: Workspace) -> None:
    guarded = Guarded(workspace, console=PORT)
    key = os.path.join(workspace.path, "shop.key")
    guarded.run("key", "new", key, "--name", "shop", "--cluster", guarded.cluster_key)
    guarded.admin("team", "add", "shop", key, "--dir=sales")
    guarded.await_rule("shop")

    def pay() -> int:
        body = {"once": "once/shop/1", "then": [{"do": "put", "path": "sales/paid", "value": "1"}]}
        headers = {"Content-Type": JSON, "Authorization": bearer(key)}
        http = Http(guarded.cluster.nodes[1])
        return http.ask("POST", "/v1/transaction", json.dumps(body).encode(), headers).status

    guarded.ask(key, "put", "-p", "sales.orders.1", "old")
    began = now()
    guarded.ask(key, "rm", "-ry", "sales.orders")
    check_equal(pay(), 200)
    ended = now()
    guarded.ask(key, "put", "-p", "sales.orders.2", "new")
    guarded.ask(key, "revert", "sales", began, "--undo", "--to", ended)
    check_equal(guarded.ask(key, "ls", "-Rk", "sales").lines, ["orders", "orders.1", "orders.2"])
    check_equal(pay(), 409)

    guarded.admin("put", "private", "x")
    index = guarded.admin("mv", "private", "sales.gift", "-o", "json").record()["index"]
    said = guarded.ask(key, "revert", "sales", str(index), "--undo", code=4).err
    check("you may not read" in said and "private" not in said, said)


def test_a_revert_of_the_rules_brings_back_grants_but_no_credentials(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    ann, bob = guarded.add("ann", "all a"), guarded.add("bob", "all b")
    guarded.admin("access", "add", "anyone")
    token = new_token(guarded, "ann")["id"]
    then = now()
    guarded.admin("token", "revoke", "ann", token)
    guarded.admin("access", "revoke", "ann", "all", "a")
    for name in "bob", "anyone":
        guarded.admin("access", "rm", name)
    ended = now()
    for path, flags in ("@access", ["--undo", "--to", ended]), ("@access.who.bob", []):
        said = guarded.admin("revert", path, then, *flags).err
        check("stay revoked" in said and "@access.who.bob" in said, said)
        guarded.ask(ann, "put", "a", "1")
        check(token not in guarded.admin("get", "@access.who.ann").text, "the token stays out")
        check(guarded.ask(bob, "put", "b", "1", code=None).code != 0, "bob's key stays out")
        check("all b" in guarded.admin("get", "@access.who.bob").lines, "the grant is back")
        guarded.admin("get", "@access.who.anyone", code=3)
    said = guarded.ask_locally(1, "revert", "@access", "1", code=4).err
    check("would let every client in" in said, said)


def test_removed_markers_come_back_with_their_data(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    api = Api(node)
    run(node, "versions kept --count 9")
    for top in "plain", "kept.shop", "moved":
        body = {"once": f"{top}/once/x".replace(".", "/")}
        count = {**body, "then": [{"do": "increment", "path": f"{top}/n".replace(".", "/")}]}
        numbered = f"/v1/keys/{top}/k?once={top}/client&sequence=1".replace(".", "/")
        run(node, f"put -p {top}.n 0")
        api(200, "POST transaction", count)
        Http(node).put(numbered, b"1")
        run(node, f"put {top}.live x --ttl 1h")
        for way in "revert", "undo", "period", "message", "http":
            if top == "moved" and way == "revert":
                run(node, "move-subtree moved.once --to 2")
            began = now()
            index = write(node, f"rm -ry {top}")
            when = {"undo": f"{index} --undo", "period": f"{began} --undo --to {now()}"}
            if way == "http":
                api(200, f"POST log/{top}".replace(".", "/"), {"do": "undo", "index": index})
            else:
                run(node, f"revert {top} {when.get(way, began)}" + " -m why" * (way == "message"))
            check(api(200, "POST transaction", count).get("repeated"), f"{top} {way}")
            check(Http(node).put(numbered, b"1").json()["repeated"], f"{top} {way}")
            check_equal(run(node, f"get {top}.n").lines, ["1"])
            run(node, f"get {top}.live", 3)


def test_a_later_rename_is_a_later_change(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    run(node, "versions kept --count 9")
    run(node, "mount far 2")
    for top in "plain", "kept", "far.in":
        for source, target in (".x", f"{top}.y"), (".x", "out"), ("", "out"):
            if top == "kept" and not source:
                continue
            apply(node, f"{top}.x", {"keep": 1, "gone": 1})
            began = now()
            writes = [write(node, line) for line in (f"put {top}.x.junk bad", f"rm {top}.x.gone")]
            ended = now()
            run(node, f"mv {top}{source} {target}")
            for when in *writes, f"{began} --to {ended}":
                said = run(node, f"revert {top} {when} --undo", 4).err
                check(f"{top}{source} was renamed to {target} at index" in said, said)
            run(node, f"get {top}.x", 3)
            run(node, f"mv {target} {top}{source}")
            run(node, f"revert {top} {began} --undo --to {ended}")
            holds(node, top, {"x": {"keep": 1, "gone": 1}})


def test_the_undo_of_a_period_names_the_keys_that_it_moved_out(workspace: Workspace) -> None:
    node = workspace.node()
    apply(node, "s", {"moved": 1, "removed": 1})
    began = now()
    for line in "mv s.moved out", "rm s.removed", "put other 1":
        run(node, line)
    said = run(node, f"revert s {began} --undo --to {now()}").err
    check(said.rstrip().endswith("at their new path (1 skipped): out"), said)


def test_a_marker_that_has_come_back_still_belongs_to_its_write(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Api(node)
    for top in "undo", "revert":
        run(node, f"put -p {top}.n 0")
        began = now()
        count, other = (
            {"once": f"{top}/once/{name}", "then": [{"do": "increment", "path": f"{top}/{name}"}]}
            for name in ("n", "m")
        )
        index = api(200, "POST transaction", count)["index"]
        api(200, "POST transaction", other)
        run(node, f"revert {top} {write(node, f'rm -ry {top}')} --undo")
        run(node, f"revert {top}.n {began}" if top == "revert" else f"revert {top} {index} --undo")
        check_equal(run(node, f"get {top}.n").text, "0")
        api(409, "POST transaction", count)
        check(api(200, "POST transaction", other)["repeated"], "the other write stands")


def test_an_undo_in_parts_overwrites_no_later_write(workspace: Workspace) -> None:
    """It comes when the first of many parts has been written."""
    node = workspace.node()
    old = {f"k{n:04}": {"a": "good"} if n % 2 else "good" for n in range(3000)}
    apply(node, "s", {**old, "z": "good"})
    began = now()
    apply(node, "s", {name: "bad" for name in (*old, "z")}, "--prune")
    run(node, "group set 1 batch-items-max=100")
    undo = ("revert", "s", began, "--undo", "--to", now(), "--in-parts")
    with closing(Client(node.endpoint)) as client, ThreadPoolExecutor(1) as pool:
        running = pool.submit(node.ctl, *undo, code=None)
        with suppress(KeyError):
            while not running.done() and client.get("s.k2999") == b"bad":
                pass
        client.put("s.z", b"later")
        ran = running.result()
    check_equal(run(node, "get s.z").text, "later")
    check("one write" not in ran.err and (ran.code == 0 or "only some parts" in ran.err), ran)
    run(node, "put s.z good")
    node.ctl(*undo)
    holds(node, "s", {**old, "z": "good"})


def test_an_undo_in_parts_keeps_keys_and_types_in_step(workspace: Workspace) -> None:
    node = workspace.node()
    old = {f"k{n:03}": [n, None, {"a": 1.5}, [True]][n % 4] for n in range(400)}
    apply(node, "s", old)
    run(node, "group set 1 batch-items-max=100")
    began = now()
    apply(node, "s", dict(zip(old, [*old.values()][1:])), "--prune")
    said = run(node, f"revert s {began} --undo --to {now()} --in-parts").err
    check("is one write" in said, said)
    holds(node, "s", old)

    undo = f"revert s {write(node, 'rm -ry s')} --undo --in-parts"
    apply(node, "s", {"z": 1})
    run(node, "quota set s --keys 300")
    check("only some parts" in run(node, undo, 8).err, "the quota stops it")
    check_equal(json.loads(run(node, "export s --format json").out)["k000"], 0)
    run(node, "quota rm s")
    run(node, undo)
    holds(node, "s", {**old, "z": 1})


def test_an_undo_succeeds_while_typed_keys_arrive(workspace: Workspace) -> None:
    node = workspace.node(console=PORT)
    api = Api(node)
    orders: dict[str, int] = {}
    done = threading.Event()

    def order() -> None:
        while not done.wait(0.005 * (len(orders) % 20)):
            name = f"o{len(orders)}"
            check_equal(Http(node).put(f"/v1/keys/s/{name}?type=number", b"7").status, 201)
            orders[name] = 7

    writer = threading.Thread(target=order)
    run(node, "put -p --type number s.first 1")
    writer.start()
    try:
        for way in ["", "-m why", "confirmed"] * 8:
            index = write(node, "put --type number s.junk 1")
            if way == "confirmed":
                undo = {"do": "undo", "index": index}
                token = api(200, "POST log/s", {**undo, "dry_run": True})["token"]
                api(200, "POST log/s", {**undo, "expect": token})
            else:
                run(node, f"revert s {index} --undo {way}")
    finally:
        done.set()
        writer.join()
    check_equal(json.loads(run(node, "export s --format json").out), {"first": 1, **orders})


def test_writes_of_one_millisecond_in_two_groups_are_separate(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console=PORT)
    run(node, "mount -p s.m 2")
    run(node, "versions v --count 5")
    began = now()
    with ThreadPoolExecutor(3) as pool:
        for number in range(40):
            paths = [f"/v1/keys/{top}/k{number}" for top in ("s", "s/m", "v")]
            list(pool.map(lambda path: Http(node).put(path, b"1"), paths))
            now()
    for top in "s", "v":
        for item in Api(node)(200, f"GET log/{top}?since={began}&limit=1000")["items"]:
            ran = run(node, f"revert -n {top} {item['index']} --undo")
            path = item["changes"][-1]["path"].replace("/", ".")
            check_equal((ran.lines, ran.err), ([f"- {path}"], ""))
    index = write(node, "mv v.k0 s.m.out")
    said = run(node, f"revert -n v {index} --undo").err
    check("s.m.out" in said or "the other end of the move" in said, said)


def test_a_team_undoes_a_write_in_its_mount_after_a_flood(workspace: Workspace) -> None:
    guarded = Guarded(
        workspace,
        past_bytes_max="1MiB",
        segment_size="256KiB",
        snapshot_after="256KiB",
        history_bytes_max="128KiB",
    )
    key = os.path.join(workspace.path, "shop.key")
    guarded.run("key", "new", key, "--name", "shop", "--cluster", guarded.cluster_key)
    guarded.admin("team", "add", "shop", key)
    guarded.admin("group", "add", "2")
    guarded.admin("mount", "teams.shop.m", "2")
    guarded.ask(key, "put", "teams.shop.m.k", "good")
    index = guarded.ask(key, "put", "teams.shop.m.k", "bad", "-o", "json").record()["index"]
    filler = workspace.file("filler", os.urandom(50000).hex())
    for _ in range(60):
        guarded.admin("put", "other", "--file", filler)
    lib.until(
        lambda: guarded.admin("log", "other", "--since", "2", "--keys-only", code=None).code == 1,
        "the group has lost the start of its past",
    )
    guarded.ask(key, "revert", "teams.shop", str(index), "--undo")
    check_equal(guarded.ask(key, "get", "teams.shop.m.k").lines, ["good"])


def test_the_http_log_says_that_older_writes_are_hidden(workspace: Workspace) -> None:
    guarded = Guarded(workspace, console=PORT)
    guarded.admin("versions", "v", "--count", "5")
    guarded.admin("put", "-p", "v.k", "old")
    key = guarded.add("ann", "all v")
    http = Http(guarded.cluster.nodes[1])
    page = http.ask("GET", "/v1/log/v", None, {"Authorization": bearer(key)}).json()
    check_equal(page["items"], [])
    check(page["notes"][0] in guarded.ask(key, "log", "v").err, "as dtctl does")


if __name__ == "__main__":
    lib.main(globals())
