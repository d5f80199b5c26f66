"""Runs Debian's servers, such as nginx and HAProxy, with the files of configs/."""

import os
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile
import unittest
import urllib.request

from . import servers
from .ports import free_port

# Keeps all files of nginx in its own folder.
NGINX_MAIN_FILE = """
daemon off;
master_process off;
pid nginx.pid;
error_log stderr;
events {}
http {
    access_log off;
    client_body_temp_path body;
    proxy_temp_path proxy;
    fastcgi_temp_path fastcgi;
    uwsgi_temp_path uwsgi;
    scgi_temp_path scgi;
    include site.conf;
}
"""


def find(name):
    return shutil.which(name, path=os.environ["PATH"] + ":/usr/sbin")


def needs(*names):
    return unittest.skipUnless(all(map(find, names)), f"{' or '.join(names)} is not installed")


def cxx_library(binary):
    """Returns the path under which the loader finds libstdc++ for a program or a library."""
    listing = subprocess.check_output(["ldd", binary], text=True, env={"PATH": os.defpath})
    found = re.search(r"libstdc\+\+\S* => (.*) \(0x", listing)
    return found and pathlib.Path(found[1]).parent.resolve() / "libstdc++.so.6"


def shipped(name, replacements):
    """Returns a file of configs/ with other ports or paths."""
    text = (servers.ROOT / "configs" / name).read_text()
    for old, new in replacements.items():
        assert old in text, (name, old)
        text = text.replace(old, new)
    return text


def start(case, folder, name, *words, user=None):
    """Runs a program until the end of the test. Only root can name a `user`."""
    process = case.enterContext(subprocess.Popen(
        [find(name), *words], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, cwd=folder,
        user=user))
    case.addCleanup(process.terminate)


def start_nginx(case, port, site, user=None):
    """Runs nginx with `site` in its http block, and waits until it listens on `port`."""
    folder = pathlib.Path(case.enterContext(tempfile.TemporaryDirectory()))
    (folder / "nginx.conf").write_text(NGINX_MAIN_FILE)
    (folder / "site.conf").write_text(site)
    if user:
        shutil.chown(folder, user)
    start(case, folder, "nginx", "-p", str(folder), "-c", "nginx.conf", "-e", "stderr", user=user)
    servers.wait_until(lambda: listens(port), "nginx")


def start_proxy(case, *tunnel_ports):
    """Runs tinyproxy with a login. Returns its URL and its log file."""
    folder = pathlib.Path(case.enterContext(tempfile.TemporaryDirectory()))
    port, log = free_port(), folder / "proxy.log"
    (folder / "proxy.conf").write_text(
        f'Listen 127.0.0.1\nPort {port}\nBasicAuth ann sesame\nLogFile "{log}"\n'
        + "".join(f"ConnectPort {allowed}\n" for allowed in tunnel_ports))
    start(case, folder, "tinyproxy", "-d", "-c", "proxy.conf")
    servers.wait_until(lambda: listens(port), "tinyproxy")
    return f"http://ann:sesame@127.0.0.1:{port}", log


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def get(port, path="/"):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://127.0.0.1:{port}{path}", timeout=20) as response:
        return response.read().decode()


def try_get(port, path="/"):
    try:
        return get(port, path)
    except OSError:
        return None
