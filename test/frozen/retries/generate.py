#!/usr/bin/python3
"""Stores repetitions without an effect in two data directories, and their answers in expected.json.

usage: TROUPE_PROGRAM=PATH PYTHONPATH=test test/frozen/retries/generate.py

Release 0.9.0 wrote the samples. They never change, so this file only records how.
"""

import json
import shutil
from pathlib import Path

from support.api import Api
from support.ports import free_port
from support.servers import Troupe, troupe_config, wait_until

HERE = Path(__file__).resolve().parent
OPTIONS = {"log.first_segment_bytes": "16KiB", "log.segment_bytes": "16KiB",
           "tree.retry_window": "168h"}
REQUESTS = {
    "refused-write": ("DELETE", "/tree/late", None),
    "refused-call": ("POST", "/recipes/queues/purge", {"queue": "missing"}),
    "empty-result": ("POST", "/recipes/queues/take", {"queue": "empty"}),
}


def generate(name: str, options: dict[str, str]) -> list[dict[str, object]]:
    api = Api(free_port())
    with Troupe(troupe_config("single.yaml"),
                {**OPTIONS, **options, "http.listen": f"127.0.0.1:{api.port}"}) as server:
        def snapshots() -> set[Path]:
            return set(server.data_dir.glob("snapshots/*.snapshot"))

        wait_until(api.serves, "the API")
        api.call("queues", "put", queue="empty", data="a").ok()
        message, = api.call("queues", "take", queue="empty").ok().json["messages"]
        api.call("queues", "ack", queue="empty", receipt=message["receipt"]).ok()
        expected: list[dict[str, object]] = []
        for key, request in REQUESTS.items():
            answer = api.with_key(key).send(*request, {"Troupe-Retry": "1"})
            expected.append({"key": key, "request": request, "status": answer.status,
                             "answer": answer.json})
        if name == "snapshot":
            # The first new snapshot may have begun before the repetitions.
            earlier, later = snapshots(), set[Path]()
            while len(later - earlier) < 2:
                api.put("/tree/filler", b"x" * 1000).ok()
                later |= snapshots()
        server.stop()
        shutil.copytree(server.data_dir, HERE / name, ignore=shutil.ignore_patterns("audit.log"))
    return expected


if __name__ == "__main__":
    answers = generate("log", {})
    assert answers == generate("snapshot", {"log.snapshot_transactions": "4", "log.retain": "0s"})
    (HERE / "expected.json").write_text(json.dumps(answers, indent=1) + "\n", "utf-8")
