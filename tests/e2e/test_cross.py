"""Transactions across groups, with real nodes. The groups have different leaders."""

import asyncio
import itertools
import json
import os
import re
import sys
from concurrent.futures import ThreadPoolExecutor

import msgpack
import zmq

import lib
from lib import Workspace, check, check_equal, until
from helpers.console import Http
from helpers.groups import ACCOUNTS, sharded_bank
from operation_names import Op

sys.path.insert(0, os.path.join(lib.ROOT, "dtkv/client/python"))

import dongting  # noqa: E402  after the path
from dongting import aio  # noqa: E402


def test_a_sharded_directory_is_restored_moved_and_removed(workspace: Workspace) -> None:
    cluster = sharded_bank(workspace)
    backup = workspace.directory("backups") + "/one"
    with dongting.connect(cluster.endpoints, timeout=60) as store:
        store.put_many(dict.fromkeys(ACCOUNTS, "100"), parents=True)
        cluster.ctl("backup", "save", backup)
        store.put_many(dict.fromkeys(ACCOUNTS, "0"))
        # A restore that wrote group by group would change the other two before this one refuses.
        cluster.ctl("group", "set", "3", "read-only=yes")
        check(cluster.ctl("backup", "restore", backup, "bank", "-y", code=None).code, "refused")
        cluster.ctl("group", "set", "3", "read-only=default")
        check_equal([int(value) for value in store.get_many(ACCOUNTS)], [0] * 6)
        cluster.ctl("backup", "restore", backup, "bank", "-y")
        check_equal([int(value) for value in store.get_many(ACCOUNTS)], [100] * 6)

        cluster.ctl("mv", "bank.east", "bank.west.hill.east")
        index = store.put("bank.west.hill.east.0", "7")
        with store.watch("bank.west.hill.east", after=index) as changes:
            store.put("bank.west.hill.east.0", "8")
            check_equal(changes.next(20).value, b"8")
            check("removed 10," in cluster.ctl("rm", "-ry", "bank").text, "all groups count")
            removed = {changes.next(20).path for _ in range(3)}
        check_equal(removed, {f"bank.west.hill.east{name}" for name in ("", ".0", ".1")})
        check_equal(cluster.ctl("mounts").lines, [])
        store.put("bank.west.hill.0", "1", parents=True)  # It has the old mount points.
        check_equal(cluster.ctl("--group", "1", "get", "bank.west.hill.0").lines, ["1"])
        cluster.ctl("backup", "save", backup + ".after")
        until(lambda: cluster.ctl("group", "rm", "3", code=None).code == 0, "it is not mounted")


def test_a_bulk_load_takes_bounded_memory_and_one_long_request_fails_alone(
    workspace: Workspace,
) -> None:
    node = workspace.node(groups="1,2", segment_size="128KiB")
    node.ctl("mount", "far", "2")
    sizes = [150_000 if n == 500 else 20_000 for n in range(1000)]

    async def load():
        async with aio.connect(node.endpoint, timeout=60) as store:
            await store.put_many({"first": "", "far.first": ""})
            writes = ({f"k{n}": "", f"far.k{n}": bytes(size)} for n, size in enumerate(sizes))
            return await asyncio.gather(*map(store.put_many, writes), return_exceptions=True)

    results = asyncio.run(load())
    check_equal([n for n, result in enumerate(results) if isinstance(result, Exception)], [500])
    check_equal(node.ctl("ls", "--count-only", "far").lines, ["1000"])
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as status:
        peak_kib = next(int(line.split()[1]) for line in status if line.startswith("VmHWM"))
    check(peak_kib < 200 * 1024, f"20 MB of requests took {peak_kib} KiB")


def test_transactions_that_were_held_back_keep_their_timeout(workspace: Workspace) -> None:
    """The libraries would hide a refusal, because they try again."""
    node = workspace.node(groups="1,2")
    node.ctl("mount", "far", "2")
    keys = [f"{top}k{n}" for top in ("", "far.") for n in range(400)]
    body = [[], [[Op.PUT, [key, bytes(100)]] for key in keys]]
    unpacker, codes = msgpack.Unpacker(strict_map_key=False), []
    with zmq.Context() as context, context.socket(zmq.DEALER) as socket:
        socket.linger, socket.rcvtimeo = 0, 60000
        socket.connect(node.endpoint)
        socket.send(b"".join(msgpack.packb([n, Op.TRANSACTION, 1, 60000, body]) for n in range(20)))
        while len(codes) < 20:
            unpacker.feed(socket.recv())
            codes += [reply[1] for reply in unpacker]
    check_equal(codes, [0] * 20)


def test_a_revert_takes_no_half_of_a_transaction_that_commits_meanwhile(
    workspace: Workspace,
) -> None:
    node = workspace.node(groups="1,2")
    node.ctl("mount", "-p", "app.m", "2")
    with dongting.connect(node.endpoint, timeout=60) as store, ThreadPoolExecutor(1) as pool:
        for _ in range(20):
            index = node.ctl("put", "app.mark", "", "-o", "json").record()["index"]
            revert = pool.submit(node.ctl, "revert", "app", str(index), code=None)
            pairs = []
            while not revert.done() and len(pairs) < 100:
                pairs.append([f"{top}.{index}-{len(pairs)}" for top in ("app", "app.m")])
                store.put_many(dict.fromkeys(pairs[-1], "1"))
            check(revert.result().code in (0, 4), revert.result().err)
            check_equal(
                [pair for pair in pairs if len(set(store.get_many(pair))) > 1], [], "halves"
            )


def test_a_search_shows_whole_transactions(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console="tcp://127.0.0.1:*")
    node.ctl("mount", "-p", "app.m", "2")
    console = Http(node)
    console.get("/v1/keys/app/m/")  # Its client now knows the mount point.

    def search() -> None:
        for query in ("find=value", "match=key") * 20:
            page = console.get(f"/v1/keys/app/?values&{query}").json()
            first, second = (item["value"] for item in page["items"])
            check_equal(first, second, query)

    keys = ("app.key", "app.m.key")
    with dongting.connect(node.endpoint, timeout=60) as store, ThreadPoolExecutor(1) as pool:
        store.put_many(dict.fromkeys(keys, "value"))
        searches = pool.submit(search)
        for number in itertools.takewhile(lambda _: not searches.done(), itertools.count()):
            store.put_many(dict.fromkeys(keys, f"value{number}"))
        searches.result()


DIFF_JS = """
const store = await (await import(process.argv[1])).connect(process.argv[2], { timeout: 60000 });
for await (const { after } of store.diff('app', Number(process.argv[3]))) console.log(`${after}`);
await store.close();
"""


def test_a_diff_up_to_the_present_has_whole_transactions_or_warns(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    node.ctl("mount", "-p", "app.m", "2")
    index = str(node.ctl("put", "app.mark", "", "-o", "json").record()["index"])
    commands = [[workspace.program("dtctl"), "-e", node.endpoint, "diff", "app", index]] * 10
    package = os.path.join(lib.ROOT, "dtkv/client/js")
    if os.path.exists(f"{package}/node_modules/zeromq"):
        script = ["node", "--input-type=module", "-e", DIFF_JS, f"{package}/src/index.js"]
        commands += [[*script, node.endpoint, index]] * 3
    else:
        lib.leave_out("the diff in JavaScript", "run scripts/deps-js")
    with dongting.connect(node.endpoint, timeout=60) as store, ThreadPoolExecutor(1) as pool:
        for command in commands:
            diff = pool.submit(lib.run, command)
            for number in itertools.takewhile(lambda _: not diff.done(), range(1000)):
                store.put_many(dict.fromkeys(("app.n", "app.m.n"), f"value{number}"))
            ran = diff.result()
            is_whole = len(set(re.findall(r"value\d+", ran.text))) <= 1
            check(is_whole or "kept changing" in ran.err, ran)
    for command in (commands[0], commands[-1]):
        ran = lib.run(command)
        check_equal((ran.text.count("value"), ran.err), (2, ""))


def test_an_id_that_two_groups_have_assigned_is_refused(workspace: Workspace) -> None:
    def open_sessions(group: str) -> set[str]:
        return {
            node.ctl("--group", group, "session", "open", "--ttl", "1h").lines[0] for _ in range(12)
        }

    node = workspace.node(groups="1,2")
    here, there = open_sessions("1"), open_sessions("2")
    node.ctl("mount", "far", "2")  # From here on, the groups' indexes differ.
    shared = min(here & there)
    for words in ["--session", shared, "--owned"], ["--attach", shared]:
        check("ambiguous" in node.ctl("put", *words, "far.k", "v", code=4).err, "it says why")
    node.ctl("get", "far.k", code=3)
    node.ctl("--group", "2", "put", "--session", shared, "--owned", "far.k", "v")
    node.ctl("--group", "2", "session", "close", shared)
    node.ctl("put", "--session", shared, "--owned", "far.k", "v")


ORDER_JS = """
const store = await (await import(process.argv[1])).connect(process.argv[2]);
for (let n = 0; n < 50; n++) await store.putMany({ 'a.k': '1', 'b.k': '2', 'c.k': '3' });
await store.close();
"""


def test_one_reply_teaches_each_client_all_mount_points_of_a_request(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2", console="tcp://127.0.0.1:*")
    for directory in "abc":
        node.ctl("mount", directory, "2")
    console = Http(node)
    body = json.dumps({"then": [{"do": "increment", "path": f"{top}/n"} for top in "abc"]})

    def http() -> None:
        for _ in range(50):
            headers = {"Content-Type": "application/json"}
            check_equal(console.ask("POST", "/v1/transaction", body.encode(), headers).status, 200)

    def python() -> None:
        with dongting.connect(node.endpoint) as store:
            for _ in range(50):
                store.put_many({"a.k": "1", "b.k": "2", "c.k": "3"})

    def javascript() -> None:
        package = os.path.join(lib.ROOT, "dtkv/client/js/src/index.js")
        lib.run(["node", "--input-type=module", "-e", ORDER_JS, package, node.endpoint])

    def entries() -> int:
        return int(node.ctl("-g", "1", "status", "-o", "json").records()[0]["applied_index"])

    clients = [http, python]
    if os.path.exists(os.path.join(lib.ROOT, "dtkv/client/js/node_modules/zeromq")):
        clients.append(javascript)
    else:
        lib.leave_out("the routes of JavaScript", "run scripts/deps-js")
    for client in clients:
        before = entries()
        client()
        check(entries() - before < 10, f"{client.__name__}: {entries() - before} entries")


if __name__ == "__main__":
    lib.main(globals())
