#!/usr/bin/python3
"""Conditions and options of the Python client are honoured, or the call raises before anything is sent, or it warns."""

import asyncio
import inspect
import unittest
from typing import Any

import msgpack
from world import World

import dongting
from dongting import If, Outcome, Range, do
from dongting.engine import Engine, Options
from dongting.listing import Listing
from dongting.lock import Lock
from dongting.shell import View, open_with
from dongting.watch import Watch

wrong: Any = do  # for calls that the type checker would refuse


class Conditions(unittest.TestCase):
    def test_conditions_and_operations_may_come_from_generators(self) -> None:
        parts: Any = ([If.absent("a"), If.version("b", 0)], [do.put("a", "1")], [do.get("a")])
        self.assertEqual(
            do.transaction(*[iter(part) for part in parts]).body, do.transaction(*parts).body
        )

    def test_what_is_not_a_list_of_conditions_or_operations_raises(self) -> None:
        conditions: Any
        for conditions in (
            None,
            If.absent("a"),
            "",
            {},
            [None],
            [False],
            [("absent", "a")],
            [do.exists("a")],
            [If.absent],
        ):
            with self.assertRaisesRegex(TypeError, "conditions must"):
                wrong.transaction(conditions, [do.put("a", "1")])
        for then in (None, do.put("a", "1"), [7], [If.absent("a")]):
            with self.assertRaisesRegex(TypeError, "then must"):
                wrong.transaction([], then)

    def test_a_future_is_not_taken_for_an_empty_list(self) -> None:
        loop = asyncio.new_event_loop()
        self.addCleanup(loop.close)
        future: Any = loop.create_future()
        future.set_result([If.absent("a")])
        call: Any
        for call in (
            do.get_many,
            do.remove_many,
            do.put_many,
            lambda given: do.transaction(given, []),
            lambda given: do.transaction([], given),
            lambda given: View(Options()).using(guards=given),
        ):
            with self.assertRaisesRegex(TypeError, "not Future"):
                call(future)

    def test_a_condition_or_operation_is_not_a_boolean(self) -> None:
        for first in (If.exists("a"), do.put("a", "1")):
            with self.assertRaisesRegex(TypeError, "put them in a list"):
                bool(first)

    def test_an_outcome_is_true_only_if_its_conditions_held(self) -> None:
        self.assertEqual([bool(Outcome(held, [1])) for held in (True, False)], [True, False])

    def test_none_is_not_a_condition(self) -> None:
        for call in (
            lambda: wrong.compare_and_set("a", "1", version=None),
            lambda: wrong.compare_and_set("a", "1", expected=None, version=1),
            lambda: wrong.If.compare("a", "version", "==", 1, within=None),
        ):
            self.assertRaises(TypeError, call)
        self.assertRaises(ValueError, If.exists, "")

    def test_a_removal_refuses_a_bound_that_is_missing_or_empty(self) -> None:
        missing: Any
        for missing in (None, "", b""):
            for within in (Range(), Range(missing), Range("a", missing), Range(stop=missing)):
                self.assertRaises((TypeError, ValueError), do.remove_range, "d", within)
        self.assertRaisesRegex(ValueError, "Range.all", do.remove_range, "d", Range.prefix(""))

    def test_a_condition_without_its_operand_raises(self) -> None:
        for make in (wrong.If.version, wrong.If.modified, wrong.If.value):
            with self.assertRaises(TypeError):
                make("a", None)

    def test_compare_and_set_drops_no_condition_that_is_falsy(self) -> None:
        for expected, version in (("old", 3), ("", 3), ("old", 0), ("", 0)):
            body: Any = do.compare_and_set("a", "new", expected=expected, version=version).body
            self.assertEqual(body[0], [If.value("a", expected).body])
            self.assertEqual(body[1][0][1], do.compare_and_set("a", "new", version=version).body)
        self.assertEqual(
            do.compare_and_set("a", "", expected="").body, [b"a", 0, b"", b"", do.PARENTS]
        )
        self.assertEqual(do.compare_and_set("a", "", version=0).body, [b"a", 1, 0, b"", do.PARENTS])

    def test_a_mkdir_that_must_create_is_refused_in_a_transaction(self) -> None:
        for ttl in (None, 5):
            with self.assertRaisesRegex(ValueError, "If.absent"):
                do.transaction([], [do.mkdir("d", ttl=ttl, exist_ok=False)])

    def test_guards_add_up(self) -> None:
        view = View(Options()).using(guards=[("a", 1)]).using(guards=[("b", 2)]).using(timeout=1)
        self.assertEqual(view._options.guards, ((b"a", 1), (b"b", 2)))
        self.assertEqual(view.using(guards=[("a", 3)])._options.guards, ((b"b", 2), (b"a", 3)))
        misshapen: Any
        for misshapen in (("ab", 1), [("a", None)], [("a", 1, 2)], None):
            with self.assertRaises(TypeError):
                view.using(guards=misshapen)


class Arguments(unittest.TestCase):
    def setUp(self) -> None:
        self.world = World("a")
        self.engine = self.world.engine

    def calls(self) -> Any:
        """Everything that has options, with values for its other arguments."""
        samples = {
            "engine": self.engine,
            "options": Options(),
            "path": "a",
            "source": "a",
            "target": "b",
            "value": "1",
            "values": {"a": "1"},
            "paths": ["a"],
            "within": Range.all(),
        }
        call: Any
        for call in (
            Listing,
            Lock,
            Watch,
            *(
                function
                for name, function in vars(do).items()
                if inspect.isfunction(function) and hasattr(dongting.Store, name)
            ),
        ):
            parameters = inspect.signature(call).parameters.values()
            needed = [
                parameter.name for parameter in parameters if parameter.default is parameter.empty
            ]
            if set(needed) <= set(samples):
                yield call, {name: samples[name] for name in needed}, parameters

    def test_no_flag_takes_text_or_turns_into_another_flag(self) -> None:
        flags = [
            (call, given, parameter.name)
            for call, given, parameters in self.calls()
            for parameter in parameters
            if isinstance(parameter.default, bool)
        ]
        self.assertGreater(len(flags), 25)
        for call, given, name in flags:
            with self.assertRaisesRegex(TypeError, name):
                call(**given, **{name: "false"})
            if inspect.isfunction(call):
                self.assertEqual(
                    call(**given, **{name: 2}).body, call(**given, **{name: True}).body
                )

    def test_a_misspelt_option_raises_at_the_call(self) -> None:
        for call, given, _ in self.calls():
            with self.assertRaisesRegex(TypeError, "recursve"):
                call(**given, recursve=True)

    def test_an_option_that_would_be_ignored_is_refused(self) -> None:
        with self.assertRaisesRegex(ValueError, "keep_ttl"):
            do.put("a", "1", keep_ttl=True, convert=True)
        with self.assertRaisesRegex(ValueError, "shared"):
            Lock(self.engine, "l", shared=True, permits=2)
        with self.assertRaisesRegex(ValueError, "after"):
            Watch(self.engine, "w", initial=True, after=0)
        with self.assertRaisesRegex(ValueError, "current state"):
            do.count("d", at=0)

    def test_none_stands_for_the_default_group_and_session_ttl(self) -> None:
        absent: Any = None
        engine = Engine(self.world, ["a"], group=absent, session_ttl=absent)
        self.assertEqual((engine.group, engine.session_ttl), (0, 30))

    def test_options_that_conflict_raise(self) -> None:
        for call in (
            lambda: do.put("a", "1", session=0, owned=True),
            lambda: Listing(self.engine, Options(), "d", recursive=True, at=1),
        ):
            with self.assertRaises(ValueError):
                call()

    def test_numbers_that_cannot_be_honoured_raise(self) -> None:
        engine: Any = self.engine
        for call in (
            lambda: Lock(engine, "l", lease=0),
            lambda: Lock(engine, "l", permits=-1),
            lambda: Watch(engine, "w", after=-1),
            lambda: Listing(engine, Options(), "d", limit=-1),
            lambda: do.put("a", "1", ttl=float("inf")),
            lambda: do.open_session(-1, 5),
            lambda: do.count("d", at=-1),
            lambda: View(Options()).using(timeout=float("nan")),
            lambda: View(Options()).using(stale=-1),
            lambda: Engine(self.world, ["a"], session_ttl=0),
        ):
            with self.assertRaises(ValueError):
                call()
        for call in (
            lambda: wrong.increment("a", None),
            lambda: wrong.forget(None),
            lambda: wrong.get("a", at=False),
            lambda: wrong.put_many({"a": "1"}, atomic=None),
            lambda: wrong.remove_range("a", ("a", "b")),
        ):
            with self.assertRaises(TypeError):
                call()
        with self.assertRaisesRegex(TypeError, "an index or a datetime"):
            wrong.get("a", at="14:02")

    def test_reads_that_may_be_0_seconds_old_are_linearizable(self) -> None:
        self.world.result(
            self.engine.do(do.get("a"), View(Options()).using(stale=5).using(stale=0)._options)
        )
        self.assertEqual(self.world.asked[-1].options, {})

    def test_lists_of_endpoints_may_have_spaces(self) -> None:
        self.assertEqual(
            open_with(" a:1 b:2, c,ipc:///my dir/s ,\n", None)[0],
            ["a:1", "b:2", "c", "ipc:///my dir/s"],
        )

    def test_every_frame_asks_for_strict_checking(self) -> None:
        frames, send = [], self.world.send

        def record(address: str, frame: bytes) -> None:
            frames.append(frame)
            send(address, frame)

        setattr(self.world, "send", record)
        self.world.do(do.put("a", "1"))
        self.assertGreater(len(frames), 2)
        for frame in frames:
            unpacker = msgpack.Unpacker(strict_map_key=False)
            unpacker.feed(frame)
            self.assertIs(next(unpacker)[4], True)


if __name__ == "__main__":
    unittest.main()
