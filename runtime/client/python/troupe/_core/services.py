"""Services of the discovery recipe."""

import threading
from collections.abc import Collection

from .._errors import Closed, Error, NoNode, Stopped
from .._fork import PerProcess, reset_in_children
from .._log import log
from .._picker import Instance, Picker, Strategy
from .._values import Json
from .arguments import check_positive
from .calls import POLL_S, Calls, milliseconds
from .components import Component
from .registrations import InstanceKey, Registrations
from .runner import Runner
from .session import Sessions

PAGE_INSTANCES = 500
DEFAULT_INTERVAL_S = 5


def _instance_from(fields: Json) -> Instance:
    return Instance(fields["id"], fields["address"], fields["port"], fields["weight"],
                    fields["zone"], tuple(fields["tags"]), fields["load"], fields["state"])


async def _list_in_pages(call: Calls, **parameters: object) -> Json:
    """Returns the results of `list`. Changes during later pages are newer than their version."""
    results = await call("list", max=PAGE_INSTANCES, **parameters)
    page = results["instances"]
    while results["complete"] and len(page) == PAGE_INSTANCES:
        page = (await call("list", max=PAGE_INSTANCES, after=page[-1]["id"]))["instances"]
        results["instances"] += page
    return results


def _strings(given: Collection[str]) -> list[str]:
    if isinstance(given, str):
        raise TypeError("expected a list of strings, not a single string")
    return list(given)


def _check_key(strategy: Strategy, key: str, zone: str, canary_tag: str) -> None:
    if key and strategy != "hash" and not zone and not canary_tag:
        raise ValueError("a key needs the strategy hash, a zone or a canary_tag; for equal keys to "
                         'get the same instance, call pick("hash", key=...)')


class Balancer:
    """Picks locally from a list that is updated in the background. During an outage of the
    ensemble, it uses the last list. Close it, or use it in a `with` block."""

    def __init__(self, sessions: Sessions, call: Calls, name: str) -> None:
        self._call = call
        self._name = name
        self._mutex = PerProcess(threading.Lock)
        self._instances: dict[str, Instance] = {}
        self._picker = Picker()
        self._version = "0"
        self._failure: Error | None = None  # The error that has ended the updates.
        self._closed = False
        self._port = sessions.port
        self._is_followed = False  # A job of this process updates the list.
        self._runner = Runner(sessions, f"the balancer of the service {name}", lambda: self._closed,
                              drains=False)
        reset_in_children(self)

    def _forget_parent(self) -> None:
        # The fork may have interrupted an update.
        self._is_followed, self._version, self._picker = False, "0", Picker()
        for instance in self._instances.values():
            self._picker.set(instance)

    def __enter__(self) -> "Balancer":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stops following the service. `pick` and `instances` then raise Closed."""
        self._closed = True

    def instances(self) -> list[Instance]:
        """Returns all instances, whatever their state."""
        with self._mutex():
            self._keep_following()
            return sorted(self._instances.values(), key=lambda instance: instance.id)

    def pick(self, strategy: Strategy = "weighted", *, key: str = "", zone: str = "", tag: str = "",
             canary_tag: str = "", canary_percent: int = 0,
             exclude: Collection[str] = ()) -> Instance:
        """The same as `Service.pick`, without a request."""
        _check_key(strategy, key, zone, canary_tag)
        with self._mutex():
            self._keep_following()
            chosen = self._picker.pick(strategy, key, zone, tag, canary_tag, canary_percent,
                                       _strings(exclude))
        if chosen is None:
            raise NoNode(f"the service {self._name} has no available instance that matches; "
                         "instances() shows the state of each")
        return chosen

    def _keep_following(self) -> None:
        """Raises the error that has ended the updates, or starts them in this process."""
        if self._failure is not None:
            raise self._failure
        if self._closed:
            raise Closed(f"the balancer of the service {self._name} is closed, so its list is no "
                         "longer updated; keep it open while you pick")
        if not self._is_followed:
            self._port.spawn(self._follow(), "troupe-balancer")
            self._is_followed = True

    async def _update(self, wait: float) -> None:
        results = await _list_in_pages(self._call, version=self._version,
                                       wait_ms=milliseconds(wait))
        listed = {fields["id"]: _instance_from(fields) for fields in results["instances"]}
        with self._mutex():
            gone = self._instances.keys() - listed if results["complete"] else results["removed"]
            for instance_id in gone:
                self._instances.pop(instance_id, None)
                self._picker.erase(instance_id)
            for instance in listed.values():
                self._picker.set(instance)
            self._instances.update(listed)
            self._version = results["version"]

    async def _follow(self) -> None:
        try:
            while not self._closed:
                with self._runner.idling():
                    await self._runner.retry(lambda: self._update(POLL_S))
        except Stopped:
            return
        except Error as error:
            self._failure = error
            if not isinstance(error, Closed):
                log.error("%s has ended, and its picks now fail: %s", self._runner.subject, error)


class Service:
    """Made by `Client.service`. Durations are seconds."""

    def __init__(self, sessions: Sessions, registrations: Registrations, component: Component,
                 name: str) -> None:
        self.name = name
        self._sessions = sessions
        self._registrations = registrations
        self._component = component
        self._call = Calls(sessions.shared, component, service=name)

    async def register(self, address: str, port: int, *, instance_id: str = "", weight: int = 1,
                       zone: str = "", tags: Collection[str] = (), ttl: float | None = None,
                       check: str = "", interval: float | None = None) -> str:
        """Adds or replaces an instance, and returns its id.

        It lasts until the client is closed, and returns whenever its id is vacant. With
        `ttl`, it lasts until heartbeats stop for so long. `check` is "tcp", "http:/PATH",
        "https:/PATH" or "ttl", and runs every `interval` seconds, by default five.
        """
        check_positive("ttl", ttl, "pass None for an instance that lasts as long as the client")
        if interval is None:
            interval = DEFAULT_INTERVAL_S
        elif not check:
            raise ValueError('interval needs a check; add one, such as check="tcp"')
        request = {"address": address, "port": port, "id": instance_id, "weight": weight,
                   "zone": zone, "tags": _strings(tags), "ttl_ms": milliseconds(ttl),
                   "check": check, "interval_ms": milliseconds(interval)}
        # A caller that is cancelled never learns an id that the server has chosen.
        return await self._sessions.port.shielded(
            self._registrations.register(self._component, self.name, request),
            undo=None if instance_id else self.deregister)

    async def deregister(self, instance_id: str) -> bool:
        """Removes an instance. Returns False if there is none.

        If this client keeps the id registered, a registration that has replaced its own stays.
        """
        token = await self._registrations.forget(self._key(instance_id))
        return bool((await self._call("deregister", id=instance_id, token=token))["removed"])

    async def heartbeat(self, instance_id: str) -> None:
        """Renews the TTL, and passes a `ttl` check. Raises NoNode if the instance is gone."""
        await self._call("heartbeat", id=instance_id)

    async def update(self, instance_id: str, *, weight: int | None = None,
                     load: int | None = None) -> None:
        """Sets the weight, the reported load, or both."""
        await self._call("update", id=instance_id, weight=weight, load=load)
        if weight is not None:
            self._registrations.set_weight(self._key(instance_id), weight)

    async def drain(self, instance_id: str, draining: bool = True) -> None:
        """Takes an instance out of the traffic, also across its restarts, or puts it back."""
        await self._call("drain", id=instance_id, draining=draining)

    async def report_failure(self, instance_id: str) -> bool:
        """Counts a failed request. Returns whether the instance is ejected now."""
        return bool((await self._call("report_failure", id=instance_id))["ejected"])

    async def instances(self) -> list[Instance]:
        """Returns all instances, whatever their state."""
        return list(map(_instance_from, (await _list_in_pages(self._call))["instances"]))

    async def pick(self, strategy: Strategy = "weighted", *, key: str = "", zone: str = "",
                   tag: str = "", canary_tag: str = "", canary_percent: int = 0,
                   exclude: Collection[str] = ()) -> Instance:
        """Lets the server choose an available instance. Raises NoNode if there is none."""
        _check_key(strategy, key, zone, canary_tag)
        return _instance_from(await self._call(
            "pick", strategy=strategy, key=key, zone=zone, tag=tag, canary_tag=canary_tag,
            canary_percent=canary_percent, exclude=_strings(exclude)))

    async def balancer(self) -> Balancer:
        """Starts to follow the service, for local picks."""
        balancer = Balancer(self._sessions, self._call, self.name)
        await balancer._update(wait=0)
        balancer._keep_following()
        return balancer

    async def delete(self) -> None:
        """Deletes the service, which must have no instances."""
        await self._call("delete")

    def _key(self, instance_id: str) -> InstanceKey:
        return InstanceKey(str(self._component), self.name, instance_id)
