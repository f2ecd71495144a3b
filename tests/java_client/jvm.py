#!/usr/bin/env python3
"""jvm - compiles the Java client with its examples and tests, and gives their command lines.

As a program, `jvm.py CLASS [ARGUMENT...]` runs one of the classes."""

from __future__ import annotations

import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
CLIENT = HERE.parent.parent / "dtkv/client/java"
GSON = "/usr/share/java/gson.jar"
QUICK_START = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


def is_installed() -> bool:
    return bool(shutil.which("javac")) and os.path.exists(GSON)


def javac(sources: list[Path], output: str, class_path: str = GSON) -> None:
    options = ["--release", "17", "-encoding", "UTF-8", "-Xlint:all", "-Werror"]
    options += [f"-J{option}" for option in QUICK_START]
    subprocess.run(["javac", *options, "-cp", class_path, "-d", output, *sources], check=True)


def class_path() -> str:
    """Compiles once for each state of the sources."""
    sources = sorted([*CLIENT.glob("src/**/*.java"), *CLIENT.glob("examples/*.java")])
    sources += sorted(HERE.glob("*.java"))
    digest = hashlib.sha256(b"".join(source.read_bytes() for source in sources)).hexdigest()
    cache = HERE.parent.parent / "build/java"
    classes = cache / digest[:16]
    if not classes.exists():
        cache.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=cache) as scratch:
            javac(sources, f"{scratch}/classes")
            try:
                os.rename(f"{scratch}/classes", classes)
            except OSError:  # Another test may have compiled them meanwhile.
                if not classes.exists():
                    raise
    return f"{classes}:{GSON}"


def command(main: str, *arguments: str, extra_classes: str = "") -> list[str]:
    path = ":".join(filter(None, [class_path(), extra_classes]))
    return ["java", *QUICK_START, "-cp", path, main, *arguments]


def totals_command(urls: list[str]) -> list[str]:
    """The command line of the manual's worker. After SIGTERM, it exits with 143, as every JVM does."""
    return command("Totals", *urls)


if __name__ == "__main__":
    os.execvp("java", command(*sys.argv[1:]))
