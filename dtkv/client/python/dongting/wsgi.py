"""Recognizes an application server in which the thread of a store cannot run between requests."""

import sys

NO_THREADS = (
    "uWSGI runs no threads between requests, so sessions expire and mirrors fall behind: "
    "start it with --enable-threads"
)


def stops_threads() -> bool:
    """Green threads need no support from uWSGI, and a mule never leaves Python."""
    uwsgi = sys.modules.get("uwsgi")
    if uwsgi is None or getattr(uwsgi, "has_threads", True) or uwsgi.mule_id():
        return False
    monkey = sys.modules.get("gevent.monkey")
    return not (monkey and monkey.is_module_patched("threading") and "gevent" in uwsgi.opt)
