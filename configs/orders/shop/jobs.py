"""The job that packs an order. Importing this module contacts no server."""

import contextlib
import time
from collections.abc import Iterator

import troupe
from django.conf import settings
from django.db import transaction

from .models import Order

client = troupe.Client(settings.TROUPE_URL, timeout=3)
# Ten attempts usually span minutes, so they outlast a restart of the database.
packing = client.job("packing").define(timeout=60, max_attempts=10, lazy=True)


@contextlib.contextmanager
def tenant_limit(task: troupe.Task) -> Iterator[None]:
    """All workers together pack at most two orders of a tenant at a time."""
    with contextlib.ExitStack() as held:
        try:
            held.enter_context(client.semaphore(f"packing-{task.tenant}", permits=2, timeout=0))
        except troupe.LockTimeout:
            # Waiting here would keep the slot from other tenants. RetryLater uses no attempt.
            raise troupe.RetryLater(1, "the tenant is at its limit") from None
        yield  # Outside `try`, so that the handler's own LockTimeout fails its attempt.


@packing.worker(slots=4, processes=True, max_tasks_per_child=1000, around=tenant_limit)
def pack(task: troupe.Task) -> None:
    with transaction.atomic():
        order = Order.objects.select_for_update().get(id=task.json()["order"])
        if order.parcel:  # An earlier attempt has committed, but its report was lost.
            return
        task.progress("packing")
        time.sleep(2)  # Stands for the work.
        order.parcel = f"{order.item} in a box"
        order.save()
