"""PUT places an order, and GET shows it. A real shop takes the tenant from the user's login."""

import contextlib

import troupe
from django import forms
from django.core.exceptions import ValidationError
from django.db import OperationalError, transaction
from django.http import HttpRequest, JsonResponse
from django.views import View

from .jobs import packing
from .models import Order

OUTAGES = (OperationalError, troupe.Unavailable, troupe.OutcomeUnknown, troupe.JobFull)


class OrderView(View):

    def dispatch(self, request: HttpRequest, **names: str) -> JsonResponse:
        try:
            return super().dispatch(request, **names)
        except OUTAGES:
            return JsonResponse({"error": "repeat the request later"}, status=503)

    def put(self, request: HttpRequest, tenant: str, number: str) -> JsonResponse:
        try:
            item = forms.CharField(max_length=100).clean(request.body.decode())
        except (UnicodeDecodeError, ValidationError) as error:
            return JsonResponse({"error": str(error)}, status=400)

        # KeyTaken means that an operator has cancelled the order's run, which then stays so.
        with contextlib.suppress(troupe.KeyTaken), transaction.atomic():
            order, is_new = Order.objects.get_or_create(tenant=tenant, number=number,
                                                        defaults={"item": item})
            # Before the commit, a worker would not find the order. A repeated request also gets
            # here, because the first one may have failed between its commit and its start.
            transaction.on_commit(
                lambda: packing.start({"order": order.id}, key=order.key, tenant=order.tenant))
        return JsonResponse({"item": order.item}, status=201 if is_new else 200)

    def get(self, request: HttpRequest, tenant: str, number: str) -> JsonResponse:
        order = Order.objects.filter(tenant=tenant, number=number).first()
        if order is None:
            return JsonResponse({"error": "there is no such order"}, status=404)
        if order.parcel:
            return JsonResponse({"status": "packed", "parcel": order.parcel})
        try:
            return JsonResponse({"status": str(packing.run(order.key).status())})
        except troupe.NoNode:
            return JsonResponse({"status": "not started; place the order again"})
