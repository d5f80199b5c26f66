#!/usr/bin/python3
"""Each security setting of ZooKeeper's files and variables is applied or reported."""

import pathlib

from support.case import main
from support.zoo_cfg import AUTH, ENSEMBLE, FLAG_VARIABLES, JAAS, STANDALONE, THREE, ZooCfgCase

REQUIRE_SASL = "-Dzookeeper.sessionRequireClientSASLAuth=true"


class Security(ZooCfgCase):
    def test_no_security_setting_is_ignored(self):
        for line in ("ssl.context.supplier.class=a.B", "sslQuorom=true",
                     "sslQuorum=yes", "sslQuorum=true",
                     "secureClientPort=2281", "authProvider.1=com.example.Ldap",
                     "zookeeper.sslQuorum=true", "sessionRequireClientSASLAuth=true",
                     "zookeeper.sessionRequireClientSASLAuth=true", "enforce.auth.enabled=true",
                     "quorum.auth.enableSasl=true", "quorum.auth.serverRequireSasl=true",
                     "DigestAuthenticationProvider.digestAlg=SHA3-256", "ensembleAuthName=a",
                     "letAnySaslUserDoX=a", "metricsProvider.ssl.keyStore.location=/a",
                     "sasl.serverconfig=Other", "java.security.auth.login.config=/none"):
            with self.subTest(line):
                self.assert_refused(self.write(f"{ENSEMBLE}{THREE}{line}\n", 1), "zoo.cfg:10:1: ")

    def test_every_key_of_the_guide_starts_with_its_default(self):
        defaults = pathlib.Path(__file__).with_name("zookeeper_defaults.cfg").read_text()
        tls = f"secureClientPort=2281\nsslQuorum=true\n{self.stores('ssl')}"
        for more in ("", tls + self.stores("ssl.quorum")):
            self.convert(self.write(ENSEMBLE + "server.1=127.0.0.1:2888:3888\n"
                                    f"server.2=zk2:2888:3888\n{defaults}{more}", 1))
            self.assertNotIn("unknown key", self.warnings)
            self.assertRegex(self.warnings, "numWorkerThreads.*runtime.io_threads")

    def test_other_values_of_those_keys_are_honoured_or_reported(self):
        for line in ("fips-mode=true", "IPAuthenticationProvider.usexforwardedfor=true",
                     "ssl.sslProvider=OPENSSL", "ssl.allowReverseDnsLookup=true",
                     "admin.ssl.enabledProtocols=TLSv1.3"):
            with self.subTest(line):
                self.convert(self.write(f"{STANDALONE}{line}\n"))
                self.assertIn("zoo.cfg:4: warning: ", self.warnings)
        admin = self.convert(self.write(
            "clientPort=2181\nadmin.forceHttps=true\nadmin.ssl.enabledProtocols=TLSv1.3\n"
            + self.stores("ssl.quorum")))["admin"]
        self.assertIn("TLS_AES_256_GCM_SHA384", admin["tls_cipher_suites"])
        self.assertNotIn("_WITH_", str(admin["tls_cipher_suites"]))

    def test_tls_restrictions_that_troupe_lacks(self):
        text = f"secureClientPort=2281\n{self.stores('ssl')}"
        native = self.convert(self.write(text))["native"]
        self.assertEqual((native["require_authentication"], native["tls"]), (True, "optional"))
        for line in ("ssl.ocsp=true", "ssl.crl=true",
                     "ssl.ciphersuites=TLS_RSA_WITH_NULL_SHA256", "ssl.clientAuth=yes",
                     "ssl.clientHostnameVerification=true", "sessionRequireClientSASLAuth=true"):
            with self.subTest(line):
                self.assert_refused(self.write(f"{text}{line}\n"), "zoo.cfg:6:1: ")

    def test_the_stores_of_one_direction(self):
        text = f"secureClientPort=2281\n{self.stores('ssl')}"
        for_clients = self.home / "clients.pem"
        for_clients.write_bytes(pathlib.Path(self.authority.pem).read_bytes())
        clients = self.convert(self.write(
            f"{text}ssl.server.trustStore.location={for_clients}\n"
            "ssl.client.keyStore.location=/none\n"))["clients"]
        self.assertEqual(clients["tls_ca"], str(for_clients))
        self.assertNotIn("trustStore", self.warnings)
        self.convert(self.write(
            f"{ENSEMBLE}server.1=127.0.0.1:2888:3888\nserver.2=zk2:2888:3888\nsslQuorum=true\n"
            f"{self.stores('ssl.quorum')}ssl.quorum.client.keyStore.location=/none\n", 1))
        self.assertIn("in both directions", self.warnings)

    def test_the_https_port_of_the_metrics(self):
        text = (f"{STANDALONE}{self.stores('metricsProvider.ssl')}metricsProvider.httpsPort=7443\n"
                "metricsProvider.className=org.apache.zookeeper.metrics.prometheus."
                "PrometheusMetricsProvider\n")
        for more, expected in (
                ("", {"metrics": ("7443", "required", "required")}),
                ("metricsProvider.httpPort=7443\nmetricsProvider.ssl.need.client.auth=false\n",
                 {"metrics": ("7443", "optional", "optional")}),
                ("metricsProvider.httpPort=7000\n",
                 {"metrics": ("7000", None, None),
                  "secure_metrics": ("7443", "required", "required")})):
            gateways = {
                name: (port["listen"][-4:], port.get("tls"), port.get("tls_client_certificates"))
                for name, port in self.convert(self.write(text + more)).items()
                if name.endswith("metrics")}
            self.assertEqual(gateways, expected)

    def test_a_jks_store_needs_troupe_migrate(self):
        text = f"secureClientPort=2281\n{self.stores('ssl')}"
        store = self.keytool_store("trust.p12", "JKS")
        self.assert_refused(self.write(f"{text}ssl.trustStore.location={store}\n"),
                            "cannot read a JKS store", "troupe migrate")

    def test_the_variables_that_reach_the_jvm_are_applied(self):
        (self.home / "jaas").write_text(JAAS)
        flags = f"{REQUIRE_SASL} -Djava.security.auth.login.config={self.home}/jaas"
        (self.home / "flags").write_text(f"# SASL\n{flags}\n")
        (self.home / "options").write_text(flags)
        cases = [({"java_env": f'export {name}="{flags}"\n'}, {}) for name in FLAG_VARIABLES]
        cases += [({}, {name: flags}) for name in FLAG_VARIABLES]
        cases += [({}, {"JDK_JAVA_OPTIONS": " ".join(f"'{flag}'" for flag in flags.split())}),
                  ({}, {"_JAVA_OPTIONS": f"-XX:VMOptionsFile={self.home}/options"}),
                  ({"environment": f"JAVA_OPTS=@{self.home}/flags\n"}, {}),
                  ({"java_env": f'MINE="{flags}"\nJVMFLAGS="$MINE"\n'}, {})]
        for files, variables in cases:
            with self.subTest(files=files, variables=variables):
                clients = self.convert(self.write(STANDALONE, **files), **variables)["clients"]
                self.assertTrue(clients["require_authentication"])

    def test_a_security_flag_in_any_other_place_is_refused(self):
        (self.home / "flags").write_text(REQUIRE_SASL)
        (self.home / "loop").write_text(f"@{self.home}/loop")
        for script in ("ZK_OPTS={}", "if true; then ZK_OPTS={}; fi", "ZK_OPTS=({})",
                       "ZK_OPTS=$(echo {})", "JVMFLAGS=-Xmx1g {}", "JVMFLAGS='-Xmx1g \"{}\"'",
                       ": ${{JVMFLAGS:={}}}", f"ZK_OPTS=@{self.home}/flags", "JVMFLAGS=@/none",
                       f"JVMFLAGS=@{self.home}/loop", "ZK_OPTS=-Dzookeeper.skipACL=yes"):
            with self.subTest(script):
                self.assert_refused(self.write(STANDALONE, java_env=script.format(REQUIRE_SASL)),
                                    ":1:")
        self.assert_refused(self.write(STANDALONE), "$ZK_OPTS:1:1: ", "same value in zoo.cfg",
                            ZK_OPTS="-Djava.security.auth.login.config=/jaas")

    def test_other_stray_flags_and_a_sasl_provider_without_jaas_are_warnings(self):
        tree = self.convert(
            self.write(f"{STANDALONE}authProvider.1={AUTH}SASLAuthenticationProvider\n",
                       java_env="CLIENT_JVMFLAGS=-Djava.security.auth.login.config=/client\n"),
            ZK_OPTS="-Dzookeeper.enforceQuota=true",
            JVMFLAGS="-Dzookeeper.server.principal=zk")["tree"]
        self.assertIs(tree["enforce_quota"], False)
        for text in ("zoo.cfg:4: warning: no client can log in with SASL", "in CLIENT_JVMFLAGS",
                     '"enforceQuota" in ZK_OPTS has no effect', "server.principal"):
            self.assertIn(text, self.warnings)

    def test_messages_show_no_password(self):
        text = f"secureClientPort=2281\n{self.stores('ssl')}"
        for file, variables in (
                (lambda: self.write(text + "ssl.keyStore.password=hunter2\n"), {}),
                (lambda: self.write(text + "ssl.keyStore.pasword = hunter2\n"), {}),
                (lambda: self.write(text),
                 {"JVMFLAGS": "-Djavax.net.ssl.keyStorePassword=hunter2"})):
            self.assertNotIn("hunter2", self.assert_refused(file(), **variables))
        flags = "-Djava.security.auth.login.config=$ZOOCFGDIR/jaas"
        for user in ("user_a=", "user_a = ", "user_a.b=", '"user_a@b"=', "user_a "):
            with self.subTest(user):
                file = self.write(text, java_env=f"JVMFLAGS={flags}",
                                  jaas=f'Server {{ a.B required {user}"hunter2" }};')
                self.assertNotIn("hunter2", self.assert_refused(file, "jaas:1:"))

    def test_a_shell_file_is_never_run(self):
        marker = self.home / "marker"
        file = self.write(STANDALONE,
                          java_env=f"touch {marker}\nJVMFLAGS=-Xloggc:$(touch {marker})")
        self.convert(file)
        (file.parent / "zookeeper-env.sh").write_text(
            f"[ -f {marker} ] && SERVER_JVMFLAGS=-Dzookeeper.superUser=root\n")
        self.assert_refused(file, "zookeeper-env.sh:1:", "depends on a condition")
        self.assertFalse(marker.exists())


if __name__ == "__main__":
    main()
