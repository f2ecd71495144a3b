#!/usr/bin/python3
"""Names, typed documents and durations, without a node."""

import copy
import json
import random
import sys
import unittest
from datetime import date, datetime, time, timedelta, timezone
from pathlib import Path
from typing import Any, Iterator, List, Tuple
from unittest import mock

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "dtkv/client/python"))

import dongting  # noqa: E402
from dongting import do  # noqa: E402
from dongting.document import Document, Snapshot, find, value_of  # noqa: E402

CASES = json.loads((ROOT / "tests/clients/documents.json").read_bytes())


def outcome(keys, document=None):
    return value_of(snapshot(keys, document))


def parts(value: Any, *names: str) -> Iterator[Tuple[List[str], Any]]:
    """Everything in a value, with the names that lead to it."""
    yield list(names), value
    if isinstance(value, (dict, tuple)):
        for name, member in value.items() if isinstance(value, dict) else enumerate(value):
            yield from parts(member, *names, str(name))


def snapshot(keys: Any, document: Any = None) -> Any:
    document = document or Document("")
    document.replace({k: v.encode() if isinstance(v, str) else v for k, v in keys.items()})
    try:
        return document.render()
    except dongting.InvalidValue as error:
        return error


class Tests(unittest.TestCase):
    def test_shared_names(self):
        for case in CASES["names"]:
            self.assertEqual(do.get(case["names"]).body, [case["path"].encode()])
        for case in CASES["names"] + CASES["split_only"]:
            self.assertEqual(dongting.split_path(case["path"]), case["names"])
        for wrong in ("ab", [None], [["a"]], {"a"}):
            self.assertRaises(TypeError, dongting.join_path, wrong)
        self.assertRaises(ValueError, dongting.split_path, "a..b")

    def test_shared_documents(self):
        for case in CASES["documents"] + CASES["single_keys"]:
            with self.subTest(case["about"]):
                found = outcome(case["keys"], Document(case.get("path", "")))
                if "fails" in case:
                    self.assertIn(case["fails"], found.args[0])
                else:
                    wanted = json.dumps(case["gives"], sort_keys="ordered" not in case)
                    self.assertEqual(json.dumps(found), wanted)

    def test_values_that_json_lacks(self):
        for kind, text, value in [
            ("number", "-inf", float("-inf")),
            ("number", str(2**70 + 1), 2**70 + 1),
            ("number", b"\xff", b"\xff"),
            ("datetime", "2031-02-03", date(2031, 2, 3)),
            ("datetime", "2031-02-30", "2031-02-30"),
            ("datetime", "04:05:06.5", time(4, 5, 6, 500000)),
            ("datetime", "2031-02-03T04:05:06Z", datetime(2031, 2, 3, 4, 5, 6, 0, timezone.utc)),
        ]:
            self.assertEqual(outcome({"k": text, "%types": f'{{"{kind}":["k"]}}'}), {"k": value})

    def test_values_are_frozen_and_share_what_has_not_changed(self):
        document = Document("")
        old, new = (outcome({"a.x": "1", "b.x": x}, document) for x in "12")
        self.assertIs(old["a"], new["a"])
        self.assertRaises(TypeError, old["b"].update, x="3")
        copy.deepcopy(old)["b"]["x"] = "3"
        self.assertEqual((old["b"], new["b"]), ({"x": "1"}, {"x": "2"}))

    def test_a_changed_document_equals_a_new_one(self):
        chance, document, keys = random.Random(1), Document(""), {}
        values = ["1", '{"list":true}', '{"number":["0","%"]}', '{"order":["1","%25"]}']
        unread = []
        for _ in range(3000):
            names = chance.choices(["0", "1", "%", "%25", "%types"], k=chance.randint(1, 2))
            path = ".".join(names)
            keys = {k: v for k, v in keys.items() if not f"{k}.".startswith(f"{path}.")}
            if chance.random() < 0.4:
                keys.update({names[0]: None, path: chance.choice(values)})
            changed, new = snapshot(keys, document), outcome(keys)
            self.assertEqual(isinstance(changed, Exception), isinstance(new, Exception))
            if isinstance(new, Exception):
                continue
            unread.append((changed, new))
            if chance.random() < 0.3:
                value_of(changed)
        for changed, new in unread:
            for names, part in reversed(list(parts(new))):
                self.assertEqual(find(changed, names, "none"), part)
                self.assertEqual(find(changed, [*names, "2"], "none"), "none")
            self.assertEqual(repr(value_of(changed)), repr(new))

    def test_changes_and_lookups_rarely_build_a_directory(self) -> None:
        document, names = Document(""), [str(number) for number in range(3000)]
        random.Random(1).shuffle(names)
        with mock.patch.object(
            Snapshot, "_merge", autospec=True, side_effect=Snapshot._merge
        ) as merge:
            for name in names:
                document.put(f"a.{name}", b"v")
                self.assertEqual(find(document.render(), ["a", name], None), "v")
        self.assertEqual(merge.call_count, 2)
        self.assertEqual(list(value_of(document.render())["a"]), sorted(names))

    def test_a_timedelta_is_a_duration(self):
        for make in (
            lambda span: do.put("k", "v", ttl=span),
            lambda span: do.topic_add("t", keep=span),
            lambda span: do.topic_set("t", keep=span * 0),
            lambda span: do.timer_move("t", "n", delay=span),
        ):
            self.assertEqual(make(timedelta(days=1, seconds=0.5)).body, make(86400.5).body)

    def test_the_version_is_that_of_the_package(self):
        project = (ROOT / "dtkv/client/python/pyproject.toml").read_text()
        self.assertIn(f'\nversion = "{dongting.__version__}"', project)


if __name__ == "__main__":
    unittest.main()
