"""dtctl work and dtctl queue, and what the other commands do with queues."""

import os
import signal
from typing import Any

import lib
from lib import Cluster, Node, Workspace, check, check_equal, until
from helpers.access import Guarded
from helpers.commands import (
    WORK,
    counts,
    hears,
    node_with_topic,
    numbers,
    queue,
    says,
    show,
    spawn,
    work,
)

# It prints the ids of its supervisor and of a child, and claims success when it is stopped.
HANG = "trap 'exit 0' TERM; sleep 100 & echo $PPID $!; wait"
UNTOUCHED = f"{'queue':18}q\tposition 1, lag 1, dead 1"


def start(node: Node | Cluster, script: str, *flags: str) -> Any:
    return spawn(node, *WORK, *flags, "--", "sh", "-c", script)


def gated(workspace: Workspace) -> tuple[str, str]:
    """A file, and a script that prints a line and then runs until that file is removed."""
    gate = workspace.file("gate")
    return gate, f"echo; while [ -e '{gate}' ]; do sleep 0.05; done"


def runs(pid: int) -> bool:
    try:
        with open(f"/proc/{pid}/stat") as stat:
            return stat.read().rpartition(") ")[2][0] not in "ZX"
    except OSError:
        return False


def hanging(worker: Any) -> list[int]:
    return [int(word) for word in worker.stdout.readline().split()]


def test_a_queue_is_added_changed_moved_and_removed(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 5)
    queue(node, "pause", code=3)
    queue(node, "add", "--from", "last", "--lease", "2m", "--max-attempts", "0")
    says(queue(node, "add", code=4), "already exists")
    queue(node, "set", "--backoff", "0", "--max-backoff", "1m", "--max-open", "7")
    queue(node, "pause")
    for line in (
        "set",
        "set --lease 99ms",
        "set --max-open 0",
        "set --from end",
        "seek",
        "seek end",
        "seek soon -y",
        "rm",
        "rm 3 -y",
        "discard",
        "discard 1 --all",
        "redrive x",
        "dead x",
    ):
        queue(node, *line.split(), code=2)
    for flag in "--parallel=0", "--count=0", "--job-timeout=0", "--lease=8d", "--session=1":
        work(node, "true", flag, code=2)
    names = "lease_ms", "max_attempts", "backoff_ms", "max_backoff_ms", "max_open"
    check_equal(counts(node, *names), [120_000, 0, 0, 60_000, 7])
    check_equal(node.ctl("queue", "ls").lines, ["a.t\tq\tpaused\t1 unfinished\t0 dead\t0 missed"])
    queue(node, "resume")
    queue(node, "seek", "6", "-y", code=4)
    queue(node, "seek", "1h", "-y")
    says(node.ctl("topic", "trim", "a.t", "--before", "2"), "queues have lost 2 unfinished")
    says(queue(node, "dead"), "the queue has missed 2 messages")
    ran = work(node, "cat", "--drain")
    says(ran, "deleted before they were finished: 2")
    check_equal((ran.out, show(node)["consumers"][0]["missed"]), (b"234", 2))
    queue(node, "rm")
    queue(node, "show", code=3)


def test_the_command_gets_the_message(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    value = bytes(range(256)) * 1000
    node.ctl("publish", "a.t", "-", "-k", "$(k)", stdin=value)
    node.ctl("publish", "a.t", "--nil", "-H", "h=1")
    names = " ".join(
        f"$DONGTING_JOB_{name}" for name in "TOPIC CONSUMER OFFSET ATTEMPT KEY".split()
    )
    check_equal(
        work(node, f"echo {names}; cat", "-n1", "--parallel=3").out, b"a.t q 0 1 $(k)\n" + value
    )
    check_equal(
        work(node, "cat", "-n1", "--json-input").out,
        node.ctl("read", "a.t", "--from=1", "-ojson").out,
    )


def test_failed_jobs_become_dead_letters(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    node.ctl("publish", "a.t", stdin=b"exit 0\nexit 127\nexit 65 #\x1b\nkill -9 $$\n")
    queue(node, "add", "--max-attempts", "2", "--backoff", "0")
    says(work(node, "exec sh", "--drain", code=1), "job 1 (attempt 2) is now a dead letter")
    check_equal(
        queue(node, "dead", "-v").lines,
        [
            "1\tdead\t2\tfailed\texit code 127\texit 127",
            "2\tdead\t1\trejected\texit code 65\texit 65 #\\x1b",
            "3\tdead\t2\tfailed\tkilled by signal 9\tkill -9 $$",
        ],
    )
    check_equal(queue(node, "dead", "1", "-vojson").record()["value"]["text"], "exit 127")
    queue(node, "discard", "--all", code=2)
    queue(node, "discard", "2")
    for action in "discard", "redrive", "dead":
        queue(node, action, "2", code=3)
    check_equal(queue(node, "jobs").lines, [])
    check_equal(queue(node, "redrive", "--all", "-ojson").record()["jobs"], 2)
    check_equal([job["state"] for job in queue(node, "jobs", "-ojson").records()], ["ready"] * 2)
    work(node, "true", "--drain")


def test_a_broken_worker_does_not_use_up_the_queue(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 5)
    queue(node, "add", "--max-attempts", "1")
    script = workspace.file("script", b"#!/no/such/interpreter\n")
    node.ctl(*WORK, "--", script, code=126)
    os.chmod(script, 0o755)
    says(node.ctl(*WORK, "--parallel=2", "--", script, code=127), "given back: cannot run")
    check_equal(counts(node, "failures", "held", "unfinished"), [0, 0, 5])
    work(node, "true", "--guard=lock=1", code=4)
    worker = start(node, "yes")
    worker.stdout.close()
    check_equal((worker.wait(lib.WAIT_S), counts(node, "dead", "unfinished")), (1, [2, 3]))


def test_the_first_signal_lets_the_running_jobs_finish(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 2)
    gate, script = gated(workspace)
    worker = start(node, script, "--parallel=3")
    check_equal(worker.stdout.readline() + worker.stdout.readline(), b"\n\n")
    os.killpg(worker.pid, signal.SIGINT)  # As Ctrl-C does.
    check(any(b"finishing" in line for line in worker.stderr), "the signal is reported")
    node.ctl("publish", "a.t", "late")
    os.remove(gate)
    check_equal(worker.wait(lib.WAIT_S), 130)
    check_equal(counts(node, "acknowledged", "failures", "held", "idle_workers"), [2, 0, 0, 0])


def test_a_second_signal_releases_the_job_and_the_job_timeout_fails_it(
    workspace: Workspace,
) -> None:
    node = node_with_topic(workspace, 2)
    queue(node, "add", "--max-attempts", "1")
    worker = start(node, HANG)
    child = hanging(worker)[1]
    until(lambda: worker.terminate() or worker.poll() is not None, "it stops", period_s=0.2)
    check_equal((worker.returncode, runs(child)), (-signal.SIGTERM, False))
    work(node, "sleep 100 &", "--job-timeout=200ms", "-n1", code=1)
    check_equal([line.split()[-1] for line in queue(node, "dead").lines], ["timeout"])


def test_killed_supervisors_and_workers_leave_no_process(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 2)
    worker = start(node, "trap '' TERM; sleep 100 & echo $PPID $!; wait", "--parallel=2", "-n2")
    first, second = hanging(worker), hanging(worker)
    os.kill(first[0], signal.SIGKILL)
    until(lambda: counts(node, "failures") == [1], "its job fails")
    check_equal((runs(first[1]), runs(second[1])), (False, True))
    worker.kill()
    until(lambda: not any(map(runs, second)), "the other command is killed")


def test_the_command_of_a_lost_job_is_stopped(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 1)
    worker = start(node, HANG, "--lease=2s")
    child = hanging(worker)[1]
    queue(node, "seek", "first", "-y")
    next_child = hanging(worker)[1]
    check(not runs(child), "the first command has ended")
    queue(node, "rm", "-y")
    check_equal((worker.wait(lib.WAIT_S), runs(next_child)), (3, False))
    check(b"was lost" in worker.stderr.read(), "the loss is reported")


def test_a_transaction_commits_only_with_its_job(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 1)
    queue(node, "add", "--max-attempts", "0", "--backoff", "0")
    seek = f"'{workspace.program('dtctl')}' -e {node.endpoint} queue seek a.t q 0 -y >&2"
    for script, result in (
        ("echo put k v; exit 1", "failed"),
        ("echo put k v; echo nonsense", "failed"),
        ("echo put k v; echo put no.parent v", "failed"),
        ("echo if exists k; echo then put k v", "failed"),
        ("echo if exists k; echo else put k v", "failed"),
        (f"echo put k v; {seek}", "lost"),
    ):
        check_equal(work(node, script, "--txn", "-n1", "-ojson", code=1).record()["result"], result)
    node.ctl("get", "k", code=3)
    work(node, "true", "--txn", "-n1")


def test_jobs_behind_a_mount_point_count_once_when_the_leader_dies(workspace: Workspace) -> None:
    cluster = Cluster(workspace, 3).start()
    cluster.ctl("group", "add", "5")
    cluster.ctl("mount", "a", "5")
    until(lambda: cluster.ctl("topic", "add", "a.t", code=None).code == 0, "the topic is added")
    cluster.ctl("publish", "a.t", stdin=numbers(1, 21))
    queue(cluster, "add")
    gate, script = gated(workspace)
    worker = start(
        cluster,
        f"{script}; echo incr a.sum $(cat)",
        "--txn",
        "--drain",
        "--parallel=2",
        "-t1m",
    )
    until(lambda: counts(cluster, "held") == [2], "the worker has started")
    leader = until(
        lambda: [
            node
            for node in cluster.nodes.values()
            if node.ctl("status", "--group=5", "-ojson").record()["role"] == "leader"
        ],
        "the group has a leader",
    )[0]
    os.remove(gate)
    leader.kill()
    check_equal(worker.wait(90), 0)
    check_equal(cluster.ctl("get", "a.sum").text, "210")


def test_a_worker_reports_and_outlasts_an_outage(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 1)
    gate, script = gated(workspace)
    worker = start(node, script, "--parallel=2", "--drain", "--timeout=2s")
    worker.stdout.readline()
    node.kill()
    os.remove(gate)
    check(any(b"not settled yet" in line for line in worker.stderr), "the outage is reported")
    node.start()
    check_equal((worker.wait(lib.WAIT_S), counts(node, "acknowledged", "failures")), (0, [1, 0]))


def test_a_worker_needs_only_its_own_permissions(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("topic", "add", "a.t")
    guarded.admin("publish", "a.t", "v")
    worker = guarded.add("worker", "read a.t", "write a.t.q")
    guarded.ask(worker, "work", "a.t", "--consumer=other", "cat", code=5)
    check_equal(guarded.ask(worker, *WORK, "--drain", "cat").out, b"v")
    guarded.ask(worker, "queue", "seek", "a.t", "q", "first", code=5)


def test_other_commands_leave_a_queue_alone(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 2)
    work(node, "exit 65", "-n1", code=1)
    for line in "read a.t --consumer q", "position set a.t q 0", "position rm a.t q", "rm a.t.q":
        ran = node.ctl(*line.split(), code=4)
        says(ran, "dtctl queue")
        check_equal(ran.out, b"")
    says(node.ctl("export", "a", workspace.directory("out"), code=1), "a topic")
    check_equal(node.ctl("topic", "show", "a.t").lines[-1], UNTOUCHED)


def test_a_revert_and_a_restore_leave_a_queue_alone(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 2)
    index = str(node.ctl("put", "a.k", "v", "-ojson").record()["index"])
    work(node, "exit 65", "-n1", code=1)
    says(node.ctl("revert", ".", index), "not rolled back")
    saved = os.path.join(workspace.directory("saved"), "snapshot")
    node.ctl("snapshot", "save", saved, "--keys-only")
    node.ctl("rm", "a.k")
    node.ctl("snapshot", "restore", saved, "a", "--keys-only", "-y")
    check_equal(node.ctl("ls", "-Rv", "a").lines, ["k\tv", "t.", "t.q\tqueue"])
    check_equal(node.ctl("topic", "show", "a.t").lines[-1], UNTOUCHED)


def test_jobs_that_exist_only_as_copies_are_not_dropped_silently(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 1)
    work(node, "exit 65", "-n1", code=1)
    until(lambda: counts(node, "copied_bytes") != [0], "the dead letter is copied")
    node.ctl("topic", "trim", "a.t", "--before", "end")
    says(node.ctl("topic", "rm", "a.t", code=2), "0 messages, 0 open jobs and 1 dead letters")
    says(queue(node, "seek", "first", "-y"), "0 open jobs and 1 dead letters before")
    queue(node, "redrive", "--all")
    says(node.ctl("topic", "rm", "a.t", code=2), "1 open jobs")
    says(queue(node, "seek", "first", "-y"), "1 open jobs and 0 dead letters before")
    work(node, "true", "--drain")
    node.ctl("topic", "rm", "a.t")


def test_workers_and_followers_outlast_the_hosts_of_a_group(workspace: Workspace) -> None:
    cluster = Cluster(workspace, 3).start()
    cluster.ctl("group", "add", "5", "--voters", "3")
    cluster.ctl("mount", "a", "5")
    until(lambda: cluster.ctl("topic", "add", "a.t", code=None).code == 0, "the topic is added")
    cluster.ctl("publish", "a.t", "v")
    queue(cluster, "add")
    gate, script = gated(workspace)
    flags = "--txn", "--drain", "--parallel=2", "-t2s"
    worker = start(cluster, f"echo started >&2; {script}; echo incr a.sum", *flags)
    follower = spawn(cluster, "read", "a.t", "--follow", "--consumer=c", "-n2", "-t2s")
    hears(worker, "started")
    check_equal(follower.stdout.readline(), b"v\n")
    cluster.nodes[3].kill()
    cluster.leader(but=3)  # An election in the first group could outlast the next worker's timeout.
    late = start(cluster, "echo incr a.sum", *flags)  # It has no session in the group yet.
    hears(late, "still trying")
    hears(follower, "still trying")
    os.remove(gate)
    hears(worker, "not settled yet")
    cluster.nodes[3].start()
    check_equal([each.wait(lib.WAIT_S) for each in (worker, late)], [0, 0])
    check_equal((cluster.ctl("get", "a.sum").text, counts(cluster, "failures")), ("1", [0]))
    cluster.ctl("publish", "a.t", "w")
    check_equal((follower.stdout.readline(), follower.wait(lib.WAIT_S)), (b"w\n", 0))


def test_an_unknown_group_ends_workers_and_followers(workspace: Workspace) -> None:
    cluster = Cluster(workspace, 2).start()
    cluster.ctl("group", "add", "5")
    cluster.ctl("topic", "add", "a.t", "--group=5")
    cluster.ctl("publish", "a.t", "v", "--group=5")
    worker = start(cluster, "echo", "--group=5")
    follower = spawn(cluster, "read", "a.t", "--follow", "--group=5")
    check_equal(worker.stdout.readline() + follower.stdout.readline(), b"\nv\n")
    cluster.ctl("group", "rm", "5")
    check_equal([each.wait(lib.WAIT_S) for each in (worker, follower)], [2, 2])
    work(cluster, "true", "--group=6", code=2)


def test_workers_outlast_a_read_only_group(workspace: Workspace) -> None:
    node = Cluster(workspace, 1).start()
    node.ctl("group", "add", "5")
    node.ctl("mount", "a", "5")
    until(lambda: node.ctl("topic", "add", "a.t", code=None).code == 0, "the topic is added")
    node.ctl("publish", "a.t", "v")
    queue(node, "add", "--lease=1h")
    gate, script = gated(workspace)
    flags = "--txn", "--drain", "--group=5"
    worker = start(node, f"echo started >&2; {script}; echo incr a.sum", *flags)
    hears(worker, "started")
    node.ctl("group", "set", "5", "read-only=yes")
    os.remove(gate)
    workers = worker, start(node, "false", "--drain")
    for each in workers:
        hears(each, "read-only; still trying")
    node.ctl("group", "set", "5", "read-only=no")
    check_equal([each.wait(lib.WAIT_S) for each in workers], [0, 0])
    check_equal((node.ctl("get", "a.sum").text, counts(node, "failures")), ("1", [0]))


def test_a_transaction_waits_for_space(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 2)
    queue(node, "add", "--max-attempts", "1")
    node.ctl("topic", "add", "out", "--max-messages=1", "--refuse-when-full=yes")
    node.ctl("publish", "out", "v")
    script = "echo publish out v"
    worker = start(node, script, "--txn")
    hears(worker, "waits for space")
    worker.send_signal(signal.SIGINT)
    check_equal((worker.wait(lib.WAIT_S), counts(node, "failures", "ready")), (130, [0, 1]))
    work(node, script, "--txn", "-n1", "--job-timeout=500ms", code=1)
    worker = start(node, script, "--txn", "-n1")
    hears(worker, "waits for space")
    node.ctl("topic", "set", "out", "--max-messages=9")
    check_equal((worker.wait(lib.WAIT_S), counts(node, "acknowledged", "dead")), (0, [1, 1]))


def test_a_failed_transaction_has_a_useful_reason(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 2)
    for script, reason in (
        ("yes; sleep 1000", "output is over the limit of 33554432 bytes"),
        ("echo get k; echo publish nope 1; echo get k", "line 2, publish nope: not found"),
    ):
        ran = work(node, script, "--txn", "-n1", code=1)
        check(reason in queue(node, "jobs").text, reason)
        says(ran, reason)


def test_a_drain_fails_only_for_the_messages_that_it_missed(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 3)
    queue(node, "add")
    queue(node, "pause")
    worker = start(node, "cat", "--drain")
    hears(worker, "the queue is paused")
    node.ctl("topic", "trim", "a.t", "--before", "2")
    queue(node, "resume")
    check_equal(worker.wait(lib.WAIT_S), 12)
    check_equal(node.ctl("queue", "ls", "a").lines[0].split("\t")[-1], "2 missed")
    node.ctl("publish", "a.t", "the value")
    ran = work(node, "cat", "--drain", "-ojson")
    check_equal(ran.record()["result"], "acknowledged")
    says(ran, "the value")


def test_mistakes_are_pointed_out(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 1)
    for command in "queue", "topic":
        node.ctl(command, "ls", "nope", code=3)
    says(node.ctl(*WORK, "q", "--", "true", code=2), "'q' follows it")
    for command in "./nope", "no-such-command":
        node.ctl(*WORK, "--", command, code=127)
    check_equal(node.ctl("queue", "ls", "a.t").lines, [])
    says(queue(node, "add", "--backoff=2h"), "retries wait only 1h")
    says(queue(node, "set", "--max-backoff=1m"), "retries wait only 1m")
    node.ctl("shell", stdin=b"".join(b"queue add a.t q%d\n" % i for i in range(99)))
    says(node.ctl("queue", "add", "a.t", "more", code=8), "this limit is fixed")


def test_jobs_share_a_supervisor_unless_it_is_killed_or_has_a_daemon(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    daemon = "setsid sleep 2 > /dev/null 2>&1 &"
    worker = start(node, f"echo $PPID ${{DONGTING_JOB_KEY-none}}; if grep -q d; then {daemon} fi")

    def job(number: int, *arguments: str) -> list[bytes]:
        node.ctl("publish", "a.t", *arguments)
        words: list[bytes] = worker.stdout.readline().split()
        until(lambda: counts(node, "acknowledged") == [number], "the job is acknowledged")
        return words

    first, second = job(1, "v", "-k", "key"), job(2, "v")
    check_equal([first[1], *second], [b"key", first[0], b"none"])
    os.kill(int(first[0]), signal.SIGKILL)
    until(lambda: not runs(int(first[0])), "the supervisor is gone")
    third, fourth = job(3, "daemon"), job(4, "v")
    check_equal(len({first[0], third[0], fourth[0]}), 3, "supervisors")
    check_equal(counts(node, "failures"), [0])
    worker.kill()
    until(lambda: not runs(int(fourth[0])), "the idle supervisor ends with dtctl")


def test_a_full_disk_quota_names_the_remedy(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 1)
    node.ctl("quota", "set", "a", "--disk", "1")
    says(node.ctl("publish", "a.t", "v", code=8), "dtctl topic trim")


if __name__ == "__main__":
    lib.main(globals())
