"""Clusters of real nodes: elections, failures, members. Nothing acknowledged is lost, nothing old is read."""

import contextlib
import errno
import glob
import os
import shutil
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import lib
from lib import Cluster, check, check_equal, until


class Writer(threading.Thread):
    """Puts one key after the other, and remembers which were acknowledged."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.acked = []
        self.failed = []
        self.longest_s = 0
        self.ending = False
        self.start()

    def run(self):
        number = 0
        while not self.ending:
            begin = time.monotonic()
            ran = self.cluster.ctl("put", f"w{number}", f"v{number}", code=None)
            self.longest_s = max(self.longest_s, time.monotonic() - begin)
            (self.acked if ran.code == 0 else self.failed).append(number)
            number += 1

    def end(self):
        self.ending = True
        self.join()
        return self.acked

    def more(self, count=20):
        """Wait until that many more were acknowledged."""
        reach = len(self.acked) + count
        until(lambda: len(self.acked) >= reach, f"{count} more writes are acknowledged")


def check_acked(cluster, acked):
    """Every acknowledged key is read with its value, from every node."""
    for node in cluster.nodes.values():
        if not node.alive():
            continue
        found = {record["name"]["text"] if isinstance(record["name"], dict) else record["name"]
                 for record in node.ctl("ls", "-o", "json").records()}
        lost = [number for number in acked if f"w{number}" not in found]
        check(not lost, f"{node.name} lost acknowledged keys {lost[:5]}")


def test_three_nodes_serve_from_any_address(work):
    cluster = Cluster(work).start()
    leader = cluster.leader()
    for number, node in cluster.nodes.items():
        node.ctl("put", f"key{number}", f"value{number}")  # followers name the leader
    for reader in cluster.nodes.values():
        for number in cluster.nodes:
            for mode in ("linearizable", "readindex"):
                found = reader.ctl("get", f"key{number}", "--consistency", mode).text.strip()
                check_equal(found, f"value{number}", f"{mode} read at {reader.name}")
    members = cluster.ctl("members", "-o", "json").records()
    check_equal({member["id"] for member in members}, {1, 2, 3}, "members")
    check_equal([member["id"] for member in members if member["role"] == "leader"], [leader],
                "leader")
    cluster.settle()
    for node in cluster.nodes.values():
        node.stop()


def test_killed_leader_loses_nothing(work):
    cluster = Cluster(work).start()
    writer = Writer(cluster)
    for _ in range(3):
        writer.more()
        leader = cluster.leader()
        cluster.nodes[leader].kill()
        cluster.leader(but=leader)
        writer.more()
        cluster.nodes[leader].start(wait=False)
        cluster.caught_up()
    acked = writer.end()
    cluster.settle()
    check_acked(cluster, acked)
    check(writer.longest_s < 8, f"a write took {writer.longest_s:.1f} s")


def test_paused_leader_serves_nothing_old(work):
    cluster = Cluster(work).start()
    leader = cluster.leader()
    cluster.ctl("put", "x", "old")
    cluster.nodes[leader].pause()
    others = [node for number, node in cluster.nodes.items() if number != leader]
    until(lambda: others[0].ctl("put", "x", "new", "--timeout", "2s", code=None).code == 0,
          "the others take a write")
    cluster.nodes[leader].resume()
    found = until(lambda: cluster.nodes[leader].ctl("get", "x", code=None).text.strip(),
                  "the old leader answers again")
    check_equal(found, "new", "what the old leader answers")
    cluster.settle()


def log_files(node):
    return sorted(glob.glob(os.path.join(node.data_dir, "groups/1/log/*.log")))


def content(path):
    with open(path, "rb") as file:
        return file.read().rstrip(b"\0")


def last_entries(node):
    """The newest segment of the log that holds some entries; the one behind it may just have begun."""
    return next(path for path in reversed(log_files(node)) if len(content(path)) > 8192)


def flip(path, part=2):
    """Flip a bit in the middle (or another part) of what a log segment holds."""
    data = content(path)
    check(len(data) > 8192, f"{path} holds entries")
    with open(path, "r+b") as file:
        place = 4096 + (len(data) - 4096) // part
        file.seek(place)
        file.write(bytes([data[place] ^ 4]))


def test_rotten_log_of_a_follower_is_repaired_from_the_others(work):
    cluster = Cluster(work).start()
    leader = cluster.leader()
    victim = next(number for number in cluster.nodes if number != leader)
    others = [number for number in cluster.nodes if number != victim]
    node = cluster.nodes[victim]
    for number in range(200):
        cluster.ctl("put", f"k{number}", f"v{number}" * 20) if number % 20 == 0 else \
            cluster.nodes[leader].ctl("put", f"k{number}", f"v{number}" * 20)
    cluster.settle()
    for number in cluster.nodes:
        cluster.nodes[number].stop()
    flip(last_entries(node))
    # Alone it says what it lacks, and neither leads nor helps anybody to.
    start = os.path.getsize(node.log_path)
    node.start(wait=False)
    node.wait_log(r"REPAIR: the log under .* lost entries", start)
    until(lambda: cluster.status(victim).get("repairing"), "its status says that it is repairing")
    # A crash does not make it forget.
    node.kill()
    start = os.path.getsize(node.log_path)
    node.start(wait=False)
    node.wait_log(r"REPAIR: the log under .* lost entries", start)
    cluster.nodes[others[0]].start(wait=False)
    time.sleep(3)
    check_equal(cluster.status(others[0]).get("role") == "leader", False, "a leader by the vote of a damaged log")
    cluster.nodes[others[1]].start(wait=False)
    node.wait_log(r"REPAIR done", start)
    cluster.settle()
    check_equal(node.ctl("status", "-o", "json").record()["repairing"], False, "repairing")
    for number in range(0, 200, 20):
        check_equal(node.ctl("get", f"k{number}", "--consistency", "stale").text.strip(), f"v{number}" * 20, f"k{number}")
    # Whole again: it counts, and starts like any other.
    cluster.nodes[others[0]].kill()
    cluster.ctl("put", "after", "1", timeout="20s")
    cluster.nodes[others[0]].start(wait=False)
    cluster.settle()
    start = os.path.getsize(node.log_path)
    node.stop()
    node.start(wait=False)
    cluster.settle()
    check("REPAIR" not in node.log(start), "nothing is left to repair")


def test_rotten_log_of_a_running_group_is_repaired_under_its_leader(work):
    cluster = Cluster(work).start()
    writer = Writer(cluster)
    writer.more(50)
    leader = cluster.leader()
    victim = next(number for number in cluster.nodes if number != leader)
    node = cluster.nodes[victim]
    cluster.caught_up()  # the victim has enough entries to damage
    for part in (2, 3, 50):
        node.stop()
        flip(last_entries(node), part)
        start = os.path.getsize(node.log_path)
        node.start(wait=False)
        node.wait_log(r"REPAIR: the log under .* lost entries", start)
        node.wait_log(r"REPAIR done", start)
        writer.more(20)
    acked = writer.end()
    cluster.settle()
    check_acked(cluster, acked)


def test_rotten_snapshots_are_replaced_by_the_leaders(work):
    cluster = Cluster(work, snapshot_after="1MiB", segment_size="1MiB", past_age="0").start()
    value = work.file("value", b"x" * 100000)
    for i in range(150):  # more than the log keeps
        cluster.ctl("put", f"big{i % 20}", "--file", value)
    cluster.settle()
    leader = cluster.leader()
    victim = next(number for number in cluster.nodes if number != leader)
    node = cluster.nodes[victim]
    node.stop()
    snapshots = glob.glob(os.path.join(node.data_dir, "groups/1/snapshots/*.snapshot"))
    check(snapshots, "there are snapshots")
    for path in snapshots:
        flip(path)
    start = os.path.getsize(node.log_path)
    node.start(wait=False)
    node.wait_log(r"REPAIR: none of the group's snapshots verifies", start)
    node.wait_log(r"REPAIR done", start)
    cluster.ctl("put", "after", "1")
    cluster.settle()
    check_equal(node.ctl("get", "after", "--consistency", "stale").text.strip(), "1", "after")
    check_equal(node.ctl("status", "-o", "json").record()["repairing"], False, "repairing")


def test_a_snapshot_that_turns_out_rotten_while_it_is_loaded_is_abandoned(work):
    cluster = Cluster(work).start()
    leader = cluster.leader()
    node = next(node for number, node in cluster.nodes.items() if number != leader)
    for letter in "xy":
        value = work.file("value", letter.encode() * 500000)
        for i in range(5):
            cluster.ctl("put", f"{letter}{i}", "--file", value)
        cluster.settle()
        node.ctl("snapshot", "take")
    # The damage is in the last chunk, so the machine has been given the earlier ones.
    for count, said in ((1, "trying the previous snapshot"), (2, "none of the group's snapshots verifies")):
        node.stop()
        for path in sorted(glob.glob(os.path.join(node.data_dir, "groups/1/snapshots/*.snapshot")))[-count:]:
            with open(path, "r+b") as file:
                file.seek(-1000, os.SEEK_END)
                file.write(b"rot")
        start = os.path.getsize(node.log_path)
        node.start(wait=False)
        node.wait_log(said, start)
        node.wait_log(r"snapshot \d+ saved", start)
        cluster.ctl("put", "after", said)
        cluster.settle()
        for key, wanted in (("x0", "x" * 500000), ("y4", "y" * 500000), ("after", said)):
            check(node.ctl("get", key, "--consistency", "stale").text.strip() == wanted, f"the value of {key}")


def test_a_follower_that_needs_a_rotten_covered_segment_gets_the_snapshot(work):
    cluster = Cluster(work, segment_size="1MiB").start()
    cluster.settle()
    leader = cluster.leader()
    late, other = (number for number in cluster.nodes if number != leader)
    cluster.nodes[late].stop()
    value = work.file("value", b"x" * 100000)
    for i in range(30):
        cluster.ctl("put", f"big{i}", "--file", value)
    cluster.caught_up()  # both snapshots must cover these writes
    for number in (leader, other):
        cluster.nodes[number].ctl("snapshot", "take")
    cluster.ctl("put", "after", "1")
    # Whichever of the two leads next has the damage, in a segment that it does not read at the start.
    survivors = [cluster.nodes[number] for number in (leader, other)]
    for node in survivors:
        node.stop()
        indexed = [path for path in log_files(node) if os.path.exists(path[:-4] + ".idx")]
        flip(next(path for path in indexed if b"x" * 100000 in content(path)))
    for node in cluster.nodes.values():
        node.start(wait=False)
    until(lambda: any("because a snapshot covers it" in node.log() for node in survivors), "the damage is logged")
    cluster.nodes[late].wait_log("loaded")
    cluster.settle()
    check(all("REPAIR" not in node.log() and "stopping the group" not in node.log() for node in survivors), "both serve")
    check_equal(cluster.nodes[late].ctl("get", "big0", "--consistency", "stale").text.strip(), "x" * 100000, "big0")
    cluster.ctl("put", "after", "2")


def test_rotten_log_of_a_single_node_is_refused(work):
    node = work.node("alone")
    for number in range(100):
        node.ctl("put", f"k{number}", f"v{number}" * 20)
    node.stop()
    before = [os.path.getsize(path) for path in log_files(node)]
    flip(last_entries(node))
    node.start(wait=False)
    check_equal(node.process.wait(20), 9, "exit code of a node on a damaged log")
    node.process = None
    check("is corrupt" in node.log() and "REPAIR" not in node.log(), "the log says so")
    check_equal([os.path.getsize(path) for path in log_files(node)], before, "files")


def test_majority_lost_refuses_and_comes_back(work):
    cluster = Cluster(work).start()
    leader = cluster.leader()
    cluster.ctl("put", "x", "1")
    followers = [number for number in cluster.nodes if number != leader]
    for number in followers:
        cluster.nodes[number].kill()
    ran = cluster.nodes[leader].ctl("put", "x", "2", "--timeout", "3s", code=None)
    check(ran.code in (6, 7), f"a write without a quorum ends with {ran.code}: {ran.err}")
    ran = cluster.nodes[leader].ctl("get", "x", "--timeout", "2s", code=None)
    check_equal(ran.code, 6, "exit code of a read without a quorum")
    ran = cluster.nodes[leader].ctl("get", "x", "--consistency", "stale")
    check(ran.text.strip() in ("1", "2"), "a stale read answers")
    ran = cluster.nodes[leader].ctl("get", "x", "--max-age", "1h")
    check(ran.text.strip() in ("1", "2"), "who led knows how old its state is")
    for number in followers:
        cluster.nodes[number].start(wait=False)
    cluster.ctl("put", "x", "3", timeout="20s")
    check_equal(cluster.ctl("get", "x").text.strip(), "3", "x")
    cluster.settle()


@contextlib.contextmanager
def runaway_writer(path):
    """Fill a disk, and keep taking whatever becomes free, such as a node's reserve. The file goes at the end."""
    is_full, ends = threading.Event(), threading.Event()

    def write():
        with open(path, "wb", buffering=0) as file:
            while not ends.is_set():
                try:
                    file.write(bytes(1 << 20))
                except OSError as error:
                    check_equal(error.errno, errno.ENOSPC, "the error of the runaway writer")
                    is_full.set()
                    time.sleep(0.0005)

    with ThreadPoolExecutor(1) as threads:
        writer = threads.submit(write)
        try:
            until(is_full.is_set, "the disk is full")
            yield
        finally:
            ends.set()
            writer.result()
    os.remove(path)


def test_a_full_disk_of_the_leader_stops_no_writes(work, loses_reserve=False):
    disk = work.directory("node1")
    lib.mount_small(disk, 64)
    try:
        cluster = Cluster(work, segment_size="1MiB").start()
        cluster.ctl("put", "x", "1")
        cluster.ctl("transfer-leader", "1")
        value = work.file("value", b"x" * 100000)
        reserve = os.path.join(disk, "reserve")
        until(lambda: os.path.exists(reserve), "the node has its reserve")
        if loses_reserve:
            os.link(reserve, os.path.join(disk, "taken"))

        def check_puts(name, count):
            puts = [cluster.ctl("put", f"{name}{number}", "--file", value, code=None, timeout="5s") for number in range(count)]
            # What the old leader had taken when it found its disk full has no certain outcome.
            failed = [(ran.code, ran.err) for ran in puts if ran.code != 0]
            check([code for code, _ in failed] in ([], [7]), f"failed puts: {failed}")

        with runaway_writer(os.path.join(disk, "filler")), ThreadPoolExecutor(1) as threads:
            first = threads.submit(check_puts, "first", 30)
            # The first client may be waiting for its reply until the handover, so a second one writes meanwhile.
            cluster.nodes[1].wait_log("no space left for the log" if loses_reserve else "no space left on the disk")
            check_puts("second", 10)
            first.result()
            cluster.nodes[1].wait_log("the disk is full here")  # it says why another leads
            until(lambda: shutil.disk_usage(disk).free == 0, "the writer has taken what the node released")
        cluster.settle()
    finally:
        for node in work.nodes:
            if node.process:
                node.kill()
        subprocess.run(["umount", "-l", disk], check=False)


def test_writes_continue_if_a_runaway_writer_gets_the_leaders_reserve(work):
    """The node usually wins the race for the space that it releases. With a second link to the file, it never does."""
    test_a_full_disk_of_the_leader_stops_no_writes(work, loses_reserve=True)


def test_a_stale_read_is_as_young_as_it_was_asked_to_be(work):
    cluster = Cluster(work).start()
    cluster.ctl("put", "x", "1")
    leader = cluster.leader()
    number = next(number for number in cluster.nodes if number != leader)
    node = cluster.nodes[number]
    check_equal(node.ctl("get", "x", "--max-age", "100ms").text.strip(), "1", "x at a follower, which asks how old it is")
    for other in cluster.nodes:
        if other != number:
            cluster.nodes[other].kill()
    check_equal(node.ctl("get", "x", "--max-age", "1h").text.strip(), "1", "x, an hour old at most, at a node left alone")
    until(lambda: node.ctl("get", "x", "--max-age", "100ms", "--timeout", "500ms", code=None).code == 6, "x is too old")


def test_a_node_restarted_without_the_others_shows_what_it_had(work):
    cluster = Cluster(work).start()
    cluster.ctl("put", "x", "1")
    node, *others = cluster.nodes.values()
    until(lambda: node.ctl("get", "x", "--consistency", "stale", code=None).code == 0, "x is here")
    for other in others:
        other.kill()
    for end in (node.stop, node.kill):
        end()
        node.start(wait=False)
        check_equal(node.ctl("get", "x", "--consistency", "stale").text.strip(), "1", "x after a restart")


def test_a_change_made_at_a_node_that_was_away_undoes_no_other(work):
    cluster = Cluster(work, spare=1).start()
    cluster.nodes[3].kill()
    cluster.join(4)
    cluster.ctl("member", "add", "4", "--peer", cluster.peer[4], "--service", cluster.service[4], timeout="30s")
    others = [cluster.nodes[number] for number in (1, 2, 4)]
    for node in others:
        node.pause()  # nobody tells node 3 of node 4
    cluster.nodes[3].start(wait=False)
    until(lambda: cluster.nodes[3].ctl("members", "-o", "json", "--timeout", "1s", code=None).code == 0, "node 3 answers")
    remove = cluster.nodes[3].ctl_start("member", "remove", "2", "--timeout", "20s")
    time.sleep(0.5)  # time enough to take the old members for the present ones
    for node in others:
        node.resume()
    check_equal(remove.wait(30), 0, "exit code of member remove")
    voters = [m["id"] for m in cluster.ctl("members", "-o", "json").records() if m["role"] in ("voter", "leader")]
    check_equal(sorted(voters), [1, 3, 4], "voters")


def test_members_come_and_go(work):
    cluster = Cluster(work, spare=1).start()
    cluster.ctl("put", "x", "1")
    add = ("member", "add", "4", "--peer", cluster.peer[4].removeprefix("tcp://"), "--service", cluster.service[4])
    dry = cluster.ctl(*add, "--dry-run")
    check("then   voters 1,2,3,4" in dry.err, f"a dry run shows where it ends: {dry.err}")
    ran = cluster.ctl(*add, timeout="2s", code=1)  # nobody is there yet
    check("did not catch up" in ran.err and "\r" not in ran.err, f"an absent node is waited for: {ran.err!r}")
    cluster.join(4)
    cluster.ctl(*add, timeout="30s")
    cluster.ctl("member", "add", "4", "--observer", code=4)  # it keeps its vote
    members = {m["id"]: m for m in cluster.ctl("members", "-o", "json").records()}
    check_equal(members[4]["role"] in ("voter", "leader"), True, "node 4 votes")
    cluster.ctl("transfer-leader", "4")
    check_equal(cluster.leader(), 4, "leader")
    cluster.ctl("member", "remove", "1", timeout="20s")
    cluster.ctl("member", "remove", "1", timeout="20s")  # once more: no error
    cluster.nodes.pop(1).stop()
    cluster.nodes[2].kill()
    cluster.ctl("put", "x", "2", timeout="20s")  # 3 and 4 are a quorum of 2, 3, 4
    start = os.path.getsize(cluster.nodes[2].log_path)
    cluster.nodes[2].start(wait=False)
    cluster.nodes[2].wait_log(r"this node has voters 1,2,3, observers none, but log entry \d+ has voters 2,3,4",
                              start)
    cluster.settle()
    ran = cluster.ctl("member", "remove", "3", "--dry-run")
    check("tolerates" in ran.err, "a dry run tells what is tolerated")
    # A change in two steps: prepared, undone; prepared, carried out.
    def voters():
        return [m["id"] for m in cluster.ctl("members", "-o", "json").records() if m["role"] in ("voter", "leader")]
    for verb, left in (("abort", [2, 3, 4]), ("commit", [3, 4])):
        ran = cluster.ctl("member", "demote", "2", "--prepare", timeout="20s")
        check("config commit" in ran.text, "it says how to go on")
        check("under way" in cluster.ctl("members").err, "members tells of the change")
        cluster.ctl("config", verb, timeout="20s")
        until(lambda: voters() == left, f"voters are {left}")
    cluster.ctl("member", "promote", "2", timeout="20s")
    # An observer gets everything and counts for nothing.
    cluster.ctl("member", "demote", "2", timeout="20s")
    members = {m["id"]: m for m in cluster.ctl("members", "-o", "json").records()}
    check_equal(members[2]["role"], "observer", "role of node 2")
    check_equal(cluster.nodes[2].ctl("get", "x").text.strip(), "2", "read at an observer")


def test_changes_that_cannot_be_meant_change_nothing(work):
    cluster = Cluster(work, spare=1).start()
    cluster.ctl("put", "x", "1")
    until(lambda: cluster.status(cluster.leader()).get("config_index", 0) > 2, "directories are noted")
    def configured():
        """The members, without their lag and state, which change by themselves."""
        return [[m[name] for name in ("id", "role", "succeeds", "peer", "service")]
                for m in cluster.ctl("members", "-o", "json").records()]
    before = configured()
    there = ("--peer", cluster.peer[4], "--service", cluster.service[4])
    for arguments, text in ((("add", "4", "--peer", "foo", "--service", "bar"), "looks like tcp://HOST:PORT"),
                            (("add", "4", "--peer", cluster.peer[1], "--service", cluster.service[1]), "is node 1 of cluster"),
                            (("add", "4", "--peer", cluster.peer[1], "--service", cluster.service[4]), "another member is at that address"),
                            (("add", "3", "--peer", cluster.service[2], "--service", cluster.service[3]), "another member is at that address"),
                            (("replace", "8", "4", *there), "node 8 does not belong")):
        ran = cluster.ctl("member", *arguments, code=4)
        check(text in ran.err, f"member {arguments}: {ran.err}")
    check_equal(configured(), before, "members")
    cluster.ctl("member", "demote", "3", "--prepare")
    for verb, left in (("commit", "1,2  observers 3"), ("abort", "1,2,3  observers none")):
        check(f"after  voters {left}" in cluster.ctl("config", verb, "--dry-run").err, f"config {verb} --dry-run")
    cluster.ctl("config", "abort")


def member(cluster, number):
    """What the group knows of a node."""
    return next((m for m in cluster.ctl("members", "-o", "json").records() if m["id"] == number), {})


def test_a_change_goes_on_without_who_asked_for_it(work):
    cluster = Cluster(work, spare=1).start()
    old = next(number for number in cluster.nodes if number != cluster.leader())
    there = ("--peer", cluster.peer[4], "--service", cluster.service[4])
    ran = cluster.ctl("member", "replace", str(old), "4", *there, timeout="2s", code=1)  # nobody is there yet
    check("the group makes it a voter once it has" in ran.err, f"it says who goes on: {ran.err}")
    check_equal((member(cluster, 4)["role"], member(cluster, 4)["succeeds"]), ("observer", old), "node 4 waits")
    check(f"takes the place of node {old} once" in cluster.ctl("members").text, "members shows the step")
    ran = cluster.ctl("member", "demote", "4", code=4)
    check("config abort" in ran.err, f"it says how to end that: {ran.err}")
    cluster.ctl("config", "abort")
    check_equal(member(cluster, 4)["succeeds"], 0, "node 4 stays an observer")
    cluster.ctl("member", "replace", str(old), "4", *there, timeout="2s", code=1)
    first = cluster.leader()
    cluster.nodes[first].kill()  # whoever leads next goes on with it
    cluster.leader(but=first)
    cluster.join(4)
    until(lambda: member(cluster, 4).get("role") in ("voter", "leader"), "node 4 votes")
    check_equal(member(cluster, old), {}, f"node {old} has left")
    cluster.nodes.pop(old).stop()
    cluster.ctl("put", "x", "1", timeout="20s")  # the third one and node 4 are a quorum


def test_an_observer_is_replaced_without_who_asked_for_it(work):
    cluster = Cluster(work, spare=2).start()
    there = {number: ("--peer", cluster.peer[number], "--service", cluster.service[number]) for number in (4, 5)}
    cluster.join(4)
    cluster.ctl("member", "add", "4", "--observer", *there[4])
    ran = cluster.ctl("member", "replace", "4", "5", *there[5], timeout="2s", code=1)  # nobody is there yet
    check("the group will complete the replacement once the node has caught up" in ran.err, f"it says who goes on: {ran.err}")
    check_equal([member(cluster, number).get("role") for number in (4, 5)], ["observer"] * 2, "node 4 stays until then")
    check("takes the place of node 4 once" in cluster.ctl("members").text, "members shows the step")
    first = cluster.leader()
    cluster.nodes[first].kill()  # whoever leads next goes on with it
    cluster.leader(but=first)
    cluster.join(5)
    until(lambda: not member(cluster, 4), "node 4 has left")
    check_equal((member(cluster, 5)["role"], member(cluster, 5)["succeeds"]), ("observer", 0), "node 5 has its place")
    cluster.ctl("member", "replace", "4", "5", timeout="20s")  # repeating it is no error


def test_a_node_at_the_address_of_a_lost_one_is_not_taken_for_it(work):
    cluster = Cluster(work, spare=1).start()
    leader = cluster.leader()
    lost = next(number for number in cluster.nodes if number != leader)
    cluster.nodes.pop(lost).kill()
    for places in (cluster.peer, cluster.service):  # the machine comes back with another disk
        places[4] = places[lost]
    add = ("member", "add", "4", "--observer", "--peer", cluster.peer[4], "--service", cluster.service[4])
    until(lambda: cluster.ctl(*add, code=None).code == 0, "the lost one is silent, so its address is free")
    cluster.join(4)
    cluster.nodes[4].wait_log(r"dtd.* ready")
    ran = cluster.ctl("cluster", "-o", "json", code=6)
    health = {record["id"]: record["health"] for record in ran.records()}
    check_equal(health[lost], "node 4 is there", f"health of node {lost}")
    cluster.ctl("member", "remove", str(lost), timeout="20s")
    until(lambda: cluster.ctl("cluster", code=None).code == 0, "all are well without it")


def test_a_node_that_began_alone_becomes_a_cluster(work):
    *peers, service = [f"tcp://127.0.0.1:{port}" for port in lib.free_ports(3)]
    one = work.node("one", node_id=1, cluster_id=77)
    one.ctl("put", "k", "v")
    two = work.node("two", start=False, node_id=2, cluster_id=77, join="yes", replicate=peers[1],
                    members=f"1={peers[0]},{one.endpoint}")
    two.endpoint = service
    add = ("member", "add", "2", "--peer", peers[1], "--service", service, "--timeout", "30s")
    check("the setting replicate" in one.ctl(*add, code=4).err, "it says what it lacks")
    one.restart(replicate=peers[0])
    check("no address" in one.ctl(*add, code=4).err, "it says what the group lacks")
    one.ctl("member", "add", "1", "--peer", peers[0], "--service", one.endpoint)
    two.start(wait=False)
    one.ctl(*add)
    check_equal(two.ctl("get", "k").text.strip(), "v", "k")


def test_follower_catches_up_by_snapshot(work):
    cluster = Cluster(work, snapshot_after="1MiB", segment_size="1MiB").start()
    leader = cluster.leader()
    away = next(number for number in cluster.nodes if number != leader)
    cluster.nodes[away].kill()
    value = work.file("value", b"x" * 100000)
    for i in range(120):  # 12 MB: more than the log keeps
        cluster.ctl("put", f"big{i % 20}", "--file", value)
    cluster.nodes[leader].ctl("snapshot", "take", code=None)
    for i in range(20):
        cluster.ctl("put", f"more{i}", "y")
    cluster.nodes[away].start(wait=False)
    cluster.settle()
    check_equal(cluster.nodes[away].ctl("get", "more19").text.strip(), "y", "more19")


def test_lost_directory_is_refused(work):
    cluster = Cluster(work).start()
    leader = cluster.leader()
    cluster.ctl("put", "x", "1")
    until(lambda: cluster.status(leader).get("config_index", 0) > 2, "directories are noted")
    away = next(number for number in cluster.nodes if number != leader)
    cluster.nodes[away].kill()
    shutil.rmtree(cluster.nodes[away].data_dir)
    cluster.nodes[away].is_new = True  # even after dtd --create
    cluster.nodes[away].start(wait=False)
    cluster.nodes[away].wait_log("knows this node by another data directory: start it with that one")
    cluster.ctl("put", "x", "2")


def test_missing_parts_of_a_directory_are_refused_and_told(work):
    cluster = Cluster(work).start()
    cluster.ctl("put", "x", "1")
    cluster.settle()
    leader = cluster.leader()
    away = cluster.nodes[next(number for number in cluster.nodes if number != leader)]
    away.kill()
    for part in ("groups", "groups/1", "groups/1/log", "groups/1/hard_state"):
        path = os.path.join(away.data_dir, part)
        os.rename(path, path + ".away")
        away.start(wait=False)
        check_equal(away.process.wait(10), 9, f"exit code without {part}")
        away.process = None
        said = [line for line in away.log().splitlines() if "dtctl member replace" in line][-1]
        check(os.path.basename(part) in said or part == "groups/1", f"without {part}: {said}")
        check("group restart" not in said or "start the node again" in said, f"the node has exited: {said}")
        if part == "groups/1":
            shutil.rmtree(path, ignore_errors=True)  # it may have been made again, empty
        check(not os.path.exists(path), f"{part} was made again")
        os.rename(path + ".away", path)
    shutil.copy(path, path + ".whole")
    os.truncate(path, 0)
    away.start(wait=False)
    check_equal(away.process.wait(10), 9, "exit code with an empty hard_state")
    away.process = None
    check("dtctl node replace" in away.log().splitlines()[-1], away.log())
    os.rename(path + ".whole", path)
    away.start(wait=False)
    cluster.ctl("put", "x", "2")
    cluster.settle()


def test_foreign_cluster_is_refused(work):
    cluster = Cluster(work).start()
    other = work.node("stranger", start=False, node_id=3, replicate="tcp://127.0.0.1:*",
                      cluster_id=78, election_time="500ms", heartbeat="50ms",
                      members=" ".join(f"{i}={cluster.peer[i]},{cluster.service[i]}"
                                       for i in (1, 2, 3)))
    other.start(wait=False)
    other.wait_log(r"cluster 7[78]")
    until(lambda: any("cluster 78" in node.log() for node in cluster.nodes.values()),
          "a node of the cluster says whom it refuses")
    cluster.ctl("put", "x", "1")


def test_rolling_restart_interrupts_nobody_for_long(work):
    cluster = Cluster(work).start()
    writer = Writer(cluster)
    for number in list(cluster.nodes):
        writer.more(10)
        cluster.nodes[number].stop()
        writer.more(10)
        cluster.nodes[number].start(wait=False)
        cluster.caught_up()
    acked = writer.end()
    check_acked(cluster, acked)
    check(writer.longest_s < 4, f"a write took {writer.longest_s:.1f} s")


def test_dead_node_is_replaced_under_load(work):
    cluster = Cluster(work, spare=1).start()
    writer = Writer(cluster)
    writer.more()
    leader = cluster.leader()
    dead = next(number for number in cluster.nodes if number != leader)
    cluster.nodes[dead].kill()
    ran = cluster.ctl("cluster", code=6)
    check(f"{dead} " in ran.text and "does not answer" in ran.text, f"cluster names the dead node: {ran.text}")
    silent = next(line for line in ran.lines if "does not answer" in line)
    check(silent.split()[6:8] == ["lag", "?"], f"nobody knows how far it is: {silent}")
    cluster.join(4)
    change = ("member", "replace", str(dead), "4", "--peer", cluster.peer[4], "--service", cluster.service[4])
    dry = cluster.ctl(*change, "--dry-run")
    check("after" in dry.err and "4" in dry.err, f"a dry run shows what would be: {dry.err}")
    for _ in range(2):  # repeating it is no error
        cluster.ctl(*change, timeout="30s")
    del cluster.nodes[dead]
    writer.more()
    acked = writer.end()
    cluster.caught_up()
    check_acked(cluster, acked)
    states = cluster.ctl("cluster", "-o", "json").records()
    check_equal({state["id"] for state in states if state["role"] in ("leader", "voter")},
                set(cluster.nodes), "voters")
    check(all(state["health"] == "ok" for state in states), f"all are well: {states}")


def test_a_temporary_node_goes_in_time_though_leaders_change(work):
    cluster = Cluster(work).start()
    cluster.leader()
    begin = time.monotonic()
    cluster.ctl("put", "--ttl", "6s", "k", "1")
    while time.monotonic() - begin < 5:
        time.sleep(1)
        cluster.ctl("transfer-leader")
    lib.check_before(begin + 6, cluster.ctl("get", "k", code=None).code == 0, "a temporary key outlives changes of the leader")
    until(lambda: cluster.ctl("get", "k", code=None).code == 3, "it is gone")
    lived_s = time.monotonic() - begin
    check(5.9 < lived_s < 9, f"it lived {lived_s:.1f} s, not 6")


if __name__ == "__main__":
    lib.main(globals())
