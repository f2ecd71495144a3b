"""Recognizes an application server that does not get along with the thread of a store."""

import os
import sys

NO_THREADS = (
    "uWSGI runs no threads between requests, so sessions expire and mirrors fall behind: "
    "start it with --enable-threads"
)
UNSAFE_FORK = (
    "the store was opened in uWSGI's master, so workers cannot use it, and may hang as they start: "
    "start uWSGI with --lazy-apps, or with --py-call-uwsgi-fork-hooks if only the master needs it"
)


def stops_threads() -> bool:
    """Green threads need no support from uWSGI, and a mule never leaves Python."""
    uwsgi = sys.modules.get("uwsgi")
    if uwsgi is None or getattr(uwsgi, "has_threads", True) or uwsgi.mule_id():
        return False
    monkey = sys.modules.get("gevent.monkey")
    return not (monkey and monkey.is_module_patched("threading") and "gevent" in uwsgi.opt)


def forks_unsafely() -> bool:
    """uWSGI's master forks without the GIL. If another thread has it, the worker waits for ever."""
    uwsgi = sys.modules.get("uwsgi")
    if uwsgi is None or not hasattr(uwsgi, "masterpid"):
        return False
    return uwsgi.masterpid() == os.getpid() and "py-call-uwsgi-fork-hooks" not in uwsgi.opt
