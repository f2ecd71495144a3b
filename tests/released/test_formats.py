"""The list of stored formats in docs/internals/ARCHITECTURE.md is that of the sources."""

import glob
import os
import re

import release  # noqa: F401  where lib is
from lib import ROOT, Workspace, check_equal, main

CONSTANT = (
    r"^(?:\s+|enum \{ )"
    r"(\w+_VERSION(?:_JOURNAL)?|CLUSTER_CATALOG_FORMAT|ETCD_USERS_FORMAT|CONFIG_FORMAT\w*|DTKV_SNAPSHOT_\w+)"
    r" =\s+(\d+)(?:,| \})"
)
NOT_FORMATS = r"DTKV_\w*(IF|CONDITION|WHAT|GRANT)_"  # versions of keys


def _read(path: str) -> str:
    with open(path, encoding="utf-8") as file:
        return file.read()


def test_each_stored_format_is_listed_with_its_version_and_commit(_workspace: Workspace) -> None:
    listed: dict[str, int] = {}
    rows = re.findall(
        r"^\| [^|]+ \| (\d+) \| ([0-9a-f]{7,8}|-) \| `(\w+)` \|$",
        _read(os.path.join(ROOT, "docs/internals/ARCHITECTURE.md")),
        re.M,
    )
    for version, _, constant in rows:
        listed[constant] = max(listed.get(constant, 0), int(version))
    found = {
        constant: int(version)
        for folder in (
            "storage",
            "raft/core",
            "raft/session",
            "dtkv/core",
            "dtkv/cluster/catalog",
            "dtkv/service",
            "dtkv/cli/program",
            "dtkv/etcd/auth",
        )
        for path in glob.glob(os.path.join(ROOT, folder, "**/*.[ch]"), recursive=True)
        for constant, version in re.findall(CONSTANT, _read(path), re.M)
        if not re.match(NOT_FORMATS, constant)
    }
    check_equal(listed, found, "versions of stored formats")


if __name__ == "__main__":
    main(globals())
