from django.urls import re_path

from .views import OrderView

SLUG = "[A-Za-z0-9_-]{1,50}"

urlpatterns = [re_path(f"^(?P<tenant>{SLUG})/(?P<number>{SLUG})$", OrderView.as_view())]
