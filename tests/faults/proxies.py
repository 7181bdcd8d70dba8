"""A network for nodes that share one: where the system gives them none of their own, each is reached through TCP proxies,
which know who speaks to whom. They cannot lose packets, only keep what is said: it arrives when a cut has ended, and
what would have been lost arrives as late as TCP would repeat it. Only an attempt to connect that is given up before it
reaches the node never arrives."""

import asyncio
import collections
import contextlib
import dataclasses
import functools
import glob
import os
import random
import re
import select
import subprocess
import threading

import cluster

BESIDE = "QUORATE_TEST_BESIDE"  # in the environment of nodes, and of the clients beside them
CHUNK = 1 << 16
CHUNKS_MAX = 16  # on their way in one direction of a connection
REPEATED_S = 0.2  # Linux waits so long at least
DELAY_S = (0.03, 0.07)


def place_of(process):
    """A node's name; empty: it runs beside none, or has ended."""
    with contextlib.suppress(OSError), open(f"{process}/environ", "rb") as environment:
        for word in environment.read().split(b"\0"):
            name, _, value = word.partition(b"=")
            if name == BESIDE.encode():
                return value.decode()
    return ""


def find_speakers():
    """(port, port that it is connected to) → beside which node the process runs, for all connections there are."""
    # Reading /proc/net/tcp is too slow: it lists closed sockets too, and other tests leave thousands. So is ss -p,
    # which looks at every file of every process: on a busy machine, nodes would give up connecting meanwhile.
    listed = subprocess.check_output(["ss", "-Htne", "state", "established", "dst", "127.0.0.1"], text=True,
                                     timeout=cluster.PATIENCE_S)
    places = {}
    for process in glob.glob("/proc/[0-9]*"):
        if place := place_of(process):
            for path in glob.glob(f"{process}/fd/*"):
                with contextlib.suppress(OSError):  # it has been closed
                    places[os.readlink(path)] = place
    return {(int(own), int(other)): places.get(f"socket:[{inode}]", "")
            for own, other, inode in re.findall(r":(\d+) +\S+:(\d+) .*?ino:(\d+)", listed)}


def has_hung_up(writer):
    """Even if what it said before is still unread."""
    if writer.is_closing():
        return True
    poll = select.poll()
    poll.register(writer.get_extra_info("socket"), select.POLLRDHUP)
    return bool(poll.poll(0))


def wake_all(event):
    """Those that wait now; later ones wait for the next time."""
    event.set()
    event.clear()


@dataclasses.dataclass
class Connection:
    listener: str
    ports: tuple  # as find_speakers has them
    arrived: float  # by the loop's clock
    speaker: str = None  # until a fault makes it matter

    def forth(self):
        return self.speaker, self.listener

    def back(self):
        return self.listener, self.speaker


class Network:
    """All proxies of a cluster, on a thread of their own. What is done to it may come from any."""

    def __init__(self):
        self.faults = collections.Counter()  # (what, speaker, listener) → how many nemeses do that now
        self.broken = 0  # their sum
        self.changing = threading.Lock()  # both; the proxies only look
        self.mended = asyncio.Event()  # wakes all that a cut holds back
        self.held_back = collections.Counter()  # listener → chunks
        self.speakers, self.looked_at = {}, 0  # what the last look found, and when it began
        self.looking = None  # the task of the look that is under way
        self.looked = asyncio.Event()  # wakes all that wait for it
        self.failure = None  # of a look
        self.tasks = set()  # the loop holds them weakly
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.run, daemon=True).start()

    def run(self) -> None:
        # This one thread carries all traffic. With a fair share of a busy machine, it is a fault that is never mended.
        with contextlib.suppress(PermissionError):
            os.setpriority(os.PRIO_PROCESS, threading.get_native_id(), -15)
        self.loop.run_forever()

    def open_proxy(self, listener, port):
        """The port that leads to this one of the node `listener`."""
        connected = functools.partial(self.connected, listener, port)
        server = asyncio.run_coroutine_threadsafe(asyncio.start_server(connected, "127.0.0.1", 0), self.loop).result()
        return server.sockets[0].getsockname()[1]

    async def look(self):
        begun = self.loop.time()
        try:
            self.speakers = await asyncio.to_thread(find_speakers)
        except (OSError, subprocess.SubprocessError) as error:
            self.speakers, self.failure = {}, error
        self.looked_at, self.looking = begun, None
        wake_all(self.looked)

    async def identify(self, connection):
        """Only while something is broken: on a busy machine a look can take longer than nodes wait for a connection.

        One look serves all that wait, and they go on in the same turn of the loop. A lock would let one through in
        each turn. With slow turns its queue grows until all give up in it, and their new attempts keep it that long."""
        while connection.speaker is None and self.broken:
            if self.looked_at > connection.arrived:
                connection.speaker = self.speakers.get(connection.ports, "")
            else:
                self.looking = self.looking or asyncio.create_task(self.look())
                await self.looked.wait()

    async def connected(self, listener, port, reader, writer):
        self.tasks.add(asyncio.current_task())
        asyncio.current_task().add_done_callback(self.tasks.discard)
        ports = writer.get_extra_info("peername")[1], writer.get_extra_info("sockname")[1]
        connection = Connection(listener, ports, self.loop.time())
        with contextlib.closing(writer):
            await self.until_heard(connection, connection.forth)
            if has_hung_up(writer):
                return  # a cut leaves hundreds of these, and passing them on would make the next ones give up too
            try:
                back_reader, back_writer = await asyncio.open_connection("127.0.0.1", port)
            except OSError:
                return  # the node is down
            with contextlib.closing(back_writer):
                await asyncio.gather(self.carry(reader, back_writer, connection, connection.forth),
                                     self.carry(back_reader, writer, connection, connection.back))

    async def until_heard(self, connection, way):
        while True:
            await self.identify(connection)
            if not self.faults["cut", *way()]:
                return
            await self.mended.wait()

    def time_needed(self, speaker, listener):
        seconds = 0
        if self.faults["slow", speaker, listener]:
            self.held_back[listener] += 1
            seconds += random.uniform(*DELAY_S)
        if self.faults["lossy", speaker, listener] and random.random() < 0.2:
            seconds += REPEATED_S
        return seconds

    async def carry(self, reader, writer, connection, way):
        """In the order in which it was said; the end as well."""
        on_its_way = asyncio.Queue(CHUNKS_MAX)
        undelivered = 0  # in the queue, or taken from it and held back

        async def deliver(data):
            if not writer.is_closing():  # whoever reads no more does not stop the speaker here
                with contextlib.suppress(OSError):
                    writer.write(data)
                    await writer.drain()

        async def read():
            nonlocal undelivered
            data = None
            while data != b"":
                try:
                    data = await reader.read(CHUNK)
                except OSError:
                    data = b""
                if data and not self.broken and not undelivered:
                    await deliver(data)  # the queue would take two more turns of the loop
                    continue
                undelivered += 1
                await self.identify(connection)
                await on_its_way.put((self.loop.time() + self.time_needed(*way()), data))

        async def write():
            nonlocal undelivered
            while True:
                due, data = await on_its_way.get()
                await asyncio.sleep(due - self.loop.time())
                await self.until_heard(connection, way)
                if data == b"":
                    break
                await deliver(data)
                undelivered -= 1
            with contextlib.suppress(OSError):  # it may have gone meanwhile
                writer.write_eof()
        await asyncio.gather(read(), write())


class ProxiedNode(cluster.Node):

    def __init__(self, folder, name, network):
        super().__init__(folder, name)
        self.network = network
        self.front, self.peer_front = (network.open_proxy(name, port) for port in (self.port, self.peer_port))

    @property
    def address(self):
        return f"{self.host}:{self.front}"

    @property
    def peer_address(self):
        return f"{self.host}:{self.peer_front}"

    def inside(self, *command):
        """The command as it runs beside the node."""
        return ["env", f"{BESIDE}={self.name}", *command]

    def command(self, *more):
        return self.inside(*super().command("--advertise", self.address, "--advertise-peer", self.peer_address, *more))

    def suffer(self, what, speakers):
        """`what` befalls all that they say to this node, and to clients beside it. Returns what mends it."""
        def change(by):
            with self.network.changing:
                for speaker in speakers:
                    self.network.faults[what, speaker.name, self.name] += by
                    self.network.broken += by

        def mend():
            change(-1)
            for event in (self.network.mended, self.network.looked):
                self.network.loop.call_soon_threadsafe(wake_all, event)
            if self.network.failure:  # the fault may have broken nothing
                raise SystemExit(f"the proxies cannot tell who speaks to whom: {self.network.failure}")
        change(1)
        return mend


def start(nodes, prepare):
    """As wired.start."""
    network = Network()
    nodes.nodes = [ProxiedNode(nodes.folder, node.name, network) for node in nodes.nodes]
    for node in nodes.nodes:
        node.join = [each.peer_address for each in nodes.nodes if each is not node]
        prepare(node)
    nodes.start_and_init()
