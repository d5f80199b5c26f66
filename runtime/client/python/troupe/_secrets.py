"""Reads a task's secrets, and masks their values in what the worker sends."""

import json
import re
from collections.abc import Iterable, Iterator
from pathlib import Path

MAX_SECRET_BYTES = 64 << 10
MASK = b"***"
MASKED_NOTE = "masked a secret in the result"
# Escaped line ends count too, because a JSON key file holds a whole PEM key in one string.
_LINE_END = re.compile(r"[\r\n]|\\[rn]")
_MIN_LINE_BYTES = 6
# These lines reveal nothing: punctuation, PEM's armour, and headings of YAML, JSON and INI.
_TRIVIAL_LINE = re.compile(r'[\0-/:-@\[-`{-\x7f]*|-----(BEGIN|END) [^-]*-----'
                           r'|["\[]*[A-Za-z_ -]*(:|": [{\[])|\[["\[]*[A-Za-z_ -]*\]')


class MissingSecret(Exception):
    """A secret cannot be read. The message never contains a value."""


def read_secret(directory: Path | None, name: str) -> str:
    """Returns the content of the file `name`, without a final line end."""
    if not re.fullmatch(r"[A-Za-z_][A-Za-z0-9_]{0,127}", name):
        raise MissingSecret(f"{name[:80]!r} is not a valid name of a secret; use up to 128 "
                            "letters, digits and _, and no digit first")
    if directory is None:
        raise MissingSecret(f"the task needs the secret {name}; give the worker a secrets_dir")
    path = directory / name
    try:
        if not path.is_file():  # Opening a pipe could block.
            raise MissingSecret(f"the secret {name} is missing; create the file {path}")
        with path.open("rb") as file:
            content = file.read(MAX_SECRET_BYTES + 1)
        if len(content) <= MAX_SECRET_BYTES and b"\0" not in content:
            return re.sub(r"\r?\n\Z", "", content.decode())
    except OSError as error:
        raise MissingSecret(f"cannot read the secret {name}: {error}") from None
    except UnicodeDecodeError:
        pass
    raise MissingSecret(f"the secret {path} must be UTF-8 text of at most {MAX_SECRET_BYTES} "
                        "bytes, without a zero byte")


def _printed_forms(value: str) -> set[str]:
    """The value as it is, trimmed, with single spaces as `echo $SECRET` prints it, and by lines."""
    trimmed = value.strip(" \t\n\r\v\f")
    lines = {line for part in _LINE_END.split(value)
             if len((line := part.strip(" \t,")).encode()) >= _MIN_LINE_BYTES
             and not _TRIVIAL_LINE.fullmatch(line)}
    return {value, trimmed, re.sub(r"[ \t\n]+", " ", trimmed), *lines} - {""}


class Mask:
    """Replaces each run of bytes that belong to occurrences of the values by `***`."""

    def __init__(self, values: Iterable[str] = ()) -> None:
        # The worker itself escapes a value when it turns a result into JSON.
        self.values = {form.encode() for secret in values for value in _printed_forms(secret)
                       for form in (value, json.dumps(value, ensure_ascii=False)[1:-1])}

    def apply(self, data: bytes) -> bytes:
        return MaskedStream(self).feed(data, is_last=True)

    def damage_to(self, result: bytes, items: Iterable[bytes]) -> str | None:
        """Returns an error if masking would change the result or an item that other tasks read."""
        if any(value in item for item in items for value in self.values):
            subject, advice = "an item", ""
        elif any(value in result for value in self.values):
            subject, advice = "the result", ", set `result: none` if no task reads the result"
        else:
            return None
        return (f"{subject} contains the value of a secret, and other tasks would read *** in its "
                f"place; leave the value out{advice}, or move it from `secrets` to `env` if it is "
                "not secret")

    def apply_to_text(self, text: str) -> str:
        return self.apply(text.encode(errors="replace")).decode()


class MaskedStream:
    """Masks data that arrives in chunks. The output does not depend on where the chunks end."""

    def __init__(self, mask: Mask) -> None:
        self._values = mask.values
        self._held = b""  # The next chunk could make these bytes a value.
        self._run_end = -1  # Where the last hidden run ends, counted from the start of `_held`.

    def feed(self, chunk: bytes, is_last: bool = False) -> bytes:
        if not self._values:
            return chunk
        data = self._held + chunk
        end = len(data) if is_last else self._start_of_incomplete_value(data)
        masked, run_end = bytearray(), self._run_end
        for start, stop in sorted(self._occurrences(data, end)):
            if start > run_end:
                masked += data[max(run_end, 0):start] + MASK
            run_end = max(run_end, stop)
        masked += data[max(run_end, 0):end]
        self._held, self._run_end = data[end:], run_end - end
        return bytes(masked)

    def _occurrences(self, data: bytes, end: int) -> Iterator[tuple[int, int]]:
        """Yields the ranges of all values that start before `end`, also overlapping ones."""
        for value in self._values:
            start = -1
            while 0 <= (start := data.find(value, start + 1)) < end:
                yield start, start + len(value)

    def _start_of_incomplete_value(self, data: bytes) -> int:
        end, view = len(data), memoryview(data)
        for value in self._values:
            position = max(0, len(data) - len(value) + 1)
            while (position := data.find(value[0], position, end)) >= 0:
                if value.startswith(view[position:]):
                    end = position
                position += 1
        return end
