"""Keeps what differs between CAF 0.17 and 1.1 inside the adapter, because CI builds only 0.17."""

import re
from collections.abc import Iterator

from source_tree import SourceFile

ADAPTER = ("runtime/base/adapter/", "runtime/include/troupe/adapter/",
           "plugins/group/client/tcp/broker_adapter.hpp", "runtime/tooling/cmake/caf_0_17/")
# Sources of earlier releases stay as they were, and the envelope exists only on CAF 0.17.
EXEMPT = ("test/unit/reactor/envelope_test.cpp",)

INTERNALS = re.compile(
    r"\bcaf::(detail|execution_unit|scheduler|resumable|attachable|mailbox_element|message_view"
    r"|type_erased|atom\b|hidden\b)\w*"
    r"|\b(set_default_handler|config_serv|spawn_class|CAF_ALLOW_UNSAFE_MESSAGE_TYPE"
    r"|CAF_ERROR_CODE_ENUM)\b"
    r"|#\s*(el)?if\b.*\bCAF_\w*VERSION\b"
)


def check_caf_internals(file: SourceFile) -> Iterator[tuple[int, str]]:
    """Yields (line, message) for each use of CAF's internals outside the adapter."""
    if not file.is_cpp or file.path.startswith(ADAPTER + EXEMPT):
        return
    for number, code in enumerate(file.code, 1):
        if found := INTERNALS.search(code):
            yield number, f"`{found.group()}` depends on CAF's version; use troupe/adapter/"
