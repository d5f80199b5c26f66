"""The history of a trial, and its checker. This module does no I/O and reads no clock.

All times come from one clock. A time is taken before a request is sent or after its response has
arrived, so a client certainly holds its grant from `granted` until `releasing`.

The trial's sessions and visibility timeouts outlast its faults. Only its client may therefore end a
grant, and a call that fails is a violation too.
"""

import collections
import dataclasses
import math

PERMITS = 3  # The size of each semaphore.
CLEANUP_S = 10.0  # Libraries withdraw a cancelled or released claim in the background.
LOCK_KINDS = ("exclusive", "read", "write", "leader", "permits")


@dataclasses.dataclass
class Call:
    """One call with all its attempts and, if it gets a lock or a message, the release or ack."""

    name: str
    client: str
    kind: str  # One of LOCK_KINDS, "take", "add" or "purge".
    target: str  # The lock's path, or the name of the queue or counter.
    count: int = 1  # The number of permits.
    began: float = math.inf
    granted: float = math.inf
    releasing: float = math.inf
    ended: float = math.inf
    result: str | None = None  # The token, the message's id, the counter's value or a count.
    other_results: list = dataclasses.field(default_factory=list)  # From duplicate attempts.
    replayed_result: str | None = None  # The result of a copy sent after the call's end.
    is_cancelled: bool = False
    error: str | None = None
    notes: list = dataclasses.field(default_factory=list)  # (time, text), for people.


@dataclasses.dataclass(frozen=True)
class Claim:
    """A znode of a lock. Its data names the call that has created it."""

    call: str
    token: str
    holds: bool


@dataclasses.dataclass(frozen=True)
class Listing:
    """The claims of all locks, at some instant from `began` to `ended`."""

    began: float
    ended: float
    claims: list


@dataclasses.dataclass(frozen=True)
class QueueTotals:
    put: int
    ready: int
    in_flight: int


@dataclasses.dataclass
class History:
    calls: dict = dataclasses.field(default_factory=dict)  # By name.
    listings: list = dataclasses.field(default_factory=list)
    queues: dict = dataclasses.field(default_factory=dict)  # QueueTotals after the last call.
    counters: dict = dataclasses.field(default_factory=dict)  # Values after the last call.
    kills: list = dataclasses.field(default_factory=list)  # (time, member).


@dataclasses.dataclass(frozen=True)
class Violation:
    kind: str
    text: str
    calls: tuple = ()  # The names of the calls involved.


def is_orphan(claim, call, time):
    """Whether a claim that exists after `time` belongs to no client."""
    # A lease that loses its connection around the release takes the lock again to free it.
    is_new = call.result not in (None, claim.token) and call.client != "cpp-lease"
    return time > call.ended + (0 if is_new else CLEANUP_S)


def _calls_by_target(history, *kinds):
    groups = collections.defaultdict(list)
    for call in history.calls.values():
        if call.kind in kinds:
            groups[call.target].append(call)
    return groups


def _second_holders(history):
    for path, calls in _calls_by_target(history, *LOCK_KINDS).items():
        holders = []
        for call in sorted((call for call in calls if call.granted < call.releasing),
                           key=lambda call: call.granted):
            holders = [other for other in holders if other.releasing > call.granted] + [call]
            names = tuple(holder.name for holder in holders)
            if call.kind == "permits":
                if (taken := sum(holder.count for holder in holders)) > PERMITS:
                    yield Violation("second holder", f"{taken} of the {PERMITS} permits of {path} "
                                    "are held", names)
            elif len(holders) > 1 and any(holder.kind != "read" for holder in holders):
                yield Violation("second holder", f"{path} has {len(holders)} holders", names)


def _lost_locks(history):
    listings = [(listing, {(claim.call, claim.token) for claim in listing.claims if claim.holds})
                for listing in history.listings]
    for call in history.calls.values():
        if call.kind in LOCK_KINDS and any(
                call.granted < listing.began and listing.ended < call.releasing
                and (call.name, call.result) not in held for listing, held in listings):
            yield Violation("lost grant", f"the token {call.result} stopped holding {call.target} "
                            "before its release", (call.name,))


def _surplus_claims(history):
    for listing in history.listings:
        sizes = collections.Counter(claim.call for claim in listing.claims)
        for claim in listing.claims:
            call = history.calls[claim.call]
            if is_orphan(claim, call, listing.began) and claim.token != call.replayed_result:
                yield Violation("orphan", f"the claim {claim.token} stays in {call.target} after "
                                "the end of its call", (call.name,))
            if sizes[call.name] > call.count and listing.ended < call.releasing:
                yield Violation("doubled effect", f"one call has {sizes[call.name]} claims in "
                                f"{call.target} instead of {call.count}", (call.name,))


def _differing_results(history):
    for call in history.calls.values():
        if call.result is not None and set(call.other_results) - {call.result}:
            yield Violation("doubled effect", f"the attempts of one call on {call.target} got "
                            f"{call.result} and {call.other_results}", (call.name,))
        if call.replayed_result not in (None, call.result):
            yield Violation("doubled effect", f"a late copy of a finished call on {call.target} "
                            f"got {call.replayed_result} instead of {call.result}", (call.name,))


def _shared_results(calls):
    names = collections.defaultdict(list)
    for call in calls:
        if call.result is not None:
            names[call.result].append(call.name)
    return {result: tuple(each) for result, each in names.items() if len(each) > 1}


def _queues(history):
    for queue, calls in _calls_by_target(history, "take").items():
        for message, names in _shared_results(calls).items():
            yield Violation("second holder", f"{len(names)} takes got the message {message} of "
                            f"{queue}", names)
        totals = history.queues[queue]
        if totals.in_flight:
            yield Violation("orphan", f"{totals.in_flight} messages of {queue} stay taken")
        acked = {call.result for call in calls if call.result and not call.error}
        in_doubt = sum(call.error is not None for call in calls)
        gone = totals.put - totals.ready - totals.in_flight
        if not len(acked) <= gone <= len(acked) + in_doubt:
            yield Violation("wrong total", f"{queue} has {totals} after {len(acked)} acks")


def _late_purges(history):
    """Each purge has an empty queue of its own, which gets a message after the call's end."""
    for call in history.calls.values():
        if call.kind == "purge" and call.result is not None:
            totals = history.queues[call.target]
            if totals.ready != totals.put:
                yield Violation("late effect", f"a purge that had returned has left {call.target} "
                                f"with {totals}", (call.name,))


def _counters(history):
    for counter, calls in _calls_by_target(history, "add").items():
        for value, names in _shared_results(calls).items():
            yield Violation("lost grant", f"{len(names)} adds raised {counter} to {value}", names)
        confirmed, value = sum(call.result is not None for call in calls), history.counters[counter]
        if not confirmed <= value <= len(calls):
            yield Violation("doubled effect" if value > confirmed else "lost grant",
                            f"{counter} is {value} after {confirmed} of {len(calls)} adds")


def _failures(history):
    for call in history.calls.values():
        if call.error is not None:
            yield Violation("failed call" if call.result is None else "lost grant",
                            f"a call on {call.target} failed: {call.error}", (call.name,))


def violations(history):
    """Returns each violation once."""
    checks = (_second_holders, _lost_locks, _surplus_claims, _differing_results, _queues,
              _late_purges, _counters, _failures)
    return list(dict.fromkeys(found for check in checks for found in check(history)))


def timeline(history, names):
    """Returns what happened to these calls, with the leader kills between, as lines of text."""
    calls, events = [history.calls[name] for name in names], []
    for call in calls:
        steps = [(call.began, f"begins: {call.kind} {call.target}"),
                 (call.granted, f"gets {call.result}"),
                 (call.releasing, "is cancelled" if call.is_cancelled else "releases"),
                 (call.ended, f"ends: {call.error or 'ok'}"), *call.notes]
        events += [(time, f"{call.name} of {call.client} {text}") for time, text in steps
                   if time < math.inf]
    times = [time for time, _ in events]
    events += [(time, f"the leader, member {member}, is killed") for time, member in history.kills
               if times and min(times) - 1 < time < max(times)]
    return [f"{time:9.3f} {text}" for time, text in sorted(events)]
