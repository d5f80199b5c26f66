#include <algorithm>
#include <chrono>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include <troupe/base/identity_set.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_deployment.hpp>
#include <troupe/testing/simulation.hpp>

#include "actors/audit/audit_line.hpp"
#include "actors/gateway/http/access/token_table.hpp"
#include "runtime/server/compose/open_ports.hpp"

using namespace troupe;
using namespace std::chrono_literals;
using Catch::Contains;
using nlohmann::json;

namespace {

const std::string ci_token = "0123456789abcdef-ci";
const std::string as_ci = "Authorization: Bearer " + ci_token + "\r\n";

std::string deployment_with(const std::string& components) {
  return R"(
troupe: 1
node: { id: 1, data_dir: ./data }
components:
  log:       { type: storage.memory }
  tree:      { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions:  { type: session.replicated }
)" + components;
}

/// A server whose only files are the tokens and the audit log, and an HTTP client.
struct audited_server {
  audited_server(std::uint64_t seed, const std::string& audit_options)
      : deployment(deployment_with(R"(
  native: { type: gateway.rpc, listen: "host:2190" }
  http:   { type: gateway.http, listen: "host:2180", api: true, tokens_file: tokens }
  audit:  { type: audit.file, )" + audit_options +
                                   " }\n")),
        world(seed), server(world.add_server("host")) {
    sdk::log::set_level(sdk::log::level::none);
    server.disk().put("tokens", ci_token + " sasl:ci\n");
  }

  void start() {
    server.start(deployment.plan());
    REQUIRE(world.run_until([&] { return server.ready(); }, 10s));
    world.run_for(10ms);  // The server is ready without its HTTP gateway.
  }
  void stop() {
    server.stop();
    REQUIRE(world.run_until([&] { return !server.running(); }, 30s));
    INFO(server.failure());
    CHECK(server.failure().empty());
  }

  /// Returns the whole response.
  std::string request(const std::string& line, const std::string& headers = "",
                      const std::string& body = "") {
    const auto text =
        line + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" + headers +
        "Content-Type: application/json\r\nContent-Length: " + std::to_string(body.size()) +
        "\r\n\r\n" + body;
    std::string response;
    kj::Own<kj::AsyncIoStream> stream;
    const auto exchange = world.network()
                              .connect("client", "host", 2180)
                              .then([&](kj::Own<kj::AsyncIoStream>&& connected) {
                                stream = kj::mv(connected);
                                return stream->write(text.data(), text.size());
                              })
                              .then([&] { return stream->readAllText(); })
                              .then([&](kj::String&& all) { response = all.cStr(); })
                              .eagerlyEvaluate([&](kj::Exception&&) { response = "no response"; });
    REQUIRE(world.run_until([&] { return !response.empty(); }, 20s));
    return response;
  }
  void create(int number) {
    REQUIRE_THAT(request("PUT /v1/tree/n" + std::to_string(number)), Contains("201 Created"));
  }

  std::vector<json> lines(const std::string& path = "audit.log") {
    std::vector<json> parsed;
    std::istringstream text{server.disk().content(path)};
    for (std::string line; std::getline(text, line);)
      parsed.push_back(json::parse(line));
    return parsed;
  }
  /// Returns `EVENT OUTCOME OPERATION PATH` for each line.
  std::vector<std::string> summary() {
    std::vector<std::string> texts;
    for (const auto& line : lines()) {
      texts.push_back(line.value("event", "") + " " + line.value("outcome", "") + " " +
                      line.value("operation", "") + " " + line.value("path", ""));
    }
    return texts;
  }

  testing::sim_deployment deployment;
  testing::simulation world;
  testing::sim_server& server;
};

std::string random_bytes(prng& random, std::string_view alphabet, std::size_t size) {
  std::string text;
  while (text.size() < size)
    text += alphabet.empty() ? static_cast<char>(random.below(256))
                             : alphabet[random.below(alphabet.size())];
  return text;
}

}  // namespace

TEST_CASE("a transaction records its executed changes, or only the step that failed") {
  audited_server test{1, "writes: true"};
  test.start();
  CHECK_THAT(test.request("POST /v1/txn", as_ci, R"({"operations": [
    {"op": "create", "path": "/a",
     "acl": [{"scheme": "world", "id": "anyone", "permissions": "r"}]},
    {"op": "choose", "when": [{"op": "check_absent", "path": "/a"}],
     "then": [{"op": "create", "path": "/not-run"}],
     "otherwise": [{"op": "create", "path": "/s-", "sequential": true}]},
    {"op": "check", "path": "/a"}]})"),
             Contains("200 OK"));
  CHECK_THAT(test.request("POST /v1/txn", "", R"({"operations": [
    {"op": "create", "path": "/rolled-back"}, {"op": "set", "path": "/a"}]})"),
             Contains("401"));
  test.stop();

  const auto lines = test.lines();
  REQUIRE(lines.size() == 4);
  const std::string sequential = lines[2]["path"];
  CHECK(sequential.size() == 13);
  CHECK(test.summary() == std::vector<std::string>{"login ok token ", "write ok create /a",
                                                   "write ok create " + sequential,
                                                   "write denied set_data /a"});
  CHECK(lines[1]["zxid"] == lines[2]["zxid"]);
  CHECK(lines[1]["identities"] == json::array({"sasl:ci"}));
}

TEST_CASE("without the option writes, only denied writes are recorded") {
  audited_server test{2, "writes: false"};
  test.start();
  test.create(1);
  test.request("PUT /v1/tree/n1?acl", "",
               R"({"acl": [{"scheme": "ip", "id": "192.0.2.1", "permissions": "r"}]})");
  test.request("GET /v1/tree/n1");
  test.request("GET /v1/tree/missing");
  test.request("DELETE /v1/tree/missing");
  test.request("POST /v1/txn", "", R"({"operations": [{"op": "set", "path": "/n1"}]})");
  test.stop();
  CHECK(test.summary() == std::vector<std::string>{"acl_change ok set_acl /n1",
                                                   "read denied get_data /n1",
                                                   "write denied set_data /n1"});
}

TEST_CASE("every event is written or counted when the disk is full or slow") {
  const std::uint64_t seed = GENERATE(1, 2, 3);
  const bool is_full = GENERATE(true, false);
  CAPTURE(seed, is_full);
  audited_server test{seed, "writes: true, max_queued_bytes: 4KiB"};
  test.start();
  constexpr int events = 60;
  if (is_full)
    test.server.disk().set_capacity(1000);
  else
    test.server.slow_workers(60s);
  for (int i = 0; i < events; ++i)
    test.create(i);
  test.world.run_for(1s);
  test.server.disk().set_capacity(1 << 20);
  test.server.slow_workers(0s);
  test.world.run_for(61s);

  int written = 0;
  int lost = 0;
  for (const auto& line : test.lines()) {
    written += line["event"] == "write" ? 1 : 0;
    lost += line.value("count", 0);
  }
  CHECK(lost > 0);
  CHECK(written + lost == events);
  CHECK_THAT(test.request("GET /metrics"),
             Contains("troupe_audit_lines_lost_total{component=\"audit\",type=\"audit.file\"} " +
                      std::to_string(lost) + "\n"));
}

TEST_CASE("rotation keeps the newest lines in order") {
  audited_server test{4, "writes: true, max_file_bytes: 1KiB, max_old_files: 2"};
  test.start();
  constexpr int events = 30;
  for (int i = 0; i < events; ++i) {
    test.create(i);
    test.world.run_for(500ms);
  }
  test.stop();
  CHECK_FALSE(test.server.disk().exists("audit.log.3"));
  int expected = events;
  for (const auto* path : {"audit.log", "audit.log.1", "audit.log.2"}) {
    CHECK(test.server.disk().content(path).size() <= 1024);
    auto lines = test.lines(path);
    REQUIRE_FALSE(lines.empty());
    std::reverse(lines.begin(), lines.end());
    for (const auto& line : lines)
      CHECK(line["path"] == "/n" + std::to_string(--expected));
  }
}

TEST_CASE("written lines survive a power cut, and an incomplete line stays apart") {
  audited_server test{5, "writes: true"};
  test.start();
  test.create(1);
  test.world.run_for(1s);
  test.server.crash();
  CHECK(test.summary() == std::vector<std::string>{"write ok create /n1"});
  test.server.disk().put("audit.log", "{\"time\":");
  test.start();
  test.create(2);
  test.stop();
  CHECK_THAT(test.server.disk().content("audit.log"),
             Catch::StartsWith("{\"time\":\n{") && Contains("/n2"));
}

TEST_CASE("a server that cannot open its audit log does not start") {
  audited_server test{6, "writes: false"};
  test.server.disk().fail_opens(EACCES);
  test.server.start(test.deployment.plan());
  REQUIRE(test.world.run_until([&] { return !test.server.running(); }, 30s));
  CHECK_THAT(test.server.failure(), Contains("cannot open the audit log"));
}

TEST_CASE("any text gives one ASCII line, and secrets in identities and ACLs are removed") {
  prng random{7};
  const std::string secret = "s3cr3t";
  for (int i = 0; i < 200; ++i) {
    const auto text = random_bytes(random, "", random.below(40));
    const auto hashed = digest_id("user:" + secret);
    audit_record record;
    record.caller = std::make_shared<const std::vector<identity>>(
        std::vector<identity>{{"x509", text}, {"digest", hashed}, {"digest", digest_id(secret)}});
    record.path = text;
    record.new_acl = {{1, {"auth", "user:" + secret}},
                      {1, {"digest", "user:" + secret}},
                      {1, {"digest", secret}},
                      {1, {secret, secret}},
                      {1, {"sasl", text}}};
    const auto line = audit::audit_line(record);
    REQUIRE(json::accept(line));
    REQUIRE(std::all_of(line.begin(), line.end() - 1, [](char c) { return c >= ' ' && c <= '~'; }));
    REQUIRE_THAT(line,
                 Contains("\"digest:user\"") && !Contains(secret) && !Contains(hashed.substr(5)));
  }
}

TEST_CASE("a tokens file gives the same tokens however it is typed") {
  prng random{8};
  for (int round = 0; round < 200; ++round) {
    const auto blanks = [&] { return random_bytes(random, " \t", random.below(3)); };
    const std::string newline = random.chance(1, 2) ? "\n" : "\r\n";
    std::string text = random.chance(1, 2) ? "\xEF\xBB\xBF" : "";
    std::map<std::string, std::string> subjects;
    for (auto count = 1 + random.below(5); count > 0; --count) {
      const auto token = random_bytes(random, "abcXYZ019-._~+/", 17 + random.below(40));
      subjects[token] = "CN=Ann B" + std::to_string(count) + ",O=a:b";
      if (random.chance(1, 3)) text += blanks() + "# a comment" + newline + blanks() + newline;
      text += blanks() + token + " " + blanks() + "x509:" + subjects[token] + blanks();
      if (count > 1 || random.chance(1, 2)) text += newline;
    }
    CAPTURE(text);
    const auto table = http::token_table::parse(text);
    REQUIRE(table.ok());
    for (const auto& [token, subject] : subjects) {
      REQUIRE(table->find(token));
      REQUIRE(table->find(token)->subject == identity{"x509", subject});
      REQUIRE_FALSE(table->find(token.substr(1)));
      REQUIRE_FALSE(table->find(token + "a"));
    }
  }
}

TEST_CASE("an error in a tokens file names the line and quotes nothing") {
  const auto [line, reason] = GENERATE(table<std::string, std::string>(
      {{"SECRET sasl:ci", "shorter than 16"},
       {"sasl:ci SECRET-SECRET-SECRET", "must begin with a token"},
       {"SECRET-SECRET-SECRET", "the identity must be"},
       {"SECRET-SECRET-SECRET super:", "the identity must be"},
       {"SECRET-SECRET-SECRET digest:ann:SECRET", "not the password"},
       {"SECRET-SECRET-SECRET sasl:ci # build", "a comment"},
       {"SECRET-SECRET-SECRET sasl:caf\xE9", "not UTF-8"},
       {"SECRET-FIRST-TOKEN sasl:other", "the same token"},
       {"sha256:SECRET sasl:ci", "64 hexadecimal digits"},
       {"sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855 sasl:ci",
        "an empty token"}}));
  const auto table = http::token_table::parse("SECRET-FIRST-TOKEN sasl:first\n\n" + line);
  REQUIRE_FALSE(table.ok());
  CHECK_THAT(table.error().message,
             Catch::StartsWith("line 3: ") && Contains(reason) && !Contains("SECRET"));
}

TEST_CASE("a port is open if other hosts reach it without authentication") {
  const auto [options, is_open] = GENERATE(table<std::string, bool>(
      {{"gateway.zookeeper", false},
       {"gateway.zookeeper, listen: '0.0.0.0:1'", true},
       {"gateway.zookeeper, listen: '[::]:1'", true},
       {"gateway.zookeeper, listen: '127.example.org:1'", true},
       {"gateway.zookeeper, listen: '127.0.0.2:1'", false},
       {"gateway.zookeeper, listen: '[::1]:1'", false},
       {"gateway.zookeeper, listen: 'localhost:1'", false},
       {"gateway.zookeeper, listen: '0.0.0.0:1', require_authentication: true", false},
       {"gateway.rpc, listen: '0.0.0.0:1', tls: required, tls_certificate: c, tls_ca: a, "
        "tls_client_certificates: required",
        false},
       {"gateway.rpc, listen: '0.0.0.0:1', tls: optional, tls_certificate: c, tls_ca: a, "
        "tls_client_certificates: required",
        true},
       {"gateway.rpc", false},
       {"gateway.rpc, listen: '0.0.0.0:1'", true},
       {"gateway.rpc, listen: '0.0.0.0:1', accept_connections: false", false},
       {"gateway.http", false},
       {"gateway.http, listen: '0.0.0.0:1'", true},
       {"gateway.http, listen: '0.0.0.0:1', admins: ['sasl:ops']", false},
       {"gateway.http, listen: '0.0.0.0:1', admins: ['sasl:ops'], api: true }\n"
        "  native: { type: gateway.rpc, listen: '127.0.0.1:2'",
        true}}));
  CAPTURE(options);
  const testing::sim_deployment deployment{deployment_with("  port: { type: " + options + " }\n")};
  const auto& gateway = *deployment.plan().find("port");
  CHECK(std::ranges::any_of(gateway.declared.ports, [&](const auto& port) {
          return compose::is_open(deployment.plan(), gateway, port);
        }) == is_open);
}
