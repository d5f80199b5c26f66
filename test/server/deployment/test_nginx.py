#!/usr/bin/python3
"""The HTTP port behind the real nginx: the shipped file, and a bare proxy_pass."""

import http.client
import pathlib
import ssl
import tempfile

from support import pki, programs
from support.api import DEADLINE_S, Api, ApiCase
from support.case import main
from support.ports import free_port

HOST = "troupe.example.com"


class ProxiedApi(Api):
    """Sends requests over TLS, with a path prefix."""

    def __init__(self, port, prefix, context, headers):
        super().__init__(port, headers)
        self.prefix, self.context = prefix, context

    def connect(self):
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=DEADLINE_S,
                                                 context=self.context)
        request = connection.request
        connection.request = lambda method, path, *rest: request(method, self.prefix + path, *rest)
        return connection


class NginxCase(ApiCase):

    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.authority = pki.Authority(self.folder, "ca")
        self.keys = self.authority.issue("nginx")

    def start_nginx(self, port, prefix, site):
        """Returns a client that sends the headers of a browser on the console."""
        programs.start_nginx(self, port, site)
        return ProxiedApi(port, prefix, ssl.create_default_context(cafile=self.authority.pem),
                          {"Host": f"{HOST}:{port}", "Origin": f"https://{HOST}:{port}"})

    def start_bare_proxy(self, port):
        return self.start_nginx(port, "", f"""
            server {{
                listen 127.0.0.1:{port} ssl;
                ssl_certificate {self.keys.pem};
                ssl_certificate_key {self.keys.key_file};
                location / {{ proxy_pass http://127.0.0.1:{self.http.port}; }}
            }}""")

    def expect_watches_and_no_privilege(self, proxy):
        watch = self.watch(self.root, proxy)
        for data in ("first", "second"):
            self.api.put(self.tree, data.encode()).ok()
            self.assertEqual(watch.change()["data"], data)
        self.assertFalse(proxy.get("/sessions").ok().json["privileged"])
        self.assertIn(proxy.page("/commands/snapshot").status, (401, 403))
        self.assertEqual(proxy.get("/identity").json["identities"],
                         [{"scheme": "ip", "id": "0.0.0.0"}])


@programs.needs("nginx")
class WithPublicUrl(NginxCase):

    @classmethod
    def setUpClass(cls):
        cls.port = free_port()
        cls.options = {"http.public_url": f"https://{HOST}:{cls.port}/troupe/"}
        super().setUpClass()

    def test_the_shipped_file(self):
        proxy = self.start_nginx(self.port, "/troupe", programs.shipped("nginx/troupe.conf", {
            "127.0.0.1:2180": f"127.0.0.1:{self.http.port}",
            "listen 443": f"listen 127.0.0.1:{self.port}",
            "/etc/nginx/troupe.pem": str(self.keys.pem),
            "/etc/nginx/troupe-key.pem": str(self.keys.key_file)}))
        self.assertEqual(proxy.page("/ui").headers["Location"], "ui/")
        proxy.page("/ui/console.js").ok()
        created = proxy.put(self.tree, bytes(1_000_000)).ok()
        self.assertEqual(created.headers["Location"], f"/troupe/v1{self.tree}")
        self.assertEqual(proxy.get(self.tree).body, bytes(1_000_000))
        self.expect_watches_and_no_privilege(proxy)
        self.assertEqual(proxy.put(self.tree, b"", {"Origin": "https://other.test"}).outcome,
                         (403, "forbidden_origin"))
        self.assertEqual(proxy.get(self.tree, {"Host": "other.test"}).outcome,
                         (403, "forbidden_host"))

    def test_a_bare_proxy_pass(self):
        proxy = self.start_bare_proxy(self.port)
        proxy.put(self.tree).ok()
        self.expect_watches_and_no_privilege(proxy)


@programs.needs("nginx")
class WithoutPublicUrl(NginxCase):

    def test_the_console_loads_and_a_write_names_the_option(self):
        proxy = self.start_bare_proxy(free_port())
        proxy.page("/ui/console.js").ok()
        self.assertIn("public_url", proxy.put(self.tree).json["detail"])
        # A browser sends no Origin with a GET of its own origin.
        del proxy.headers["Origin"]
        self.expect_watches_and_no_privilege(proxy)
        self.assertTrue(self.api.get("/sessions").json["privileged"])
        forwarded = self.api.get("/sessions", {"X-Forwarded-For": "127.0.0.1"})
        self.assertFalse(forwarded.json["privileged"])


if __name__ == "__main__":
    main()
