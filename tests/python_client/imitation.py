#!/usr/bin/python3
"""Runs a Python program without what Windows or macOS lacks.

usage: imitation.py win32|darwin PROGRAM [ARGUMENT...]
"""

import asyncio
import concurrent.futures.thread  # noqa: F401  (it must see the real system)
import faulthandler
import os
import runpy
import select
import signal
import socket
import stat
import sys
import time

import zmq  # noqa: F401  (likewise)


def remove(module, names):
    for name in names.split():
        delattr(module, name)


def is_socket(fd):
    return stat.S_ISSOCK(os.fstat(fd).st_mode)


def without_sockets(real):
    def call(fd, *rest):
        if is_socket(fd):
            raise OSError(9, "bad file descriptor")
        return real(fd, *rest)

    return call


def select_without_pipes(readers, *rest, real=select.select):
    if not readers or any(stat.S_ISFIFO(os.fstat(fd).st_mode) for fd in readers):
        raise OSError(10038, "not a socket")
    return real(readers, *rest)


def tcp_pair():
    with socket.create_server(("127.0.0.1", 0)) as server:
        client = socket.create_connection(server.getsockname())
        return server.accept()[0], client


def not_implemented(*_):
    raise NotImplementedError


def imitate_windows():
    remove(os, "uname fork register_at_fork geteuid getuid")
    remove(select, "poll")
    remove(signal, "pthread_sigmask SIGHUP SIGKILL SIGALRM")
    remove(time, "CLOCK_MONOTONIC clock_gettime")
    remove(socket, "AF_UNIX")
    remove(faulthandler, "register unregister")
    os.read, os.write, os.close = map(without_sockets, (os.read, os.write, os.close))
    select.select, socket.socketpair = select_without_pipes, tcp_pair
    time.monotonic = lambda real=time.monotonic: int(real() * 64) / 64
    for name in "add_reader", "remove_reader", "add_signal_handler":
        setattr(asyncio.SelectorEventLoop, name, not_implemented)


if __name__ == "__main__":
    _, sys.platform, *sys.argv = sys.argv
    remove(os, "pipe2 eventfd")
    remove(select, "epoll")
    remove(time, "CLOCK_BOOTTIME")
    remove(socket, "TCP_INFO")
    if sys.platform == "win32":
        imitate_windows()
    runpy.run_path(sys.argv[0], run_name="__main__")
