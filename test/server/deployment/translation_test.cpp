// The options of the translation that only `troupe migrate` uses.
#include <map>
#include <optional>
#include <string>

#include <catch2/catch.hpp>

#include "runtime/program/cli/zoo_cfg/document.hpp"
#include "runtime/program/cli/zoo_cfg/translate.hpp"

namespace {

namespace zoo = troupe::cli::zoo_cfg;
using Catch::Contains;
using text_map = std::map<std::string, std::string>;

constexpr const char* standalone_cfg = "dataDir=/z\nclientPort=2181\n";

class migrating_machine final : public zoo::machine {
public:
  migrating_machine() { options.migration_dir = "/out"; }

  text_map variables() const override { return {}; }
  std::string absolute(const std::string& path) const override { return path; }
  bool exists(const std::string& path) const override { return files.contains(path); }
  troupe::result<std::string> read(const std::string& path) const override {
    if (!exists(path)) return troupe::failure{"no file " + path};
    return files.at(path);
  }
  bool is_dual_stack() const override { return false; }
  std::string add_secret_file(const std::string& name, const std::string& contents) override {
    files["/out/" + name] = contents;
    return "/out/" + name;
  }

  /// Returns the messages, followed by the deployment.
  std::string translate(const std::string& text) {
    zoo::diagnostics report;
    translated = zoo::translate("/z/zoo.cfg", text, options, *this, report);
    return report.warnings_text() + report.errors().text() +
           (translated ? zoo::to_yaml(translated->deployment) : "");
  }

  text_map files;
  zoo::translate_options options;
  std::optional<zoo::translation> translated;
};

}  // namespace

TEST_CASE("a migration renumbers a server in every setting, and equally on every member") {
  const std::string text = "dataDir=/z\nclientPort=2181\ninitLimit=5\nsyncLimit=2\n"
                           "server.0=a:1:2\nserver.2=b:1:2\nserver.1001=c:1:2\n"
                           "group.1=0:2:1001\nweight.1001=7\n";
  migrating_machine host;
  for (const auto& [myid, id] : text_map{{"0", "1"}, {"2", "2"}, {"1001", "3"}}) {
    host.files["/z/myid"] = myid;
    CHECK_THAT(host.translate(text),
               Contains("  id: " + id + '\n') && Contains("weights: { 3: 7 }") &&
                   Contains("groups: [ [ 1, 2, 3 ] ]") && Contains("{ 1: \"a:1\", 2: \"b:1\""));
    REQUIRE(host.translated);
    CHECK(host.translated->renumbered_ids ==
          std::map<std::int64_t, std::int64_t>{{0, 1}, {1001, 3}});
  }
  host.files["/z/myid"] = "1";  // ZooKeeper has no such server.
  CHECK_THAT(host.translate(text), Contains("add a server line with this id"));
}

TEST_CASE("a migration lists the Java stores, with one password for the converted files") {
  migrating_machine host;
  host.files = {{"/z/keys", "\xFE\xED\xFE\xED"}, {"/z/trust", "\xCE\xCE\xCE\xCE"}};
  const std::string text = "dataDir=/z\nsecureClientPort=2281\nssl.keyStore.location=/z/keys\n"
                           "ssl.trustStore.location=/z/trust\nssl.trustStore.password=trust-pw\n";
  CHECK_THAT(host.translate(text), Contains("key store needs a password"));
  CHECK_THAT(host.translate(text + "ssl.keyStore.password=key-pw\n"),
             Contains("tls_certificate: /out/ssl.keyStore.p12") &&
                 Contains("tls_ca: /out/ssl.trustStore.p12"));
  REQUIRE(host.translated);
  std::string listed;
  for (const auto& [source, type, password, target, target_password] : host.translated->stores)
    for (const auto& field : {source, type, password, target, target_password})
      listed.append(field).append(" ");
  CHECK(listed == "/z/keys JKS key-pw /out/ssl.keyStore.p12 key-pw "
                  "/z/trust JCEKS trust-pw /out/ssl.trustStore.p12 key-pw ");
  CHECK(host.files["/out/ssl.password"] == "key-pw\n");
}

TEST_CASE("the flags of the running JVM replace those of the files") {
  migrating_machine host;
  host.files = {{"/z/java.env", "JVMFLAGS=-Dzookeeper.enforceQuota=true\n"},
                {"/cwd/flags", "-Dzookeeper.snapCount=22"}};
  text_map variables{{"JDK_JAVA_OPTIONS", "-Dzookeeper.snapCount=11 -Dzookeeper.superUser=ann"},
                     {"JVMFLAGS", "-Dzookeeper.extendedTypesEnabled=true"}};
  host.options.process = {{"java", "@flags", "-Dzookeeper.superUser.1=b c"}, variables, "/cwd"};
  CHECK_THAT(host.translate(standalone_cfg),
             Contains("snapshot_transactions: 22") && Contains("\"sasl:ann\", \"sasl:b c\"") &&
                 Contains("in /z/java.env is not applied") && Contains("enforce_quota: false") &&
                 !Contains("extended_types"));

  variables["_JAVA_OPTIONS"] = "-Dzookeeper.snapCount=33";
  host.options.process->environment = variables;
  CHECK_THAT(host.translate(standalone_cfg), Contains("snapshot_transactions: 33"));

  host.options.process->environment.reset();
  CHECK_THAT(host.translate(standalone_cfg),
             Contains("cannot read the running ZooKeeper's environment") &&
                 Contains("enforce_quota") && Contains("snapshot_transactions: 22"));
}
