"""The clock that both shells give to the engine. Unlike time.monotonic(), it also runs while the machine is suspended."""

import time

# Linux has a separate clock for this. On macOS, CLOCK_MONOTONIC already counts the time spent asleep.
_CLOCK = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", None))

# The timeouts of poll() and of event loops stand still during a suspend. A shell therefore never sleeps longer than
# this, so that it soon notices the deadlines that passed meanwhile.
SLEEP_MAX_S = 1.0


def now() -> float:
    """Seconds since some moment in the past."""
    return time.monotonic() if _CLOCK is None else time.clock_gettime(_CLOCK)


def sleep_until(due: float) -> float:
    """How many seconds a shell may sleep if the engine has work at the time `due`."""
    return min(max(0.0, due - now()), SLEEP_MAX_S)
