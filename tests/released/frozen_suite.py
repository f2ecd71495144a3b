"""frozen_suite - runs a release's tests with ctest, and judges their failures by the file `exceptions`."""

import fnmatch
import re
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

from lib import check, check_equal, run

CERTAIN = ("wrong", "refused", "broken")
REASONS = (*CERTAIN, "racy")

# How lib.py, the client cases and Node.js name a failed test, and how they end.
FAILED = re.compile(r"^(\w+) FAILED \(|^\N{HEAVY MULTIPLICATION X} (.+) \([\d.]+ms\)$", re.M)
FINISHED = re.compile(r"^\d+ passed, \d+ failed|^\N{INFORMATION SOURCE} fail \d+", re.M)


class Result(NamedTuple):
    program: str
    output: str
    failures: list[str]  # "-" stands for the program as a whole.
    is_skipped: bool


class Exceptions:
    def __init__(self, text: str) -> None:
        self.rows = [row.split(maxsplit=3) for row in text.splitlines() if row and row[0] != "#"]
        bad = [row for row in self.rows if len(row) < 4 or row[2] not in REASONS]
        check_equal(bad, [], "bad lines")

    def unlisted(self, result: Result, *reasons: str) -> list[str]:
        """The failures that have none of these reasons."""
        listed = [
            test
            for pattern, test, reason, _ in self.rows
            if reason in reasons and fnmatch.fnmatch(result.program, pattern)
        ]
        return [test for test in result.failures if test not in listed]


def _result(case: ElementTree.Element) -> Result:
    program, output, skip = case.get("name"), case.findtext("system-out", ""), case.find("skipped")
    if case.find("failure") is None and (skip is None or skip.get("message").startswith("SKIP_")):
        return Result(program, output, [], skip is not None)
    failed = dict.fromkeys(FAILED.findall(output))  # Node.js names each one twice.
    names = [re.sub(r"\W+", "_", "".join(found)) for found in failed]
    return Result(program, output, names if names and FINISHED.search(output) else ["-"], False)


def _ctest(folder: Path, *arguments: str) -> list[Result]:
    report = folder / "report.xml"
    report.unlink(missing_ok=True)
    command = ["ctest", "--test-dir", folder, "--output-junit", report, *arguments]
    for outcome in "passed", "failed":
        command += [f"--test-output-size-{outcome}", "1000000"]
    run(command, code=None, wait_s=7000)
    return [_result(case) for case in ElementTree.parse(report).iter("testcase")]


def unexpected_failures(folder: Path, exceptions: Exceptions, *arguments: str) -> list[str]:
    """Run the tests that the arguments for ctest select, and print a report."""
    results = _ctest(folder, *arguments)
    unexpected, excepted, passed = [], 0, 0
    for result in results:
        broken = exceptions.unlisted(result, *CERTAIN)
        if broken and not exceptions.unlisted(result, *REASONS):
            print(f"REPEATED: {result.program} of the release, for its racy {', '.join(broken)}")
            (result,) = _ctest(folder, "-R", f"^{result.program}$")
            broken = exceptions.unlisted(result, *CERTAIN)
        excepted += len(result.failures) - len(broken)
        passed += len(re.findall(r"^\w+ ok \(", result.output, re.M))
        unexpected += [f"{result.program} {test}" for test in broken]
        if broken:
            print(f"=== {result.program}\n{result.output}")
        elif result.is_skipped:
            print(f"SKIPPED: {result.program} of the release")
    print(f"  {len(results)} programs: {passed} named tests passed, and {excepted} are exceptions")
    check(passed, "tests have run")
    return unexpected
