"""The team with whose token the manual's examples run a second time."""

import json
import re

from .access import Access
from .ports import free_port
from .python_package import PythonCase

TEAM = "billing"
NAMES_PER_ROLE = 50  # A name is one grant for each kind of object, and a role has up to 1,000.


def access_file(examples: str) -> str:
    """The team also gets each name and each top-level znode that the examples spell out.

    A name that a program makes up must begin with the team's own, as it must for a real team.
    """
    words = sorted(set(re.findall(r"\b[a-z][a-z0-9_-]*\b", examples)))
    paths = set(re.findall(r"(?<![\w/.])/[a-z][\w-]*", examples)) - {"/troupe", "/zookeeper"}
    owned = words + sorted(paths)
    roles = {f"examples{start}": {"admin": owned[start:start + NAMES_PER_ROLE]}
             for start in range(0, len(owned), NAMES_PER_ROLE)}
    return json.dumps({"teams": {TEAM: {"quota": "256MiB", "roles": list(roles)}}, "roles": roles})


class ExampleCase(PythonCase):
    """Examples run with `variables`. A class that sets `team_examples` has access control on.

    The variables then have the team's token, and the test's own client has the administrator's.
    """

    team_examples = ""
    variables: dict[str, str] = {}
    admin_token: str | None = None

    @classmethod
    def setUpClass(cls) -> None:
        native = free_port()
        cls.options = {**cls.options, "native.listen": f"127.0.0.1:{native}"}
        super().setUpClass()
        if not cls.team_examples:
            return
        access = Access({1: (native, cls.http.port)})
        access.enable()
        access.troupe("auth", "apply", "-", stdin=access_file(cls.team_examples))
        cls.admin_token = access.admin
        cls.variables = {"TROUPE_AUTH_TOKEN": access.troupe("token", "create", TEAM).stdout.strip()}

    def connect(self, url: str | None = None, **options: object) -> object:
        return super().connect(url, **{"token": self.admin_token, **options})
