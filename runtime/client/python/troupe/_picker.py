"""Local load balancing. It follows plugins/discovery/core/picker.hpp, key for key."""

import dataclasses
import math
import random
from collections.abc import Collection
from typing import Literal, get_args

Strategy = Literal["weighted", "random", "round_robin", "least_loaded", "hash"]
MASK = 2**64 - 1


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


def _mix(bits: int) -> int:
    bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9 & MASK
    bits = (bits ^ bits >> 27) * 0x94d049bb133111eb & MASK
    return bits ^ bits >> 31


def _hash(text: str) -> int:
    bits = 0xcbf29ce484222325
    for byte in text.encode():
        bits = (bits ^ byte) * 0x100000001b3 & MASK
    return _mix(bits)


def _fraction(bits: int) -> float:
    return ((bits >> 12) + 0.5) / 2**52


def _draw(key: str, salt: int) -> float:
    return _fraction(_mix(_hash(key) + salt & MASK)) if key else random.random()


@dataclasses.dataclass
class _Entry:
    instance: Instance
    hash: int
    credit: int = 0  # Of smooth weighted round robin.
    last_turn: int = 0  # When round robin chose it last.


def _totals(entries: list[_Entry]) -> tuple[int, int]:
    return (sum(entry.instance.weight for entry in entries),
            sum(entry.instance.load for entry in entries))


def _bound(totals: tuple[int, int], weight: int) -> int:
    """The load that a part with this weight may carry: a quarter above its share."""
    return math.ceil(1.25 * (totals[1] + 1) * weight / totals[0])


def _by_zone(entries: list[_Entry], zone: str, key: str) -> list[_Entry]:
    weight, load = _totals([entry for entry in entries if entry.instance.zone == zone])
    stays = _draw(key, 2) * load <= _bound(_totals(entries), weight)
    return [entry for entry in entries if (entry.instance.zone == zone) == stays] or entries


def _by_hash(entries: list[_Entry], key: int) -> _Entry:
    totals = _totals(entries)
    return max((entry for entry in entries
                if entry.instance.load < _bound(totals, entry.instance.weight)),
               key=lambda one: one.instance.weight / -math.log(_fraction(_mix(one.hash ^ key))))


class Picker:
    """Holds the available instances. It is not thread-safe."""

    def __init__(self) -> None:
        self._entries: dict[str, _Entry] = {}
        self._turns = 0

    def set(self, instance: Instance) -> None:
        if instance.state != "available":
            self.erase(instance.id)
        elif instance.id in self._entries:
            self._entries[instance.id].instance = instance
        else:
            self._entries[instance.id] = _Entry(instance, _hash(instance.id))

    def erase(self, instance_id: str) -> None:
        self._entries.pop(instance_id, None)

    def pick(self, strategy: Strategy, key: str, zone: str, tag: str, canary_tag: str,
             canary_percent: int, exclude: Collection[str]) -> Instance | None:
        if strategy not in get_args(Strategy):
            raise ValueError(f"the strategy must be one of {', '.join(get_args(Strategy))}")
        if strategy == "hash" and not key:
            raise ValueError("the strategy hash needs a key")
        if not 0 <= canary_percent <= (100 if canary_tag else 0):
            raise ValueError("canary_percent must be from 0 to 100, and needs a canary_tag")
        entries = [entry for entry in self._entries.values() if entry.instance.id not in exclude
                   and (not tag or tag in entry.instance.tags)]
        if not entries:
            return None
        if canary_tag:
            canary = _draw(key, 1) * 100 < canary_percent
            entries = [entry for entry in entries
                       if (canary_tag in entry.instance.tags) == canary] or entries
        if zone:
            entries = _by_zone(entries, zone, key)
        return self._choose(entries, strategy, key).instance

    def _choose(self, entries: list[_Entry], strategy: Strategy, key: str) -> _Entry:
        if strategy == "hash":
            return _by_hash(entries, _hash(key))
        if strategy == "least_loaded":
            return min(random.sample(entries, min(2, len(entries))),
                       key=lambda entry: entry.instance.load / entry.instance.weight)
        if strategy == "weighted":
            for entry in entries:
                entry.credit += entry.instance.weight
            best = max(entries, key=lambda entry: entry.credit)
            best.credit -= _totals(entries)[0]
            return best
        best = random.choice(entries)
        if strategy == "round_robin":
            best = min([best, *entries], key=lambda entry: entry.last_turn)
            self._turns += 1
            best.last_turn = self._turns
        return best
