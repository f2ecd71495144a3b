"""terminal - programs that run on a terminal of their own, and what is typed there."""

import fcntl
import os
import pty
import select
import signal
import subprocess
import termios
import time
from collections.abc import Mapping, Sequence

import lib
from lib import Workspace, check


class Terminal:
    """A program on a terminal of its own."""

    def __init__(
        self, workspace: Workspace, arguments: Sequence[str], env: Mapping[str, str]
    ) -> None:
        self.fd, side = pty.openpty()
        self.process = subprocess.Popen(
            arguments,
            stdin=side,
            stdout=side,
            stderr=side,
            env=env,  # the workspace ends it
            preexec_fn=self._take,
        )
        workspace.processes.append(self.process)
        os.close(side)
        self.seen = ""

    @staticmethod
    def _take() -> None:
        """In the child: let Ctrl-C on this terminal reach it, which jobs in the background ignore."""
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        os.setsid()
        fcntl.ioctl(0, termios.TIOCSCTTY, 0)

    def _read(self, until: float) -> bool:
        """Take what has come; False: nothing came in time."""
        if not select.select([self.fd], [], [], max(0, until - time.monotonic()))[0]:
            return False
        self.seen += os.read(self.fd, 65536).decode(errors="replace")
        return True

    def wait(self, text: str) -> str:
        """Read until a text has come; returns what came before it."""
        deadline = time.monotonic() + lib.WAIT_S
        while text not in self.seen:
            check(self._read(deadline), f"no {text!r} in {self.seen!r}")
        before, self.seen = self.seen.split(text, 1)
        return before

    def type(self, text: str) -> None:
        """Press keys."""
        os.write(self.fd, text.encode())

    def interrupt(self, prompt: str) -> None:
        """Press Ctrl-C, again if it came before a command had begun, until there is a prompt."""
        for _ in range(5):
            self.type("\x03")
            deadline = time.monotonic() + 3
            while prompt not in self.seen and self._read(deadline):
                pass
            if prompt in self.seen:
                break
        self.wait(prompt)
