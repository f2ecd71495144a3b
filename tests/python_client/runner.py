#!/usr/bin/python3
"""runner - carries out the calls of tests/clients with the Python client: a line each, see README.md there.

usage: runner.py sync|asyncio

Each call is written once, for both shells: what a synchronous store answers at once, an asynchronous one is awaited for.
"""

import asyncio
import inspect
import json
import os
import sys
import threading
from datetime import datetime, timezone
from typing import Any, Awaitable, Callable, Dict, List, Optional, Union

sys.path.insert(
    0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../dtkv/client/python")
)

import dongting  # noqa: E402  after the path
from dongting import If, Range, aio, do  # noqa: E402

Json = Dict[str, Any]
NOT_ARGUMENTS = ("id", "do", "client", "timeout_ms", "guard", "action", "partitioned")
OUTPUT = threading.Lock()  # sys.stdout is not safe for threads


async def got(value: Any) -> Any:
    return await value if inspect.isawaitable(value) else value


def data(text: Optional[str]) -> Any:
    return None if text is None else text.encode("latin-1")


def text(value: Union[None, bytes, str]) -> Optional[str]:
    return None if value is None else do.to_path(value).decode("latin-1")


def names(errors: List[Optional[dongting.DongtingError]]) -> List[Optional[str]]:
    return [error.name if error else None for error in errors]


def within(ends: Optional[Json]) -> Any:
    names = {"from": "start", "to": "stop"}
    return None if ends is None else Range(**{names[end]: data(name) for end, name in ends.items()})


def removal(ends: Json) -> Any:
    return within(ends) if ends else Range.all()


def past(call: Json) -> Any:
    at = int(call["at"]) if "at" in call else None
    return datetime.fromtimestamp((at - (1 << 62)) / 1000, timezone.utc) if at and at >> 62 else at


def given(call: Json, *names: str) -> Json:
    return {name: call[name] for name in names if name in call}


def settings(call: Json) -> Json:
    keep = {"keep": call["keep_ms"] / 1000} if "keep_ms" in call else {}
    return keep | given(call, "max_bytes", "max_messages", "until_consumed", "refuse_when_full")


def of_queue(call: Json) -> Json:
    """The arguments of a call about a queue, as the package spells them."""
    found = {name: value for name, value in call.items() if name not in NOT_ARGUMENTS}
    if "time_ms" in found:
        found["start"] = datetime.fromtimestamp(found.pop("time_ms") / 1000, timezone.utc)
    for name in list(found):
        if name.endswith("_ms"):
            found[name[:-3]] = found.pop(name) / 1000
        elif name in ("path", "reason"):
            found[name] = do.to_text(data(found[name]))
    return found


def message(item: Any) -> Json:
    value, key, headers = item if isinstance(item, list) else (item, None, [])
    return {
        "value": data(value),
        "key": data(key),
        "headers": [[*map(data, pair)] for pair in headers],
    }


def batch(call: Json) -> List[dongting.Message]:
    return [dongting.Message(**message(item)) for item in call["messages"]]


def due(call: Json) -> Json:
    if "time_ms" in call:
        return {"at": datetime.fromtimestamp(call["time_ms"] / 1000, timezone.utc)}
    return {"delay": call["delay_ms"] / 1000} if "delay_ms" in call else {}


def shown_message(read: dongting.Message) -> Any:
    if read.key is None and not read.headers:
        return text(read.value)
    return [text(read.value), text(read.key), [[*map(text, pair)] for pair in read.headers]]


def condition(kind: str, path: str, *operands: Any) -> If:
    if kind in ("topic_end", "position"):
        return getattr(If, kind)(data(path), *operands)
    if kind in ("exists", "absent"):
        return If.exists(data(path)) if kind == "exists" else If.absent(data(path))
    if kind == "compare":
        what, relation, given, *ends = operands
        return If.compare(
            data(path),
            what,
            relation,
            data(given) if what == "value" else int(given),
            **({"within": within(ends[0])} if ends else {}),
        )
    return (
        If.value(data(path), data(operands[0]))
        if kind == "value"
        else If.version(data(path), int(operands[0]))
    )


def operation(kind: str, subject: Any, operand: Any = None, extra: Any = None) -> "do.Request[Any]":
    makers: Dict[str, Callable[[], do.Request[Any]]] = {
        "get": lambda: do.get(data(subject)),
        "node": lambda: do.node(data(subject)),
        "put": lambda: do.put(
            data(subject), data(operand), session=int(extra) if extra else None, parents=False
        ),
        "remove": lambda: do.remove(data(subject), missing_ok=bool(operand)),
        "remove_range": lambda: do.remove_range(data(subject), removal(operand)),
        "list": lambda: do.page(data(subject), within=within(operand)),
        "increment": lambda: do.increment(data(subject), int(operand)),
        "publish": lambda: do.publish(data(subject), data(operand)),
        "position_set": lambda: do.position_set(data(subject), operand, extra),
        "topic_get": lambda: do.topic_get(data(subject)),
        "ack": lambda: do.ack(subject),
        "transaction": lambda: transaction(subject),
    }
    return makers[kind]()


def transaction(asked: Json) -> "do.Request[dongting.Outcome]":
    then, otherwise = (
        [operation(*item) for item in asked.get(branch, ())] for branch in ("then", "else")
    )
    return do.transaction([condition(*item) for item in asked["if"]], then, otherwise)


def outcome(asked: Json, done: dongting.Outcome) -> Json:
    def shown(kind: str, subject: Any, result: Any) -> Any:
        if kind == "transaction":
            return outcome(subject, result)
        if kind == "topic_get":
            return str(result.end)
        if kind == "list":
            return [text(node.name) for node in result.nodes]
        return (
            text(result)
            if kind == "get"
            else str(result)
            if kind in ("increment", "remove_range", "publish")
            else None
        )

    branch = asked.get("then" if done.succeeded else "else", ())
    return {
        "succeeded": done.succeeded,
        "results": [shown(item[0], item[1], result) for item, result in zip(branch, done.results)],
    }


class Client:
    """One open store, with its locks and watches."""

    def __init__(self, store: Any) -> None:
        self.store = store
        self.locks: Dict[str, Any] = {}
        self.reader: Any = None
        self.worker: Any = None
        self.last_job: Any = None
        self.last_producer: Any = None
        self.watches: Dict[str, Any] = {}

    def options(self, call: Json) -> Any:
        changes: Json = {"timeout": call["timeout_ms"] / 1000} if "timeout_ms" in call else {}
        if "guard" in call:
            changes["guards"] = [(data(call["guard"][0]), int(call["guard"][1]))]
        return self.store.using(**changes)

    async def get(self, call: Json) -> Json:
        node = await got(self.options(call).node(data(call["path"])))
        return {
            "value": text(node.value),
            "version": str(node.version),
            "session": str(node.session),
        }

    async def get_at(self, call: Json) -> Json:
        return {"value": text(await got(self.options(call).get(data(call["path"]), at=past(call))))}

    async def log(self, call: Json) -> Json:
        entries = await got(self.options(call).log(data(call["path"]), past(call)))
        return {"changes": [[each.path, text(each.before), text(each.after)] for each in entries]}

    async def describe(self, call: Json) -> Json:
        listing = self.options(call).list(
            data(call["path"]), recursive=call.get("recursive", False), meta=True
        )
        nodes = [node async for node in listing] if hasattr(listing, "__aiter__") else list(listing)
        skipped = len(call["path"]) + 1
        return {"items": [[n.path[skipped:], n.is_topic, n.child_version] for n in nodes]}

    async def put(self, call: Json) -> Json:
        session = int(call["session"]) if "session" in call else None
        return {
            "index": str(
                await got(
                    self.options(call).put(
                        data(call["path"]), data(call["value"]), session=session, parents=False
                    )
                )
            )
        }

    async def put_temp(self, call: Json) -> None:
        how = {"ttl": call["ttl_ms"] / 1000} if call.get("ttl_ms") else {"owned": True}
        await got(
            self.options(call).put(data(call["path"]), data(call["value"]), parents=False, **how)
        )

    async def mkdir(self, call: Json) -> None:
        await got(self.options(call).mkdir(data(call["path"]), exist_ok=False, parents=False))

    async def remove(self, call: Json) -> None:
        if not await got(
            self.options(call).remove(
                data(call["path"]),
                recursive=call.get("recursive", False),
                missing_ok=call.get("absent_ok", False),
            )
        ):
            raise dongting.NotFound()

    async def remove_range(self, call: Json) -> Json:
        return {
            "count": await got(
                self.options(call).remove_range(
                    data(call["path"]),
                    removal(call["range"]),
                    missing_ok=call.get("absent_ok", False),
                )
            )
        }

    async def count(self, call: Json) -> Json:
        return {
            "count": await got(
                self.options(call).count(
                    data(call["path"]), within=within(call["range"]), at=past(call)
                )
            )
        }

    async def forget(self, call: Json) -> None:
        await got(self.options(call).forget(int(call["index"])))

    async def open_session(self, call: Json) -> Json:
        return {
            "session": str(
                await got(
                    self.options(call).open_session(int(call["number"]), call["ttl_ms"] / 1000)
                )
            )
        }

    async def keep_session(self, call: Json) -> None:
        await got(self.options(call).keep_session(int(call["session"])))

    async def close_session(self, call: Json) -> None:
        await got(self.options(call).close_session(int(call["session"])))

    async def session_info(self, call: Json) -> Json:
        paths: List[Optional[str]] = []
        after = None
        while True:
            info = await got(self.options(call).session_info(int(call["session"]), after=after))
            paths += map(text, info.paths)
            after = info.after
            if after is None:
                return {"ttl_ms": info.ttl_ms, "paths": paths}

    async def move(self, call: Json) -> None:
        await got(self.options(call).move(data(call["path"]), data(call["to"]), parents=False))

    async def list(self, call: Json) -> Json:
        listing = self.options(call).list(
            data(call["path"]),
            recursive=call.get("recursive", False),
            within=within(call.get("range")),
            reverse=call.get("reverse", False),
            at=past(call),
        )
        nodes = [node async for node in listing] if hasattr(listing, "__aiter__") else list(listing)
        return {
            "names": [str(text(node.path))[len(call["path"]) + 1 :] for node in nodes],
            "values": [text(node.value) for node in nodes],
        }

    async def increment(self, call: Json) -> Json:
        return {
            "number": str(
                await got(
                    self.options(call).increment(data(call["path"]), int(call["by"]), parents=False)
                )
            )
        }

    async def compare_and_set(self, call: Json) -> None:
        wanted = (
            {"version": int(call["version"])}
            if "version" in call
            else {"expected": data(call["expected"])}
        )
        if not await got(
            self.options(call).compare_and_set(
                data(call["path"]), data(call["value"]), parents=False, **wanted
            )
        ):
            raise dongting.CasMismatch()

    async def batch_get(self, call: Json) -> Json:
        return {
            "values": [
                text(value)
                for value in await got(self.options(call).get_many(map(data, call["paths"])))
            ]
        }

    async def batch_put(self, call: Json) -> Json:
        pairs = {data(path): data(value) for path, value in call["pairs"]}
        return {
            "errors": names(
                await got(
                    self.options(call).put_many(
                        pairs, atomic=call.get("atomic", False), parents=False
                    )
                )
            )
        }

    async def batch_remove(self, call: Json) -> Json:
        paths = map(data, call["paths"])
        return {
            "errors": names(
                await got(
                    self.options(call).remove_many(
                        paths,
                        atomic=call.get("atomic", False),
                        missing_ok=call.get("absent_ok", False),
                    )
                )
            )
        }

    async def transaction(self, call: Json) -> Json:
        for item in call["then"] + call.get("else", []):
            if item == ["ack"]:
                item.append(self.last_job)
        return outcome(call, await got(self.options(call).run(transaction(call))))

    async def lock(self, call: Json) -> Json:
        path = call["path"]
        if path not in self.locks:
            self.locks[path] = self.store.lock(data(path), lease=call.get("lease_ms", 10000) / 1000)
        if not await got(self.locks[path].acquire(call["wait_ms"] / 1000)):
            raise dongting.LockByOther()
        return {"token": str(self.locks[path].token)}

    async def held(self, call: Json) -> Json:
        return {"held": call["path"] in self.locks and self.locks[call["path"]].held}

    async def lost(self, call: Json) -> Json:
        return {"why": await got(self.locks[call["path"]].wait_lost())}

    async def unlock(self, call: Json) -> None:
        await got(self.locks[call["path"]].release())

    async def watch(self, call: Json) -> None:
        watch = (self.store.watch_writes if call.get("by_write") else self.store.watch)(
            data(call["path"]),
            initial=call.get("initial", False),
            after=call.get("cursor", call.get("after")),
            depth=1 if call.get("children") else 2,
            previous=call.get("previous", False),
            within=within(call.get("range")),
        )
        self.watches[call["name"]] = watch
        await got(watch.__aenter__() if hasattr(watch, "__aenter__") else watch.__enter__())

    async def changes(self, call: Json) -> Json:
        def shown(change: Any) -> List[Any]:
            if isinstance(change, dongting.Write):
                return ["gap"] if change.reset else list(map(shown, change.changes))
            if change.kind in ("missed", "complete"):
                return ["gap" if change.kind == "missed" else "complete"]
            return [change.kind, text(change.path)] + [text(change.value)] * (change.kind == "put")

        found = []
        while len(found) < call["count"]:
            change = await got(self.watches[call["name"]].next())
            if change is None:
                raise dongting.Closed()
            found.append(shown(change))
        return {"changes": found}

    async def cursor(self, call: Json) -> Json:
        return {"cursor": self.watches[call["name"]].cursor}

    async def topic_add(self, call: Json) -> None:
        await got(self.options(call).topic_add(data(call["path"]), parents=False, **settings(call)))

    async def topic_set(self, call: Json) -> None:
        await got(self.options(call).topic_set(data(call["path"]), **settings(call)))

    async def topic_get(self, call: Json) -> Json:
        topic = await got(self.options(call).topic_get(data(call["path"])))
        consumers = [[name, each.position] for name, each in topic.consumers.items()]
        return {**topic._asdict(), "keep_ms": topic.keep * 1000, "consumers": consumers}

    async def topic_list(self, call: Json) -> Json:
        topics = await got(self.options(call).topic_list(data(call["path"])))
        return {"paths": [text(topic.path) for topic in topics]}

    async def topic_trim(self, call: Json) -> Json:
        arguments = given(call, "offset", "topic_id")
        return {"count": await got(self.options(call).topic_trim(data(call["path"]), **arguments))}

    async def topic_remove(self, call: Json) -> None:
        await got(self.options(call).topic_remove(data(call["path"]), **given(call, "topic_id")))

    async def position_set(self, call: Json) -> None:
        arguments = given(call, "consumer", "offset", "topic_id")
        await got(self.options(call).position_set(data(call["path"]), **arguments))

    async def position_remove(self, call: Json) -> None:
        arguments = given(call, "consumer", "topic_id")
        await got(self.options(call).position_remove(data(call["path"]), **arguments))

    async def publish(self, call: Json) -> Json:
        store, path, items = self.options(call), data(call["path"]), call["messages"]
        if len(items) == 1:
            return {"offset": await got(store.publish(path, **message(items[0])))}
        return {"offset": await got(store.publish_many(path, batch(call)))}

    async def publisher(self, call: Json) -> Json:
        publisher, failure = self.options(call).publisher(data(call["path"])), None
        try:
            for item in call["messages"]:
                await got(publisher.publish(**message(item)))
            await got(publisher.close())
        except dongting.DongtingError as error:
            failure = error.name
        return {
            "published": publisher.published,
            "uncertain": publisher.uncertain,
            "error": failure,
        }

    async def read(self, call: Json) -> Json:
        if "path" in call:
            arguments = given(call, "start", "consumer", "follow", "topic_id")
            if "time_ms" in call:
                arguments["start"] = datetime.fromtimestamp(call["time_ms"] / 1000, timezone.utc)
            self.reader = self.options(call).read(data(call["path"]), **arguments)
        if call.get("skip"):
            self.reader.skip()
        gives: Json = {"messages": [], "missed": 0}
        try:
            while len(gives["messages"]) != call.get("count") and (
                read := await got(self.reader.next())
            ):
                gives["messages"].append(shown_message(read))
                gives.update(offset=read.offset, time_ms=read.time_ms)
        except dongting.Trimmed as error:
            gives["missed"] = error.missed
        return {**gives, "position": self.reader.position}

    async def _administer(self, call: Json) -> Any:
        return await got(getattr(self.options(call), call["do"])(**of_queue(call)))

    async def queue_add(self, call: Json) -> None:
        await self._administer(call)

    queue_set = queue_seek = queue_remove = queue_add

    async def queue_get(self, call: Json) -> Json:
        found = await self._administer(call)
        queue: Json = found._asdict()
        queue |= {name: getattr(found, name) for name in dongting.Queue.__annotations__}
        times = "lease", "backoff", "max_backoff", "rate_period", "rate_per_key_period"
        queue["has_age"] = queue["oldest_age"] != 0
        return queue | {f"{name}_ms": queue[name] * 1000 for name in times}

    async def job_list(self, call: Json) -> Json:
        jobs = await self._administer(call)
        return {"jobs": [[*job[:3], job.cause, text(job.reason)] for job in jobs]}

    async def job_read(self, call: Json) -> Json:
        return {"message": shown_message(await self._administer(call))}

    async def job_cancel(self, call: Json) -> Json:
        return {"count": int(await self._administer(call))}

    async def redrive(self, call: Json) -> Json:
        return {"count": await self._administer({"offset": "all", **call})}

    discard = redrive

    async def job(self, call: Json) -> Json:
        if "path" in call:
            await self.stop_work(call)
            owner, arguments = self.options(call), of_queue(call)
            if call.get("partitioned"):
                owner = await got(owner.partitioned(arguments.pop("path")))
            self.worker = owner.work(**arguments)
        job = self.last_job = await got(self.worker.next())
        if not job:
            return {"ended": True}
        return {
            "message": shown_message(job.message),
            "topic": text(job.topic),
            "offset": job.offset,
            "attempt": job.attempt,
        }

    async def settle(self, call: Json) -> None:
        if "guard" in call:
            await got(self.options(call).ack(self.last_job))
        else:
            await got(getattr(self.last_job, call["action"])(**of_queue(call)))

    async def stop_work(self, _: Json) -> None:
        if self.worker:
            await got(self.worker.close())

    async def _at_path(self, call: Json, *arguments: Any, **named: Any) -> Any:
        method = getattr(self.options(call), call["do"])
        return await got(method(data(call["path"]), *arguments, **named))

    async def timer_set(self, call: Json) -> Json:
        options = due(call) | given(call, "keep_existing", "cron", "zone")
        name, created = await self._at_path(call, data(call.get("name")), batch(call), **options)
        return {"name": text(name), "created": created}

    async def timer_move(self, call: Json) -> None:
        await self._at_path(call, data(call["name"]), **due(call))

    async def timer_cancel(self, call: Json) -> Json:
        return {"existed": await self._at_path(call, data(call["name"]))}

    async def timer_get(self, call: Json) -> Json:
        timer = await self._at_path(call, data(call["name"]))
        schedule = timer.cron and [timer.cron, timer.zone, timer.next_ms % 86400000]
        return {"messages": [*map(shown_message, timer.messages)], "schedule": schedule}

    async def timer_list(self, call: Json) -> Json:
        timers = await self._at_path(call)
        return {"timers": [[text(each.name), each.message_count] for each in timers]}

    async def topic_source(self, call: Json) -> Json:
        return {"offset": await self._at_path(call, data(call["source"]))}

    def _progress(self) -> Json:
        producer = self.last_producer
        return {
            "sequence": producer.sequence,
            "replay_until": producer.replay_until,
            "checkpoint": text(producer.checkpoint),
        }

    async def producer(self, call: Json) -> Json:
        if call.get("partitioned"):
            topic = await got(self.options(call).partitioned(data(call["path"])))
            self.last_producer = await got(topic.producer(data(call["name"])))
        else:
            self.last_producer = await self._at_path(call, data(call["name"]))
        return self._progress()

    async def produce(self, call: Json) -> Json:
        await got(self.last_producer.publish(batch(call), data(call.get("checkpoint"))))
        return self._progress()

    async def producer_list(self, call: Json) -> Json:
        found = await self._at_path(call)
        return {
            "producers": [[text(one.name), one.sequence, text(one.checkpoint)] for one in found]
        }

    async def producer_remove(self, call: Json) -> None:
        if call.get("partitioned"):
            topic = await got(self.options(call).partitioned(data(call["path"])))
            await got(topic.producer_remove(data(call["name"])))
        else:
            await self._at_path(call, data(call["name"]))

    async def partitioned_add(self, call: Json) -> None:
        await self._at_path(call, call["count"], **settings(call))

    async def partitioned(self, call: Json) -> Json:
        topic = await self._at_path(call)
        paths = [text(topic.path_for(data(key))) for key in call["keys"]]
        return {"count": len(topic.paths), "paths": paths}

    async def partitioned_publish(self, call: Json) -> Json:
        topic = await got(self.options(call).partitioned(data(call["path"])))
        try:
            results = await got(topic.publish_many(batch(call)))
        except dongting.PartlyPublished as error:
            results = error.results
        return {"errors": [getattr(result, "name", None) for result in results]}

    async def unwatch(self, call: Json) -> None:
        self.watches.pop(call["name"]).close()


class Runner:
    def __init__(self, connect: Callable[..., Any]) -> None:
        self.connect = connect
        self.clients: Dict[str, Client] = {}

    async def _carry_out(self, call: Json) -> Optional[Json]:
        name = call.get("client", "")
        if call["do"] == "open":
            self.clients[name] = Client(
                await got(
                    self.connect(
                        call["endpoints"],
                        key=call.get("key_file"),
                        timeout=call["timeout_ms"] / 1000,
                        connect_timeout=30,
                        session_ttl=call["session_ttl_ms"] / 1000,
                    )
                )
            )
            return None
        if name not in self.clients:
            raise dongting.Closed()
        if call["do"] == "close":
            await got(self.clients.pop(name).store.close())
            return None
        work: Callable[[Json], Awaitable[Optional[Json]]] = getattr(self.clients[name], call["do"])
        return await work(call)

    async def answer(self, line: str) -> None:
        call = json.loads(line)
        try:
            answer: Json = {"gives": await self._carry_out(call) or {}}
        except dongting.DongtingError as error:
            # A program catches a class. While a group's hosts are down, a Timeout has the code UNKNOWN_GROUP.
            name = "TIMEOUT" if isinstance(error, dongting.Timeout) else error.name
            answer = {"fails": name, "says": str(error)}
        except (TypeError, ValueError) as error:
            answer = {"fails": "INVALID", "says": str(error)}
        with OUTPUT:
            sys.stdout.write(json.dumps({"id": call["id"], **answer}) + "\n")
            sys.stdout.flush()


def run_threads() -> None:
    """A thread for each call: its coroutine never waits."""
    runner = Runner(dongting.connect)

    def work(line: str) -> None:
        try:
            runner.answer(line).send(None)
        except StopIteration:
            pass

    threads = []
    for line in sys.stdin:
        threads.append(threading.Thread(target=work, args=(line,), daemon=True))
        threads[-1].start()
    OUTPUT.acquire()  # Python aborts at exit if a daemon thread is still inside a write


async def run_tasks() -> None:
    runner = Runner(aio.connect)
    reader = asyncio.StreamReader(limit=1 << 26)
    await asyncio.get_running_loop().connect_read_pipe(
        lambda: asyncio.StreamReaderProtocol(reader), sys.stdin
    )
    tasks = set()
    while True:
        line = await reader.readline()
        if not line:
            return
        task = asyncio.create_task(runner.answer(line.decode()))
        tasks.add(task)
        task.add_done_callback(tasks.discard)


if __name__ == "__main__":
    if sys.argv[1:] == ["sync"]:
        run_threads()
    elif sys.argv[1:] == ["asyncio"]:
        asyncio.run(run_tasks())
    else:
        sys.exit(__doc__)
