#!/usr/bin/python3
"""ZooKeeper's zoo.cfg in place of a deployment file: run, check, graph and convert."""

import json
import pathlib
import socket
import ssl
import tempfile
import threading
import urllib.error
import urllib.request

import yaml
from kazoo.exceptions import NoAuthError
from kazoo.security import CREATOR_ALL_ACL, make_digest_acl

from support import servers, wire
from support.case import main, together
from support.ports import free_port
from support.zoo_cfg import AUTH, ENSEMBLE, JAAS, STANDALONE, THREE, Member, ZooCfgCase, troupe

AUTH_REQUIRED = -124


def get(port, path, host="127.0.0.1"):
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", headers={"Host": host})
    with urllib.request.urlopen(request, timeout=10) as answer:
        return answer.read().decode()


class Running(ZooCfgCase):
    def test_a_standalone_server_and_its_converted_file_are_equivalent(self):
        port, admin, metrics = free_port(), free_port(), free_port()
        file = self.write(
            f"tickTime=500\nclientPort={port}\nclientPortAddress=127.0.0.1\n"
            f"admin.serverPort={admin}\nadmin.serverAddress=127.0.0.1\n"
            "metricsProvider.className=org.apache.zookeeper.metrics.prometheus."
            f"PrometheusMetricsProvider\nmetricsProvider.httpPort={metrics}\n"
            "metricsProvider.httpHost=127.0.0.1\n4lw.commands.whitelist=ruok, conf\n"
            "maxClientCnxns=7\naudit.enable=true\nextendedTypesEnabled=true\n")
        converted = self.home / "converted.yaml"
        converted.write_text(troupe("convert", file).stdout)
        self.assertEqual(troupe("check", converted).returncode, 0)
        self.assertEqual(troupe("graph", converted).stdout, troupe("graph", file).stdout)

        def options():
            components = json.loads(get(admin, "/status"))["components"]
            return {component["name"]: component["options"] for component in components}

        with Member(file, port) as server:
            client = self.client(port)
            client.create("/kept", b"data")
            servers.wait_until(lambda: client.exists("/troupe/locks"), "the recipes")
            self.assertEqual(servers.four_letter(server.address, "ruok"), "imok")
            self.assertIn("whitelist", servers.four_letter(server.address, "mntr"))
            for line in ("maxClientCnxns=7", "minSessionTimeout=1000", "maxSessionTimeout=10000"):
                self.assertIn(line, servers.four_letter(server.address, "conf"))
            for name in ("ruok", "monitor", "dump", "set_trace_mask?traceMask=16"):
                self.assertIsNone(json.loads(get(admin, f"/commands/{name}"))["error"])
            self.assertIsNone(json.loads(get(admin, "/commands/ruok", "zk-1.example"))["error"])
            self.assertIn("znode_count", get(metrics, "/metrics/zookeeper"))
            for closed in ((admin, "/v1/tree/kept"), (metrics, "/commands/ruok"),
                           (metrics, "/status"), (admin, "/status", "zk-1.example")):
                with self.assertRaises(urllib.error.HTTPError):
                    get(*closed)
            from_zoo_cfg = options()
            client.stop()
        self.assertIn("/kept", (file.parent / "data/troupe/audit.log").read_text())
        with Member(converted, port):
            self.assertEqual(self.client(port).get("/kept")[0], b"data")
            self.assertEqual(options(), from_zoo_cfg)

    def test_three_members_on_one_machine_with_tls_and_sasl_between_them(self):
        ports = {n: free_port() for n in (1, 2, 3)}
        dynamic = self.home / "zoo.cfg.dynamic.100000000"
        dynamic.write_text("".join(
            f"server.{n}=127.0.0.1:{free_port()}:{free_port()}:participant;127.0.0.1:{port}\n"
            for n, port in ports.items()))
        jaas = self.home / "jaas.conf"
        jaas.write_text(f'QuorumServer {{ {AUTH}DigestLoginModule required user_peer="pw"; }};')
        text = (f"tickTime=1000\ninitLimit=10\nsyncLimit=5\ndynamicConfigFile={dynamic}\n"
                "sslQuorum=true\nquorum.auth.enableSasl=true\n" + self.stores("ssl.quorum"))
        members = [Member(self.write(text, n, f"member{n}",
                                     java_env=f"JVMFLAGS=-Djava.security.auth.login.config={jaas}"),
                          port) for n, port in ports.items()]
        for member in members:
            self.addCleanup(member.remove)
            self.addCleanup(member.stop)
        together(*(member.start for member in members))
        modes = [servers.four_letter(member.address, "srvr").split("Mode: ")[1].split()[0]
                 for member in members]
        self.assertEqual(sorted(modes), ["follower", "follower", "leader"])
        self.client(ports[1]).create("/replicated", b"data")
        reader = self.client(ports[3])
        reader.sync("/replicated")
        self.assertEqual(reader.get("/replicated")[0], b"data")

    def test_a_secret_from_the_command_line_is_required_of_the_other_members(self):
        port, admin = free_port(), free_port()
        file = self.write(
            "initLimit=5\nsyncLimit=2\nstandaloneEnabled=false\nadmin.serverAddress=127.0.0.1\n"
            f"admin.serverPort={admin}\n"
            f"server.1=127.0.0.1:{free_port()}:{free_port()};127.0.0.1:{port}\n", 1)
        for words, trusted in (((), "true"), (("--set", "peers.secret=of-this-test"), "false")):
            with Member(file, port, *words):
                components = json.loads(get(admin, "/status"))["components"]
            (peers,) = (component for component in components if component["name"] == "peers")
            self.assertEqual(peers["options"]["trusted_network"], trusted)

    def test_a_secure_port_beside_the_plain_one(self):
        port, secure = free_port(), free_port()
        stores = self.stores("ssl")
        # Java does not mind that a PKCS#12 store is named .jks.
        trusted = self.keytool_store("trust.jks", "PKCS12")
        file = self.write(f"clientPort={port}\nsecureClientPort={secure}\n{stores}"
                          "clientPortAddress=127.0.0.1\nsecureClientPortAddress=127.0.0.1\n"
                          f"ssl.trustStore.location={trusted}\nssl.trustStore.password=trust-pw\n")
        ann = self.authority.issue("ann")
        with Member(file, port):
            client = self.client(secure, use_ssl=True, ca=str(self.authority.pem),
                                 certfile=str(ann.pem), keyfile=str(ann.key_file))
            client.create("/private", acl=CREATOR_ALL_ACL)
            self.assertEqual(tuple(client.get_acls("/private")[0][0].id), ("x509", "CN=ann"))
            with self.assertRaises(NoAuthError):
                self.client(port).get("/private")
            with self.assertRaises(OSError), socket.create_connection(("127.0.0.1", secure)) as raw:
                link = self.authority.client_context().wrap_socket(raw, server_hostname="127.0.0.1")
                link.sendall(b"srvr")
                if not link.recv(100):
                    raise ConnectionResetError
            client.stop()

    def test_sasl_from_java_env_and_from_the_converted_files(self):
        port, native = free_port(), free_port()
        file = self.write(
            f"clientPort={port}\nclientPortAddress=127.0.0.1\nsessionRequireClientSASLAuth=true\n"
            f"authProvider.1={AUTH}SASLAuthenticationProvider\n", jaas_conf=JAAS,
            java_env='export SERVER_JVMFLAGS="-Xmx1g -Dzookeeper.superUser=root \\\n'
                     '  -Djava.security.auth.login.config=$ZOOCFGDIR/jaas.conf"\n')
        self.assertIn("add --secrets-dir", troupe("convert", file).stderr)
        converted, secrets = self.home / "converted.yaml", self.home / "secrets"
        for _ in range(2):
            converted.write_text(troupe("convert", file, "--secrets-dir", secrets).stdout)
        self.assertNotIn("pw-9", converted.read_text())
        self.assertEqual((secrets / "sasl-users").stat().st_mode & 0o777, 0o600)
        self.assertEqual(troupe("check", converted).returncode, 0)

        def log_in(user, password):
            return self.client(port, sasl_options={"mechanism": "DIGEST-MD5", "username": user,
                                                   "password": password})

        for deployment in (file, converted):
            with Member(deployment, port, "--set", f"native.listen=127.0.0.1:{native}"):
                ann, root = log_in("ann", 'a:b "c'), log_in("root", "pw-9")
                path = ann.create("/private-", acl=CREATOR_ALL_ACL, sequence=True)
                self.assertEqual(tuple(root.get_acls(path)[0][0].id), ("sasl", "ann"))
                anonymous = wire.Wire.open(("127.0.0.1", port))
                self.assertEqual(anonymous.call(wire.create("/anonymous")).err, AUTH_REQUIRED)
                refused = troupe("--server", f"127.0.0.1:{native}", "ls", "/")
                self.assertIn("authenticat", refused.stderr)
                self.assertNotEqual(refused.returncode, 0)
                for client in (ann, root):
                    client.stop()
        (secrets / "sasl-users").write_text("edited:password\n")
        self.assertEqual(troupe("convert", file, "--secrets-dir", secrets).returncode, 2)
        self.assertEqual((secrets / "sasl-users").read_text(), "edited:password\n")

    def test_skip_acl_stores_acls_and_enforces_none(self):
        port = free_port()
        file = self.write(f"clientPort={port}\nclientPortAddress=127.0.0.1\nskipACL=yes\n")
        converted = self.home / "converted.yaml"
        converted.write_text(troupe("convert", file).stdout)
        self.assertIn("skipACL is yes, so ACLs are not enforced", troupe("check", file).stderr)
        self.assertIn("ACLs restrict no client", troupe("check", converted).stderr)
        private = [make_digest_acl("ann", "secret", all=True)]
        with Member(file, port) as server:
            client, changed = self.client(port), threading.Event()
            client.create("/private", b"1", acl=private)
            self.assertEqual(client.get("/private", watch=lambda _: changed.set())[0], b"1")
            client.set("/private", b"2")
            self.assertTrue(changed.wait(20))
            client.delete(client.create("/private/child"))
            client.set_acls("/private", private)
            self.assertEqual(client.get_acls("/private")[0], private)
            client.get("/zookeeper/config")
            self.assertIn("ACLs restrict no client", server.log_path.read_text())
            client.stop()
        with Member(file, port, "--set", "tree.skip_acl=false"):
            client = self.client(port)
            with self.assertRaises(NoAuthError):
                client.get("/private")
            client.stop()

    def test_a_secure_port_offers_only_the_listed_cipher_suites(self):
        port, secure = free_port(), free_port()
        text = (f"clientPort={port}\nsecureClientPort={secure}\n{self.stores('ssl')}"
                "clientPortAddress=127.0.0.1\nsecureClientPortAddress=127.0.0.1\n"
                "ssl.clientAuth=none\n")

        def negotiate(version, ciphers="ALL"):
            context = self.authority.client_context()
            context.minimum_version = context.maximum_version = version
            context.set_ciphers(ciphers)
            with socket.create_connection(("127.0.0.1", secure), timeout=20) as raw, \
                    context.wrap_socket(raw, server_hostname="127.0.0.1") as link:
                return link.cipher()[0]

        old, new = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3
        cbc = ",".join(f"TLS_ECDHE_{key}_WITH_AES_128_CBC_SHA256" for key in ("RSA", "ECDSA"))
        with Member(self.write(f"{text}ssl.ciphersuites={cbc}\n"), port):
            self.assertRegex(negotiate(old), "^ECDHE-.*-AES128-SHA256$")
            self.assertRaises(ssl.SSLError, negotiate, old, "AESGCM")
            self.assertRaises(ssl.SSLError, negotiate, new)
        with Member(self.write(f"{text}ssl.ciphersuites={cbc}, TLS_AES_128_GCM_SHA256\n"
                               "ssl.enabledProtocols=TLSv1.3\n"), port):
            self.assertEqual(negotiate(new), "TLS_AES_128_GCM_SHA256")
            self.assertRaises(ssl.SSLError, negotiate, old)
        components = self.convert(self.write(f"{text}ssl.protocol=TLSv1.3\n"))
        self.assertIn("TLS_AES_256_GCM_SHA384", components["secure_clients"]["tls_cipher_suites"])
        misspelt = troupe("check", self.write(text),
                          "--set", "secure_clients.tls_cipher_suites=AES256-SHA")
        self.assertIn("unknown or weak cipher suite 'AES256-SHA'", misspelt.stderr)


class Translation(ZooCfgCase):
    def test_defaults_are_zookeepers_and_the_recipes_those_of_single_yaml(self):
        components = self.convert(self.write(STANDALONE + "dataLogDir=/srv/${x} log/\n"))
        self.assertEqual(self.deployment["node"], {
            "id": 1, "data_dir": "/srv/$${x} log/troupe", "zookeeper_log_dir": "/srv/$${x} log",
            "zookeeper_data_dir": f"{self.home}/conf/data", "zookeeper_has_data": False})
        self.assertEqual(components["sessions"]["timeout"], {"min": "6s", "max": "1m"})
        self.assertEqual(components["clients"]["four_letter_words"], ["srvr"])
        self.assertEqual(components["clients"]["max_connections_per_address"], 60)
        single = yaml.safe_load(pathlib.Path(servers.troupe_config("single.yaml")).read_text())
        self.assertEqual(sorted(self.deployment["plugins"]), sorted(single["plugins"]))
        self.assertIs(components["tree"].pop("enforce_quota"), False)
        self.assertEqual(components["tree"].pop("container_never_used"), "5m")
        self.assertRegex(components["clients"]["listen"], r"^(0\.0\.0\.0|\[::\]):2181$")
        for name in single["components"].keys() - {"sessions", "clients"}:
            self.assertEqual(components[name], single["components"][name])
        self.assertEqual(components.keys(), single["components"].keys())

    def test_members_observers_groups_and_weights(self):
        file = self.write(
            ENSEMBLE + "server.1=[2001:db8::1]:2888:3888|b:2888:3888;2181\nserver.2=c:2888:3888\n"
            "server.3=d:2888:3888:participant\nserver.4=e:2888:3888:observer\n"
            "server.5=f:2888:3888\ngroup.1=1:2:5\ngroup.2=3:4\n"
            "weight.1=3\nweight.2=1\nweight.5=0\npeerType=observer\n", 1)
        components = self.convert(file)
        peers = components["peers"]
        self.assertEqual(peers["members"], {1: "[2001:db8::1]:2888", 2: "c:2888", 3: "d:2888",
                                            4: "e:2888", 5: "f:2888"})
        self.assertEqual((peers["observers"], peers["groups"], peers["weights"]),
                         ([4, 5], [[1, 2], [3]], {1: 3}))
        self.assertEqual((peers["listen"], components["clients"]["listen"]),
                         ("[2001:db8::1]:2888", "[::]:2181"))
        self.assertEqual(components["broadcast"],
                         {"type": "broadcast.zab", "init_limit": "20s", "sync_limit": "10s"})
        self.assertIn("zoo.cfg:7: warning: Troupe uses only the first address", self.warnings)
        self.assertIn("peerType has no effect", self.warnings)

    def test_members_without_a_secret_or_mutual_tls_trust_their_network(self):
        jaas = self.home / "jaas.conf"
        jaas.write_text(f'QuorumServer {{ {AUTH}DigestLoginModule required user_peer="pw"; }};')
        tls = "sslQuorum=true\n" + self.stores("ssl.quorum")
        for text, trusted in (("", True), (tls, None), (tls + "portUnification=true\n", True),
                              (tls + "ssl.quorum.clientAuth=want\n", True),
                              ("quorum.auth.enableSasl=true\n", None)):
            with self.subTest(text):
                file = self.write(ENSEMBLE + THREE.replace("zk1", "127.0.0.1") + text, 1,
                                  java_env=f"JVMFLAGS=-Djava.security.auth.login.config={jaas}")
                self.assertEqual(troupe("check", file).returncode, 0)
                written = troupe("convert", file, "--secrets-dir",
                                 self.enterContext(tempfile.TemporaryDirectory())).stdout
                peers = yaml.safe_load(written)["components"]["peers"]
                self.assertIs(peers.get("trusted_network"), trusted)

    def test_reconfig_and_read_only_mode(self):
        text = ENSEMBLE + "server.1=a:2888:3888;2181\nserver.2=b:2888:3999\n"
        components = self.convert(self.write(text + "reconfigEnabled=true\n", 1),
                                  JVMFLAGS="-Dreadonlymode.enabled=true")
        peers, clients = components["peers"], components["clients"]
        self.assertEqual((peers["election_ports"], peers["client_addresses"]),
                         ({1: 3888, 2: 3999}, {1: "0.0.0.0:2181"}))
        self.assertEqual((components["broadcast"]["reconfig"], clients["read_only_mode"],
                          clients["four_letter_words"]), (True, True, ["isro", "srvr"]))

    def test_one_server_line_is_standalone_unless_that_is_disabled(self):
        text = "initLimit=5\nsyncLimit=2\nserver.1=localhost:2888:3888;127.0.0.1:2185\n"
        components = self.convert(self.write(text))
        self.assertEqual((components["broadcast"]["type"], components["clients"]["listen"]),
                         ("broadcast.local", "127.0.0.1:2185"))
        self.assertNotIn("admin", components)
        self.assertIn("port 8080 stays closed", self.warnings)
        self.assertIn("peers", self.convert(self.write(text + "standaloneEnabled=false\n", 1)))

    def test_members_of_one_machine_get_different_loopback_ports(self):
        lines = "".join(f"server.{n}=localhost:288{n}:388{n};218{n}\n" for n in (1, 2, 3))
        for n in (1, 2, 3):
            components = self.convert(self.write("initLimit=5\nsyncLimit=2\n" + lines, n))
            self.assertEqual((components["native"]["listen"], components["http"]["listen"]),
                             (f"127.0.0.1:219{n}", f"127.0.0.1:217{n}"))

    def test_debians_layout(self):
        example = self.write("", folder="etc/zookeeper/conf_example", myid=None,
                             environment='ZOOCFGDIR=/etc/zookeeper/conf\nJAVA_OPTS=""\n').parent
        (example / "myid").write_text("replace this text with the instance id (1-255)\n")
        (example / "data/myid").symlink_to(example / "myid")
        (example.parent / "conf").symlink_to(example)
        file = example.parent / "conf/zoo.cfg"
        file.write_text(file.read_text() + ENSEMBLE)
        self.convert(file)
        self.assertEqual((self.deployment["node"]["id"], self.warnings), (1, ""))
        (example / "environment").write_text('JAVA_OPTS="-Dzookeeper.enforceQuota=true"\n')
        self.assertTrue(self.convert(file)["tree"]["enforce_quota"])
        (self.home / "etc/default").mkdir()
        (self.home / "etc/default/zookeeper").write_text(
            "\nJAVA_OPTS=-Dzookeeper.DigestAuthenticationProvider.enabled=false\n")
        file.write_text(file.read_text() + THREE)
        self.assert_refused(file, "default/zookeeper:2:11: error: Troupe always accepts digest",
                            "myid:1:1: error: myid does not hold a number")

    def test_the_environment_and_kerberos(self):
        file = self.write(STANDALONE + "kerberos.removeHostFromPrincipal=true\n", jaas_conf=(
            'Server { com.sun.security.auth.module.Krb5LoginModule required'
            ' keyTab="/none/zk.keytab" principal="zookeeper/zk1@EXAMPLE.COM"; };'))
        flags = f"-Djava.security.auth.login.config={file.parent}/jaas.conf"
        krb5 = self.home / "krb5.conf"
        krb5.write_text("[libdefaults]\ndefault_realm = EXAMPLE.COM\n")
        self.assert_refused(file, "jaas.conf:1:", "/none/zk.keytab", SERVER_JVMFLAGS=flags,
                            KRB5_CONFIG=str(krb5))
        self.assert_refused(file, "KRB5_CONFIG=/none/krb5.conf",
                            JVMFLAGS=flags + " -Djava.security.krb5.conf=/none/krb5.conf")
        clients = self.convert(file, JVMFLAGS="-Djute.maxbuffer=0x400000")["clients"]
        self.assertEqual(clients["max_packet_bytes"], "4MiB")

    def test_super_users(self):
        digest = "D/InIHSb7yEEbrWz8b9l71RjZJU="
        key = f"{STANDALONE}DigestAuthenticationProvider.superDigest="
        native = self.convert(self.write(f"{key}super:{digest}"))["native"]
        self.assertEqual(native["super_digest"], f"super:{digest}")
        file = self.write(f"{key}ops:{digest}\nsuperUser.1=ann\n"
                          "X509AuthenticationProvider.superUser=CN=bob,O=Example\n")
        self.assertEqual(self.convert(file)["clients"]["super_users"],
                         [f"digest:ops:{digest}", "sasl:ann", "x509:CN=bob,O=Example"])

    def test_set_applies_on_top(self):
        file = self.write(ENSEMBLE + THREE)
        self.assert_refused(file, "data/myid does not exist")
        self.assertEqual(troupe("check", file, "--set", "node.id=2").returncode, 0)
        refused = troupe("check", file, "--set", "node.id=2", "--set", "tree.max_bytes=4GB")
        self.assertIn("--set #2", refused.stderr)
        self.assertEqual([path.name for path in (file.parent / "data").iterdir()], [])

    def test_files_as_windows_saves_them(self):
        file = self.write(ENSEMBLE + THREE, 2)
        expected = troupe("--json", "convert", file).stdout
        self.assertIn("troupe: 1", json.loads(expected)["yaml"])
        for path in (file, file.parent / "data/myid"):
            path.write_bytes(b"\xef\xbb\xbf" + path.read_bytes().replace(b"\n", b" \r\n"))
        self.assertEqual(troupe("--json", "convert", file).stdout, expected)
        file.write_bytes(file.read_text("utf-8-sig").encode("utf-16"))
        self.assert_refused(file, "UTF-16")

    def test_a_file_without_an_administrator_is_a_warning(self):
        file = self.write(STANDALONE)
        self.assertIn("can take a backup", troupe("check", file).stderr)
        self.assertNotIn("backup", troupe("check", file, "--set", "http.admins=sasl:ops").stderr)

    def test_keys_without_effect_are_warnings(self):
        self.convert(self.write(STANDALONE + "forceSync=no\ntickTme=1\nsnapCount=5\nsnapCount=9\n"))
        self.assertEqual([line.split("zoo.cfg")[1] for line in self.warnings.splitlines()], [
            ':4: warning: "forceSync" has no effect: Troupe syncs every write to disk. '
            'Remove this setting after the migration',
            ':5: warning: the unknown key "tickTme" has no effect; did you mean "tickTime"?',
            f':6: warning: "snapCount" has no effect here, because line 7 of {self.home}/conf/'])

    def test_settings_that_restrict_nothing_in_zookeeper(self):
        components = self.convert(self.write(
            STANDALONE + "requireClientAuthScheme=sasl\nzookeeper.sasl.client=false\n"
            "fips-mode=false\nmaxClientCnxns=-1\nmaxCnxns=-1\nskipACL=true\nserver.0=a:1:2\n", 0))
        clients = components["clients"]
        self.assertEqual((clients["max_connections_per_address"], clients["max_connections"]),
                         (0, 0))
        self.assertNotIn("require_authentication", clients)
        self.assertNotIn("skip_acl", components["tree"])
        self.assertEqual(self.deployment["node"]["id"], 1)
        for text in ('4: warning: "requireClientAuthScheme" has no effect', "for clients",
                     "9: warning: ACLs are enforced"):
            self.assertIn(text, self.warnings)

    def test_errors_name_the_line(self):
        for line, expected in (
                ("tickTime=2000 # ms", "a comment needs a line of its own"),
                ("server.0=a:1:2", "run `troupe migrate"),
                ("server.255=a:1:2", "ids go from 1 to 254"),
                ("server.4=a:2888", "the election port is missing"),
                ("sever.4=a:2888:3888", 'did you mean "server.1"'),
                ("datalogdir=/srv", 'did you mean "dataLogDir"'),
                ("group.1=1:2", "server 3 votes, but is in no group"),
                ("minSessionTimeout=99000", "timeout.min is longer than timeout.max"),
                ("dynamicConfigFile=/none", "cannot read '/none'")):
            with self.subTest(line):
                self.assert_refused(self.write(f"{ENSEMBLE}{THREE}{line}\n", 1), "zoo.cfg:10:1: ",
                                    expected)
        self.assert_refused(self.write(ENSEMBLE + THREE, 4), "there is no line for server.4")
        self.assert_refused(self.write(ENSEMBLE + THREE + "server.1=a:1:2;2182", 1), "differs from")


if __name__ == "__main__":
    main()
