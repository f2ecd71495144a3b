#!/usr/bin/env python3
"""suite - has a client's runner carry out the cases in cases/, at a cluster with faults. See README.md."""

import argparse
import concurrent.futures
import contextlib
import json
import os
import re
import subprocess
import sys
import threading
import time
import traceback
from typing import Any

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(os.path.dirname(HERE), "e2e"))

import key_files  # noqa: E402
import lib  # noqa: E402
from arena import Arena, GuardedArena, HttpArena, freeze  # noqa: E402
from names import Names  # noqa: E402
from sharded_arena import ABOUT_GROUPS, ShardedArena  # noqa: E402

ANSWER_S = 120  # for a busy machine; what the client may take is said in the case
DEFAULTS = {"timeout_ms": 30000, "session_ttl_ms": 10000}
OF_STEP = (
    "gives",
    "fails",
    "says",
    "keep",
    "times",
    "in_turn",
    "later",
    "until",
    "still",
    "within_ms",
)  # what the runner does not see


class Runner:
    """The program that has the client: one line a call, one line an answer."""

    def __init__(self, command: list[str], names: Names) -> None:
        self.names = names
        self.process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=names.environment()
        )
        self.lock = threading.Lock()
        self.waiting: dict[int, concurrent.futures.Future[Any]] = {}
        self.number = 0
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def ask(self, call: dict[str, Any]) -> "concurrent.futures.Future[Any]":
        """Hand it a call; the future gives the answer."""
        answer: concurrent.futures.Future[Any] = concurrent.futures.Future()
        assert self.process.stdin
        with self.lock:
            self.number += 1
            self.waiting[self.number] = answer
            line = json.dumps({"id": self.number, **call}) + "\n"
            try:
                self.process.stdin.write(line.encode())
                self.process.stdin.flush()
            except OSError as error:
                raise lib.Failure("the runner has ended") from error
        return answer

    def _read(self) -> None:
        assert self.process.stdout
        for line in self.process.stdout:
            try:
                answer = json.loads(line)
                self.waiting.pop(answer["id"]).set_result(answer)
            except (ValueError, KeyError, TypeError):
                print(f"the runner writes what is no answer: {line!r}", flush=True)
        for left in list(self.waiting.values()):
            left.set_exception(lib.Failure("the runner has ended"))

    def close(self) -> int:
        """End its input; returns its exit code."""
        assert self.process.stdin
        with contextlib.suppress(OSError):  # it has ended by itself
            self.process.stdin.close()
        try:
            return self.process.wait(ANSWER_S)
        except subprocess.TimeoutExpired:
            self.process.kill()
            return self.process.wait()


def written(value: Any, kept: dict[str, Any], number: int = 0) -> Any:
    """What a value of a case stands for."""
    if isinstance(value, str):
        if value.startswith("$"):
            return kept[value[1:]]
        return value.replace("{n}", str(number)) if number else value
    if isinstance(value, list):
        items = []
        for item in value:
            if isinstance(item, dict) and "of" in item:
                items += [written(item["of"], kept, n) for n in range(1, item["times"] + 1)]
            else:
                items.append(written(item, kept, number))
        return items
    if isinstance(value, dict):
        if "long" in value:
            return "x" * value["long"]
        return {key: written(item, kept, number) for key, item in value.items()}
    return value


def call_of(step: dict[str, Any]) -> dict[str, Any]:
    """The part of a step that the runner sees."""
    return {"client": "a"} | {key: value for key, value in step.items() if key not in OF_STEP}


def holds(found: Any, expected: Any) -> bool:
    """Does an answer say what is expected, and perhaps more?"""
    if isinstance(expected, dict):
        return isinstance(found, dict) and all(
            key in found and holds(found[key], value) for key, value in expected.items()
        )
    if isinstance(expected, list):
        return (
            isinstance(found, list)
            and len(found) == len(expected)
            and all(map(holds, found, expected))
        )
    return bool(found == expected) and isinstance(found, bool) == isinstance(expected, bool)


def judge(step: dict[str, Any], answer: dict[str, Any], kept: dict[str, Any], number: int) -> None:
    """Fail unless the answer to a step is one that it expects."""
    answered = re.sub("x{100,}", lambda long: f"<{len(long[0])} x>", json.dumps(answer))
    shown = f"{json.dumps(step)[:500]}\n  was answered {answered[:2000]}"
    if "fails" in step:
        names = step["fails"] if isinstance(step["fails"], list) else [step["fails"]]
        lib.check(answer.get("fails") in names, shown)  # null among the names: it may succeed
        lib.check(written(step.get("says", ""), kept) in answer.get("says", ""), shown)
    else:
        lib.check(
            "gives" in answer
            and holds(answer["gives"], written(step.get("gives", {}), kept, number)),
            shown,
        )
    for name, part in step.get("keep", {}).items():
        kept[name] = answer["gives"][part]


class Case:
    """One case on its way."""

    def __init__(self, case: dict[str, Any], arena: Arena, runner: Runner) -> None:
        self.case = case
        self.arena = arena
        self.runner = runner
        self.kept: dict[str, Any] = {}
        self.later: dict[str, tuple[threading.Thread, list[Any]]] = {}
        self.clients = {step.get("client", "a") for step in case["steps"] if "do" in step}
        self.key_file = arena.key_file
        self.traffic = 0  # when links were last made slow

    def _ask(self, **call: Any) -> Any:
        return self.runner.ask(call).result(ANSWER_S)

    def _options(self, client: str) -> dict[str, Any]:
        """The arguments with which a client is opened."""
        options: dict[str, Any] = {
            **DEFAULTS,
            "endpoints": list(self.arena.service),
            **self.case.get("clients", {}).get(client, {}),
        }
        options["endpoints"] = [self.arena.endpoint(wanted) for wanted in options["endpoints"]]
        if self.key_file:
            options["key_file"] = self.key_file
        return options

    def _open(self) -> None:
        """Open the clients that no step opens."""
        by_steps = {
            step.get("client", "a") for step in self.case["steps"] if step.get("do") == "open"
        }
        for client in sorted(self.clients - by_steps):
            answer = self._ask(do="open", client=client, **self._options(client))
            lib.check("gives" in answer, f"client {client} is not opened: {answer}")

    def _calls(self, step: dict[str, Any], answers: list[Any]) -> None:
        """Make the calls of a step; answers grows as they come, at last perhaps by what is wrong."""
        call = call_of(step)
        waiting = []
        start = time.monotonic()
        try:
            for number in range(1, step.get("times", 1) + 1):
                waiting.append(
                    self.runner.ask(written(call, self.kept, number if "times" in step else 0))
                )
                if step.get("in_turn"):
                    waiting[-1].result(ANSWER_S)
                    self._take(step, waiting, answers)
            while waiting:
                self._take(step, waiting, answers)
            taken_ms = round(1000 * (time.monotonic() - start))
            lib.check(
                taken_ms <= step.get("within_ms", taken_ms),
                f"{json.dumps(step)} took {taken_ms} ms",
            )
        except (lib.Failure, concurrent.futures.TimeoutError, KeyError) as failure:
            answers.append(
                lib.Failure(str(failure) or f"no answer within {ANSWER_S} s: {json.dumps(step)}")
            )

    def _take(self, step: dict[str, Any], waiting: list[Any], answers: list[Any]) -> None:
        """Judge the oldest answer."""
        answer = waiting.pop(0).result(ANSWER_S)
        judge(step, answer, self.kept, len(answers) + 1 if "times" in step else 0)
        answers.append(answer)

    def _until(self, step: dict[str, Any]) -> None:
        call, expected = written([call_of(step), step["gives"]], self.kept)
        lib.until(
            lambda: holds(self._ask(**call).get("gives"), expected), json.dumps(step), ANSWER_S
        )

    def _wait(self, name: str, count: int = 0) -> None:
        thread, answers = self.later[name]
        if count:
            lib.until(lambda: len(answers) >= count or not thread.is_alive(), name, ANSWER_S)
        else:
            thread.join(ANSWER_S)
            lib.check(not thread.is_alive(), f"waited {ANSWER_S} s in vain: {name}")
        failures = [answer for answer in answers if isinstance(answer, lib.Failure)]
        if failures:
            raise failures[0]

    def _step(self, step: dict[str, Any]) -> None:
        if "wait" in step:
            self._wait(step["wait"], step.get("answers", 0))
        elif "dtctl" in step:
            self.arena.ctl(*step["dtctl"])
        elif "now" in step:  # No write shares its millisecond.
            time.sleep(0.01)
            self.kept[step["now"]] = str(1 << 62 | int(time.time() * 1000))
            time.sleep(0.01)
        elif "host" in step:
            self.runner.names.answer(step["host"], step["addresses"], step.get("ms", 0))
        elif "key_file" in step:
            assert isinstance(self.arena, GuardedArena)
            self.key_file = os.path.join(self.arena.workspace.path, "case.key")
            key_files.write(self.key_file, written(step["key_file"], self.kept), self.arena.keys())
        elif step.get("fault") == "wait until free":
            self.arena.wait_until_free(step["path"])
        elif step.get("fault") == "move subtree":
            self.arena.move_subtree(step["path"], step["to"], step.get("voters", ""))
        elif step.get("fault") == "freeze clients":
            freeze(self.runner.process.pid, step["ms"])
        elif step.get("fault") == "slow":
            self.traffic = self.arena.traffic()
            self.arena.slow(written(step["link"], self.kept), step["rate"], step["round_trip_ms"])
        elif "traffic" in step:
            traffic = self.arena.traffic() - self.traffic
            lib.check(traffic <= step["traffic"], f"{json.dumps(step)}: it was {traffic} bytes")
        elif step.get("fault") == "wait":
            time.sleep(step["ms"] / 1000)
        elif "fault" in step:
            self.arena.fault(step["fault"])
        elif step.get("until"):
            self._until(step)
        else:
            if step["do"] == "open":
                step = {**step, **self._options(step.get("client", "a"))}
            name = step.get("later", "")
            answers: list[Any] = []
            thread = threading.Thread(target=self._calls, args=(step, answers), daemon=True)
            self.later[name] = (thread, answers)
            thread.start()
            if not name:
                self._wait(name)

    def _steps(self, variant: dict[str, Any]) -> None:
        self.kept = dict(variant)
        try:
            for step in self.case["steps"]:
                self.arena.before_step(step.get("still", False))
                self._step(step)
            for name in self.later:
                self._wait(name)
        except lib.Failure as failure:
            if variant:
                raise lib.Failure(f"with {json.dumps(variant)}: {failure}") from failure
            raise

    def run(self) -> None:
        self.arena.make_home(self.case["name"])
        self._open()
        try:
            for variant in self.case.get("variants", [{}]):
                self._steps(variant)
        finally:
            if self.arena.ill:
                self.arena.mend()
            with contextlib.suppress(lib.Failure):
                for client in self.clients:
                    self._ask(do="close", client=client)


def has_faults(case: dict[str, Any]) -> bool:
    return any("fault" in step for step in case["steps"])


def fits(case: dict[str, Any], guarded: bool) -> bool:
    """Is it run with such rights? Faults take long, and are left to the run without a key unless they need one."""
    if "rights" in case:
        return case["rights"] in ("any", "subtree" if guarded else "all")
    return not guarded or not has_faults(case)


def cases(chosen: list[str], guarded: bool) -> list[dict[str, Any]]:
    """All cases for such rights, or those of them with these names."""
    found = []
    for name in sorted(os.listdir(os.path.join(HERE, "cases"))):
        with open(os.path.join(HERE, "cases", name), encoding="utf-8") as file:
            found += json.load(file)
    found = [case for case in found if fits(case, guarded)]
    unknown = set(chosen) - {case["name"] for case in found}
    if unknown:
        sys.exit(f"suite: no such case: {', '.join(sorted(unknown))}")
    if chosen:
        return [case for case in found if case["name"] in chosen]
    return [case for case in found if not case.get("alone")]


def skipped(path: str) -> set[str]:
    """The cases that a file names, in lines of the form `NAME...: reason`."""
    with open(path, encoding="utf-8") as file:
        return {name for line in file for name in re.split("[:#]", line)[0].split()}


def main() -> int:
    parser = argparse.ArgumentParser(
        description="What a client of any language has to hold; see README.md."
    )
    parser.add_argument(
        "--build",
        default=os.path.join(lib.ROOT, "build/release"),
        help="where dtd and dtctl were built",
    )
    parser.add_argument(
        "--case", action="append", default=[], help="only this one; may be given again"
    )
    parser.add_argument(
        "--guarded",
        action="store_true",
        help="encrypted, with a key that has rights to one subtree only",
    )
    parser.add_argument(
        "--sharded",
        action="store_true",
        help="with a mount point at every directory, and moves running",
    )
    parser.add_argument("--http", action="store_true", help="give the runner HTTP endpoints")
    parser.add_argument("--skip", metavar="FILE", help="leave out the cases that this file names")
    parser.add_argument("runner", nargs=argparse.REMAINDER, help="the runner, with its arguments")
    arguments = parser.parse_args()
    if not arguments.runner:
        parser.error("which runner?")
    if arguments.http and (arguments.guarded or arguments.sharded):
        parser.error("--http cannot be combined with --guarded or --sharded")
    chosen = cases(arguments.case, arguments.guarded)
    if arguments.skip:
        chosen = [case for case in chosen if case["name"] not in skipped(arguments.skip)]
    workspace = lib.Workspace(os.path.abspath(arguments.build))
    arena: Arena
    if arguments.sharded:
        arena = ShardedArena(workspace)
        chosen = [case for case in chosen if case["name"] not in ABOUT_GROUPS]
    else:
        is_slow = any(step.get("fault") == "slow" for case in chosen for step in case["steps"])
        kind = HttpArena if arguments.http else GuardedArena if arguments.guarded else Arena
        arena = kind(workspace, proxies_peers=is_slow)
    passed = failed = 0
    try:
        arena.start()
        arena.leader()
        runner = Runner(arguments.runner, Names(workspace))
        for case in chosen:
            start = time.monotonic()
            try:
                Case(case, arena, runner).run()
                outcome = "ok"
                passed += 1
            except lib.Skipped as reason:
                lib.leave_out(case["name"], reason)
                outcome = "skipped"
            except (lib.Failure, KeyError, concurrent.futures.TimeoutError) as failure:
                outcome = "FAILED"
                failed += 1
                print("".join(traceback.format_exception_only(type(failure), failure)), end="")
            print(f"{case['name']} {outcome} ({time.monotonic() - start:.1f} s)", flush=True)
        code = runner.close()
        if code != 0:
            print(f"the runner ends with code {code}")
            failed += 1
    finally:
        arena.close()
        workspace.close(failed > 0)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
