"""Sets up the tree, and keeps all clients and an operator busy in threads."""

import itertools
import sys
import threading
import time
import traceback
from collections import Counter
from random import Random

import lib
from client import LEASE_MS, TIMEOUT_S, Failed, Refused, Unknown, flatten
from client_dtctl import CONFLICT, Dtctl
from client_http import Http
from client_library import Library
from client_zmq import Zmq
from mirror_readers import LANGUAGES, Reader
from records import BATONS, DIRECTORIES, FEED, JOBS, OWNED, QUEUE, REGISTERS, RESULTS, TOP
from records import COUNTER, MARKERS, State, state_after
from user import Activity, Shared, User

GROUPS = ["1", "2", "3", "4"]
MOVING = [*DIRECTORIES, *DIRECTORIES[1:], "locks", FEED, JOBS, RESULTS, MARKERS]
FIRST_PLACES = {"app.east": "2", "app.east.hill": "3", "app.west": "4", "locks": "2", JOBS: "3"}


def _libraries(cluster: lib.Cluster) -> list[Library]:
    python = [sys.executable, "-B", f"{lib.ROOT}/tests/python_client/runner.py"]
    commands = {
        "C": [cluster.workspace.program("tests/clients/runner")],
        "Python": [*python, "sync"],
        "Python asyncio": [*python, "asyncio"],
        "JavaScript": ["node", f"{lib.ROOT}/dtkv/client/js/test/runner.js"],
    }
    return [Library(cluster, name, command) for name, command in commands.items()]


class Load:
    def __init__(self, cluster: lib.Cluster, seed: int) -> None:
        self.chance = Random(seed)
        self.dtctl = Dtctl(cluster)
        libraries = _libraries(cluster)
        self.shared = Shared(libraries, self._set_up(libraries[0]))
        self.shared.positions.append(libraries[0].initial_state())
        self.history = self.shared.history
        clients = [*libraries, self.dtctl, Http(cluster), Zmq(cluster, seed)]
        self.users = [User(client, self.shared) for client in clients]
        self.mirrors = [
            Reader(cluster.workspace, language, cluster.endpoints, TOP) for language in LANGUAGES
        ]
        self.successes: Counter[tuple[str, str]] = Counter()  # By client and activity.
        self.excused: list[str] = []
        self.threads: list[threading.Thread] = []
        self.stopping = threading.Event()

    def _set_up(self, library: Library) -> str:
        """Returns the session that owns keys."""
        puts = [f"put -p {path} 0" for path in (*REGISTERS, BATONS[0], COUNTER)]
        self.dtctl.run("txn", *puts, f"mkdir {MARKERS}", f"mkdir {RESULTS}")
        session: str = library.do("open_session", number="7", ttl_ms=86_400_000)["session"]
        for path in OWNED:
            library.do("put", path=path, value="", session=session)
        self.dtctl.run("topic", "add", FEED, "--source", TOP)
        library.do("topic_add", path=JOBS)
        retries = {"max_attempts": 0, "backoff_ms": 10, "max_backoff_ms": 100}
        library.do("queue_add", path=JOBS, consumer=QUEUE, lease_ms=LEASE_MS, **retries)
        for path, group in FIRST_PLACES.items():
            self.dtctl.run("move-subtree", path, "--to", group)
        return session

    def move(self, chance: Random) -> None:
        path, group = chance.choice(MOVING), chance.choice(GROUPS)
        self.dtctl.run("move-subtree", path, "--to", group, refusals=(CONFLICT,))

    def mirror(self, _: Random) -> None:
        for reader in self.mirrors:
            state = state_after({}, flatten(reader.read()[1]))
            self.history.mirrors.setdefault(reader.language, []).append(state)

    def _try(self, name: str, activity: Activity, chance: Random) -> None:
        try:
            activity(chance)
            self.successes[name, activity.__name__] += 1
        except (Refused, Unknown) as failure:
            self.excused.append(f"{name}, {activity.__name__}: {failure}")
        except Failed as failure:
            self.history.errors.append(f"{name}, {activity.__name__}: {failure}")
        except Exception:
            self.history.errors.append(f"{name}, {activity.__name__}: {traceback.format_exc()}")

    def _spawn(self, name: str, work: Activity) -> None:
        chance = Random(self.chance.random())
        self.threads.append(threading.Thread(target=work, args=[chance], name=name, daemon=True))
        self.threads[-1].start()

    def _repeat(self, name: str, pause_s: float, *activities: Activity) -> None:
        """Start a thread that does these in turn."""

        def repeat(chance: Random) -> None:
            taken_s = 0.0  # It lengthens the pause, so that a busy machine gets less load.
            for activity in itertools.cycle(activities):
                if self.stopping.wait(chance.uniform(0, 2 * max(pause_s, min(taken_s, 1)))):
                    return
                began = time.monotonic()
                self._try(name, activity, chance)
                taken_s = time.monotonic() - began

        self.successes.update({(name, activity.__name__): 0 for activity in activities})
        self._spawn(f"{name}, {activities[0].__name__}", repeat)

    def start(self) -> None:
        for user in self.users:
            special = user.session if isinstance(user.client, Library) else user.export
            self._repeat(user.name, 0.45, user.write, user.put, user.write)
            self._repeat(user.name, 0.3, user.read, special, user.get_many, user.listing, special)
            self._repeat(user.name, 1, user.watch)
            self._repeat(user.name, 1, user.rename, user.feed, user.job, user.replay)
            self._repeat(user.name, 2.5, user.lock)
            if isinstance(user.client, Zmq):
                self._repeat(user.name, 0.3, user.increment)
        self._repeat("libraries", 0.1, self.mirror)
        self._repeat("operator", 0.5, self.move)

    def _burst(self, user: User, activities: list[Activity]) -> None:
        """Start a thread that does these once, without pauses."""

        def burst(chance: Random) -> None:
            for activity in activities:
                self._try(user.name, activity, chance)

        self._spawn(f"{user.name}, a burst", burst)

    def rush(self) -> None:
        """Reads meet a steady stream of writes."""
        for user in self.users:
            if isinstance(user.client, Library):
                self._burst(user, 50 * [user.put] + 10 * [user.write])
                self._burst(user, 5 * [user.get_many, user.listing, user.read])
            else:
                self._burst(user, 4 * [user.export, user.listing])

    def mark_position(self) -> None:
        """Let the newest position be just before a write."""
        position = self.shared.libraries[0].initial_state()
        self.users[0].transact([], REGISTERS)
        self.shared.positions.append(position)

    def replay_watches(self) -> None:
        for user in 3 * self.users:
            self._burst(user, [user.replay])

    def await_work(self) -> None:
        """Each client must have worked so far, and now succeed in each activity once more."""
        since = self.successes.copy()
        for name in {name for name, _ in since} - {name for name, _ in +since}:
            self.history.errors.append(f"no work was done by {name} during the faults")
        deadline = time.monotonic() + 2 * TIMEOUT_S
        while idle := [each for each, count in self.successes.items() if count == since[each]]:
            if self.history.errors:
                return
            if time.monotonic() > deadline:
                self.history.errors.append(f"no work was done by {idle}: {self.excused[-10:]}")
            time.sleep(0.1)

    def _stop(self) -> None:
        self.stopping.set()
        deadline = time.monotonic() + 2 * TIMEOUT_S
        for thread in self.threads:
            while thread.is_alive():  # A watch waits for its number of writes.
                lib.check(time.monotonic() < deadline, f"this does not end: {thread.name}")
                self.users[0].write(self.chance)
                thread.join(0.01)

    def finish(self) -> None:
        """Finish the jobs, and wait until the feed and the mirrors have a last write."""
        self._stop()
        user, history = self.users[0], self.history
        while user.client.work():
            pass
        for path, count in user.client.listing(RESULTS):
            history.results[path.removeprefix(f"{RESULTS}.")] = str(count)
        history.counter = int(user.client.get_many([COUNTER])[0])
        last = dict.fromkeys(REGISTERS, user.transact(REGISTERS, REGISTERS))
        deadline = time.monotonic() + TIMEOUT_S  # Then the judge says what is missing.
        while time.monotonic() < deadline:
            history.feed += user.client.read_feed(len(history.feed))
            self.mirror(self.chance)
            ends: list[State] = [states[-1] for states in history.mirrors.values()]
            if all(last.items() <= end.items() for end in [*ends, state_after({}, history.feed)]):
                return
            time.sleep(0.1)
