"""Calls of a store that are built from other operations. Pure.

They are not in `do`, because a value that fails to decode would hide that its transaction has been applied.
"""

import json
from typing import Any, Callable, Optional

from . import operations as do
from .arguments import Duration
from .engine import Engine, Options
from .names import Path, Text


def _get_key(path: Path) -> do.Request[Optional[bytes]]:
    """Like `get`, but a directory is an error."""
    get = do.get(path)
    plain = get.read

    def read(reply: do.Reply) -> Optional[bytes]:
        value = plain(reply)
        if value is None and reply.code == 0:
            key = do.to_text(do.to_path(path))
            raise ValueError(f"{key!r} is a directory: `mirror` reads it as one value")
        return value

    get.read = read
    return get


def _decoded(path: Path, value: bytes, what: str, decode: Callable[[bytes], do.T]) -> do.T:
    try:
        return decode(value)
    except (ValueError, RecursionError) as error:
        key = do.to_text(do.to_path(path))
        raise ValueError(f"the value of {key!r} is not {what}: {error}") from None


async def get_text(
    engine: Engine, options: Options, path: Path, default: Optional[str] = None
) -> Optional[str]:
    """Return a key's value as str, or `default` if there is no key. ValueError: a directory, or not UTF-8."""
    value = await engine.do(_get_key(path), options)
    return default if value is None else _decoded(path, value, "UTF-8", bytes.decode)


async def get_json(engine: Engine, options: Options, path: Path, default: Any = None) -> Any:
    """Return a key's value parsed as JSON, or `default` if there is no key. ValueError: a directory, or not JSON."""
    value = await engine.do(_get_key(path), options)
    return default if value is None else _decoded(path, value, "JSON", json.loads)


async def put_if_absent(
    engine: Engine,
    options: Options,
    path: Path,
    value: Text,
    *,
    ttl: Optional[Duration] = None,
    owned: bool = False,
    session: Optional[int] = None,
    parents: bool = True,
) -> bool:
    """Create a key unless its path exists, and return whether it was created. The options are as for `put`."""
    put = do.put(path, value, ttl=ttl, owned=owned, session=session, parents=parents)
    return (await engine.do(do.transaction([do.If.absent(path)], [put]), options)).succeeded
