"""The job that packs an order. Importing this module contacts no server."""

import time

import troupe
from django.conf import settings
from django.db import transaction

from .models import Order

client = troupe.Client(settings.TROUPE_URL, timeout=3)
# Ten attempts usually span minutes, so they outlast a restart of the database.
# All workers together pack at most two orders of a tenant at a time.
packing = client.job("packing").define(timeout=60, max_attempts=10, tenant_limit=2, lazy=True)


@packing.worker(slots=4, processes=True, max_tasks_per_child=1000)
def pack(task: troupe.Task) -> None:
    with transaction.atomic():
        order = Order.objects.select_for_update().get(id=task.json()["order"])
        if order.parcel:  # An earlier attempt has committed, but its report was lost.
            return
        task.progress("packing")
        time.sleep(2)  # Stands for the work.
        order.parcel = f"{order.item} in a box"
        order.save()
