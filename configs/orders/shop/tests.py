"""`python3 manage.py test` needs PostgreSQL, but no Troupe server."""

from unittest import mock

import troupe
from django.test import TestCase

from .jobs import pack, packing
from .models import Order


class OrderTest(TestCase):

    def test_an_order_is_packed_once(self) -> None:
        order = Order.objects.create(tenant="acme", number="17", item="tea")
        pack(troupe.testing.task({"order": order.id}))
        Order.objects.update(item="coffee")
        pack(troupe.testing.task({"order": order.id}, attempt=2))
        self.assertEqual(Order.objects.get().parcel, "tea in a box")

    def test_the_run_starts_after_the_commit(self) -> None:
        with mock.patch.object(packing, "start") as start:
            with self.captureOnCommitCallbacks(execute=True):
                self.assertEqual(self.client.put("/acme/17", "tea").status_code, 201)
                start.assert_not_called()
        start.assert_called_once_with({"order": Order.objects.get().id}, key="acme:17",
                                      tenant="acme")
