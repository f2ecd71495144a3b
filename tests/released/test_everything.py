"""Everything that the release can store opens, when its programs write it now instead of its being kept."""

import os
import sys

import release
from lib import Workspace, run


def test_a_new_archive_of_the_release_passes_the_tests_of_the_kept_one(
    workspace: Workspace,
) -> None:
    env = {"DT_KEPT": os.path.join(workspace.path, "kept.tar.xz")}
    for script in ("kept.py", "test_kept.py", "test_kept_cluster.py", "test_kept_formats.py"):
        run(
            [sys.executable, "-B", os.path.join(release.HERE, script), workspace.build],
            env=env,
            wait_s=500,
        )


if __name__ == "__main__":
    release.main(globals())
