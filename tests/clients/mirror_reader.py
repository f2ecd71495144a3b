"""Reads a mirror on demand. mirror_readers.py describes its arguments and lines."""

import json
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "dtkv/client/python"))

import dongting  # noqa: E402

endpoints, path, key = [*sys.argv[1:], None][:3]
with dongting.connect(endpoints, key=key, timeout=60, connect_timeout=60) as store:
    mirror = store.mirror(path)
    for line in sys.stdin:
        count, name = line.rstrip("\n").split(" ")
        began = time.monotonic_ns()
        for _ in range(int(count)):
            value = mirror.value[name] if name else mirror.value
        print(
            json.dumps([(time.monotonic_ns() - began) / int(count), value], default=str), flush=True
        )
