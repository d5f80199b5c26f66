"""The client's password or token, as an Authorization header."""

import base64
import ipaddress
import os
import re
import urllib.parse
from collections.abc import Sequence

from ._tls import File, is_switched_off

MAX_TOKEN_FILE_BYTES = 4096

#: The token variables that each running TemporaryServer, by its address, cannot know.
foreign_tokens: dict[str, tuple[str | None, str | None]] = {}


def token_variables() -> tuple[str | None, str | None]:
    """Returns the environment's token and token file. At most one of them is set."""
    token = os.environ.get("TROUPE_AUTH_TOKEN") or None
    return token, None if token else os.environ.get("TROUPE_AUTH_TOKEN_FILE") or None


def _bearer(token: str) -> str:
    if not re.fullmatch(r"[!-~]+", token.strip()):
        raise ValueError("a token must be one word of printable ASCII characters")
    return f"Bearer {token.strip()}"


def _bearer_from(file: File) -> str:
    try:
        with open(file, "rb") as stream:
            return _bearer(stream.read(MAX_TOKEN_FILE_BYTES).decode("ascii", "replace"))
    except OSError as error:
        # The file's name stays out of the traceback, because it may be a misplaced token.
        raise ValueError(f"the token file cannot be read: {error.strerror}") from None


def _is_on_this_machine(address: str) -> bool:
    host = urllib.parse.urlsplit(f"//{address}").hostname or ""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


class Login:
    """Without any argument, the token comes from TROUPE_AUTH_TOKEN or TROUPE_AUTH_TOKEN_FILE."""

    def __init__(self, auth: tuple[str, str] | None, token: str | None,
                 token_file: File | None, urls: Sequence[str] = ()) -> None:
        given = sum(value is not None for value in (auth, token, token_file))
        if given > 1:
            raise ValueError("pass either auth or token or token_file")
        addresses = (url.removeprefix("http://") for url in urls)
        if given == 0 and token_variables() not in map(foreign_tokens.get, addresses):
            token, token_file = token_variables()
        self._file = token_file
        self.header: str | None = None
        if token is not None:
            self.header = _bearer(token)
        elif token_file is not None:
            self.header = _bearer_from(token_file)
        elif auth is not None:
            user, password = auth
            self.header = "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()

    def check_plain_text(self, urls: Sequence[str]) -> None:
        """Refuses to send the login to another host, unless the user has chosen the scheme."""
        if self.header is None or is_switched_off():
            return
        for address in map(str.strip, urls):
            if "://" not in address and not _is_on_this_machine(address):
                raise ValueError(
                    f"a token or password is not sent to {address} without TLS, because it could "
                    f"be read on the network; write https://{address}, or allow plain text with "
                    f"http://{address} or TROUPE_TLS=false")

    def renew(self, rejected: str | None) -> bool:
        """Reads the token file again. Returns whether there is another header than `rejected`."""
        if self._file is not None and os.path.isfile(self._file):
            try:
                self.header = _bearer_from(self._file)
            except ValueError:
                return False  # The caller reports the rejection.
        return self.header != rejected
