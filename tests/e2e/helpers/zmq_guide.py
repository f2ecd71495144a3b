"""The code of docs/use/ZEROMQ.md, as users copy it."""

import re
import types
import uuid
from pathlib import Path

import lib

BLOCKS = re.findall(
    r"```python\n(.*?)```", Path(lib.ROOT, "docs/use/ZEROMQ.md").read_text("utf-8"), re.S
)


def new_client(nodes: list[str], markers: str = "once") -> types.ModuleType:
    """The first program, for one thread. The arguments stand for its environment variables."""
    client = types.ModuleType("guide")
    exec(BLOCKS[0], vars(client))
    vars(client).update(NODES=list(nodes), MARKER=f"{markers}/{uuid.uuid4()}")
    return client
