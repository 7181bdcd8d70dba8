"""Which nodes a client prefers: those of its region, or else those that answer clearly faster."""

import collections
import dataclasses
import math
import random
from collections.abc import Awaitable, Callable, Iterable

from ._runtime import now

# A node is faster only if it saves a quarter of the round trip and this much more. So all are equal on a LAN.
LAN_SECONDS = 0.005
# The pause between searches doubles. It starts over only after a calm time, since a node may answer probes and still
# fail every call.
_PAUSE_SECONDS_MIN, _PAUSE_SECONDS_MAX, _CALM_SECONDS = 1.0, 30.0, 120
_CANDIDATES_MAX = 3  # of the nodes that are known to be better, and as many of the others
_REPROBE_SECONDS, _REPROBE_SECONDS_SILENT = 600, 60  # for those others

# The program may seed the module's generator alike in all its processes.
jitter = random.SystemRandom()


@dataclasses.dataclass
class _Place:
    address: str
    region: str = ""
    round_trip: float = math.inf
    probe_at: float = -math.inf


def _is_faster(round_trip: float, other: float) -> bool:
    return round_trip + LAN_SECONDS < 0.75 * other


class Nearest:
    """It knows nodes by address, and sends nothing itself. Its owner locks `learn` and `begin_search`."""

    def __init__(self, region: str) -> None:
        self._region = region
        self._places: dict[str, _Place] = {}
        self._current = ""
        self._is_searching = False
        self._pause, self._moved_at, self._search_at = _PAUSE_SECONDS_MIN, -math.inf, math.inf

    def learn(self, regions: dict[str, str]) -> None:
        """Takes all addresses that the client may use."""
        self._places = {address: self._places.get(address) or _Place(address) for address in regions}
        for address, place in self._places.items():
            place.region = regions[address]

    def preferred(self) -> tuple[set[str], set[str]]:
        """Returns the nodes of the region, and those that are not known to be slower than another."""
        places = self._places.values()
        least = min((each.round_trip for each in places), default=math.inf)
        return ({each.address for each in places if self._is_local(each)},
                {each.address for each in places
                 if each.round_trip == math.inf or not _is_faster(least, each.round_trip)})

    def is_due(self, current: str) -> bool:
        return not self._is_searching and len(self._places) > 1 and (
            current != self._current or now() >= self._search_at)

    def begin_search(self, current: str) -> bool:
        """Returns whether the caller must now run `search`."""
        if not self.is_due(current) or (here := self._places.get(current)) is None:
            return False
        if current != self._current:
            if now() > self._moved_at + _CALM_SECONDS:
                self._pause = _PAUSE_SECONDS_MIN
                self._search_at = now() + (0 if self._region and not self._current else self._pause)
            self._current, self._moved_at, here.round_trip = current, now(), math.inf
        if now() < self._search_at:
            return False
        self._search_at = now() + self._pause
        self._is_searching = not self._is_local(here) and (
            _is_faster(0, here.round_trip) or any(map(self._is_local, self._places.values())))
        return self._is_searching

    async def search(self, probe: Callable[[str], Awaitable[float]],
                     move: Callable[[str, str], Awaitable[bool]]) -> None:
        """`probe` returns a round trip, or infinity. `move` takes the client from one node to another if it can."""
        async def measure(place: _Place) -> bool:
            has_answered = (seconds := await probe(place.address)) < math.inf
            place.probe_at = now() + (_REPROBE_SECONDS if has_answered else _REPROBE_SECONDS_SILENT)
            if has_answered:  # that of the client's own node only falls, so load cannot drive it back and forth
                place.round_trip = min(seconds, place.round_trip) if place is here else seconds
            return has_answered

        here = self._places.get(self._current) or _Place(self._current)
        try:
            if here.round_trip == math.inf:
                await measure(here)
            for place in self._candidates(here):
                if not self._is_local(place) and not _is_faster(0, here.round_trip):
                    continue
                if not (await measure(place) and self._is_better(place, here)):
                    continue
                if not self._is_local(place):
                    await measure(here)  # the program may have been busy the last time
                if self._is_better(place, here) and await move(here.address, place.address):
                    here, self._current, self._moved_at = place, place.address, now()
                    if self._is_local(here):
                        break
        finally:
            self._pause = min(2 * self._pause, _PAUSE_SECONDS_MAX)
            self._search_at, self._is_searching = now() + jitter.uniform(0.5, 1) * self._pause, False

    def _is_local(self, place: _Place) -> bool:
        return self._region != "" and place.region == self._region

    def _is_better(self, place: _Place, here: _Place) -> bool:
        return self._is_local(place) or (here.round_trip < math.inf and _is_faster(place.round_trip, here.round_trip))

    def _candidates(self, here: _Place) -> list[_Place]:
        others = [each for each in self._places.values() if each is not here]
        better = _some_of(each for each in others if self._is_better(each, here))
        return sorted(better, key=self._is_local, reverse=True) + _some_of(
            each for each in others if not self._is_better(each, here) and each.probe_at <= now())


def _some_of(places: Iterable[_Place]) -> list[_Place]:
    """Takes from each region in turn the node that has waited longest. Ties are random, which spreads the clients."""
    turns: collections.Counter[str] = collections.Counter()

    def turn_of(place: _Place) -> int:
        turns[place.region] += 1
        return turns[place.region]

    return sorted(sorted(places, key=lambda each: (each.probe_at, jitter.random())), key=turn_of)[:_CANDIDATES_MAX]
