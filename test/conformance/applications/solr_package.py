"""Runs Java programs from Solr's distribution, whose directory TROUPE_SOLR names."""

import os
import pathlib
import unittest
from collections.abc import Mapping
from typing import Any

from support import servers

SOLR = pathlib.Path(os.environ["TROUPE_SOLR"])
# It includes Kafka's broker, for Solr's replication between data centres.
KAFKA_CLASSPATH = ":".join(f"{SOLR}/{folder}/*" for folder in (
    "cross-dc-manager/lib", "modules/cross-dc/lib", "server/lib/ext",
    "server/solr-webapp/webapp/WEB-INF/lib"))
DEADLINE_S = 180


def java(properties: Mapping[str, object], *arguments: object) -> list[str]:
    """Returns a command line."""
    return [servers.JAVA, *servers.JVM_FLAGS,
            *(f"-D{name}={value}" for name, value in properties.items()), *map(str, arguments)]


def start_all(case: unittest.TestCase, members: list[Any]) -> list[Any]:
    """Starts the servers together, and removes them after the test."""
    for member in members:
        case.addCleanup(member.remove)
        member.spawn()
        case.addCleanup(member.kill9)
    for member in members:
        try:
            servers.wait_until(lambda: member.check_alive() or member.answers(),
                               f"the start of {member.kind}", DEADLINE_S, 0.2)
        except AssertionError as error:
            raise AssertionError(f"{error}; its log:\n{member.log_tail()}") from None
    return members
