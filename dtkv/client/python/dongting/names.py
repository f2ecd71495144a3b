"""Paths as lists of names. In a segment, "." is "%2E", "%" is "%25", and the empty name is "%-". Pure."""

from typing import List, Sequence, Union

Text = Union[str, bytes]
Path = Union[Text, Sequence[Text]]  # the stored form, or a list or tuple of names


def _text(what: str, given: Text) -> str:
    if isinstance(given, bytes):
        return given.decode("utf-8", "surrogateescape")
    if not isinstance(given, str):
        raise TypeError(f"{what} must be str or bytes, not {type(given).__name__}")
    return given


def unescape(segment: str) -> str:
    return "" if segment == "%-" else segment.replace("%2E", ".").replace("%25", "%")


def join_path(names: Sequence[Text]) -> str:
    """Return the path for a list of names, which may contain dots or be empty."""
    if not isinstance(names, (list, tuple)):
        raise TypeError(f"names must be a list or a tuple, not {type(names).__name__}")
    return ".".join(
        _text("a name", name).replace("%", "%25").replace(".", "%2E") or "%-" for name in names
    )


def split_path(path: Text) -> List[str]:
    """Return the names in a path. The root has none."""
    text = _text("a path", path)
    segments = text.split(".") if text else []
    if "" in segments:
        raise ValueError(f"the path {text!r} has an empty segment; the empty name is written %-")
    return [unescape(segment) for segment in segments]
