"""The text by which operators recognize this program's sessions."""

import os
import socket
import sys


def process_label() -> bytes:
    script = sys.argv[0] if sys.argv else ""
    if os.path.basename(script) == "__main__.py":
        script = os.path.dirname(script)
    program = "" if script.startswith("-") else os.path.basename(script)
    return os.fsencode(f"{program[:40] or 'python'} on {socket.gethostname()} (pid {os.getpid()})")
