"""Judges the history of a storm.

The change feed proposes the order of each register's values, and so says which writes with an unknown outcome have
happened. It is not trusted: every reply has to agree with that order.
"""

import re
import subprocess
from collections import Counter
from typing import Iterator, Union

from records import BATONS, FENCED, OWNED, REGISTERS, History, Read, State, Write, state_after

NEVER = 2**63
COPIES_MAX = 2.2  # Two, and some other traffic.
Faults = Iterator[str]


class Judge:
    def __init__(self, history: History, serial_check: str) -> None:
        """`serial_check` is the path of the program lin_serial_check."""
        self.history = history
        self.serial_check = serial_check
        self.order = {path: ["0"] for path in REGISTERS}
        for path, value in history.feed:
            if path in REGISTERS:
                self.order[path].append(str(value))
        self.rank = {
            (path, value): rank
            for path, values in self.order.items()
            for rank, value in enumerate(values)
        }
        self.applied = {
            write.value: write
            for write in history.writes
            if any((path, write.value) in self.rank for path in write.paths)
        }

    def verdict(self) -> dict[str, list[str]]:
        """The faults of each kind that has some."""
        found = {"errors": self.history.errors, "feeds": list(self._feeds())}
        found["once"] = list(self._once())
        found["progress"] = list(self._progress())
        if not found["feeds"]:  # The other checks need the order.
            found["transactions"] = [*self._refusals(), *self._serializable("read")]
            found["listings"] = list(self._listings())
            found["watches"] = list(self._watches())
            found["mirrors"] = list(self._mirrors())
            found["locks"] = list(self._locks())
            found["jobs"] = list(self._jobs())
            found["sessions"] = list(self._sessions())
        return {kind: faults for kind, faults in found.items() if faults}

    def _previous(self, path: str, value: str) -> str:
        return self.order[path][self.rank[path, value] - 1]

    def _feeds(self) -> Faults:
        feed = self.history.feed
        found = Counter(change for change in feed if change[0] not in BATONS)
        for write in self.history.writes:
            if write.outcome != "done" and write.value not in self.applied:
                continue
            for path in write.paths:
                if (count := found.pop((path, write.value), 0)) != 1:
                    yield f"the feed has {count} changes of {path} by {write}"
                elif path in write.seen and write.seen[path] != self._previous(path, write.value):
                    yield f"the feed has {path} = {self._previous(path, write.value)} before {write}"
        for change in found:
            yield f"the feed has {change}, which nobody has written"
        for baton in BATONS:
            values = [value for path, value in feed if path == baton]
            if any(one == other for one, other in zip(values, values[1:])):
                yield f"in the feed, {baton} does not come and go in turn"
        for page in self.history.pages:
            if page.messages != feed[page.offset : page.offset + len(page.messages)]:
                yield f"the feed does not have {page}"

    def _refusals(self) -> Faults:
        for write in self.applied.values():
            if write.outcome == "refused":
                yield f"a refused write has happened: {write}"

    def _line(self, record: Union[Read, Write]) -> str:
        """The record as lin_serial_check reads it. Nobody has written what is not a number."""
        ret = record.ret
        accesses = {path: (str(value), "0") for path, value in dict(record.seen).items()}
        if isinstance(record, Write):
            ret = ret if record.outcome == "done" else NEVER
            for path in record.paths:
                accesses[path] = (self._previous(path, record.value), record.value)
        words = [
            f"{REGISTERS.index(path)} {seen if seen.isdigit() else NEVER} {written}"
            for path, (seen, written) in accesses.items()
            if path in REGISTERS
        ]
        return " ".join([str(record.call), str(ret), *words])

    def _serializable(self, *kinds: str) -> Faults:
        records: list[Union[Read, Write]] = list(self.applied.values())
        records += [read for read in self.history.reads if read.kind in kinds]
        lines = "\n".join(map(self._line, records))
        ran = subprocess.run([self.serial_check], input=lines, capture_output=True, text=True)
        if ran.returncode != 0:
            numbers = re.findall(r"\d+", re.split(" ha(?:s|ve) ", ran.stdout)[0])
            named = [f"{number}: {records[int(number)]}" for number in numbers]
            yield "\n    ".join([(ran.stdout + ran.stderr).strip(), *named])

    def _whole(self, state: State, owner: str) -> Faults:
        """A state has every register, one baton, and all or nothing of each write that it shows."""
        if sum(path in state for path in BATONS) != 1:
            yield f"{owner} does not have exactly one baton: {state}"
        if any((path, state.get(path)) not in self.rank for path in REGISTERS):
            yield f"{owner} lacks a register, or has a value that was never written: {state}"
            return
        for value in {state[path] for path in REGISTERS} - {"0"}:
            write = self.applied[value]
            if any(self.rank[path, state[path]] < self.rank[path, value] for path in write.paths):
                yield f"{owner} has only a part of {write}: {state}"

    def _listings(self) -> Faults:
        for read in self.history.reads:
            if len(dict(read.seen)) != len(read.seen):
                yield f"a key comes twice in {read}"
            if read.kind != "read":
                yield from self._whole(state_after({}, read.seen), f"{read.client}'s {read.kind}")
        if not any(self._serializable("read")):
            yield from self._serializable("read", "listing", "export")

    def _watches(self) -> Faults:
        for watch in self.history.watches:
            owner = f"{watch.client}'s watch from {watch.cursor}"
            state = watch.before
            yield from self._whole(state, f"the start of {owner}")
            for changes in watch.writes:
                for path, value in changes:
                    if path in BATONS:
                        follows = (path in state) == (value is None)
                    else:
                        rank = self.rank.get((path, str(value)))
                        follows = bool(rank and self.order[path][rank - 1] == state.get(path))
                    if not follows:
                        yield f"{owner} has {path} = {value} right after {state.get(path)}"
                    state = state_after(state, [(path, value)])
                yield from self._whole(state, owner)

    def _mirrors(self) -> Faults:
        for client, states in self.history.mirrors.items():
            for state in states:
                yield from self._whole(state, f"{client}'s mirror")
            for path, values in self.order.items():
                ranks = [self.rank.get((path, state.get(path, "")), 0) for state in states]
                if ranks != sorted(ranks):
                    yield f"{path} goes back in {client}'s mirror"
                if ranks[-1] != len(values) - 1:
                    yield f"{path} stays at {values[ranks[-1]]} in {client}'s mirror"

    def _locks(self) -> Faults:
        grants = sorted(self.history.grants, key=lambda grant: grant.token)
        writes = [self.applied[value] for value in self.order[FENCED][1:]]
        guarded = [write for write in writes if write.token]
        for number, grant in enumerate(grants):
            for lower in grants[:number]:
                if lower.token == grant.token or grant.ret < lower.call:
                    yield f"the token does not rise from {grant} to {lower}"
            for write in guarded:
                if write.token < grant.token and grant.ret < write.call:
                    yield f"after {grant}, an earlier holder has made {write}"
        for write, later in zip(guarded, guarded[1:]):
            if later.token < write.token:
                yield f"after {write}, an earlier holder has made {later}"

    def _jobs(self) -> Faults:
        jobs = {value for value, write in self.applied.items() if write.is_job}
        for job in sorted(jobs | set(self.history.results)):
            published, finished = int(job in jobs), int(self.history.results.get(job, 0))
            if published != finished:
                yield f"job {job} was published {published} times, and finished {finished} times"

    def _once(self) -> Faults:
        if self.history.counter != self.history.increments:
            yield f"{self.history.increments} increments have added {self.history.counter}"

    def _progress(self) -> Faults:
        for burst in self.history.bursts:
            if burst.failures:
                yield f"work that fits has failed: {burst}"
            if max(burst.entries / burst.puts, burst.sent_bytes / burst.value_bytes) > COPIES_MAX:
                yield f"work was sent more than twice: {burst}"

    def _sessions(self) -> Faults:
        for client, paths in self.history.sessions:
            if sorted(paths) != sorted(OWNED):
                yield f"{client} is told that the session owns {paths}"
