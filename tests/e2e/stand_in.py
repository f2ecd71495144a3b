"""stand_in - a node of which every answer is made up: it fails and lies as a test wants, where real ones do so only now and then."""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable

import msgpack  # type: ignore[import]
import zmq

import lib
from operation_names import Op

LIMITS = {
    "frame_bytes_max": 8 << 20,
    "key_bytes_max": 8192,
    "value_bytes_max": 1 << 20,
    "depth_max": 128,
    "batch_items_max": 100,
    "sessions_max": 100000,
    "session_replies_max": 1024,
    "in_flight_max": 10000,
    "session_nodes_max": 10000,
}

# The lower half of the id of a config_get that the client library sends by itself.
MEMBERS_ID = 0xFFFFFFFE
NOT_FOUND, UNKNOWN_GROUP = 2, 67

# What is answered to an operation with a body: [ code, body, extras ? ]; None: nothing; SystemExit: the node dies.
Answer = Callable[[int, object], tuple[object, ...] | None]


class StandIn:
    """A node of which every answer is made up."""

    def __init__(self, answer: Answer, version: str = "stand-in", endpoint: str = "") -> None:
        self._answer = answer
        self._version = version
        self._context = zmq.Context()
        self._socket = self._context.socket(zmq.ROUTER)
        self._socket.setsockopt(zmq.LINGER, 0)
        # The port stays reserved, because a client keeps calling it after the stand-in has died.
        self.endpoint = endpoint or f"tcp://127.0.0.1:{lib.free_ports(1)[0]}"
        self._socket.bind(self.endpoint)
        self.requests: list[list[object]] = []  # as they came, without hello
        self._thread = threading.Thread(target=self._serve, daemon=True)
        self._thread.start()

    def _serve(self) -> None:
        with self._socket, contextlib.suppress(zmq.ContextTerminated):
            while True:
                *route, frame = self._socket.recv_multipart()
                unpacker = msgpack.Unpacker(raw=True, strict_map_key=False)
                unpacker.feed(frame)
                for request in unpacker:
                    if isinstance(request, list) and not self._reply(route, request):
                        return

    def _reply(self, route: list[bytes], request: list[object]) -> bool:
        number, operation, body = request[0], request[1], request[4]
        assert isinstance(operation, int) and isinstance(number, int)
        if operation == Op.CONFIG_GET and number & 0xFFFFFFFF == MEMBERS_ID:
            self._socket.send_multipart([*route, msgpack.packb([number, UNKNOWN_GROUP, 0, None])])
            return True
        if operation in (Op.GET, Op.BATCH_GET) and "%types" in repr(body):  # No key has a type.
            self._socket.send_multipart([*route, msgpack.packb([number, NOT_FOUND, 0, None])])
            return True
        if operation != Op.HELLO:
            self.requests.append(request)
        try:
            answer = (
                (0, [1, 0, 7, 1, 99, LIMITS, [1], self._version])
                if operation == Op.HELLO
                else self._answer(operation, body)
            )
        except SystemExit:
            return False
        if answer:
            self._socket.send_multipart(
                [*route, msgpack.packb([number, answer[0], 5, *answer[1:]], use_bin_type=True)]
            )
        return True

    def close(self) -> None:
        self._context.term()  # This interrupts the thread, which closes the socket.
        self._thread.join()
