"""An MIT Kerberos KDC on loopback, with its own configuration and no use of DNS."""

import os
import pathlib
import shutil
import socket
import subprocess

from .ports import free_port
from .servers import wait_until

REALM = "TROUPE.TEST"
SEARCH_PATH = f"{os.environ.get('PATH', '')}:/usr/sbin"

KRB5_CONF = """\
[libdefaults]
  default_realm = {realm}
  dns_lookup_kdc = false
  dns_lookup_realm = false
  dns_canonicalize_hostname = false
  rdns = false
  qualify_shortname = ""
  udp_preference_limit = 1
[realms]
  {realm} = {{
    kdc = 127.0.0.1:{port}
  }}
"""
KDC_CONF = """\
[kdcdefaults]
  kdc_listen = ""
  kdc_tcp_listen = 127.0.0.1:{port}
[realms]
  {realm} = {{
    database_name = {home}/principals
    key_stash_file = {home}/stash
    supported_enctypes = aes256-cts-hmac-sha1-96:normal
  }}
[logging]
  default = FILE:{home}/kdc.log
"""


def program(name: str) -> str:
    return shutil.which(name, path=SEARCH_PATH) or ""


def installed() -> bool:
    return all(map(program, ("krb5kdc", "kdb5_util", "kadmin.local")))


class Kdc:
    """Serves REALM within a with block. Servers and clients need `environment`."""

    def __init__(self, home: pathlib.Path, principals: list[str]) -> None:
        self._home = home
        self._port = free_port()
        self.config = home / "krb5.conf"
        self.config.write_text(KRB5_CONF.format(realm=REALM, port=self._port))
        (home / "kdc.conf").write_text(KDC_CONF.format(realm=REALM, port=self._port, home=home))
        self.environment = {"KRB5_CONFIG": str(self.config), "KRB5RCACHEDIR": str(home),
                            "KRB5_KDC_PROFILE": str(home / "kdc.conf"),
                            "KRB5CCNAME": f"FILE:{home}/unused.ccache"}
        self._run("kdb5_util", "create", "-s", "-P", os.urandom(16).hex())
        self._run("kadmin.local", "-p", "admin", commands="".join(
            f"addprinc -randkey {name}\nktadd -k {self.keytab(name)} {name}\n"
            for name in principals))

    def keytab(self, principal: str) -> pathlib.Path:
        return self._home / f"{principal.replace('/', '_')}.keytab"

    def client_environment(self, principal: str) -> dict[str, str]:
        """Makes the GSSAPI library log in as `principal`."""
        keytab = self.keytab(principal)
        return {"KRB5_CLIENT_KTNAME": str(keytab), "KRB5CCNAME": f"FILE:{keytab}.ccache"}

    def _run(self, name: str, *arguments: str, commands: str = "") -> None:
        done = subprocess.run([program(name), *arguments], input=commands, text=True, check=False,
                              capture_output=True, env=os.environ | self.environment, timeout=60)
        assert done.returncode == 0, done.stderr

    def _listens(self) -> bool:
        assert self._process.poll() is None, (self._home / "kdc.log").read_text()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self._port)) == 0

    def __enter__(self) -> "Kdc":
        self._process = subprocess.Popen([program("krb5kdc"), "-n"], stderr=subprocess.DEVNULL,
                                         env=os.environ | self.environment)
        try:
            wait_until(self._listens, "the KDC")
        except AssertionError:
            self.__exit__()
            raise
        return self

    def __exit__(self, *error: object) -> None:
        self._process.kill()
        self._process.wait()
