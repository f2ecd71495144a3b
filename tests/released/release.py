"""release - the released version that a test compares today's with.

The file `releases` lists the versions, oldest first. The environment variable DT_RELEASE chooses one of
them; the default is the first. ctest runs each test file once for each release that it applies to.

The release's programs are in BUILD, laid out as in today's build directory (tests/released/build makes
them). Its headers and libraries are in INSTALL, its sources in SOURCE. A node runs the released dtd when
its `build` says so:

    node = workspace.node(start=False)
    node.build = release.BUILD

A test file ends with release.main(globals()) in place of lib.main.
"""

import os
import pathlib
import shutil
import subprocess
import sys
from collections.abc import Callable
from typing import Any

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(os.path.dirname(HERE), folder) for folder in ("e2e", "etcd")]

import lib  # noqa: E402  its folder is known only now

with open(os.path.join(HERE, "releases"), encoding="utf-8") as _file:
    COMMITS = {version: commit for version, commit in map(str.split, _file)}
VERSIONS = list(COMMITS)
VERSION = os.environ.get("DT_RELEASE", VERSIONS[0])
if VERSION not in VERSIONS:
    sys.exit(f"DT_RELEASE={VERSION} is not a release; choose one of {', '.join(VERSIONS)}")

ALL = "DT_ALL" in os.environ  # Run more of the release's own tests than CI has time for.

PLACE = os.path.join(lib.ROOT, "build/released", VERSION)
BUILD = os.path.join(PLACE, "build")
INSTALL = os.path.join(PLACE, "install")
SOURCE = os.path.join(PLACE, "source")


def since(version: str) -> bool:
    """Is the chosen release this version, or a later one?"""
    return VERSIONS.index(VERSION) >= VERSIONS.index(version)


def only_if(applies: bool) -> Callable[[Any], Any]:
    """A decorator for a test that applies to some releases only."""
    return lambda test: test if applies else None


def applicable(names: dict[str, Any]) -> dict[str, Any]:
    """The names of a test file, without the tests that do not apply to the chosen release."""
    return {name: value for name, value in names.items() if value is not None}


def node(workspace: lib.Workspace, name: str = "node", **settings: Any) -> lib.Node:
    """A node that the released dtd runs."""
    made = workspace.node(name, start=False, **settings)
    made.build = BUILD
    return made.start()


def ctl(
    endpoint: str, *arguments: str, code: int | None = 0, build: str = BUILD, **options: Any
) -> lib.Ran:
    """The released dtctl, as lib.Node.ctl is today's, or that of another build."""
    return lib.run(
        [os.path.join(build, "dtkv/cli/dtctl"), "--endpoint", endpoint, *arguments],
        code=code,
        **options,
    )


AWAIT_RULE = """\
        ask = ("get", "@access.who." + name)
        rule = self.admin(*ask).out
        for number in [number for number, node in self.cluster.nodes.items() if node.alive()]:
            lib.until(lambda: self.door(number, *ask, "--consistency", "stale", code=None).out == rule, name)
"""


def steady_clusters(source: str) -> None:
    """Make the clusters of the released tests, in a copy of SOURCE, fit for a busy machine.

    They get reserved ports, because any connection could take those that the released lib.py chose.
    They also get dtd's default election time, because one slow sync outlasts 500 ms.
    And adding a principal waits until the followers know it. Releases since 0.3.0 do all of this.
    """
    if since("0.3.0"):
        return
    folder = pathlib.Path(source, "tests/e2e")
    shutil.copy(lib.__file__, folder / "todays_lib.py")
    text = (folder / "lib.py").read_text(encoding="utf-8")
    hasty = '"election_time": "500ms"'
    lib.check(hasty in text, f"the released lib.py holds {hasty}")
    text = text.replace(hasty, '"election_time": "1s"') + "\nfrom todays_lib import free_ports\n"
    (folder / "lib.py").write_text(text, encoding="utf-8")
    if since("0.2.0"):
        text = (folder / "test_access.py").read_text(encoding="utf-8")
        added = '            self.admin("access", "grant", name, *grant.split())\n'
        lib.check(text.count(added) == 1, f"the released test_access.py holds {added}")
        (folder / "test_access.py").write_text(text.replace(added, added + AWAIT_RULE), "utf-8")


def main(names: dict[str, Any], first: str = VERSIONS[0]) -> None:
    """lib.main, once the release is built; if it cannot be built here, say so and end as skipped.

    `first` is the oldest release that the tests apply to."""
    if not since(first):
        sys.exit(f"these tests do not apply to release {VERSION}; run them with DT_RELEASE={first}")
    code = subprocess.run([os.path.join(HERE, "build"), VERSION], check=False).returncode
    if code != 0:
        sys.exit(code)
    lib.main(applicable(names))
