"""upgrade_steps - the changelog's upgrade steps, applied to a copy of the last release's tests and demos.

Each step is taken where those start their nodes or call a library. Empty STEPS after a release.
"""

from pathlib import Path

from lib import check

# By what is today's: (file, released text, text after the step).
STEPS: dict[str, tuple[tuple[str, str, str], ...]] = {
    "nodes": (),
    "libraries": (),
    "commands": (
        *(
            (f"tests/e2e/test_{name}.py", f"{before}{after}", f"{before}{flag}{after}")
            for name, before, flag, after in (
                ("erasure", '"--versions", "app"', ', "--yes"', ', "-o"'),
                ("group_guards", '"app.password"', ', "--yes"', ")\n    for period in periods"),
                ("group_guards", '"app.password"', ', "--yes"', ")\n    ran = node.ctl(*question"),
                ("secrets", '"alice", "all app.pw', " --with-past", '"'),
                ("undo", 'admin("forget", "--versions", "shop.k"', ', "--yes"', ")"),
                ("versions", "forget --versions a", " --yes", " -o"),
                ("versions", "forget --versions s", " --yes", '"'),
                ("versions", '"--versions", "app.secret"', ', "--yes"', ")"),
                ("versions", "forget --versions v.secret", " --yes", " -o"),
            )
        ),
        (
            "tests/e2e/test_backup_log.py",
            'backup_upload=f"sh -e {script}",',
            'backup_upload=f"sh -e {script}", backup_upload_log="yes",',
        ),
    ),
}


def take(source: str | Path, *parts: str) -> None:
    """Take the steps for these keys of STEPS in a copy of the released source."""
    for name, old, new in (step for part in parts for step in STEPS[part]):
        file = Path(source, name)
        text = file.read_text("utf-8")
        check(text.count(old) == 1, f"the released {name} has this once: {old}")
        file.write_text(text.replace(old, new), "utf-8")
