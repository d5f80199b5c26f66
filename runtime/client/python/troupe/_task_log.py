"""Sends what a worker's function prints to the scheduler, as the log of its attempt."""

import contextlib
import logging
import sys
import threading
import traceback
from collections.abc import Iterable, Iterator
from typing import Any, TextIO

from ._fork import PerProcess
from ._secrets import Mask, MaskedStream
from ._task_errors import RetryLater
from ._task_variable import TaskVariable

MAX_TAIL_BYTES = 64 << 10  # The scheduler keeps no more of one attempt.


class TaskLog:
    """The log of one attempt. Any thread may write to it, also with `print(file=task.log)`."""

    def __init__(self, mask: Mask | None = None) -> None:
        self._mutex = PerProcess(threading.RLock)  # A finaliser or a signal handler may print.
        self._mask = mask or Mask()
        self._stream = MaskedStream(self._mask)
        self._unsent = bytearray()
        self._written = 0

    def write(self, data: str | bytes) -> int:
        """Never waits for the network. Output that the log cannot hold replaces older output."""
        self._store(data.encode(errors="backslashreplace") if isinstance(data, str) else data)
        return len(data)

    def flush(self) -> None:
        """Does nothing: the worker sends the log once a second."""

    def _store(self, data: bytes) -> None:
        with self._mutex():
            self._append(self._stream.feed(data))

    def _append(self, masked: bytes) -> None:
        self._written += len(masked)
        self._unsent += masked[-MAX_TAIL_BYTES:]
        del self._unsent[:-MAX_TAIL_BYTES]

    def _take(self, room: int, is_last: bool) -> tuple[int, bytes]:
        """Returns an offset and the unsent bytes from there, or no bytes if they exceed `room`."""
        with self._mutex():
            if len(self._unsent) > room:
                return 0, b""
            if is_last:
                self._append(self._stream.feed(b"", is_last=True))
            data, self._unsent = self._unsent, bytearray()
            return self._written - len(data), bytes(data)


class _Capture:
    """Copies one task's output to its log, and masks what goes on to the process's own streams."""

    def __init__(self, task_log: TaskLog) -> None:
        self._log = task_log
        self._mutex = PerProcess(threading.RLock)  # Other threads can share the task's context.
        self._streams: dict[_Tee, MaskedStream] = {}
        self._has_ended = False

    def write(self, tee: "_Tee", text: str) -> int:
        self._log.write(text)
        if not self._log._mask.values:
            return tee.original.write(text)
        with self._mutex():
            if tee not in self._streams:
                self._streams[tee] = MaskedStream(self._log._mask)
            self._pass_on(tee, text)
        return len(text)

    def end(self) -> None:
        """Writes the text that was held back as the possible start of a secret."""
        with self._mutex():
            self._has_ended = True
            for tee in list(self._streams):
                with contextlib.suppress(OSError, ValueError):  # A closed stream fails no task.
                    self._pass_on(tee, "")

    def _pass_on(self, tee: "_Tee", text: str) -> None:
        masked = self._streams[tee].feed(text.encode(errors="surrogatepass"), self._has_ended)
        tee.original.write(masked.decode(errors="surrogatepass"))


_capture: TaskVariable[_Capture] = TaskVariable("log")


class _Tee:
    """Replaces a standard stream, and copies what a task's thread writes to that task's log."""

    def __init__(self, stream: TextIO) -> None:
        self.original = stream

    def write(self, text: str) -> int:
        if (capture := _capture.get()) is not None:
            return capture.write(self, text)
        return self.original.write(text)

    def writelines(self, lines: Iterable[str]) -> None:
        for line in lines:
            self.write(line)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.original, name)


def _replace_stream(name: str, old: Any, new: Any) -> None:
    if getattr(sys, name) is old:
        setattr(sys, name, new)
    # A handler keeps the stream that it found when it was created.
    for handler in logging.root.handlers:
        if isinstance(handler, logging.StreamHandler) and handler.stream is old:
            handler.stream = new


class _StandardStreams:
    """Keeps the tees in place while at least one task of the process runs."""

    def __init__(self) -> None:
        self._mutex = PerProcess(threading.Lock)
        self._tasks = 0
        self._tees: dict[str, _Tee] = {}

    def __enter__(self) -> None:
        with self._mutex():
            self._tasks += 1
            if self._tasks > 1:
                return
            for name in ("stdout", "stderr"):
                stream = getattr(sys, name)
                if stream is None or isinstance(stream, _Tee):
                    continue
                # An earlier tee is reused, because `print` in another thread may still hold it
                # without a reference of its own.
                if name not in self._tees or self._tees[name].original is not stream:
                    self._tees[name] = _Tee(stream)
                _replace_stream(name, stream, self._tees[name])

    def __exit__(self, *_: object) -> None:
        with self._mutex():
            self._tasks -= 1
            if self._tasks == 0:
                for name, tee in self._tees.items():
                    _replace_stream(name, tee, tee.original)


_standard_streams = _StandardStreams()


@contextlib.contextmanager
def capturing(task_log: TaskLog) -> Iterator[None]:
    """Logs the output and the exception of this thread or asyncio task."""
    capture = _Capture(task_log)
    try:
        with _capture.holding(capture), _standard_streams:
            yield
    except RetryLater:
        raise
    except BaseException as error:
        # The first frame is that of this generator.
        frames = error.__traceback__ and error.__traceback__.tb_next
        task_log.write("".join(traceback.format_exception(type(error), error, frames)))
        raise
    finally:
        capture.end()
