"""The shipped log of a cluster whose leaders fail and whose subtrees move, while money moves between groups."""

import random
import re
import threading
from datetime import datetime, timedelta
from pathlib import Path

import lib
from lib import Cluster, check, check_equal, until
from helpers.backups import await_shipped, moment_now, restore_backup, restored_node
from helpers.groups import make_leader
from helpers.monitoring import ANY_PORT, metrics

ACCOUNTS = ["bank.k", "bank.west.k", "bank.east.k"]


def shipping_cluster(workspace):
    cluster = Cluster(workspace, metrics=ANY_PORT).start()
    for group in "234":
        cluster.ctl("group", "add", group)
    for account in ACCOUNTS:
        cluster.ctl("put", "-p", account, "0")
    cluster.ctl("topic", "add", "bank.east.paid")
    cluster.ctl("move-subtree", "bank.west", "--to", "2", timeout="30s")
    cluster.ctl("move-subtree", "bank.east", "--to", "3", timeout="30s")
    folder = Path(workspace.path, "backups")
    cluster.nodes[1].restart(backup_dir=folder, backup_log_every="300ms")
    await_shipped(cluster.nodes[1])
    return cluster, folder


def read_bank(node):
    """Returns the number of transfers."""
    balances = [int(node.ctl("get", account).text) for account in ACCOUNTS]
    check_equal(sum(balances), 0, f"the sum of {balances}")
    messages = node.ctl("read", "bank.east.paid").lines
    check_equal(2 * len(messages), -balances[0], "twice the messages")
    return len(messages)


def test_every_moment_has_whole_transactions_and_moves(workspace):
    cluster, folder = shipping_cluster(workspace)
    moments, stop = [], threading.Event()

    def transfer():
        steps = [f"then incr {ACCOUNTS[0]} -2", *(f"incr {account} 1" for account in ACCOUNTS[1:])]
        acknowledged = 0
        while not stop.is_set():
            ran = cluster.ctl("txn", *steps, "publish bank.east.paid m", code=None)
            acknowledged += ran.code == 0
            moments.append((moment_now(), acknowledged))

    writer = threading.Thread(target=transfer)
    writer.start()
    try:
        for target, victim in (4, 2), (3, 3):
            cluster.ctl("move-subtree", "bank.east", "--to", str(target), timeout="30s")
            for group in 1, target:
                make_leader(cluster, group, victim)
            cluster.nodes[victim].kill()
            count = moments[-1][1]
            until(lambda: moments[-1][1] > count + 10, "transfers go on", wait_s=60, period_s=0.1)
            cluster.nodes[victim].start()
    finally:
        stop.set()
        writer.join()
    await_shipped(cluster.nodes[1])
    total = read_bank(cluster)
    for node in cluster.nodes.values():
        node.kill()

    for moment, acknowledged in random.Random(lib.seed()).sample(moments, 6):
        node, said = restored_node(workspace, folder, "--until", moment)
        found = read_bank(node)
        if moment[:23] in said:  # Otherwise a move was switching.
            check(0 <= found - acknowledged <= total - moments[-1][1], f"{found} at {moment}")
        node.stop()

    new = Cluster(workspace, cluster_id=78)
    flags = []
    for node in new.nodes.values():
        node.data_dir += "-restored"
        said = restore_backup(node, folder, *flags)
        flags = re.search(r"--until \S+", said)[0].split()
    check_equal(read_bank(new.start()), total, "transfers")
    new.settle()


def test_a_moment_in_the_middle_of_a_move_becomes_the_one_before_its_switch(workspace):
    cluster, folder = shipping_cluster(workspace)
    for group, node in (1, 1), (3, 2), (4, 3):
        make_leader(cluster, group, node)
    start = len(cluster.nodes[2].log())
    cluster.ctl("move-subtree", "bank.east", "--to", "4", timeout="30s")
    finished = cluster.nodes[2].wait_log(r"(\S+)Z .* the subtree has moved", start)[1]
    await_shipped(cluster.nodes[1])
    earlier = 0
    for back_ms in range(40):
        moment = datetime.fromisoformat(finished) - timedelta(milliseconds=back_ms)
        asked = moment.isoformat(timespec="milliseconds")
        words = ["backup", "restore", str(folder), "--until", f"{asked}Z", "--dry-run"]
        ran = cluster.ctl(*words, env={"TZ": "UTC"})
        # A restore replaces every topic, and warns of that.
        check_equal([line.split()[1] for line in ran.lines], ["bank.east.paid."], f"at {asked}")
        check_equal(ran.err.count("\n"), 2, f"the notes in {ran.err}")
        earlier += re.search(r"the moment (\S{23})", ran.err)[1] < asked
    if earlier == 0:
        raise lib.Skipped("the switch took less than a millisecond")


def test_a_revival_causes_a_new_backup(workspace):
    cluster, folder = shipping_cluster(workspace)
    node = cluster.nodes[1]
    for number in 2, 3:
        cluster.nodes[number].kill()
    node.ctl("-t", "30s", "group", "revive", "--all", "--yes")
    node.ctl("-t", "30s", "put", "bank.west.k", "revived")
    node.wait_log("(?s)a new backup is needed.* is complete", wait_s=60)
    await_shipped(node)
    check_equal(restored_node(workspace, folder)[0].ctl("get", "bank.west.k").text, "revived")


def test_shipping_that_falls_behind_raises_an_alarm(workspace):
    cluster, folder = shipping_cluster(workspace)
    node = cluster.nodes[1]
    for number in 2, 3:
        cluster.nodes[number].kill()
    node.wait_log("alarm: the log in backup-dir is behind", wait_s=30)
    check_equal(metrics(node)["scheduled_backup_failing"], 1)
    node.wait_log("the log is not shipped to backup-dir: ", wait_s=60)
    cluster.nodes[2].start()
    node.wait_log("backup-log-every works now", wait_s=60)
    cluster.ctl("put", "after", "1")
    await_shipped(node)
    check_equal(restored_node(workspace, folder)[0].ctl("get", "after").text, "1")


if __name__ == "__main__":
    lib.main(globals())
