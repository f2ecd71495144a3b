"""Work queues on real nodes and disks, through the protocol: waiting, stuck jobs, restarts and backups."""

import itertools
from pathlib import Path

import dongting_client as wire
import lib
from lib import check, check_equal, until
from helpers.backups import restored_node
from helpers.topics import (
    ACK,
    FAIL,
    HOUR_MS,
    NOT_FOUND,
    NOT_HELD,
    REJECT,
    Queue,
    files,
    flip,
    value,
)
from operation_names import Op


def test_a_waiting_worker_hears_of_everything_that_ends_its_wait(workspace):
    queue = Queue(workspace.node(placement="spread"))
    queue.call(Op.TOPIC_SET, ["t", 1, []])
    worker = wire.Client(queue.node.endpoint, timeout=80)

    def wait_for(event):
        token = queue.call(Op.TAKE, ["t.q", 1, HOUR_MS, HOUR_MS])[1]
        number = worker.send(Op.TAKE_READ, ["t.q", token, 0, 60000])
        worker.flush()
        until(lambda: queue.status("topic_waiting_reads") == 1, "a waiting read")
        event(token)
        return worker.wait(number)

    check_equal(wait_for(lambda token: queue.call(Op.TAKE_END, ["t.q", token])).code, NOT_HELD)
    check_equal(wait_for(lambda _: queue.call(Op.QUEUE_REMOVE, ["t.q"])).code, NOT_FOUND)
    queue.node.ctl("queue", "add", "t", "q")
    page = wait_for(lambda _: queue.publish(0, 1)).body
    check(page[1:4] == [1, 1, 0] and page[4][0][1] == [value(0)], "a new message")
    retry = wait_for(lambda _: queue.call(Op.SETTLE, ["t.q", page[0], FAIL, 0, 1, 50])).body
    check(retry[1:] == [2, *page[2:]], "a retry after its delay")
    last = wait_for(lambda _: queue.call(Op.TAKE_EXTEND, ["t.q", retry[0], 100])).body
    check(last[1:] == [3, *page[2:]], "a lease that has run out")
    check_equal(wait_for(lambda _: queue.call(Op.TOPIC_REMOVE, ["t"])).code, NOT_FOUND)


def test_a_stuck_job_and_dead_letters_hold_up_neither_jobs_nor_the_disk(workspace):
    node = workspace.node(placement="spread")
    queue = Queue(node)
    queue.call(Op.TOPIC_SET, ["t", 1, [0, 0, 0, 1]])
    queue.publish(0, 8001)  # Two files, most of which are no longer in memory.
    stuck, _ = queue.take(1)
    poisoned = list(range(1, 8001, 500))
    for first in poisoned:
        token, offsets = queue.take(500)
        check_equal(offsets, list(range(first, first + 500)))
        queue.call(Op.SETTLE, ["t.q", token, REJECT, first])
        queue.call(Op.SETTLE, ["t.q", token, ACK, first + 1, 499])
    until(
        lambda: queue.call(Op.TAKE_EXTEND, ["t.q", stuck]) and queue.first() == 8001,
        "an empty topic",
    )
    queue.call(Op.SNAPSHOT_TAKE, None)
    until(lambda: not files(node), "the files are removed")
    node.kill()
    node.start()
    queue = Queue(node)
    check_equal([job[0] for job in queue.call(Op.JOB_LIST, ["t.q", 8])[0]], poisoned)
    check_equal(queue.call(Op.DEAD_SETTLE, ["t.q", 1]), len(poisoned))
    node.wait_log("path t.q, redrive 1")
    queue.call(Op.TAKE_END, ["t.q", stuck])
    check_equal([offset for _ in poisoned for offset in queue.take(10)[1]], [0, *poisoned])


def test_dead_letters_that_exceed_the_memory_stop_no_write(workspace):
    queue = Queue(workspace.node(memory_max="8MiB"))
    queue.call(Op.TOPIC_SET, ["t", 1, [0, 0, 0, 1]])
    queue.publish(0, 1000)
    queue.call(Op.SETTLE, ["t.q", queue.take(1000)[0], REJECT, 0, 1000])
    until(lambda: queue.status("queue_copied_bytes") >= 2 << 20, "copies")
    for offset in range(1000, 1100):  # The leader could make a copy after each of these.
        queue.publish(offset, offset + 1)
    check(queue.status("queue_copied_bytes") < 3 << 20, "copies stop at a quarter of the memory")
    queue.call(Op.DEAD_SETTLE, ["t.q", 1])
    check_equal(queue.take(1000)[1], list(range(1000)))


def test_damaged_messages_become_dead_letters_and_stop_no_worker(workspace):
    node = workspace.node()
    Queue(node).publish(0, 6)
    Queue(node).call(Op.QUEUE_SET, ["t.q", 1, [3000, 1]])
    Queue(node).call(Op.SNAPSHOT_TAKE, None)
    node.stop()
    flip(files(node)[0], 3)
    node.start()
    node.ctl("work", "t", "--consumer", "q", "--drain", "--", "true", code=1)
    queue = Queue(node)
    check_equal([job[:2] for job in queue.call(Op.JOB_LIST, ["t.q"])[0]], [[1, 3]])
    check_equal(queue.call(Op.TOPIC_GET, ["t"])[6][0][3][6], 5, "acknowledged jobs")


def test_an_ordered_queue_learns_the_keys_of_a_backlog_while_the_memory_is_full(workspace):
    node = workspace.node(memory_max="8MiB")
    queue = Queue(node)
    queue.call(Op.TOPIC_SET, ["t", 1, []])
    keys = 50
    for turn in range(200):  # So many jobs would not fit into the memory.
        queue.call(Op.PUBLISH, ["t", [[b"%d" % turn, b"%d" % key] for key in range(keys)]])
    queue.call(Op.SNAPSHOT_TAKE, None)
    node.kill()
    node.start()
    queue = Queue(node)
    queue.call(Op.QUEUE_SET, ["t.q", 1, [None] * 5 + [1, 1]])
    names = map(str, itertools.count())
    until(lambda: queue.ask(wire.PUT, [next(names), bytes(200000)]).code, "a full memory")
    queue.call(Op.QUEUE_SET, ["t.q", 2, [None] * 5 + [0]])
    done = 0
    while done < 200 * keys:
        token = queue.call(Op.TAKE, ["t.q", 1000, HOUR_MS, HOUR_MS])[1]
        *_, first, page = queue.call(Op.TAKE_READ, ["t.q", token, 0, 20000])
        check(first == done and 0 < len(page) <= keys, f"{len(page)} jobs from {first}")
        if len(page) == keys:
            check_equal(queue.call(Op.TAKE, ["t.q", 1])[2], 0, "jobs while every key is held")
        queue.call(Op.SETTLE, ["t.q", token, ACK, first, len(page)])
        done += len(page)


def test_a_take_brings_a_short_message_that_is_in_memory(workspace):
    node = workspace.node(placement="spread")
    queue = Queue(node)
    queue.call(Op.TOPIC_SET, ["t", 1, []])
    queue.call(Op.PUBLISH, ["t", [[b"x" * 20000]]])
    queue.publish(1, 50)

    def brings_message(count=1, read_from=0):
        taken = queue.call(Op.TAKE, ["t.q", count, 0, HOUR_MS, 0, read_from])
        page = taken[7] if taken[7:] else queue.call(Op.TAKE_READ, ["t.q", taken[1]])
        check_equal(page[:3], [taken[1], 1, page[3] + count])
        check(page[3] == 0 or page[4][0][1] == [value(page[3])], f"the message at {page[3]}")
        return len(taken) > 7

    check(not brings_message(), "a long message is left out")
    check(not brings_message(count=2) and not brings_message(read_from=None), "so are these")
    queue.call(Op.SNAPSHOT_TAKE, None)
    node.stop()
    node.start()
    queue = Queue(node)
    brought = [brings_message() for _ in range(40)]
    check(not brought[0] and sum(brought) >= 30, f"one read from disk serves many takes: {brought}")
    queue.call(Op.QUEUE_SET, ["t.q", 2, [], 50])
    queue.call(Op.PUBLISH, ["t", [["new"]]])
    check_equal(queue.call(Op.TAKE, ["t.q", 1, 0, 0, 0, 0])[7][4][0][1], [b"new"])


def test_a_timer_survives_a_crash_and_reaches_a_waiting_worker(workspace):
    node = workspace.node()
    Queue(node).call(Op.TOPIC_SET, ["t", 1, []])
    name = Queue(node).call(Op.TIMER_SET, ["t", None, [["late"]], HOUR_MS])
    node.kill()
    node.start()
    queue = Queue(node)
    _, token, count, *_ = queue.call(Op.TAKE, ["t.q", 1, HOUR_MS, HOUR_MS])
    check_equal(count, 0)
    queue.call(Op.TIMER_SET, ["t", name, None, 300])
    check_equal(queue.call(Op.TAKE_READ, ["t.q", token, 0, 20000])[4][0][1], [b"late"])


def test_a_backup_has_the_jobs_and_dead_letters_of_its_moment(workspace):
    queue = Queue(workspace.node())
    queue.call(Op.TOPIC_SET, ["t", 1, [0, 0, 0, 1]])
    queue.publish(0, 5)
    before, _ = queue.take(3)
    queue.call(Op.SETTLE, ["t.q", before, ACK, 1])
    queue.call(Op.SETTLE, ["t.q", before, REJECT, 0, 1, None, "why"])
    until(lambda: queue.first() == 2, "an idle group copies its dead letter")
    folder = Path(workspace.path, "backup")
    queue.node.ctl("backup", "save", str(folder))
    after, _ = queue.take(1)

    queue = Queue(restored_node(workspace, folder)[0])
    jobs = [(job[0], job[1], job[8]) for job in queue.call(Op.JOB_LIST, ["t.q"])[0]]
    check_equal(jobs, [(0, 3, b"why"), (2, 0, None)])
    check_equal(queue.take(10)[1], [3, 4])
    check_equal(queue.ask(Op.SETTLE, ["t.q", after, ACK, 3]).code, NOT_HELD)
    queue.call(Op.DEAD_SETTLE, ["t.q", 1])
    check_equal(queue.take(10)[1], [0])


if __name__ == "__main__":
    lib.main(globals())
