"""A mirror: a document that follows a subtree by whole writes. Pure.

The type of a key is in its directory's `%types`. So when the path turns out to be a key, the mirror watches that
directory instead, which gives the value and the type of each write together. It returns to its own path if that becomes
a directory, or if the watch is denied.
"""

import copy
from typing import Any, Callable, Iterator, NamedTuple, Optional, Tuple

from .document import Document, Keys, Snapshot, find, value_of
from .engine import Engine
from .errors import Closed, Denied, DongtingError, InvalidValue
from .kernel import FOREVER, Promise, log
from .names import Path, split_path
from .operations import NODE_LOCK, NODE_TOPIC, to_path, to_text
from .shell import Process
from .writes import Write, Writes

UNLOADED = object()  # None is the value of a key with the type null
FORKED = (
    "the mirror was opened before a fork, and gets no changes here: connect and open it in each process, "
    "for example in a pool's initializer, without gunicorn's --preload, or with uWSGI's --lazy-apps"
)

Callback = Optional[Callable[[Any], object]]


class Status(NamedTuple):
    """All that other threads read. It is replaced as a whole."""

    value: Any = UNLOADED  # a scalar or a snapshot
    stale: bool = False
    error: Optional[DongtingError] = None
    ended: bool = False


class Mirror:
    def __init__(self, engine: Engine, path: Path) -> None:
        if engine.pauses:
            raise RuntimeError(engine.pauses)
        self.path = to_text(to_path(path))
        self.status = Status()
        self._engine = engine
        self._task: Optional[Promise[None]] = None
        self._document = Document(self.path)
        self._watch: Optional[Writes] = None
        self._loading: Optional[Keys] = None  # the keys of a state that has not been published
        self._watches_parent = False  # the watch is on the directory of the key at `path`
        self._untyped = False  # that directory cannot be watched, or is in another group
        self._changed = False  # since the document was last rendered
        self._news: Promise[None] = Promise(engine.kernel)  # from a watch
        self._reported: Promise[None] = Promise(engine.kernel)  # a new status

    async def open(self, timeout: float) -> None:
        """Wait for the first value. The caller closes the mirror if this fails."""
        self._task = self._task or self._engine.kernel.background(self._run())
        deadline = self._engine.kernel.now + timeout
        while self.status.value is UNLOADED:
            if self.status.error or self.status.ended:
                raise self.status.error or Closed()
            if not await self.wait(self.status, deadline):
                assert self._watch
                raise self._watch.late("the mirror was not loaded in time")

    async def wait(self, seen: Status, deadline: float = FOREVER) -> bool:
        """Wait for another status. False: the deadline came first."""
        if seen.ended:
            raise seen.error or Closed("the mirror is closed")
        return self.status is not seen or await self._engine.kernel.wait(self._reported, deadline)

    def close(self) -> None:
        self._report(stale=True, ended=True)
        self._wake()

    def _wake(self) -> None:
        self._news.resolve(None)

    def _report(self, **fields: Any) -> None:
        old, new = self.status, self.status._replace(**fields)
        if old.ended or all(a is b for a, b in zip(old, new)):
            return
        if new.error and old.value is not UNLOADED and str(new.error) != str(old.error):
            state = "has ended" if new.ended else "keeps its last value"
            log.warning("the mirror of %r %s: %s", self.path, state, new.error)
        self.status = new
        self._reported.resolve(None)
        self._reported = Promise(self._engine.kernel)

    async def _run(self) -> None:
        try:
            self._start_watch()
            while not self.status.ended and not self._engine.closed:
                self._news = Promise(self._engine.kernel)
                self._follow()
                await self._news
        except Denied as error:
            denied = Denied(f"{error}; a mirror needs the permission watch")
            denied.reason = error.reason
            self._report(error=denied, stale=True, ended=True)
        except DongtingError as error:
            self._report(error=error, stale=True, ended=True)
        finally:
            if self._watch:
                self._watch.close()
            self.close()

    def _start_watch(self) -> None:
        if self._watch:
            self._watch.close()
        # The key's type is in the key's own group, so the mount points beside it do not matter.
        path, depth = (self._document.parent, 1) if self._watches_parent else (self.path, 2)
        self._watch = Writes(self._engine, path, initial=True, depth=depth, moves=depth == 1)
        self._watch.notify = self._wake

    def _replace_watch(self, untyped: bool = False) -> None:
        """Change between the mirror's own path and the directory above it."""
        self._watches_parent, self._untyped = not self._watches_parent, untyped
        self._start_watch()

    def _follow(self) -> None:
        try:
            self._advance()
        except Denied:
            if not self._watches_parent:
                raise
            log.warning(
                "the mirror of %r has no type without the permission watch on its directory",
                self.path,
            )
            self._replace_watch(untyped=True)
            self._report(stale=True)

    def _advance(self) -> None:
        """Apply the writes that have come, and report the result."""
        while self._watch and self._watch.peek():
            self._apply(self._watch.changes.popleft())
        if self._watch and self._watch.merge.is_live():
            self._publish(self._watch.is_current())
        else:
            self._report(stale=True)

    def _apply(self, write: Write) -> None:
        if write.reset:
            self._loading = {}
        self._changed = True
        for _, path, value, _, node, _ in write.changes:
            if not self.path and path.startswith("@"):
                continue
            if self._watches_parent and path == self.path:
                if node and (node.is_mount or node.is_directory):
                    self._replace_watch(untyped=node.is_mount)
                    return
            elif self._watches_parent and not self._document.is_types(path):
                continue
            if node is None or node.flags & (NODE_LOCK | NODE_TOPIC):
                if self._loading is None:
                    self._document.remove(path)
                else:
                    self._loading.pop(path, None)
            elif self._loading is None:
                self._document.put(path, value)
            else:
                self._loading[path] = value

    def _publish(self, in_touch: bool) -> None:
        value, _, error, _ = self.status
        if self._loading is not None:
            self._document.replace(self._loading)
        if not self._watches_parent:
            self._untyped &= self._document.needs_types()
            if self._document.needs_types() and not self._untyped:
                self._replace_watch()
                self._report(stale=True)
                return
        if self._changed:
            try:
                value, error = self._document.render(), None
            except InvalidValue as invalid:
                error = invalid
        self._loading, self._changed = None, False
        old = self.status.value
        if type(value) is type(old) and not isinstance(value, Snapshot):
            value = old if repr(value) == repr(old) else value  # unlike ==, this works for nan
        self._report(value=value, error=error, stale=error is not None or not in_touch)


class BaseMirror:
    """The part of a mirror's shells that never waits."""

    def __init__(
        self, core: Mirror, process: Process, on_change: Callback, on_stale: Callback
    ) -> None:
        if not all(each is None or callable(each) for each in (on_change, on_stale)):
            raise TypeError("on_change and on_stale must be functions")
        self._core, self._process = core, process
        self._on_change, self._on_stale = on_change, on_stale
        self._told = Status()  # what the callbacks know
        self._closed = False

    @property
    def value(self) -> Any:
        """The subtree as read-only dicts, tuples and scalars. Read it once for settings that belong together."""
        return value_of(self._status().value)

    def get(self, path: Path, default: Any = None) -> Any:
        """The part of `value` at a relative path. Unlike `value`, this does not copy the directories above it."""
        return find(self._status().value, split_path(to_path(path)), default)

    @property
    def stale(self) -> bool:
        """Whether the mirror is out of touch with the cluster, has an `error`, or is closed."""
        return self._core.status.stale or self._closed or not self._process.is_here()

    @property
    def error(self) -> Optional[DongtingError]:
        """InvalidValue while the keys are not a valid document, or the error that ended the mirror."""
        return Closed(FORKED) if self._is_inherited() else self._core.status.error

    def _is_inherited(self) -> bool:
        """Whoever has closed a mirror knows that its value stays."""
        return self._process.has_forked() and not self._closed

    def _status(self) -> Status:
        """Raises if the value will never be current again, and the user has not asked for that."""
        if self._is_inherited():
            raise Closed(FORKED)
        status = self._core.status
        if status.ended and status.error and not self._closed:
            raise copy.copy(status.error)
        if status.value is UNLOADED:
            raise RuntimeError("the mirror is not loaded: await it, or use `async with`")
        return status

    def _calls(self) -> Iterator[Tuple[Callable[[Any], object], Any]]:
        """The callbacks that are due, with their arguments."""
        old, self._told = self._told, self._core.status
        if self._told.ended and not self._told.error:
            return
        for callback, before, now in zip((self._on_change, self._on_stale), old, self._told):
            if callback is not None and now is not before and not self._closed:
                yield callback, value_of(now)

    def _log_failure(self) -> None:
        log.exception("a callback of the mirror of %r has failed", self._core.path)
