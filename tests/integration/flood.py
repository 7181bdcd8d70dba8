"""Connections to a node that want nothing of it."""

import os
import random
import socket
import subprocess
import threading

import children
import cluster

HELLO = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
GARBAGE_BYTES_MAX = 1 << 14
PAUSE_S = 0.01


def hold_connections(address, count):
    """A process that holds them until it ends, and prints a line when all are open. Half of them begin to talk, the
    others are silent."""
    return children.start([os.path.join(cluster.BIN, "flood_grpc"), "connect", address, str(count)],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE)


def end_process(process):
    if process.poll() is None:
        process.kill()
    process.communicate()


class Garbage:
    """One connection after the other on which nonsense is said, half of them after a proper greeting."""

    def __init__(self, host, port, seed):
        self._to = (host, port)
        self._random = random.Random(seed)
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._talk, daemon=True)
        self._thread.start()

    def _talk(self):
        while not self._ended.wait(PAUSE_S):
            garbage = self._random.randbytes(self._random.randint(1, GARBAGE_BYTES_MAX))
            try:
                with socket.create_connection(self._to, timeout=1) as connection:
                    connection.sendall(self._random.choice((HELLO, b"")) + garbage)
                    connection.recv(1)
            except OSError:
                pass  # it may be refused, cut short or not heard

    def stop(self):
        self._ended.set()
        self._thread.join()
