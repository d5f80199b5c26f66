"""Finds the locks that a call keeps held while it waits, so that the server can detect a deadlock.

A thread's id does not tell that: a pool may enter a block in one thread and leave it in another.
A lock therefore counts only while the function with its `with` statement is on the caller's stack.
"""

import contextlib
import dis
import sys
from collections.abc import Iterator
from types import FrameType

from .._event_loop import current_task
from .._fork import PerProcess

ENTERING = ("SETUP_WITH", "BEFORE_WITH", "BEFORE_ASYNC_WITH")  # The instructions up to Python 3.13.

# The task and the znodes of each open block of a frame, the innermost last.
_blocks: PerProcess[dict[FrameType, list[tuple[object, list[str]]]]] = PerProcess(dict)


def statement_frame() -> FrameType | None:
    """For `__enter__` and `__aenter__`: returns their caller, if that is a `with` statement."""
    frame = sys._getframe(1).f_back
    if frame is None:
        return None
    code, offset = frame.f_code.co_code, frame.f_lasti
    is_statement = (dis.opname[code[offset]] in ENTERING
                    or dis.opname[code[offset - 2]] == "LOAD_SPECIAL")
    return frame if is_statement else None


@contextlib.contextmanager
def holding(frame: FrameType | None, znodes: list[str]) -> Iterator[None]:
    """Records that only a block in this frame releases the znodes, if there is a frame."""
    if frame is None:
        yield
        return
    blocks, block = _blocks(), (current_task(), znodes)
    blocks.setdefault(frame, []).append(block)
    try:
        yield
    finally:
        blocks[frame].remove(block)
        if not blocks[frame]:
            del blocks[frame]


def enclosing_znodes() -> list[str]:
    """Returns the znodes of the blocks that cannot end before the caller returns."""
    # A task that starts eagerly runs on the stack of the task that has created it.
    blocks, task = _blocks(), current_task()
    found: list[str] = []
    frame = sys._getframe().f_back if blocks else None
    while frame is not None:
        found += (znode for owner, znodes in blocks.get(frame, ()) if owner is task
                  for znode in znodes)
        frame = frame.f_back
    return found
