"""release - the released version that a test compares today's with.

The file `releases` lists the versions, oldest first. The environment variable DT_RELEASE chooses one of
them; the default is the last. Only the tests of stored data apply to the earlier ones.

The release's programs are in BUILD, laid out as in today's build directory (tests/released/build makes
them). Its headers and libraries are in INSTALL, its sources in SOURCE. A node runs the released dtd when
its `build` says so:

    node = workspace.node(start=False)
    node.build = release.BUILD

A test file ends with release.main(globals()) in place of lib.main.
"""

import os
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
VERSION = os.environ.get("DT_RELEASE", VERSIONS[-1])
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


def main(names: dict[str, Any]) -> None:
    """lib.main, once the release is built; if it cannot be built here, say so and end as skipped."""
    code = subprocess.run([os.path.join(HERE, "build"), VERSION], check=False).returncode
    if code != 0:
        sys.exit(code)
    lib.main(applicable(names))
