"""What end-to-end tests share, by itself."""

from __future__ import annotations

import os
import sys

import lib

FILE = """
import lib

def test_one(_workspace):
    raise lib.Skipped("no such disk")

def test_other(_workspace):
    pass

lib.main(globals())
"""


def test_what_cannot_run_counts_as_skipped(workspace: lib.Workspace) -> None:
    path = workspace.file("some.py", FILE)
    env = {"PYTHONPATH": os.path.dirname(lib.__file__)}
    ran = lib.run([sys.executable, "-B", path], env=env)
    lib.check("SKIPPED: test_one: no such disk\n" in ran.text, ran.text)
    lib.check_equal(ran.lines[-1], "1 passed, 0 failed, 1 skipped")
    lib.run([sys.executable, "-B", path, workspace.path, "test_one"], env=env, code=lib.SKIPPED)


def test_a_check_that_comes_too_late_counts_as_skipped(workspace: lib.Workspace) -> None:
    def check_before(deadline: str, condition: bool, code: int) -> lib.Ran:
        script = f"import lib; lib.check_before(float('{deadline}'), {condition}, 'it lives')"
        env = {"PYTHONPATH": os.path.dirname(lib.__file__)}
        return lib.run([sys.executable, "-B", "-c", script], env=env, code=code)

    lib.check_equal(check_before("0", True, 0).text, "")
    lib.check("SKIPPED: it lives: " in check_before("0", False, 0).text, "a late check is skipped")
    lib.check("Failure: it lives" in check_before("inf", False, 1).err, "a timely check fails")


FAILING = """
import lib

def test_fine(_workspace):
    pass

def test_program(workspace):
    workspace.node().ctl("put", "a", "1")
    lib.run(["sh", "-c", "seq 100; (seq 100; echo the last' 'words) >&2; exit 3"])

def test_broken(_workspace):
    return {}["missing"]

lib.main(globals())
"""


def test_the_digest_has_the_cause_and_the_place_of_every_failure(workspace: lib.Workspace) -> None:
    path = workspace.file("some.py", FAILING)
    env = {"PYTHONPATH": os.path.dirname(lib.__file__)}
    output = lib.run([sys.executable, "-B", path, workspace.build], env=env, code=1).text
    workspace.file("failures/0", "e2e_some\n" + output)
    digest = [os.path.join(lib.ROOT, "scripts/digest"), workspace.directory("failures")]
    ran = lib.run(digest)
    lib.check(ran.lines[0] == "FAILED: e2e_some" and len(ran.lines) <= 13, ran.text)
    for expected in ("exit code 3", "the last words", "some.py:9", "KeyError", 'some.py", line 12'):
        lib.check(expected in ran.text, f"{expected} in\n{ran.text}")

    for number in range(1, 20):
        workspace.file(f"failures/{number}", f"test {number}\n" + "unusual\n" * 99 + "the end\n")
    ran = lib.run(digest)
    lib.check_equal((ran.text.count("the end\n"), len(ran.lines)), (19, 40), ran.text)


if __name__ == "__main__":
    lib.main(globals())
