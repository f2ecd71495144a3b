"""Checks of the options that callers pass. A value that cannot be honoured raises, and the message names it. Pure."""

import inspect
import math
import operator
from datetime import datetime, timedelta, timezone
from typing import Any, Iterable, List, Optional, Type, TypeVar, Union

T = TypeVar("T")
PAST_TIME = 1 << 62  # marks milliseconds since 1970 in the place of an index
PAST_INDEX = 1 << 61  # marks an index that the node may answer from its retained log
EPOCH = datetime.fromtimestamp(0, timezone.utc)

Moment = Union[int, datetime]  # an index, or a time with a zone
Duration = Union[float, timedelta]  # a number counts seconds
OMITTED: Any = type("Omitted", (), {"__repr__": lambda _: "..."})()  # where None is refused


def to_flag(name: str, value: Any) -> bool:
    """An option that is on or off. Text is refused, because "false" and "0" are true in Python."""
    if value is True or value is False:
        return bool(value)
    if isinstance(value, (str, bytes)):
        raise TypeError(f"{name} must be True or False, not {value!r}")
    return bool(value)


def to_default_flag(name: str, value: Any) -> bool:
    """An option that is on by default. None is refused, because it could mean either "the default" or "off"."""
    if value is None:
        raise TypeError(f"{name} must be True or False, not None")
    return to_flag(name, value)


def to_number(name: str, value: Any, low: int = 0, high: int = (1 << 64) - 1) -> int:
    """An integer from `low` to `high`. None is refused, because a node reads it as "not given"."""
    if isinstance(value, bool) or not hasattr(value, "__index__"):
        raise TypeError(f"{name} must be an integer, not {value!r}")
    number = operator.index(value)
    if not low <= number <= high:
        raise ValueError(f"{name} must be between {low} and {high}, not {number}")
    return number


def to_moment(name: str, value: Any) -> int:
    """An index; or a time, as the marked index that stands for it."""
    if hasattr(value, "__index__"):
        return to_number(name, value)
    if not isinstance(value, datetime):
        raise TypeError(f"{name} must be an index or a datetime with a time zone, not {value!r}")
    if value.utcoffset() is None:
        raise ValueError(f"{name} needs a time zone, as in datetime.now(timezone.utc)")
    ms = (value - EPOCH) // timedelta(milliseconds=1)
    if ms <= 0:
        raise ValueError(f"{name} must be after the start of 1970, not {value}")
    return PAST_TIME | ms


def to_seconds(name: str, value: Any) -> float:
    """A time limit. It may be infinite, or negative if it has already passed."""
    if isinstance(value, timedelta):
        return value.total_seconds()
    if not hasattr(value, "__float__"):
        raise TypeError(f"{name} must be a number of seconds, not {value!r}")
    if math.isnan(value):
        raise ValueError(f"{name} must be a number of seconds, not NaN")
    return float(value)


def to_ms(seconds: Any, name: str = "ttl") -> int:
    """A time to live, in milliseconds."""
    if not 0 < to_seconds(name, seconds) < math.inf:
        raise ValueError(f"{name} must be a finite number of seconds above 0, not {seconds}")
    return max(1, round(to_seconds(name, seconds) * 1000))


def to_queue_ms(name: str, seconds: Any, low: float = 0) -> Optional[int]:
    """A lease or a delay of a work queue, in milliseconds. None stands for its default."""
    if seconds is None:
        return None
    if isinstance(seconds, bool) or not low <= to_seconds(name, seconds) <= 7 * 86400:
        raise ValueError(f"{name} must be from {low} seconds to 7 days, not {seconds}")
    return round(to_seconds(name, seconds) * 1000)


def to_items(name: str, items: Iterable[T], example: str) -> Iterable[T]:
    """An iterable that is a collection. Text is refused, and so is a future, which is an empty iterable once it is done."""
    if isinstance(items, (list, tuple)):
        return items
    if inspect.isawaitable(items):
        raise TypeError(
            f"{name} must be a list such as [{example}], not {type(items).__name__}: await it first"
        )
    if isinstance(items, (str, bytes)) or not (
        hasattr(items, "__iter__") or hasattr(items, "__getitem__")
    ):
        raise TypeError(f"{name} must be a list such as [{example}], not {type(items).__name__}")
    return items


def to_list(name: str, items: Iterable[Any], kind: Type[T], example: str) -> List[T]:
    """The items of any iterable, which is read only once. Each item must be an instance of `kind`."""
    if isinstance(items, dict):
        raise TypeError(f"{name} must be a list such as [{example}], not {type(items).__name__}")
    found = list(to_items(name, items, example))
    for item in found:
        if not isinstance(item, kind):
            raise TypeError(
                f"{name} must contain items such as {example}, not {type(item).__name__}"
            )
    return found
