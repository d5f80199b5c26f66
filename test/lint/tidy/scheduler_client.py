"""The scheduler's commands, workers and libraries use its calls, and nothing of its server."""

import re
from collections.abc import Iterator

from source_tree import SourceFile

SCHEDULER = "plugins/scheduler/"
CLIENT = "client/"
SERVER = ("codec/", "core/", "decisions/", "leader/", "methods/", "monitoring/", "zones/",
          "component.hpp", "scheduler_actor.hpp")
# The headers that both sides use: definitions, schedules, names and the workers' text protocol.
# They obey the same rule, so that no header of the server reaches a client indirectly.
SHARED = re.compile(
    r"(core/cron/\w+|zones/zone_files|codec/(capnp_bytes|job_codec|job_keys)"
    r"|core/assignment/(job_filter|placement|worker_kind)"
    r"|core/runs/(cut_result|dag|dependency|job|job_inputs|names|new_schedule|run_limits|start_id"
    r"|task_state|unused_keys)"
    r"|core/znodes/(explanation_lines|task_log|text|text_fields|worker_record))\.hpp")
PRIVATE_PATH = re.compile(r'["}]/(asked|history|jobs|pools|ready|runs|timers|triggers)["/]')


def check_scheduler_client(file: SourceFile) -> Iterator[tuple[int, str]]:
    if not file.path.startswith(SCHEDULER) or not file.is_cpp:
        return
    path = file.path.removeprefix(SCHEDULER)
    is_client = path.startswith(CLIENT)
    for line, name in file.includes():  # type: ignore[no-untyped-call]
        if is_client or SHARED.fullmatch(path):
            if name.startswith(SERVER) and not SHARED.fullmatch(name):
                yield line, f"{name} belongs to the server; a client uses the schema's calls"
        if path.startswith("codec/") and name.startswith("decisions/"):
            yield line, f"a codec includes {name}; move the code to methods/codec"
    for line, text in enumerate(file.lines if is_client else [], 1):
        if PRIVATE_PATH.search(text):
            yield line, "this znode of the scheduler is private; use a call"
