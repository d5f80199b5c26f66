"""A shop. `gunicorn orders:app` takes orders, and `python3 orders.py` packs them."""

import json
import os
import time
from typing import Any

import troupe

client = troupe.connect(os.environ.get("TROUPE_URL", "127.0.0.1:2180"), timeout=3,
                        wait_for_server=True)
orders = client.job("orders").define(timeout=60, max_attempts=3)


@orders.worker(slots=4, processes=True)
def pack(task: troupe.Task) -> dict[str, str]:
    task.progress("packing")
    time.sleep(5)  # Stands for the work.
    return {"parcel": f"{task.json()['item']} in a box"}


def answer(method: str, number: str, body: bytes) -> tuple[str, object]:
    run = orders.start(json.loads(body), key=number) if method == "PUT" else orders.run(number)
    status = run.status()
    result = run.json() if status.state == "succeeded" else None
    return "201 Created" if run.is_new else "200 OK", {"status": str(status), "result": result}


def app(request: dict[str, Any], respond: Any) -> list[bytes]:
    try:
        code, page = answer(request["REQUEST_METHOD"], request["PATH_INFO"][1:],
                            request["wsgi.input"].read())
    except ValueError:
        code, page = "400 Bad Request", {"error": "an order must be JSON"}
    except troupe.NoNode:
        code, page = "404 Not Found", {"error": "there is no such order"}
    except (troupe.Unavailable, troupe.OutcomeUnknown, troupe.JobFull):
        code, page = "503 Service Unavailable", {"error": "repeat the request later"}
    respond(code, [("Content-Type", "application/json")])
    return [json.dumps(page).encode() + b"\n"]


if __name__ == "__main__":
    pack.run()
