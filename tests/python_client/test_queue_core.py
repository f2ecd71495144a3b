#!/usr/bin/python3
"""The pure worker of the Python client, with a node that answers late or refuses. No test takes any time."""

import unittest
from typing import Any, Dict, List

from world import Answer, Asked, World

import dongting
from dongting import codes, do, queue_admin
from dongting.engine import Options
from dongting.worker import Worker

TOKEN, LEASE_S = 8, 3
TAKEN = [0, 9, [5, TOKEN, 2, LEASE_S * 1000, 0, 0, 2]]
WAITING = [0, 9, [5, TOKEN, 0, LEASE_S * 1000, 0, 0, 0]]
NOT_HELD = [codes.NOT_HELD, 9, None]


class Workers(unittest.TestCase):
    def setUp(self) -> None:
        self.answers: Dict[int, Answer] = {
            do.TAKE: TAKEN,
            do.TAKE_READ: [0, 9, [TOKEN, 1, 2, 0, [[1000, [b"a"]], [1000, [b"b"]]]]],
        }
        self.world = World("a", answer=lambda asked: self.answers.get(asked.operation, [0, 9, 1]))

    def worker(self, **options: Any) -> Worker:
        return Worker(self.world.engine, Options(), "t", "q", **{"batch": 2, **options})

    def sent(self, *operations: int) -> List[Asked]:
        return [asked for asked in self.world.asked if asked.operation in operations]

    def test_a_lease_is_extended_until_the_job_timeout_which_extend_restarts(self) -> None:
        (job,) = self.world.result(self.worker(job_timeout=10).next(1))
        self.world.run(5.5)
        self.assertEqual(len(self.sent(do.TAKE_EXTEND)), 5)
        self.world.result(job.take.extend_job(job.claim))
        self.world.run(9)
        self.assertFalse(job.claim.lost)
        self.world.run(100)
        self.assertEqual(len(self.sent(do.TAKE_EXTEND)), 16)
        self.assertEqual(
            [asked.body[2:] for asked in self.sent(do.SETTLE, do.TAKE_END)],
            [[do.FAIL, 0, 1, None, "the job timeout has passed"], []],
        )
        self.assertRaises(dongting.NotHeld, self.world.result, job.take.extend_job(job.claim))

    def test_jobs_that_were_lost_during_a_pause_are_not_handed_out(self) -> None:
        worker = self.worker(drain=True)
        self.world.result(worker.next(1))[0].claim.settled = True
        self.answers.update({do.TAKE: WAITING, do.TAKE_EXTEND: NOT_HELD})
        self.world.now += LEASE_S
        self.assertEqual(self.world.result(worker.next(1)), [])

    def test_jobs_of_a_lost_session_are_not_handed_out(self) -> None:
        worker = self.worker(drain=True)
        self.world.result(worker.next(1))[0].claim.settled = True
        self.answers[do.TAKE] = WAITING
        self.world.engine.session(0, 0).end()
        self.assertEqual(self.world.result(worker.next(1)), [])

    def test_a_job_that_could_not_be_failed_is_not_released(self) -> None:
        worker = self.worker()
        self.world.result(worker.next(1))
        self.answers[do.SETTLE] = [codes.BUSY, 0, None]
        self.world.result(worker.close(30))
        self.assertEqual(self.sent(do.TAKE_END, do.TAKE_EXTEND), [])
        self.assertEqual(self.world.engine.takes, set())

    def test_an_unreadable_job_is_reported_and_not_released(self) -> None:
        self.answers[do.TAKE_READ] = [codes.CORRUPT, 9, None]
        with self.assertLogs("dongting"):
            self.assertEqual(self.world.result(self.worker().next(1, 5)), [])
        self.assertEqual(self.sent(do.TAKE_END, do.TAKE_EXTEND), [])

    def test_a_take_in_flight_is_given_back_before_the_session_is_closed(self) -> None:
        self.answers[do.TAKE] = None
        waiting = self.world.start(self.worker().next(1))
        self.world.run(0.1)
        self.world.start(self.world.engine.close())
        self.world.run(0.1)
        self.world.tell(self.sent(do.TAKE)[0], *TAKEN)
        self.world.run(5)
        operations = [asked.operation for asked in self.world.asked]
        self.assertEqual(operations, [do.TAKE, do.TAKE_END, do.SESSION_CLOSE])
        self.assertRaises(dongting.Closed, waiting.result)

    def test_an_outage_a_loss_and_a_limit_are_logged_once_each(self) -> None:
        worker = self.worker()
        self.answers[do.TAKE] = None
        with self.assertLogs("dongting") as logs:
            waiting = self.world.start(worker.next(1))
            self.world.run(60)
            self.assertRaises(RuntimeError, self.world.result, worker.next(1))
            self.answers[do.TAKE] = [0, 9, [5, TOKEN, 2, 3000, 17, 3, 2]]
            self.world.run(60)
            for _ in range(3):
                self.world.result(worker.next(2))
        for words in "still trying", "17 messages", "dead letters":
            self.assertEqual(sum(words in line for line in logs.output), 1, words)
        self.assertEqual(waiting.result()[0].message.value, b"a")

    def test_a_crowded_queue_is_asked_again_but_one_over_its_quota_is_not(self) -> None:
        worker = self.worker()
        self.world.result(worker.next(2))
        self.answers[do.TAKE] = [codes.OVER_QUOTA, 9, None]
        self.assertEqual(self.world.result(worker.next(1, 5)), [])
        self.assertRaises(dongting.OverQuota, self.world.result, self.worker().next(1))
        self.assertEqual(self.sent(do.TAKE)[-1].body[2], 0)

    def test_input_that_would_be_misread_raises(self) -> None:
        queue, run = (self.world.engine, Options(), "t", "q"), self.world.result
        for call in (
            lambda: self.worker(batch=0),
            lambda: self.worker(lease=0),
            lambda: self.worker(job_timeout=0),
            lambda: self.worker(drain="no"),
            lambda: do.ack([]),
            lambda: do.ack(dongting.Message(b"x")),
            lambda: do.to_reason(5),
            lambda: run(queue_admin.discard(*queue, None)),
            lambda: run(queue_admin.queue_seek(*queue, None)),
            lambda: run(queue_admin.queue_set(*queue, paused="false")),
            lambda: run(queue_admin.job_list(*queue, state="")),
        ):
            self.assertRaises((TypeError, ValueError), call)


if __name__ == "__main__":
    unittest.main()
