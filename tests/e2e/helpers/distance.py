"""Puts a server at a distance from all who connect to it."""

from proxy import Proxy


class Distance(Proxy):
    """The way to one port. `address` leads there."""

    def __init__(self, port, round_trip_s, rate=0):
        super().__init__(dict)
        self.port = self.listen("server", port)
        self.address = f"127.0.0.1:{self.port}"
        self.url = f"http://{self.address}"
        self.shape("client", "server", round_trip_s, rate)

    def source(self, writer):
        return "client"

    def fault(self, kind):
        self.set("client", "server", kind)
