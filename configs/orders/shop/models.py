from django.db import models


class Order(models.Model):
    tenant = models.SlugField()
    number = models.SlugField()
    item = models.CharField(max_length=100)
    parcel = models.TextField(blank=True)  # Empty until the order is packed.

    class Meta:
        constraints = [models.UniqueConstraint(fields=["tenant", "number"], name="unique_number")]

    @property
    def key(self) -> str:
        """Names the order's run, so a repeated request starts no second one."""
        return f"{self.tenant}:{self.number}"
