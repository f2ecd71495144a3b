"""Runs a program with a mirror in each language, for test_mirrors.py.

A reader takes the arguments ENDPOINTS PATH [KEY_FILE]. For each line "COUNT NAME", it reads the mirror's member NAME
(the whole value if NAME is empty) COUNT times, and prints the JSON array [nanoseconds for one read, last value].
"""

import json
import subprocess
import sys
from pathlib import Path

import lib
from test_metrics import samples, where

ROOT = Path(__file__).resolve().parents[2]
LANGUAGES = ("C", "Python", "JavaScript")


class Reader:
    def __init__(self, workspace, language, *arguments):
        """Returns when the mirror is loaded."""
        command = {
            "C": [workspace.program("tests/clients/mirror_reader")],
            "Python": [sys.executable, "-B", ROOT / "tests/clients/mirror_reader.py"],
            "JavaScript": ["node", ROOT / "dtkv/client/js/test/live/mirror_reader.js"],
        }[language]
        self.language = language
        self.process = subprocess.Popen(
            [*command, *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        workspace.processes.append(self.process)
        self.read()

    def read(self, count=1, name=""):
        """The nanoseconds for one read, and the last value."""
        print(count, name, file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        lib.check(line, f"the reader in {self.language} answers")
        return json.loads(line)

    def close(self):
        self.process.stdin.close()
        lib.check_equal(self.process.wait(60), 0, f"the exit code of the reader in {self.language}")


class Requests:
    """Counts the requests that a node with the setting `metrics` receives. Create it while the node has no clients."""

    def __init__(self, node):
        self._address = where(node)
        self._total = self._own = 0
        self.take()
        self._own = min(self.take() for _ in range(3))  # A look at the metrics makes requests too.

    def take(self):
        """The requests since the last call, including the keepalives of watches."""
        before, self._total = self._total, int(samples(self._address)["dongting_requests_total"])
        return self._total - before - self._own
