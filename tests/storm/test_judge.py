"""The judge accepts a true history, and notices each falsified record.

usage: test_judge.py LIN_SERIAL_CHECK
"""

import sys
import unittest

from judge import Judge
from records import BATONS, FENCED, OWNED, REGISTERS
from records import Burst, Grant, History, Page, Read, Watch, Write

SERIAL_CHECK = sys.argv.pop(1)
X, Y = "app.x", "app.east.y"
FIRST = dict.fromkeys([*REGISTERS, BATONS[0]], "0")
SECOND = {**FIRST, X: "1", Y: "1"}
TORN = {**FIRST, X: "1"}
LAST = {**SECOND, X: "2", FENCED: "6"}


def true_history():
    changes = [[(X, "1"), (Y, "1")], [(X, "2")], [(FENCED, "5")], [(FENCED, "6")]]
    return History(
        writes=[
            Write("a", 10, 20, "1", [X, Y], "done", {X: "0", Y: "0"}, is_job=True),
            Write("b", 21, 22, "2", [X], "unknown"),  # It happens long after it has failed.
            Write("b", 23, 24, "3", [X, Y], "unknown", is_job=True),  # It never happens.
            Write("b", 25, 26, "4", [Y], "refused"),
            Write("a", 52, 53, "5", [FENCED], "done", token=7),
            Write("b", 62, 63, "6", [FENCED], "done", {FENCED: "5"}, token=8),
        ],
        reads=[
            Read("a", 30, 31, "read", [(X, "1"), (Y, "1")]),
            Read("b", 11, 12, "listing", list(SECOND.items())),
        ],
        watches=[Watch("a", "1.1", FIRST, changes)],
        mirrors={"a": [FIRST, SECOND, LAST]},
        pages=[Page("a", 1, [(Y, "1"), (X, "2")])],
        grants=[Grant("a", 50, 51, 7), Grant("b", 60, 61, 8)],
        sessions=[("a", list(OWNED))],
        feed=sum(changes, []),
        bursts=[Burst("a", "zones", puts=10, value_bytes=1000, entries=20, sent_bytes=2000)],
        increments=2,
        counter=2,
        results={"1": "1"},
    )


def change(record, **fields):
    vars(record).update(fields)


def read(kind, call, state):
    return lambda h: h.reads.append(Read("c", call, call + 1, kind, list(state.items())))


def watch(before, *writes):
    return lambda h: h.watches.append(Watch("c", "1.1", before, list(writes)))


def mirror(*states):
    return lambda h: h.mirrors.update(c=list(states))


def swap_tokens(history):
    history.grants.clear()
    history.writes[4].token = 9


FALSIFICATIONS = {
    "transactions": {
        "a stale read": read("read", 40, {X: "0"}),
        "a torn read": read("read", 15, {X: "1", Y: "0"}),
        "a read of the future": read("read", 1, {X: "1"}),
        "a read of what never happened": read("read", 40, {X: "3"}),
        "a read of nothing": read("read", 1, {X: None}),
        "a stale read in a write": lambda h: h.writes[5].seen.update({Y: "0"}),
        "a refused write happens": lambda h: change(h.writes[1], outcome="refused"),
    },
    "listings": {
        "torn": read("listing", 15, TORN),
        "stale": read("listing", 40, FIRST),
        "a stale export": read("export", 40, FIRST),
        "of two moments": read("listing", 15, FIRST),
        "two batons": read("listing", 1, {**FIRST, BATONS[1]: "0"}),
        "no baton": lambda h: h.reads[1].seen.pop(),
        "a key is missing": lambda h: h.reads[1].seen.pop(1),
        "a key comes twice": lambda h: h.reads[1].seen.append((X, "1")),
    },
    "watches": {
        "a skipped write": watch(FIRST, [(X, "2")]),
        "a repeated write": watch(SECOND, [(X, "1"), (Y, "1")]),
        "a divided write": watch(FIRST, [(X, "1")], [(Y, "1")]),
        "a divided rename": watch(FIRST, [(BATONS[0], None)], [(BATONS[1], "0")]),
        "a repeated rename": watch(FIRST, [(BATONS[1], None), (BATONS[0], "0")]),
        "an invented write": watch(SECOND, [(Y, "4")]),
        "a torn initial state": watch(TORN),
    },
    "mirrors": {
        "torn": mirror(TORN, LAST),
        "backwards": mirror(SECOND, FIRST, LAST),
        "frozen": mirror(FIRST, SECOND),
    },
    "feeds": {
        "a lost write": lambda h: h.feed.pop(),
        "a repeated change": lambda h: h.feed.append((X, "2")),
        "half of a write": lambda h: h.feed.append((X, "3")),
        "an invented change": lambda h: h.feed.append((X, "9")),
        "a repeated rename": lambda h: h.feed.extend(2 * [(BATONS[0], None)]),
        "a lost update": lambda h: change(h.writes[5], seen={FENCED: "0"}),
        "a reader skips": lambda h: h.pages[0].messages.pop(0),
    },
    "locks": {
        "a token comes twice": lambda h: h.grants.append(Grant("c", 60, 61, 8)),
        "a token falls": lambda h: h.grants.append(Grant("c", 70, 71, 6)),
        "two holders": lambda h: change(h.grants[1], call=50, ret=51),
        "a write passes the fence": swap_tokens,
    },
    "jobs": {
        "lost": lambda h: h.results.clear(),
        "finished twice": lambda h: h.results.update({"1": "2"}),
        "of a write that never happened": lambda h: h.results.update({"3": "1"}),
    },
    "once": {
        "a lost increment": lambda h: change(h, counter=1),
        "a repeated increment": lambda h: change(h, counter=3),
    },
    "progress": {
        "a put has failed": lambda h: h.bursts[0].failures.append("TIMEOUT"),
        "a client repeats its puts": lambda h: change(h.bursts[0], entries=30),
        "a leader repeats its entries": lambda h: change(h.bursts[0], sent_bytes=3000),
    },
    "sessions": {
        "a key comes twice": lambda h: h.sessions[0][1].append(OWNED[0]),
        "a key is missing": lambda h: h.sessions[0][1].pop(),
    },
    "errors": {"a call has failed": lambda h: h.errors.append("an export has failed")},
}


class JudgeTest(unittest.TestCase):
    def test_a_true_history_passes(self):
        self.assertEqual(Judge(true_history(), SERIAL_CHECK).verdict(), {})

    def test_each_falsified_record_is_noticed_as_its_kind(self):
        for kind, cases in FALSIFICATIONS.items():
            for name, falsify in cases.items():
                with self.subTest(f"{kind}: {name}"):
                    history = true_history()
                    falsify(history)
                    self.assertEqual(list(Judge(history, SERIAL_CHECK).verdict()), [kind])


if __name__ == "__main__":
    unittest.main()
