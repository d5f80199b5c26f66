from django.core.management.base import BaseCommand

from ...jobs import pack


class Command(BaseCommand):
    help = "Packs orders. After a SIGTERM, it finishes those that it has begun, and exits."

    def handle(self, **options: object) -> None:
        pack.run()
