#include <catch2/catch.hpp>

#include <algorithm>
#include <array>

#include <kj/async-io.h>

#include <troupe/base/prng.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "component.hpp"
#include "dns_message.hpp"

namespace {

using namespace std::string_literals;

/// An SRV query without EDNS.
std::string query_for(const std::string& name) {
  auto bytes = "\0\7\0\0\0\1\0\0\0\0\0\0"s;
  for (std::size_t start = 0; start < name.size();) {
    const auto end = std::min(name.find('.', start), name.size());
    bytes += static_cast<char>(end - start) + name.substr(start, end - start);
    start = end + 1;
  }
  return bytes + "\0\0\41\0\1"s;
}

int code_of(const std::string& response) { return response.at(3) & 15; }
int answers_of(const std::string& response) { return static_cast<unsigned char>(response.at(7)); }
bool is_truncated(const std::string& response) { return (response.at(2) & 2) != 0; }

}  // namespace

TEST_CASE("a name selects a service, or gets its response code at once") {
  const dns::zone served{"troupe"};
  const auto parse = [&](const char* name) {
    return dns::query::parse(query_for(name), served, true).value();
  };
  CHECK(parse("Web.Service.Troupe").service() == "web");
  CHECK(parse("_web._tcp.service.troupe").service() == "web");
  CHECK(parse("a/b.service.troupe").service().empty());
  CHECK(code_of(parse("example.com").respond({})) == 5);
  CHECK(code_of(parse("web.nottroupe").respond({})) == 5);
  CHECK(code_of(parse("zz.addr.troupe").respond({})) == 3);
  CHECK(code_of(parse("service.troupe").respond({})) == 0);
}

TEST_CASE("a query with two OPT records gets FORMERR") {
  const dns::zone served{"troupe"};
  const auto opt = "\0\0\51\20\0\0\0\0\0\0\0"s;
  const auto address = "\0\0\1\0\1\0\0\0\0\0\4\1\2\3\4"s;
  const auto code_with = [&](char count, const std::string& additional) {
    auto bytes = query_for("service.troupe") + additional;
    bytes.at(11) = count;
    return code_of(dns::query::parse(bytes, served, true).value().respond({}));
  };
  CHECK(code_with(1, opt) == 0);
  CHECK(code_with(2, address + opt) == 0);
  CHECK(code_with(2, opt + opt) == 1);
  CHECK(code_with(3, opt + address + opt) == 1);
}

TEST_CASE("a response fits its transport, whatever bytes the query has") {
  const dns::zone served{"troupe"};
  std::vector<dns::endpoint> many;
  for (std::uint16_t port = 1; port <= 100; ++port)
    many.push_back({"10.0.0.1", port});
  const dns::lookup found{dns::lookup::outcome::found, many};
  const auto valid = query_for("web.service.troupe");
  CHECK(is_truncated(dns::query::parse(valid, served, true).value().respond(found)));
  CHECK(answers_of(dns::query::parse(valid, served, false).value().respond(found)) == 100);
  troupe::prng random{1};
  for (int round = 0; round < 2000; ++round) {
    auto bytes = valid;
    bytes[random.below(bytes.size())] = static_cast<char>(random());
    if (const auto asked = dns::query::parse(bytes, served, true)) {
      const auto response = asked->respond(found);
      REQUIRE(response.size() <= 512);
      REQUIRE_FALSE(dns::query::parse(response, served, true));
    }
  }
}

TEST_CASE("an instance is parsed again only after a change") {
  const auto znodes_with = [](const std::string& address, std::uint64_t mzxid) {
    dns::znode_list znodes(1);
    const auto data = R"({"address":")" + address + R"(","port":80})";
    znodes[0].path = "/web/a";
    znodes[0].data = troupe::blob{std::string_view{data}};
    znodes[0].zxid = {mzxid};
    return znodes;
  };
  dns::service_instances instances;
  CHECK(instances.available("/web", znodes_with("10.0.0.1", 1)).at(0).address == "10.0.0.1");
  CHECK(instances.available("/web", znodes_with("10.0.0.2", 1)).at(0).address == "10.0.0.1");
  CHECK(instances.available("/web", znodes_with("10.0.0.2", 2)).at(0).address == "10.0.0.2");
  CHECK(instances.available("/web", {}).empty());
}

TEST_CASE("a member answers with the available instances, also without a leader", "[simulation]") {
  troupe::testing::sim_ensemble ensemble{
      1,
      {.components = "  dns: { type: gateway.dns, listen: \"0.0.0.0:53\", services: /s }\n",
       .add = dns::register_types}};
  REQUIRE(ensemble.start());
  auto& client = ensemble.client(1);
  client.create("/s");
  client.create("/s/web", R"({"unavailable":["sick"]})");
  for (const auto* id : {"good", "sick"})
    client.create("/s/web/"s + id, R"({"address":"10.0.0.1","port":80})");
  client.create("/s/web/off", R"({"address":"10.0.0.1","port":80,"enabled":false})");
  client.create("/s/web/junk", "[1");
  client.create("/s/API.Prod");
  client.create("/s/API.Prod/a", R"({"address":"[::1]","port":80})");

  const auto ask = [&](const char* name) {
    const auto query = query_for(name);
    const auto request = "\0"s + static_cast<char>(query.size()) + query;
    std::array<char, 14> header{};
    bool answered = false;
    const auto exchange = ensemble.world()
                              .network()
                              .connect("client", "member1", 53)
                              .then([&](kj::Own<kj::AsyncIoStream>&& stream) {
                                auto& socket = *stream;
                                return socket.write(request.data(), request.size())
                                    .then([&] { return socket.read(header.data(), header.size()); })
                                    .attach(kj::mv(stream));
                              })
                              .then([&] { answered = true; })
                              .eagerlyEvaluate(nullptr);
    REQUIRE(ensemble.run_until([&] { return answered; }));
    return std::string{header.begin() + 2, header.end()};
  };
  CHECK(answers_of(ask("web.service.troupe")) == 1);
  CHECK(code_of(ask("db.service.troupe")) == 3);
  CHECK(answers_of(ask("api.prod.service.troupe")) == 1);
  CHECK(code_of(ask("prod.service.troupe")) == 0);
  ensemble.crash(2);
  ensemble.crash(3);
  ensemble.run_for(std::chrono::seconds{10});
  CHECK(answers_of(ask("web.service.troupe")) == 1);
  CHECK(code_of(ask("db.service.troupe")) == 2);
}
