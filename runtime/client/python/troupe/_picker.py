"""Local load balancing. It follows plugins/discovery/core/picker.hpp, key for key."""

import dataclasses
import functools
import math
import operator
import random
import struct
from collections.abc import Callable, Collection
from typing import Literal, get_args

Strategy = Literal["weighted", "random", "round_robin", "least_loaded", "hash"]
STRATEGIES = get_args(Strategy)
MASK = 2**64 - 1
MAX_CACHED_PARTS = 32


@dataclasses.dataclass(frozen=True)
class Instance:
    """An instance of a service."""

    id: str
    address: str
    port: int
    weight: int
    zone: str
    tags: tuple[str, ...]
    load: int
    state: str  #: Only an instance that is "available" gets traffic.

    @property
    def endpoint(self) -> str:
        """HOST:PORT, with an IPv6 address in brackets."""
        host = f"[{self.address}]" if ":" in self.address else self.address
        return f"{host}:{self.port}"


def _mix(bits: int, mask: int = MASK) -> int:
    """With a wider mask, it mixes many numbers at once, each in the lower half of 128 bits."""
    bits = ((bits ^ bits >> 30) & mask) * 0xbf58476d1ce4e5b9 & mask
    bits = ((bits ^ bits >> 27) & mask) * 0x94d049bb133111eb & mask
    return bits ^ bits >> 31  # The upper halves are not cleared.


def _hash(text: str) -> int:
    bits = 0xcbf29ce484222325
    for byte in text.encode():
        bits = (bits ^ byte) * 0x100000001b3 & MASK
    return _mix(bits)


def _fraction(bits: int) -> float:
    return ((bits >> 12) + 0.5) / 2**52


def _draw(key: str, salt: int) -> float:
    return _fraction(_mix(_hash(key) + salt & MASK)) if key else random.random()


@dataclasses.dataclass(slots=True)
class _Entry:
    instance: Instance
    hash: int
    credit: int = 0  # Of smooth weighted round robin.
    last_turn: int = 0  # When round robin chose it last.


class _Pool:
    """Some entries, and all that is the same for every pick among them."""

    def __init__(self, entries: list[_Entry]) -> None:
        self.entries = entries
        self._weights = [entry.instance.weight for entry in entries]
        self.weight, self.load = sum(self._weights), sum(entry.instance.load for entry in entries)
        self._parts: dict[object, _Pool] = {}

    def part(self, name: object, matches: Callable[[Instance], bool]) -> "_Pool":
        """`name` identifies the condition."""
        if name not in self._parts:
            if len(self._parts) == MAX_CACHED_PARTS:
                self._parts.clear()
            self._parts[name] = _Pool([entry for entry in self.entries if matches(entry.instance)])
        return self._parts[name]

    def max_load(self, weight: int) -> int:
        """The load that a part with this weight may carry: a quarter above its share."""
        return math.ceil(1.25 * (self.load + 1) * weight / self.weight)

    def by_zone(self, zone: str, key: str) -> "_Pool":
        local = self.part(("in", zone), lambda each: each.zone == zone)
        chosen = (local if _draw(key, 2) * local.load <= self.max_load(local.weight)
                  else self.part(("outside", zone), lambda each: each.zone != zone))
        return chosen if chosen.entries else self

    def by_weight(self) -> _Entry:
        best, max_credit = self.entries[0], -math.inf
        for entry, weight in zip(self.entries, self._weights):
            entry.credit = credit = entry.credit + weight
            if credit > max_credit:
                best, max_credit = entry, credit
        best.credit -= self.weight
        return best

    @functools.cached_property
    def _lanes(self) -> tuple[list[_Entry], dict[int, slice], struct.Struct, int, int]:
        """The entries that are not overloaded, and the range of each weight among them. Then a
        layout of 128 bits for each entry, and in that layout their hashes and the number 1."""
        entries = sorted((entry for entry in self.entries
                          if entry.instance.load < self.max_load(entry.instance.weight)),
                         key=lambda entry: entry.instance.weight)
        ends = {entry.instance.weight: end for end, entry in enumerate(entries, 1)}
        ranges = dict(zip(ends, map(slice, [0, *ends.values()], ends.values())))
        layout = struct.Struct("<" + "Q8x" * len(entries))
        return (entries, ranges, layout,
                int.from_bytes(layout.pack(*(entry.hash for entry in entries)), "little"),
                int.from_bytes(layout.pack(*[1] * len(entries)), "little"))

    def by_hash(self, key: int) -> _Entry:
        """Weighted rendezvous hashing. One large integer is much faster than a loop."""
        entries, ranges, layout, hashes, ones = self._lanes
        draws = layout.unpack(_mix(hashes ^ key * ones, (ones << 64) - ones)
                              .to_bytes(layout.size, "little"))
        best = {weight: max(draws[part]) for weight, part in ranges.items()}
        weight = max(best, key=lambda weight: weight / -math.log(_fraction(best[weight])))
        return entries[draws.index(best[weight], ranges[weight].start)]


class Picker:
    """Holds the available instances. It is not thread-safe."""

    def __init__(self) -> None:
        self._entries: dict[str, _Entry] = {}
        self._all: _Pool | None = None  # None after a change.
        self._turns = 0

    def set(self, instance: Instance) -> None:
        self._all = None
        if instance.state != "available":
            self.erase(instance.id)
        elif instance.id in self._entries:
            self._entries[instance.id].instance = instance
        else:
            self._entries[instance.id] = _Entry(instance, _hash(instance.id))

    def erase(self, instance_id: str) -> None:
        self._all = None
        self._entries.pop(instance_id, None)

    def pick(self, strategy: Strategy, key: str, zone: str, tag: str, canary_tag: str,
             canary_percent: int, exclude: Collection[str]) -> Instance | None:
        if strategy not in STRATEGIES:
            raise ValueError(f"the strategy must be one of {', '.join(STRATEGIES)}")
        if strategy == "hash" and not key:
            raise ValueError("the strategy hash needs a key")
        if not 0 <= canary_percent <= (100 if canary_tag else 0):
            raise ValueError("canary_percent must be from 0 to 100, and needs a canary_tag")
        pool = self._all = self._all or _Pool(list(self._entries.values()))
        if tag:
            pool = pool.part((tag, True), lambda each: tag in each.tags)
        if excluded := frozenset(exclude):
            pool = pool.part(excluded, lambda each: each.id not in excluded)
        if not pool.entries:
            return None
        if canary_tag:
            canary = _draw(key, 1) * 100 < canary_percent
            side = pool.part((canary_tag, canary), lambda each: (canary_tag in each.tags) == canary)
            pool = side if side.entries else pool
        return self._choose(pool.by_zone(zone, key) if zone else pool, strategy, key).instance

    def _choose(self, pool: _Pool, strategy: Strategy, key: str) -> _Entry:
        if strategy == "hash":
            return pool.by_hash(_hash(key))
        if strategy == "weighted":
            return pool.by_weight()
        if strategy == "least_loaded":
            return min(random.sample(pool.entries, min(2, len(pool.entries))),
                       key=lambda entry: entry.instance.load / entry.instance.weight)
        best = random.choice(pool.entries)
        if strategy == "round_robin":
            best = min([best, *pool.entries], key=operator.attrgetter("last_turn"))
            self._turns += 1
            best.last_turn = self._turns
        return best
