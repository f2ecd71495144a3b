"""Transactions across groups as an operator meets them: in backups, and while their home is down."""

import hashlib
import json
import os
import random
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import lib
from lib import Cluster, Workspace, check, check_equal, until
from helpers.backups import restore_backup
from helpers.groups import ACCOUNTS, make_leader, sharded_bank

sys.path.insert(0, os.path.join(lib.ROOT, "dtkv/client/python"))

import dongting  # noqa: E402  after the path
from dongting import do  # noqa: E402


def _mark_as_torn(file: Path) -> None:
    manifest = {**json.loads(file.read_text()), "partial_transactions": True}
    del manifest["checksum"]
    text = json.dumps(manifest, sort_keys=True, separators=(",", ":")).encode()
    manifest["checksum"] = hashlib.blake2b(text, digest_size=32).hexdigest()
    file.write_text(json.dumps(manifest))


def test_a_backup_during_transfers_has_the_total(workspace: Workspace) -> None:
    cluster, stop = sharded_bank(workspace), threading.Event()
    folder, done = Path(workspace.path, "backup"), [0] * 4

    def transfer(number: int) -> None:
        chance = random.Random(number)
        with dongting.connect(cluster.service[number + 1], timeout=60) as own:
            while not stop.is_set():
                source, target = chance.sample(ACCOUNTS, 2)
                amount = chance.randrange(1, 1000)
                own.transaction([], [do.increment(source, -amount), do.increment(target, amount)])
                done[number] += 1

    def move() -> None:
        while not stop.is_set():
            cluster.ctl("move-subtree", "bank.roams", "--to", str(2 + done[3] % 2), timeout="60s")
            done[3] += 1

    with dongting.connect(cluster.endpoints, timeout=60) as store, ThreadPoolExecutor(4) as pool:
        store.put_many(dict.fromkeys([*ACCOUNTS, "bank.roams.key"], "100"), parents=True)
        workers = [pool.submit(transfer, number) for number in range(3)]
        try:
            until(lambda: min(done[:3]) >= 10, "the transfers run")
            check_equal(cluster.ctl("backup", "save", str(folder)).err, "")
            # With access rules, the backup writes to each group, which leads dtctl from node to node.
            cluster.ctl("access", "grant", "anyone", "all", ".")
            check_equal(cluster.ctl("backup", "save", str(folder)).err, "")
            workers.append(pool.submit(move))
            until(lambda: done[3] > 0, "the moves run")
            check_equal(cluster.ctl("backup", "save", str(folder)).err, "")
            before = done.copy()
            until(lambda: all(a > b for a, b in zip(done, before)), "transfers and moves continue")
        finally:
            stop.set()
        for worker in workers:
            worker.result()

    new = Cluster(workspace, 1, cluster_id=4242)
    new.nodes[1].data_dir += "-new"
    restore_backup(new.nodes[1], folder)
    new.start()
    check_equal(new.ctl("transactions").lines, [])
    with dongting.connect(new.endpoints, timeout=60) as store:
        check_equal(store.get("bank.roams.key"), b"100")
        balances = [int(value) for value in store.get_many(ACCOUNTS)]
    check(balances != [100] * 6 and sum(balances) == 600, f"the restored balances: {balances}")

    _mark_as_torn(folder / "manifest.json")
    said = new.ctl("backup", "restore", str(folder), "bank", "--yes", code=1).err
    check("only a part of a transaction" in said, said)
    said = restore_backup(workspace.node("torn", start=False), folder, code=1)
    check("only a part of a transaction" in said and "--salvage" in said, said)


def test_only_the_held_paths_wait_for_a_home_without_a_quorum(workspace: Workspace) -> None:
    cluster = Cluster(workspace).start()
    node = cluster.nodes[1]
    cluster.ctl("group", "add", "2", "--voters", "2,3")
    cluster.ctl("group", "add", "3", "--voters", "1")
    cluster.ctl("-g", "2", "mount", "-p", "shop.stock", "3")
    make_leader(cluster, 1, 1)
    make_leader(cluster, 2, 2)
    sale = [do.increment("shop.sold", 1), do.increment("shop.stock.pens", -1)]

    def in_doubt() -> int:
        return int(node.ctl("-g", "3", "status", "-o", "json").record()["holds_in_doubt"])

    home = dongting.connect(cluster.service[2], group=2, timeout=60)
    with home as store, ThreadPoolExecutor(1) as pool:
        store.transaction([], sale)
        until(lambda: not node.ctl("transactions").lines, "the first sale has finished")
        cluster.nodes[3].pause()
        second = pool.submit(store.transaction, [], sale)
        until(in_doubt, "the transaction is in doubt", period_s=0.1)
        cluster.nodes[3].kill()

        with ThreadPoolExecutor() as operators:
            listed = operators.submit(node.ctl, "transactions", "-o", "json", code=6)
            health = operators.submit(node.ctl, "cluster", code=6)
            removal = operators.submit(node.ctl, "group", "rm", "2", code=4)
            node.ctl("-g", "3", "put", "shop.stock.ink", "5")
            said = node.ctl("-g", "3", "-t", "2s", "get", "shop.stock.pens", code=6).err
        shown = listed.result().record()
        check_equal((shown["group"], shown["home"], shown["state"]), (3, 2, "in doubt"))
        check_equal([path["path"]["text"] for path in shown["paths"]], ["shop.stock.pens"])
        check(shown["id"] in said and "dtctl transactions" in said, said)
        check("group 2" in listed.result().err, listed.result().err)
        check(f"{shown['id']} still needs it" in removal.result().err, removal.result().err)
        check("in doubt in group 3" in health.result().err, health.result().err)

        cluster.nodes[3].start()
        second.result()
        until(lambda: not in_doubt(), "the transaction has ended", period_s=0.1)
        check_equal([int(n) for n in store.get_many(["shop.sold", "shop.stock.pens"])], [2, -2])


if __name__ == "__main__":
    lib.main(globals())
