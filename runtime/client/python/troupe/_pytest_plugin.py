"""The fixture `troupe_server`. Only pytest imports this module, through its entry point."""

from collections.abc import Iterator

import pytest

from .testing import TemporaryServer


@pytest.fixture
def troupe_server() -> Iterator[TemporaryServer]:
    """An empty Troupe server for one test. `http`, `zookeeper` and `native` are its addresses."""
    with TemporaryServer() as server:
        yield server
