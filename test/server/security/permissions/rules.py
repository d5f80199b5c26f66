"""The columns of the table, and the kinds of its rows.

A row has what an act needs, and a caller may do the act if it has all of that. The rows of a story
run in order, on objects whose names begin with `alpha`. Each run of a story replaces that word with
a name of its own. `{take.messages.0.receipt}` is a field in the newest result of `take`.
"""

import dataclasses
import enum
import re

NAME = "alpha"
SECRET = "classified"
SECRET_NUMBER = 7355608091142


class Need(enum.Flag):
    PUBLIC = 0                # Even a foreign page in a browser may.
    OWN_HOST = enum.auto()    # The server's own name in `Host`.
    ANYONE = enum.auto()      # Any client that reaches the port, but no foreign page.
    # With access control. Without it, every client has these.
    USER = enum.auto()        # A login.
    GRANT = enum.auto()       # Any grant on the object.
    LIST = enum.auto()        # `read` on any object of the kind. A list shows only such objects.
    READ = enum.auto()        # Grants on the object.
    WRITE = enum.auto()
    ADMIN = enum.auto()
    CONSUME = enum.auto()     # `write` on topics/NAME/GROUP.
    SEEK = enum.auto()        # `admin` on topics/NAME/GROUP.
    OWNER = enum.auto()       # To be the caller that has defined the trigger rule.
    ALL = enum.auto()         # The grant covers all teams' objects of the kind.
    OPERATOR = enum.auto()    # `admin` on /.
    # Without access control. With it, only the grants count.
    LOCAL = enum.auto()       # Loopback privileges.
    SUPER = enum.auto()       # A super user's login.


(PUBLIC, OWN_HOST, ANYONE, USER, GRANT, LIST, READ, WRITE, ADMIN, CONSUME, SEEK, OWNER, ALL,
 OPERATOR, LOCAL, SUPER) = Need.__members__.values()
AUDITED = ADMIN | SEEK | OPERATOR
EVERYTHING = ~PUBLIC

_CLIENT = EVERYTHING & ~(LOCAL | SUPER)
WITHOUT_ACCESS_CONTROL = {
    "a page with a foreign Host":   PUBLIC,
    "a page with a foreign Origin": OWN_HOST,
    "another host":                 _CLIENT,
    "another local user":           _CLIENT,
    "the server's user":            _CLIENT | LOCAL,
    "root":                         _CLIENT | LOCAL,
    "a super user":                 _CLIENT | LOCAL | SUPER,
}

_ANONYMOUS = OWN_HOST | ANYONE | LOCAL | SUPER
_TEAM = _ANONYMOUS | USER | GRANT
WITH_ACCESS_CONTROL = {
    "anonymous":   _ANONYMOUS,
    "none":        _ANONYMOUS | USER,
    "read":        _TEAM | LIST | READ,
    "write":       _TEAM | WRITE | CONSUME,
    "consumer":    _TEAM | LIST | READ | CONSUME,
    "group-admin": _TEAM | LIST | READ | CONSUME | SEEK,
    "read-write":  _TEAM | LIST | READ | WRITE | CONSUME,
    "admin":       _TEAM | LIST | READ | WRITE | CONSUME | SEEK | ADMIN | OWNER,
    "operator":    EVERYTHING,
}

# In place of a need: the row only prepares later rows.
GIVEN = "given"
# In place of a need: the command asks nothing of a Troupe server, and works only on local state.
FILES = "files"


@dataclasses.dataclass(frozen=True)
class Call:
    """A recipe's method, over HTTP."""

    component: str
    method: str
    params: dict

    def __str__(self):
        return f"{self.component} {self.method} {self.params}"


@dataclasses.dataclass(frozen=True)
class Route:
    method: str
    template: str  # As OpenAPI or the index page has it.
    target: str
    body: dict | bytes | None = None
    or_says: str = ""  # An error that only a permitted caller gets.
    headers: tuple[tuple[str, str], ...] = ()

    def __str__(self):
        return f"{self.method} {self.target} {self.body or ''}"


@dataclasses.dataclass(frozen=True)
class Command:
    line: str
    sends: str = ""  # Its member of `Operation`, or its method of the native protocol.
    or_says: str = ""  # An error or a note that only a permitted caller gets.
    until: str = ""  # The command does not end, and prints this once it works.

    def __str__(self):
        return f"troupe {self.line}"


@dataclasses.dataclass(frozen=True)
class Opcode:
    """Requests to the ZooKeeper port. They name fixed paths, so their story cleans up."""

    name: str
    requests: tuple = dataclasses.field(repr=False)
    is_keepers: bool = False


@dataclasses.dataclass(frozen=True)
class Bypass:
    """Direct writes to a recipe's znodes, on the ZooKeeper port and through the tree's routes.

    They would corrupt the object, so only the callers that must be refused try them.
    """

    writes: str  # Some of "set create delete". `create` makes a child.
    pattern: str  # A regular expression for the paths below /troupe.


@dataclasses.dataclass(frozen=True)
class Story:
    title: str
    rows: list
    ending: list = dataclasses.field(default_factory=list)  # The rows that remove the objects.

    def __iter__(self):
        return iter([*self.rows, *self.ending])

    @property
    def has_commands(self):
        return any(isinstance(act, Command) for _, act in self)


def calls_on(component, /, **subject):
    """Returns a function that makes calls with these parameters, and further ones."""
    return lambda method, /, **params: Call(component, method, subject | params)


def route(request, target="", body=None, or_says="", headers=()):
    method, template = request.split()
    return Route(method, template, target or template, body, or_says, headers)


def opcode(name, *requests):
    return Opcode(name, requests)


def keeper_opcode(name, *requests):
    return Opcode(name, requests, is_keepers=True)


def grants_of(team):
    """The paths of a team's objects in all recipes."""
    folders = ["config", "groups", "locks", "meetings", "queues", "services", "topics", "triggers",
               *(f"tasks/{kind}" for kind in ("jobs", "workers", "pools", "once")),
               *(f"sync/{kind}" for kind in ("barriers", "double-barriers", "latches", "counters",
                                             "rate-limits"))]
    return [f"/troupe/{folder}/{team}*" for folder in folders]


_FIELD = re.compile(r"\{(\w+(?:\.\w+)*)\}")


def resolve(value, results, name=NAME):
    """Fills in the name and the results. A result that does not exist yet becomes a guess."""
    def field(found):
        key, *path = found[1].split(".")
        result = results.get(key)
        try:
            for step in path:
                result = result[int(step) if step.isdigit() else step]
        except (LookupError, TypeError):
            result = None
        return "1" if result is None else result

    if isinstance(value, dict):
        return {key: resolve(item, results, name) for key, item in value.items()}
    if isinstance(value, list):
        return [resolve(item, results, name) for item in value]
    if not isinstance(value, str):
        return value
    if whole := _FIELD.fullmatch(value):
        return field(whole)
    return _FIELD.sub(lambda found: str(field(found)), value.replace(NAME, name))
