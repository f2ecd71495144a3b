"""The store's headers that the engine includes, for check-layers.

Each of them can pull the store's code into libdongting-engine, so LIST may only shrink."""

from __future__ import annotations

import re
from pathlib import Path

LIST = "dtkv/server/node/engine/includes.txt"

# The engine's files in dtkv. The layers below it cannot include the store at all.
FILES = (
    "dtkv/server/node/*.[ch]",
    "dtkv/server/node/engine/*.[ch]",
    "dtkv/core/machine/session_*.[ch]",
    "dtkv/core/machine/rules_*.[ch]",
)

INCLUDE = re.compile(r'\s*#\s*include\s*[<"](dtkv/[^>"]+)')


def find(root: str) -> list[tuple[str, int, str]]:
    """The file, line and header of each include that leaves the engine."""
    own = {str(file.relative_to(root)) for pattern in FILES for file in Path(root).glob(pattern)}
    return [
        (path, number, match[1])
        for path in sorted(own)
        for number, line in enumerate(Path(root, path).read_text().splitlines(), 1)
        if (match := INCLUDE.match(line)) and match[1] not in own
    ]


def check(root: str) -> list[str]:
    """The violations, as FILE:LINE: REASON."""
    file = Path(root, LIST)
    listed = file.read_text().splitlines() if file.exists() else []
    found = find(root)
    used = {f"{path} {header}" for path, _, header in found}
    return [
        f"{path}:{number}: includes {header}: the engine reaches the store through node_store.h"
        for path, number, header in found
        if f"{path} {header}" not in listed
    ] + [
        f"{LIST}:{number}: this include is gone: take it off the list"
        for number, line in enumerate(listed, 1)
        if line and not line.startswith("#") and line not in used
    ]
