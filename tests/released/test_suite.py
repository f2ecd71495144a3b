"""The last release's end-to-end and client tests pass, unchanged, with today's programs and client packages.

The release's own CMake files say which tests there are. Only those in the file `exceptions` may fail. Without DT_ALL, a
sample runs. DT_CTEST adds arguments for ctest, such as "-R e2e_types".
"""

import fnmatch
import os
import pathlib
import re
import shlex
import shutil
from xml.etree import ElementTree

import release
from lib import ROOT, check, check_equal, run

REASONS = ("wrong", "refused")

# The parts of the product that tests take from the source.
SHIPPED = (
    "dtkv/client/python/dongting",
    "dtkv/client/js/src",
    "dtkv/client/js/index.d.ts",
    "dtkv/client/js/package.json",
    "dtkv/client/js/package-lock.json",
    "package.json",
)
SAMPLE = "^(e2e_(http_keys|types|dtctl_typed|tree_reads)|python_store|demo_kv_transaction)$"

# These test the release's own files: they build its source, check its manual, or compare it with earlier releases.
OWN_FILES = ("-LE", "^packages$", "-E", "^(reference|released)_")

# How lib.py, the client cases and Node.js name a failed test, and how they end.
FAILED = re.compile(r"^(\w+) FAILED \(|^not ok \d+ - (.+)", re.M)
FINISHED = re.compile(r"^\d+ passed, \d+ failed|^# fail \d+", re.M)


def read_exceptions():
    text = pathlib.Path(release.HERE, "exceptions").read_text(encoding="utf-8")
    rows = [line.split(maxsplit=3) for line in text.splitlines() if line and line[0] != "#"]
    check_equal([row for row in rows if len(row) < 4 or row[2] not in REASONS], [], "bad lines")
    return [(program, test) for program, test, _, _ in rows]


def prepare(workspace):
    """Returns a folder in which ctest finds the released tests, and runs them with today's build."""
    source, listed = pathlib.Path(workspace.path, "source"), pathlib.Path(workspace.path, "listed")
    os.chmod(workspace.path, 0o755)  # Some tests run programs as another user.
    run(["cp", "-r", release.SOURCE, source])
    for part in SHIPPED:
        run(["rm", "-r", source / part])
        run(["cp", "-r", f"{ROOT}/{part}", source / part])
    shutil.rmtree(source / "build", ignore_errors=True)
    (source / "build").symlink_to(f"{ROOT}/build")  # It has the tools that tests need.
    run(["cmake", "--preset", "test", "-B", listed], cwd=source, wait_s=300)
    for file in listed.rglob("CTestTestfile.cmake"):
        file.write_text(file.read_text().replace(str(listed), workspace.build))
    return listed


def failures(case):
    """The tests of one program that have failed. "-" stands for the program as a whole."""
    skip, output = case.find("skipped"), case.findtext("system-out") or ""
    if case.find("failure") is None and (skip is None or skip.get("message").startswith("SKIP_")):
        return []
    names = [re.sub(r"\W+", "_", "".join(found)) for found in FAILED.findall(output)]
    return names if names and FINISHED.search(output) else ["-"]


def test_the_released_tests_pass_unchanged(workspace):
    exceptions, listed = read_exceptions(), prepare(workspace)
    report = listed / "report.xml"
    command = [
        "ctest",
        "--test-dir",
        listed,
        "-j",
        str(3 * os.cpu_count()),
        "-L",
        "^e2e$",
        *OWN_FILES,
    ]
    command += [] if release.ALL else ["-R", SAMPLE]
    command += ["--output-junit", report, *shlex.split(os.environ.get("DT_CTEST", ""))]
    for outcome in "passed", "failed":
        command += [f"--test-output-size-{outcome}", "1000000"]
    run(command, code=None, wait_s=7000)
    cases = [*ElementTree.parse(report).iter("testcase")]
    unexpected, excepted, passed = [], 0, 0
    for case in cases:
        program, output = case.get("name"), case.findtext("system-out") or ""
        allowed = [test for pattern, test in exceptions if fnmatch.fnmatch(program, pattern)]
        broken = [f"{program} {test}" for test in failures(case) if test not in allowed]
        excepted += len(failures(case)) - len(broken)
        passed += len(re.findall(r"^\w+ ok \(", output, re.M))
        unexpected += broken
        if broken:
            print(f"=== {program}\n{output}")
        elif case.find("skipped") is not None:
            print(f"SKIPPED: {program} of the release")
    print(f"  {len(cases)} programs: {passed} named tests passed, and {excepted} are exceptions")
    check(passed, "tests have run")
    check_equal(unexpected, [], "failures that tests/released/exceptions does not list")


if __name__ == "__main__":
    release.main(globals(), first=release.VERSIONS[-1])
