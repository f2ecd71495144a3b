"""Runs a release's own tests with a mixture of its programs and today's."""

import os
import re
import sys
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor

import release
import upgrade_steps
from lib import Failure, Workspace, check, run

# What has changed on purpose: by today's program, (file, what its test expects, what is right).
CORRECTED: dict[str, tuple[tuple[str, str, str], ...]] = {
    "dtctl": (
        (  # The advice is now an undo, which keeps the later write.
            "removals",
            'check("LATER" in undo(node, "app.far"), "it warns")',
            'undo(node, "app.far"), node.ctl("rm", "app.far.new")',
        ),
    ),
    "dtd": (
        ("zmq_api", "[600000, 90000]", "[86400000, 90000]"),  # A marker now stays for a day.
        (  # The manual allows new fields in responses.
            "http_openapi",
            "import lib\n",
            "import lib, openapi\nstrict = openapi.strict\n"
            "openapi.strict = lambda schema: strict({'additionalProperties': True, **schema})\n",
        ),
    ),
}


def mixed_build(workspace: Workspace, others: str, **builds: str) -> str:
    """A build directory whose programs come from several: dtd=BUILD."""
    place = workspace.directory("build")
    for program in (
        "dtkv/dtd",
        "dtkv/cli/dtctl",
        "dtkv/bench/dtbench",
        "storage/dtutl",
        "dtkv/etcd/dtetcd",
        "demos",
    ):
        path = os.path.join(place, program)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        os.symlink(os.path.join(builds.get(os.path.basename(program), others), program), path)
    return place


def side_by_side(work: Callable[[str], object], names: Iterable[str]) -> None:
    """They mostly wait. One failure does not hide the others."""
    with ThreadPoolExecutor(4) as pool:
        runs = [pool.submit(work, name) for name in names]
    failures = [f"{type(error).__name__}: {error}" for each in runs if (error := each.exception())]
    check(not failures, "\n".join(failures))


def copy_source(workspace: Workspace) -> str:
    """A copy of the released source that a test may change. Its tests and demos can start today's nodes."""
    source = os.path.join(workspace.path, "source")
    run(["cp", "-r", release.SOURCE, source])
    upgrade_steps.take(source, "nodes")
    return source


def run_chosen(workspace: Workspace, mixture: str, chosen: dict[str, str], today: str) -> None:
    """Run released tests with a mixture in which the program `today` is today's."""
    source = copy_source(workspace)
    if today == "dtctl":
        upgrade_steps.take(source, "commands")

    def work(name: str) -> None:
        folder, _, stem = name.rpartition("/")
        path = os.path.join(source, f"tests/{folder or 'e2e'}/test_{stem}.py")
        with open(path, encoding="utf-8") as file:
            text = file.read()
        for _, expected, right in (
            correction for correction in CORRECTED[today] if correction[0] == name
        ):
            check(expected in text, f"test_{name}.py holds {expected}")
            text = text.replace(expected, right)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        tests = [
            test
            for test in re.findall(r"^def (test_\w+)", text, re.M)
            if re.search(chosen[name], test)
        ]
        check(tests, f"test_{name}.py has tests that match {chosen[name]}")
        ran = run([sys.executable, "-B", path, mixture, *tests], code=None, wait_s=250)
        if ran.code != 0:
            failures = re.findall(
                r"^(?:FAILED: |Traceback ).*?(?=^---|^test_)", ran.text, re.M | re.S
            ) or [ran.text[-3000:] + ran.err]
            raise Failure(
                f"test_{name}.py of the released version; if the change is on purpose, add it to CORRECTED:\n"
                + "\n".join(failures)
            )
        print(f"  {name}: {ran.lines[-1]}", flush=True)

    side_by_side(work, chosen)
