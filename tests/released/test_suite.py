"""The last release's end-to-end and client tests pass with today's programs and client packages, after the upgrade steps.

The release's own CMake files say which tests there are. Only those in the file `exceptions` may fail. Without DT_ALL, a
sample runs. DT_CTEST adds arguments for ctest, such as "-R e2e_types".
"""

import os
import pathlib
import re
import shlex
import shutil

import release
import upgrade_steps
from frozen_suite import Exceptions, unexpected_failures
from lib import ROOT, check_equal, run

# The parts of the product that tests take from the source.
SHIPPED = (
    "dtkv/client/python/dongting",
    "dtkv/client/js/src",
    "dtkv/client/js/index.d.ts",
    "dtkv/client/js/package.json",
    "dtkv/client/js/package-lock.json",
    "package.json",
    "scripts/start",
    "scripts/start-cluster.sh",
    "docs/reference/METRICS.md",  # It must list new metrics. test_surface.py holds the old ones.
)
SAMPLE = "^(e2e_(http_keys|types|dtctl_typed|tree_reads)|python_store|demo_kv_transaction)$"

# These test the release's own files: they build its source, check its manual, or compare it with earlier releases.
# Or they repeat its other tests with new seeds, moves, slow links or a clock, which today's copies of them do.
LEFT_OUT = (
    "-LE",
    "^(packages|seeds|sharded|zones|benchmarks)$",
    "-E",
    "^(reference|released)_|_new_seeds$",
)


def prepare(workspace):
    """Returns a folder in which ctest finds the released tests, and runs them with today's build."""
    source, listed = pathlib.Path(workspace.path, "source"), pathlib.Path(workspace.path, "listed")
    os.chmod(workspace.path, 0o755)  # Some tests run programs as another user.
    run(["cp", "-r", release.SOURCE, source])
    upgrade_steps.take(source, *upgrade_steps.STEPS)
    for part in SHIPPED:
        run(["rm", "-r", source / part])
        run(["cp", "-r", f"{ROOT}/{part}", source / part])
    shutil.rmtree(source / "build", ignore_errors=True)
    (source / "build").symlink_to(f"{ROOT}/build")  # It has the tools that tests need.
    run(["cmake", "--preset", "test", "-B", listed], cwd=source, wait_s=300)
    for file in listed.rglob("CTestTestfile.cmake"):
        text = file.read_text().replace(str(listed), workspace.build)
        file.write_text(re.sub(r' TIMEOUT "\d{1,3}"', "", text))  # These only guard against hangs.
    shutil.copy(f"{workspace.build}/DartConfiguration.tcl", listed)  # Today's limit replaces them.
    return listed


def test_the_released_tests_pass_after_the_upgrade_steps(workspace):
    exceptions = Exceptions(pathlib.Path(release.HERE, "exceptions").read_text(encoding="utf-8"))
    arguments = ["-j", str(3 * os.cpu_count()), "-L", "^e2e$", *LEFT_OUT]
    arguments += [] if release.ALL else ["-R", SAMPLE]
    arguments += shlex.split(os.environ.get("DT_CTEST", ""))
    unexpected = unexpected_failures(prepare(workspace), exceptions, *arguments)
    check_equal(unexpected, [], "failures that tests/released/exceptions does not list")


if __name__ == "__main__":
    release.main(globals())
