"""dtctl watch: changes as they happen, over kill -9 and pauses of real nodes; commands run for them."""

import base64
import os
import signal
import threading
import time

import lib
from lib import Cluster, check, check_equal, until

GAP, INTERRUPTED = 12, 130


def index_of(node):
    return int(node.ctl("status", "-o", "json").record()["applied_index"])


def test_lines_and_records_say_what_happened(workspace):
    node = workspace.node()
    start = str(index_of(node))
    node.ctl("put", "-p", "d.a", "one\ttwo")
    node.ctl("put", "d.b", "2")
    node.ctl("put", "d.a", "3")
    node.ctl("rm", "-ry", "d")
    watch = ("watch", "d", "--from", start)
    lines = node.ctl(*watch, "-n", "6").lines
    check_equal([line.split(" ", 1)[1] for line in lines],
                ["put d.", "put d.a\tone\\ttwo", "put d.b\t2", "put d.a\t3", "remove d.b",
                 "remove d.a", "remove d"])
    check_equal(lines[0].split()[0], lines[1].split()[0], "index of one entry's changes")
    records = node.ctl(*watch, "-n", "6", "-o", "json", "--previous").records()
    check_equal([record["created"] for record in records], [True, True, True] + [False] * 4)
    check_equal(records[3]["previous"]["text"], "one\ttwo")
    check_equal(records[3]["value"]["text"], "3")
    check_equal(len(node.ctl(*watch, "-n", "3", "--only", "remove").lines), 3)
    check("\t" not in node.ctl(*watch, "-n", "4", "--keys-only").text, "no values")
    check_equal(len(node.ctl(*watch, "-n", "1", "--depth", "node").lines), 1)
    table = node.ctl(*watch, "-n", "4", "-o", "table").lines
    check_equal(len(table), 5, "a heading and a row for each")
    later = lines[2].split()[0]
    check_equal(node.ctl("watch", "d", "--from", later, "-n", "1").lines, [lines[3]])


def test_the_state_comes_first_and_its_end_is_marked(workspace):
    node = workspace.node()
    node.ctl("put", "-p", "d.a", "1")
    node.ctl("put", "d.b", "2")
    lines = node.ctl("watch", "d", "--initial", "-n", "0").lines
    check_equal([line.split(" ", 1)[1] for line in lines],
                ["state-begin", "state d.", "state d.a\t1", "state d.b\t2", "state-end"])
    check_equal(node.ctl("watch", "none", "-i", "-n", "0").lines[1].split()[1], "state-end")


def test_mounted_subtrees_are_included(workspace):
    node = workspace.node()
    node.ctl("group", "add", "2")
    node.ctl("mount", "-p", "app.deep.far", "2")
    node.ctl("put", "app.deep.far.k", "1")
    for words in (["app"], ["."], ["app.deep.far"], ["app", "--prefix", "de"]):
        ran = node.ctl("watch", *words, "-i", "-n", "0")
        check(" app.deep.far.\n" in ran.text and "far.k\t1" in ran.text and not ran.err, f"{words}: {ran.text}")
    for words in (["app", "--prefix", "x"], ["app.deep", "--depth", "children"], ["app", "--one-group"]):
        check("far.k" not in node.ctl("watch", *words, "-i", "-n", "0").text, str(words))
    cursor = node.ctl("watch", "app", "-i", "-n", "0", "--cursor").lines[-1].split()[0]
    node.ctl("put", "app.deep.far.k", "2")
    index, *change = node.ctl("watch", "app", "--from", cursor, "-n", "1").text.split()
    check_equal(change, ["put", "app.deep.far.k", "2"])
    check("--cursor" in node.ctl("watch", "app", "--from", index, "-n", "1", code=12).err, "the advice")
    failed = node.ctl("watch", "app", "--from", cursor, "--", "false", code=1)
    check(failed.err.strip().endswith(f"--from {cursor}"), failed.err)


def test_every_change_comes_once_over_kill_9(workspace):
    node = workspace.node()
    start = index_of(node)
    watch = node.ctl_start("watch", "k", "--from", str(start), "-n", "600")
    lines = []
    reader = threading.Thread(target=lambda: lines.extend(watch.stdout))
    reader.start()
    for part in range(3):
        batch = "".join(f"put k {part * 200 + number}\n" for number in range(200))
        node.ctl("batch", "-", stdin=batch.encode())
        until(lambda: len(lines) > part * 200, "changes come")
        node.kill()
        node.start()
    check_equal(watch.wait(60), 0, "exit code")
    reader.join()
    check_equal([int(line.split(b"\t")[1]) for line in lines], list(range(600)), "values")


def test_a_command_runs_for_each_change_or_for_all_that_piled_up(workspace):
    node = workspace.node()
    start = str(index_of(node))
    for value in ("1", "two words", "3"):
        node.ctl("put", "k", value)
    node.ctl("put", "k", "-", stdin=b"\x00\xff")
    say = ("--", "sh", "-c", 'echo "$DONGTING_WATCH_CHANGE $DONGTING_WATCH_PATH '
           '$DONGTING_WATCH_COUNT ${DONGTING_WATCH_VALUE-none}"; base64')
    lines = node.ctl("watch", "k", "--from", start, "-n", "4", *say).lines
    check_equal(lines[0::2], ["put k 1 1", "put k 1 two words", "put k 1 3", "put k 1 none"])
    check_equal(base64.b64decode(lines[7]), b"\x00\xff", "the value on standard input")
    lines = node.ctl("watch", "k", "--from", start, "-n", "4", "--together", *say).lines
    check_equal(lines[0], "put k 4 none")
    failing = ("--", "sh", "-c", 'test "$DONGTING_WATCH_VALUE" != 3 || exit 7')
    ran = node.ctl("watch", "k", "--from", start, *failing, code=7)
    again = ran.err.split("--from ")[1].split()[0]
    check_equal(node.ctl("watch", "k", "--from", again, "-n", "1").text.split("\t")[1], "3\n")
    node.ctl("watch", "k", "--from", start, "--", "/no/such/program", code=127)


def test_what_the_command_has_started_ends_with_dtctl(workspace):
    node = workspace.node()
    node.ctl("put", "a", "1")
    for number, code in ((signal.SIGKILL, -9), (signal.SIGTERM, -15), (signal.SIGINT, 130), (signal.SIGHUP, -1)):
        process = node.ctl_start("watch", "a", "--initial", "--", "sh", "-c", "sh -c 'echo ready; sleep 60; :'; :")
        check_equal(process.stdout.readline(), b"ready\n")
        process.send_signal(number)
        before = time.monotonic()
        check_equal(process.stdout.read(), b"", "what is written until all have ended")
        check(time.monotonic() - before < 30, f"the command went on after signal {number}")
        check_equal(process.wait(20), code, f"exit code after signal {number}")


def test_who_ends_dtctl_between_two_commands_is_heard(workspace):
    node = workspace.node()
    start = str(index_of(node))
    node.ctl("batch", "-", stdin=b"put k 1\n" * 3000)
    for i in range(100):
        process = node.ctl_start("watch", "k", "--from", start, "--", "echo")
        check_equal(process.stdout.readline(), b"\n")
        time.sleep(i / 10000)
        process.send_signal(signal.SIGTERM)
        process.communicate(timeout=20)
        check_equal(process.returncode, -signal.SIGTERM, "exit code")


def test_the_first_process_of_a_container_leaves_no_dead_ones(workspace):
    if os.geteuid() != 0:
        raise lib.Skipped("a container needs root")
    node = workspace.node()
    start = str(index_of(node))
    for value in range(5):
        node.ctl("put", "k", str(value))
    # Each command leaves an orphan behind, which the next command ends before it counts.
    script = """
        if [ -e orphan ]; then
            kill -9 $(cat orphan)
            while grep -q '^State:.[^Z]' /proc/$(cat orphan)/status; do sleep 0.01; done
        fi
        grep -l '^State:.Z' /proc/[0-9]*/status | wc -l
        (sleep 60 & echo $! > orphan)"""
    ran = lib.run(["unshare", "--pid", "--fork", "--mount-proc", workspace.program("dtctl"), "-e", node.endpoint,
                   "watch", "k", "--from", start, "-n", "5", "--", "sh", "-c", script], cwd=workspace.path)
    check_equal(ran.lines, ["0", "1", "1", "1", "1"], "dead processes that the commands before have left")


def test_what_no_node_remembers_is_said(workspace):
    node = workspace.node(history_bytes_max="64KiB")
    start = str(index_of(node))
    node.ctl("put", "a", "1")
    for _ in range(12):
        node.ctl("put", "b", "v" * 10000)
    ran = node.ctl("watch", "a", "--from", start, code=GAP)
    check("--restart" in ran.err, ran.err)
    lines = node.ctl("watch", "a", "--from", start, "--restart", "-n", "0", "-w", "1s").lines
    check_equal(lines, [], "nothing was asked for")
    watch = node.ctl_start("watch", "a", "--from", start, "--restart")
    check_equal([watch.stdout.readline().split()[1] for _ in range(3)],
                [b"state-begin", b"state", b"state-end"])
    watch.send_signal(signal.SIGINT)
    check_equal(watch.wait(20), INTERRUPTED, "exit code")


def test_an_index_that_the_store_never_reached_is_said(workspace):
    node = workspace.node()
    ran = node.ctl("watch", "a", "--from", str(index_of(node) + 1000000), code=GAP)
    check("the group is only at index" in ran.err and "--restart" in ran.err, ran.err)


def test_an_operator_sees_who_watches_and_who_is_behind(workspace):
    node = workspace.node()
    check_equal(node.ctl("watch", "--list").lines, [], "nobody watches")
    node.ctl_start("watch", "a", "--", "sleep", "60")
    until(lambda: "watches=1" in node.ctl("watch", "--list").text, "somebody watches")
    for _ in range(4):
        node.ctl("put", "a", "v" * 60000)
    row = until(lambda: [row for row in node.ctl("watch", "--list", "-o", "json").records()
                         if row["lag"] > 0 and row["unacknowledged_bytes"] >= 60000], "it is behind")[0]
    check(row["watches"] == 1, row)


def test_time_limits_and_wrong_command_lines(workspace):
    node = workspace.node()
    node.ctl("watch", "a", "-w", "100ms")
    node.ctl("watch", "a", "-w", "100ms", "-n", "1", code=4)
    for wrong in ([], ["a..b"], ["a", "--depth", "deep"], ["a", "--only", "all"], ["a", "-n", "-1"],
                  ["a", "--from", "x"], ["a", "-i", "--from", "1"], ["a", "--wait", "soon"],
                  ["a", "--together"], ["--list", "a"], ["a", "-o", "table"], ["a", "-w", "1s", "--group", "77"]):
        node.ctl("watch", *wrong, code=2)


def test_a_node_cut_off_from_its_leader_is_left(workspace):
    cluster = Cluster(workspace).start()
    leader = cluster.leader()
    cut, other = [number for number in cluster.nodes if number != leader]
    start = str(cluster.status(leader)["applied_index"])
    addresses = f"{cluster.nodes[cut].endpoint},{cluster.nodes[other].endpoint}"
    watch = cluster.nodes[cut].ctl_start("-e", addresses, "watch", "k", "--from", start, "-n", "2")
    cluster.ctl("put", "k", "1")
    check(watch.stdout.readline().endswith(b"\t1\n"), "a follower serves the watch")
    cluster.nodes[leader].pause()
    cluster.nodes[other].pause()
    check(b"looking for another" in watch.stderr.readline(), "it says that it left the node")
    cluster.nodes[leader].resume()
    cluster.nodes[other].resume()
    cluster.ctl("put", "k", "2", timeout="30s")
    check(watch.stdout.readline().endswith(b"\t2\n"), "it goes on")
    check_equal(watch.wait(20), 0, "exit code")


if __name__ == "__main__":
    lib.main(globals())
