"""What access control adds to the instructions of a read and of a write."""

import concurrent.futures
import functools
import pathlib
import shutil

from support.api import Api
from support.ports import free_port
from support.servers import wait_until

from .http_api import Figures
from .instructions import PIPELINED, CountedTroupe
from .paired import Timing
from .servers import Troupe
from .single import figure
from .workloads import run_load

USERS, GRANTS_PER_USER = 1000, 10
MAX_PERCENT = 5
# The load's 1,000 keys are k00000000 to k00000999, and a few more.
SUBTREE, SPREAD = "/teams/0/app-5", "/teams/0/spread"


def add_user(api: Api, number: int) -> None:
    api.post(f"/users/user-{number}", {"identities": [f"sasl:user-{number}"]}).ok()
    paths = [f"/teams/{number}/app-{app}" for app in range(GRANTS_PER_USER)]
    if number == 0:
        paths += [f"{SPREAD}/k0000{hundreds:02}*" for hundreds in range(11)]
    for path in paths:
        api.post(f"/roles/role-{number}/grant",
                 {"path": path, "permissions": ["read", "write"]}).ok()
    api.put(f"/users/user-{number}/roles/role-{number}").ok()


def store_policies(folder: pathlib.Path) -> None:
    """Leaves the data directories `off` and `on`. The load generator's address is user-0's."""
    port = free_port()
    with Troupe(folder / "source", **{"http.listen": f"127.0.0.1:{port}"}) as server:
        api = Api(port)
        wait_until(api.serves, "the HTTP API")
        for path in ("/teams", "/teams/0"):
            api.put(f"/tree{path}").ok()
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            list(pool.map(functools.partial(add_user, api), range(USERS)))
        api.post("/users/user-0", {"identities": ["ip:127.0.0.1"]}).ok()
        api.post("/users/root", {}).ok()
        api.post("/roles/root/grant", {"path": "/", "permissions": ["admin"]}).ok()
        api.put("/users/root/roles/root").ok()
        token = api.post("/users/root/tokens", {}).ok().json["token"]
        for mode in ("off", "on"):
            wait_until(api.serves, "the HTTP API")
            api.put("/auth", {"mode": mode}, {"Authorization": f"Bearer {token}"}).ok()
            server.stop()
            shutil.copytree(server.data_dir, folder / mode / server.data_dir.name)
            server.start()


def per_operation(prepared: pathlib.Path, load: str, root: str, operations: int) -> float:
    """The replay of the policy costs the same in a short and a long run, and cancels out."""
    totals = []
    for count in (operations // 5, operations // 5 + operations):
        folder = prepared.with_name("counted")
        shutil.copytree(prepared, folder)
        with CountedTroupe(folder) as server:
            reading = run_load(server, (load, *PIPELINED), deadline_s=600, warm_up=0, keep=True,
                               count=count, root=root)
            totals.append((server.stop_and_count(), reading["operations"]))
    (short, few), (long, many) = totals
    return float((long - short) / (many - few))


def access_instructions(folder: pathlib.Path, _timing: Timing, _kinds: list[str],
                        operations: int = 50_000) -> Figures:
    """Instructions with 1,000 users and 10,000 grants, with access control off and on."""
    store_policies(folder)
    figures = []
    for load in ("write", "read"):
        for root, where in ((SUBTREE, "below one grant"), (SPREAD, "below 11 grants at random")):
            off, on = (per_operation(folder / mode, load, root, operations)
                       for mode in ("off", "on"))
            figures += [figure(f"{load} {where}, off", off, "instructions"),
                        figure(f"{load} {where}, added when on", 100 * (on / off - 1), "%",
                               MAX_PERCENT)]
    return figures


ACCESS_CONTROL = {"access-instructions": access_instructions}
