"""The direct references to the store's modules, for check-layers.

The store calls its modules through their rows. Each other use of a module's function or state is in
LIST, which may only shrink. Any module may use `migration`, because it serves the duties of moves."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Callable

CORE = "dtkv/core"
LIST = "dtkv/core/modules/references.txt"

FUNCTION = re.compile(r"^(?:\w[\w *]*[ *])?(dtkv_\w+) \([^;{]*\)\n\{", re.M)
STATE = re.compile(r"\btree(?:->|\.| \([^()]*\)->)(\w+)")


def module_of(path: str) -> str | None:
    parts = path.split("/")
    return parts[1] if parts[0] == "modules" and len(parts) > 2 else None


def find(root: str, strip: Callable[[str], str]) -> set[tuple[str, str]]:
    """Each file below CORE with each name that it uses. A module's state is named `tree->MODULE`."""
    core = Path(root, CORE)
    files = (file for file in core.rglob("*.[ch]") if file.parent != core / "machine")
    code = {str(file.relative_to(core)): strip(file.read_text()) for file in files}
    owners = {}
    for path, text in code.items():
        if module := module_of(path):
            owners.update(dict.fromkeys([*FUNCTION.findall(text), f"tree->{module}"], module))
    found = set()
    for path, text in code.items():
        allowed = {None, module_of(path), module_of(path) and "migration"}
        bodies = re.sub(r"^\S.*", "", text, flags=re.M)  # Ignore declarations.
        names = re.findall(r"dtkv_\w+", bodies) + [f"tree->{n}" for n in STATE.findall(bodies)]
        found |= {(path, name) for name in names if owners.get(name) not in allowed}
    return found


def check(root: str, strip: Callable[[str], str]) -> list[str]:
    """The violations, as FILE:LINE: REASON."""
    file = Path(root, LIST)
    listed = {}
    for number, line in enumerate(file.read_text().splitlines() if file.exists() else [], 1):
        if line and not line.startswith("#"):
            path, *names = line.split()
            listed.update({(path, name): number for name in names})
    found = find(root, strip)
    return [
        f"{CORE}/{path}:1: uses {name}: call a module through its row (dtkv_module.h)"
        for path, name in sorted(found - listed.keys())
    ] + [
        f"{LIST}:{listed[path, name]}: {path} no longer uses {name}: take it off the list"
        for path, name in sorted(listed.keys() - found)
    ]
