"""HTTP requests, made from the OpenAPI description in the way of port.py."""

from __future__ import annotations

import base64
import json
import re
import socket
import urllib.parse
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import lib
import yaml
from openapi import Description, encode

from greedy.scene import COUNT, HOUR_MS, JOBS, MIB, SIZE, Scene

_SOURCE = Path(lib.ROOT, "dtkv/server/console/page/openapi.yaml").read_bytes()
DESCRIPTION = Description(yaml.load(_SOURCE, yaml.CSafeLoader))

FORBIDDEN = re.compile(
    "(listRoot|watchRoot|listAll.*|listSessions|getSession|getFigures|transferLeader"
    "|changeMembers|listSlowRequests|getUsage)( .*)?"
)

# The thing of the scene that a route, with its action, works on. The first match counts.
SUBJECTS = {
    "createDirectory|commitTransaction increment": "absent",
    "(changeKey|commitTransaction) (renew|set_ttl)": "temporary",
    "applyDocument.*": "empty",
    "listDirectory|getDocument.*|watch|deleteKey|listQuotas|listTopics|.* list": "directory",
    "getLog|revert.*": "versioned",
    "useLock (acquire|withdraw)": "free_lock",
    "useLock.*|listLocks": "lock",
    "putTopic|.*Partitions|publishByKey": "new_topic",
    ".*Source": "feed",
    ".*Timers?|.* timer_.*": "timer",
    ".*Producer.*": "producer",
    ".*Topic|readMessages|.*publish.*": "topic",
    ".*[Pp]osition": "position",
    "manageQueue.*": "dead",
    ".*Queue|work take": "queue",
    "listJobs|work .*|.* ack": "jobs",
    ".*": "key",
}

# The optional fields of a body that go with an action, or else with a route.
FIELDS = {
    "changeKey (move|copy)": "to",
    "changeKey set_ttl": "ttl_ms",
    "changeKey set_secret": "secret",
    "useLock acquire": "lease_ms value",
    "useLock withdraw": "session",
    "useLock .*": "session token",
    "revert .*": "index",
    "useProducer publish": "epoch sequence messages",
    "manageQueue seek": "from",
    "manageQueue cancel": "offset",
    "manageQueue .*": "all",
    "work take": "count lease_ms",
    "work (ack|release)": "token offset count",
    "work (fail|reject)": "token offset count reason",
    "work .*": "token",
    "publishLater|setTimer": "delay_ms messages",
    "putQueue": "lease_ms max_open",
    "changeMembers .*": "peer service",
    "commitTransaction renew": "then ttl_ms",
    "commitTransaction put": "then value",
    "commitTransaction ack": "then token offset count",
    "commitTransaction position": "then offset",
    "commitTransaction publish": "then messages",
    "commitTransaction (publish_later|timer_set)": "then messages delay_ms",
    "commitTransaction .*": "then",
    ".*": "",
}

CONSTANTS = {
    **dict.fromkeys(("ttl_ms", "lease_ms", "delay_ms"), HOUR_MS),
    **dict.fromkeys(("offset", "sequence"), 0),
    "before": 1,
    "node": 2,
    "all": True,
    "secret": True,
    "from": "first",
    "max_open": 100000,
    "reason": "r" * 256,
}

# A file in each format: its start, one key, the separator, and its end.
FILES = {
    **dict.fromkeys(("json", "jsonc"), ("{", '"{}":"{}"', ",", "}")),
    "yaml": ("", "{}: {}", "\n", "\n"),
    "toml": ("", '{}="{}"', "\n", "\n"),
    **dict.fromkeys(
        ("env", "properties", "ini", "plain-ini", "php", "mysql", "systemd"),
        ("", "{}={}", "\n", "\n"),
    ),
    "consul": ("[", '{{"key":"{}","value":"{}"}}', ",", "]"),
    "etcd": ('{"kvs":[', '{{"key":"{}","value":"{}"}}', ",", "]}"),
}
BODY_BYTES, FILE_BYTES, DOCUMENT_KEYS = 4 * MIB, 2 * MIB, 100000  # From LIMITS.md.


def _first(table: dict[str, str], title: str) -> str:
    return next(value for pattern, value in table.items() if re.fullmatch(pattern, title))


def _content(route: Any) -> dict[str, Any]:
    return DESCRIPTION.resolve(route.get("requestBody", {})).get("content", {})


def titles() -> Iterator[str]:
    """The name of each route, with each action or file format that it has."""
    for name, route in sorted(DESCRIPTION.operations.items()):
        schema = _content(route).get("application/json", {}).get("schema", {})
        fields = DESCRIPTION.resolve(schema).get("properties", {})
        if "then" in fields:
            fields = DESCRIPTION.resolve(fields["then"]["items"])["properties"]
        choice = fields.get("do")
        if name == "applyDocument" or "format" in fields:
            choice = {"$ref": "#/components/schemas/Format"}
        if name == "changeMembers":  # The others need a second member.
            choice = {"enum": ["add", "observe"]}
        actions = DESCRIPTION.resolve(choice)["enum"] if choice else [""]
        yield from (f"{name} {action}".strip() for action in actions)


class Call:
    """One request in the scene's shape."""

    def __init__(self, title: str, scene: Scene) -> None:
        self.title, self.scene = title, scene
        self.name, _, self.action = title.partition(" ")
        route = DESCRIPTION.operations[self.name]
        self.path = getattr(scene, _first(SUBJECTS, title))
        self._prepare()
        self.method, self.url = route["method"], self._url(route)
        self.type, self.body = "application/octet-stream", b""
        if self.name == "applyDocument":
            self.body = self._file().encode()
        elif self.type in _content(route):
            self.body = scene.value
        elif content := _content(route):
            self.type = "application/json"
            made = self._make("", content[self.type]["schema"])
            self.body = json.dumps(made, separators=(",", ":")).encode()

    def _prepare(self) -> None:
        port, scene, post = self.scene.port, self.scene, self.scene.port.post
        self.session = scene.session if self.action in ("renew", "release") else 1
        if self.name in ("renewSession", "closeSession") or self.action == "withdraw":
            self.session = port.wait(post("session_open", [60000])).body[0]
        if self.name in ("getLog", "revert"):
            count = JOBS if scene.shape == COUNT else 1
            pairs = [[f"{self.path}.{i}", scene.value] for i in range(count)]
            scene.index = port.wait(post("batch_put", [pairs])).index
        if self.name in ("getPartitions", "publishByKey"):
            port.wait(post("topic_set", [f"{self.path}.0", 0, [], 1]))
            port.wait(post("partitions_set", [self.path, 1]))
        if self.name in ("getPartitions", "publishByKey", "createPartitions"):
            count = 256 if self.name == "createPartitions" else 1
            scene.undo += [("topic_remove", [f"{self.path}.{i}"]) for i in range(count)]
        if self.name == "deleteSource":
            port.wait(post("topic_source", [self.path, scene.empty]))

    def _url(self, route: Any) -> str:
        topic, name = self.path, self.scene.name
        if re.match("/v1/(positions|queues|jobs)", route["url"]):
            topic, _, name = topic.rpartition(".")
        path = topic.replace(".", "/")
        query = {}
        for word, parameter in route["parameters"].items():
            if parameter["in"] == "query":
                if "maximum" in parameter["schema"] and word != "wait_ms":
                    query[word] = parameter["schema"]["maximum"]
                elif parameter.get("required"):
                    query[word] = 256 if word == "count" else CONSTANTS[word]
                elif word in ("recursive", "initial", "previous", "values"):
                    query[word] = True
                elif word == "format" and self.action:
                    query[word] = self.action
        url = route["url"].format(path=path, topic=path, name=name, session=self.session)
        return url + "?" * bool(query) + "&".join(f"{k}={encode(v)}" for k, v in query.items())

    def _file(self) -> str:
        start, line, separator, end = FILES[self.action]
        value = "vvvv" * (MIB // 4 - 64 if self.scene.shape == SIZE else 1)
        encodes = self.action == "etcd"

        def item(i: int) -> str:
            key = f"K{i:05}"
            return line.format(base64.b64encode(key.encode()).decode() if encodes else key, value)

        paths = 8 * MIB // (len(self.path) + 16)
        most = min(DOCUMENT_KEYS // 5, paths, (FILE_BYTES - 64) // (len(item(0)) + 1))
        return start + separator.join(map(item, range(most))) + end

    def _make(self, word: str, schema: Any) -> Any:
        scene, kind = self.scene, schema.get("$ref", "").rpartition("/")[2]
        schema = DESCRIPTION.resolve(schema)
        if kind.startswith("Bytes"):
            spare = 64 * (self.name == "useLock" and scene.shape == SIZE)
            return {"text": scene.value[spare:].decode()}
        if "items" in schema:
            item = self._make(word, schema["items"])
            is_single = word == "then" and self.action not in ("put", "get", "increment", "renew")
            space = MIB + 1000 if "delay_ms" in _first(FIELDS, self.title) else BODY_BYTES - 20000
            most = scene.limits["batch_items_max"] - (self.name == "commitTransaction")
            if self.action == "get" and scene.shape == SIZE:
                most = 3  # The reply has at most 4 MiB.
            return [item] * (1 if is_single else max(1, min(most, space // len(json.dumps(item)))))
        if "properties" in schema:
            wanted = [*schema.get("required", []), *_first(FIELDS, self.title).split()]
            fields = schema["properties"].items()
            return {name: self._make(name, part) for name, part in fields if name in wanted}
        is_timer = self.action.startswith("timer_")
        derived = {
            "do": lambda: self.action,
            "format": lambda: self.action,
            "text": self._file,
            "path": lambda: (self.path + f".{scene.name}" * is_timer).replace(".", "/"),
            "to": lambda: scene.absent.replace(".", "/"),
            "source": lambda: scene.empty.replace(".", "/"),
            "session": lambda: self.session,
            "token": lambda: scene.grant if self.name == "useLock" else scene.token,
            "peer": lambda: scene.port.endpoint,
            "service": lambda: scene.port.endpoint,
            "epoch": lambda: scene.epoch,
            "count": lambda: scene.messages,
            "index": lambda: scene.index - (self.action == "revert"),
        }
        lib.check(word in derived or word in CONSTANTS, f"{self.title} has an unknown field {word}")
        value = derived[word]() if word in derived else CONSTANTS[word]
        return str(value) if kind == "Id" else value


class Web:
    """The HTTP port, for one principal."""

    def __init__(self, url: str, token: str) -> None:
        parts = urllib.parse.urlsplit(url)
        self.address, self.token = (parts.hostname, parts.port), token

    def head(self, method: str, url: str, length: int = 0, kind: str = "application/json") -> bytes:
        return (
            f"{method} {url} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {self.token}\r\n"
            f"Content-Type: {kind}\r\nContent-Length: {length}\r\n\r\n"
        ).encode()

    def encode(self, call: Call) -> bytes:
        return self.head(call.method, call.url, len(call.body), call.type) + call.body

    def connect(self, is_slow: bool = False) -> socket.socket:
        peer = socket.socket()
        if is_slow:
            peer.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        peer.settimeout(2 * lib.WAIT_S)
        peer.connect(self.address)
        return peer
