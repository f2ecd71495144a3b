"""upgrade_steps - the changelog's upgrade steps, applied to a copy of the last release's tests and demos.

Each step is taken where those start their nodes or call a library. Empty STEPS after a release.
"""

from pathlib import Path

from lib import check

# By what is today's: (file, released text, text after the step).
STEPS: dict[str, tuple[tuple[str, str, str], ...]] = {"nodes": (), "libraries": ()}


def take(source: str | Path, *parts: str) -> None:
    """Take the steps for these keys of STEPS in a copy of the released source."""
    for name, old, new in (step for part in parts for step in STEPS[part]):
        file = Path(source, name)
        text = file.read_text("utf-8")
        check(text.count(old) == 1, f"the released {name} has this once: {old}")
        file.write_text(text.replace(old, new), "utf-8")
