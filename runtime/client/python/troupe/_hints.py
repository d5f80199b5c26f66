"""Answers a wrong guess at a name, a keyword or a constructor with the right form.

A guess fails with the usual AttributeError or TypeError, so `hasattr`, `copy` and `pickle` are
unaffected, and type checkers see none of this. `_hint_table.py` has the guesses.
"""

import functools
import inspect
from collections.abc import Callable, Iterable
from typing import Any, TypeVar, cast

from ._hint_table import ARGUMENTS, CONSTRUCTORS, NAMES, POSITIONAL

Class = TypeVar("Class", bound=type)
Function = TypeVar("Function", bound=Callable[..., Any])


def _advice(table: dict[str, str], guess: str) -> str:
    return next((advice for guesses, advice in table.items() if guess in guesses.split()), "")


def explain_name(title: str, subjects: Iterable[str], name: str) -> None:
    """Raises an AttributeError if one of the subjects has advice for the name."""
    for subject in subjects:
        if advice := _advice(NAMES[subject], name):
            raise AttributeError(f"{title} has no attribute {name!r}; {advice}")


def module_getattr(module: str, *subjects: str) -> Callable[[str], Any]:
    """Returns a module's `__getattr__`."""
    def missing(name: str) -> Any:
        explain_name(f"module {module!r}", subjects, name)
        raise AttributeError(f"module {module!r} has no attribute {name!r}")
    return missing


def _explain_arguments(subject: str, function: Callable[..., Any], arguments: tuple[Any, ...],
                       keywords: dict[str, Any]) -> None:
    """Raises a TypeError if the arguments do not fit the function, and there is advice."""
    signature = inspect.signature(function)
    for keyword in keywords:
        if keyword not in signature.parameters and (advice := _advice(ARGUMENTS[subject], keyword)):
            raise TypeError(f"{subject}() has no argument {keyword!r}; {advice}") from None
    try:
        signature.bind_partial(*arguments)
    except TypeError:
        if advice := _advice(ARGUMENTS[subject], POSITIONAL):
            raise TypeError(f"{subject}() got too many positional arguments; {advice}") from None


def hinted_arguments(subject: str) -> Callable[[Function], Function]:
    """Decorates a function that has an entry in ARGUMENTS."""
    def decorate(function: Function) -> Function:
        def call(*arguments: Any, **keywords: Any) -> Any:
            try:
                return function(*arguments, **keywords)
            except TypeError:
                _explain_arguments(subject, function, arguments, keywords)
                raise

        async def call_and_await(*arguments: Any, **keywords: Any) -> Any:
            return await call(*arguments, **keywords)

        is_async = inspect.iscoroutinefunction(function)
        return cast(Function, functools.wraps(function)(call_and_await if is_async else call))
    return decorate


def _guarded(constructor: Callable[..., None], subject: str) -> Callable[..., None]:
    """The package never passes a name, an address or a client as a constructor's first argument."""
    @functools.wraps(constructor)
    def construct(self: object, /, *arguments: Any, **keywords: Any) -> None:
        first = arguments[0] if arguments else None
        if first is None or isinstance(first, (str, list, tuple)) or hasattr(type(first), "recipe"):
            raise TypeError(f"do not construct a {subject} yourself; {CONSTRUCTORS[subject]}")
        constructor(self, *arguments, **keywords)
    return construct


def hinted(*subjects: str) -> Callable[[Class], Class]:
    """Decorates a class with the entries of these subjects in all tables. The first one wins."""
    def missing(self: object, name: str) -> Any:
        explain_name(f"{type(self).__name__!r} object", subjects, name)
        return object.__getattribute__(self, name)  # It raises the usual error.

    def decorate(kind: Class) -> Class:
        members: dict[str, Any] = {"__getattr__": missing}
        for entry in ARGUMENTS:
            subject, _, method = entry.rpartition(".")
            if subject in subjects and method not in members and hasattr(kind, method):
                members[method] = hinted_arguments(entry)(getattr(kind, method))
        if public := [subject for subject in subjects if subject in ARGUMENTS]:
            members["__init__"] = hinted_arguments(public[0])(vars(kind)["__init__"])
        if constructed := [subject for subject in subjects if subject in CONSTRUCTORS]:
            members["__init__"] = _guarded(vars(kind)["__init__"], constructed[0])
        for name, member in members.items():
            setattr(kind, name, member)
        return kind
    return decorate
