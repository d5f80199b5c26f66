#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include "actors/gateway/http/page_reader.hpp"
#include "actors/gateway/http/pages.hpp"

using namespace troupe;
using nlohmann::json;

namespace {

role::overview::component component(const std::string& name) {
  role::overview::component one;
  one.name = name;
  one.type = "toy." + name;
  one.ready = one.answered = true;
  return one;
}

/// A healthy server with two components, one of which nobody needs.
struct server {
  server() {
    all.ready = true;
    all.data_dir = "/data";
    all.components = {component("tree"), component("http")};
    all.components[1].needed = false;
  }
  role::overview::report all;
};

}  // namespace

TEST_CASE("http health: the routes show the verdict, but no detail of a finding") {
  server one;
  const auto codes = [&] {
    return std::pair{http::health_page(one.all).status,
                     http::health_page(one.all, http::health_probe::readiness).status};
  };
  CHECK(codes() == std::pair{200U, 200U});
  CHECK(json::parse(http::health_page(one.all).body)["reason"].is_null());
  const auto stopping = http::health_page(one.all, http::health_probe::readiness, true);
  CHECK(stopping.status == 503);
  CHECK(json::parse(stopping.body)["status"] == "stopping");
  one.all.verdict = {"degraded", "the cause", true};
  CHECK(codes() == std::pair{503U, 200U});
  one.all.verdict.ready = false;
  CHECK(codes() == std::pair{503U, 503U});
  one.all.verdict.findings.push_back(
      {"link_down", "member", health::severity::warning, "is gone", "start it", "/secret", {2}});
  const auto body = json::parse(http::health_page(one.all).body);
  CHECK(body["reason"] == "the cause");
  CHECK(body["findings"] == json::parse(R"([{"name": "link_down", "severity": "warning",
      "check": "member", "message": "member 2 is gone", "advice": "start it"}])"));
}

TEST_CASE("http metrics: no name in a label changes the readers of its series") {
  using enum http::page_reader::clearance;
  const std::string name =
      GENERATE("/a", "/a}", "/a,troupe_readers=", R"(/a\",troupe_readers=\"clients\\)");
  const auto start = "used{quota=\"" + name + "\"";
  const auto line = [&](const std::string& readers) {
    return start + ",troupe_readers=\"" + readers + "\"} 1\n";
  };
  CHECK(http::page_reader{none}.visible_series(line(name) + "up 1\n") == "up 1\n");
  CHECK(http::page_reader{client}.visible_series(line(name) + line("admins")) == start + "} 1\n");
  CHECK(http::page_reader{admin}.visible_series(line("admins")) == start + "} 1\n");
}

TEST_CASE("http metrics: the numbers of mntr have ZooKeeper's names") {
  const auto shown = [](const char* monitor) {
    return http::zookeeper_metrics_page({200, "application/json", monitor});
  };
  const auto page = shown(R"({"version": "3.9.4", "quorum_size": 3, "peer_state": "looking",
                              "last_proposal_size": -1, "command": "monitor", "error": null})");
  CHECK(page.status == 200);
  CHECK(page.body == "# HELP quorum_size The value zk_quorum_size of ZooKeeper's command mntr.\n"
                     "# TYPE quorum_size gauge\nquorum_size 3\n"
                     "# HELP last_proposal_size The value zk_last_proposal_size of "
                     "ZooKeeper's command mntr.\n"
                     "# TYPE last_proposal_size gauge\nlast_proposal_size -1\n");
  const auto none = shown(R"({"command": "monitor", "error": "not serving"})");
  CHECK(none.status == 503);
  CHECK(json::parse(none.body)["error"] == "not serving");
}

TEST_CASE("http status: plugins are named, bytes that are no UTF-8 do no harm") {
  server one;
  one.all.components[0].plugin = "example";
  one.all.components[0].facts = {{"odd", "\xff\xfe"}};
  const auto body = json::parse(http::status_page(one.all).body);
  CHECK(body["components"][0]["plugin"] == "example");
  CHECK_FALSE(body["components"][1].contains("plugin"));
  CHECK(body["components"][0]["facts"]["odd"] == "\xef\xbf\xbd\xef\xbf\xbd");
}
