"""The bytes of HTTP/1.1 requests and responses, for both clients. Nothing here does I/O."""

import re
from collections.abc import Generator, Iterator, Mapping
from typing import NamedTuple

MAX_LINE_BYTES = 64 << 10  # A status line, a header, a trailer or the size of a chunk.
MAX_HEADERS = 100  # Also the limit of trailers, and of interim responses.

_STATUS_LINE = re.compile(r"HTTP/1\.([0-9])[ \t]+([1-9][0-9][0-9])(?:[ \t]+(.*))?")
_LENGTH = re.compile(r"[0-9]{1,18}")
_CHUNK_SIZE = re.compile(r"([0-9A-Fa-f]{1,15})[ \t]*(?:;.*)?")
_END_OF_CHUNK = re.compile("")

Fields = list[tuple[str, str]]  # In the order of the response, with names in lower case.


def encode_request(method: str, target: str, body: bytes | None, headers: dict[str, str]) -> bytes:
    """Raises ValueError for a character that could end a line. The error quotes no header."""
    lines = [f"{method} {target} HTTP/1.1", *map(": ".join, headers.items()),
             "Accept-Encoding: identity"]
    if body is not None or method in ("PATCH", "POST", "PUT"):
        lines.append(f"Content-Length: {len(body or b'')}")
    text = "".join(lines)
    if " " in method + target or not (text.isascii() and text.isprintable()):
        raise ValueError(f"the request for {target!r} has a character that needs escaping")
    return "\r\n".join([*lines, "", ""]).encode() + (body or b"")


class InvalidResponse(OSError):
    """The peer does not speak HTTP/1, or exceeds a limit."""


class Headers(Mapping[str, str]):
    """Ignores the case of names. A repeated name has its first value."""

    def __init__(self, by_lower_name: dict[str, str]) -> None:
        self._values = by_lower_name

    def __getitem__(self, name: str) -> str:
        return self._values[name.lower()]

    def __iter__(self) -> Iterator[str]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)

    @property
    def media_type(self) -> str:
        return self.get("Content-Type", "").partition(";")[0].strip().lower()


class Head(NamedTuple):
    """A response without its body."""

    status: int
    reason: str
    headers: Headers


class ResponseParser:
    """Parses the response to one request with this method, from bytes in any division."""

    def __init__(self, method: str = "GET") -> None:
        self.head: Head | None = None
        self.body = bytearray()  # What `take_line` has not removed.
        self.is_complete = False
        self._keeps_alive = False
        self._ends_with_connection = False  # The response names no length.
        self._input = bytearray()  # Received, and not yet parsed.
        self._steps = self._parse(method)

    @property
    def allows_reuse(self) -> bool:
        """Whether the connection can carry another request."""
        return self.is_complete and self._keeps_alive and not self._input

    @property
    def has_line(self) -> bool:
        return self.is_complete or b"\n" in self.body

    def take_line(self) -> bytes:
        """Removes a line from the body. Only the body's last line can lack its line feed."""
        assert self.has_line
        line = bytes(self.body[:self.body.find(b"\n") + 1 or None])
        del self.body[:len(line)]
        return line

    def feed(self, data: bytes) -> None:
        """Raises InvalidResponse, after which the parser must not be fed again."""
        self._input += data
        next(self._steps, None)

    def feed_eof(self) -> None:
        self.is_complete |= self._ends_with_connection

    def _parse(self, method: str) -> Generator[None, None, None]:
        """Like the following generators, it yields whenever it needs more input."""
        version, status, reason, fields = yield from self._read_final_head()
        options = _elements(fields, "connection")
        self._keeps_alive = "close" not in options and (version != "0" or "keep-alive" in options)
        self.head = Head(status, reason, Headers(dict(reversed(fields))))
        if status in (204, 304) or method == "HEAD":
            pass
        elif _elements(fields, "transfer-encoding") == {"chunked"}:
            yield from self._copy_chunks()
        elif lengths := _elements(fields, "content-length"):
            # Different lengths leave the end of the body unknown, and fail to match.
            yield from self._copy(
                int(_match(_LENGTH, ", ".join(sorted(lengths)), "Content-Length")[0]))
        else:
            self._ends_with_connection, self._keeps_alive = True, False
            while True:
                yield from self._copy(1 << 30)
        self.is_complete = True

    def _read_final_head(self) -> Generator[None, None, tuple[str, int, str, Fields]]:
        """Skips interim responses. Returns the minor version, the status, its reason and fields."""
        for _ in range(MAX_HEADERS + 1):
            version, status, reason = _match(_STATUS_LINE, (yield from self._read_line()),
                                             "status line").groups("")
            fields = yield from self._read_fields()
            if int(status) >= 200:
                return version, int(status), reason.strip(), fields
        raise InvalidResponse(f"the response has more than {MAX_HEADERS} interim responses")

    def _read_fields(self) -> Generator[None, None, Fields]:
        lines: list[str] = []
        for _ in range(MAX_HEADERS + 1):
            if not (line := (yield from self._read_line())):
                fields = [each.partition(":") for each in lines]
                return [(name.lower(), text.strip(" \t")) for name, colon, text in fields if colon]
            if line[0] in " \t" and lines:  # It continues the last field.
                lines[-1] += line
            else:
                lines.append(line)
        raise InvalidResponse(f"the response has more than {MAX_HEADERS} headers")

    def _copy_chunks(self) -> Generator[None, None, None]:
        while size := int(_match(_CHUNK_SIZE, (yield from self._read_line()), "chunk size")[1], 16):
            yield from self._copy(size)
            _match(_END_OF_CHUNK, (yield from self._read_line()), "end of a chunk")
        yield from self._read_fields()  # Trailers are ignored.

    def _read_line(self) -> Generator[None, None, str]:
        """Also accepts a line feed without a carriage return."""
        while (end := self._input.find(b"\n", 0, MAX_LINE_BYTES)) < 0:
            if len(self._input) >= MAX_LINE_BYTES:
                raise InvalidResponse(
                    f"the response has a header of more than {MAX_LINE_BYTES} bytes")
            yield
        line = self._input[:end].decode("latin-1")
        del self._input[:end + 1]
        return line.removesuffix("\r")

    def _copy(self, size: int) -> Generator[None, None, None]:
        while size > 0:
            if not self._input:
                yield
            chunk = self._input[:size]
            del self._input[:size]
            self.body += chunk
            size -= len(chunk)


def _elements(fields: Fields, name: str) -> set[str]:
    """Returns the comma-separated values of all fields with this name, in lower case."""
    return {element.strip(" \t").lower()
            for each, value in fields if each == name for element in value.split(",")}


def _match(pattern: re.Pattern[str], text: str, what: str) -> re.Match[str]:
    if (match := pattern.fullmatch(text)) is None:
        raise InvalidResponse(f"the response has an invalid {what}: {text[:40]!a}; check that the "
                              "port is a gateway.http")
    return match
