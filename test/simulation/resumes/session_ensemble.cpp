#include "test/simulation/resumes/session_ensemble.hpp"

#include <optional>
#include <stdexcept>
#include <utility>
#include <vector>

namespace troupe::test::resumes {
namespace {

testing::sim_ensemble_options deployment_with(const ensemble_options& wanted) {
  testing::sim_ensemble_options options;
  options.members = member_count;
  options.add = wanted.plant;
  options.network = {.shortest_delay = nanoseconds{5'000}, .longest_delay = nanoseconds{100'000}};
  options.plugins = "{ path: \"" TROUPE_PLUGINS "/libtroupe_scheduler.so\" }";
  options.peer_options = "observers: [ " + std::to_string(observer) + " ]";
  options.components = R"(
  native: { type: gateway.rpc, listen: "0.0.0.0:2190" }
  http: { type: gateway.http, listen: "0.0.0.0:2180", api: true }
  tasks: { type: recipe.scheduler, mount: /tasks }
)";
  return options;
}

}  // namespace

session_ensemble::session_ensemble(std::uint64_t seed, const ensemble_options& options)
    : members_(seed, deployment_with(options)) {
  for (std::uint32_t member = 1; member <= member_count; ++member) {
    clients_.emplace_back(members_.world(), std::vector{host(member)});
    members_.server(member).slow_workers(nanoseconds{100'000});
  }
  if (options.is_restored && members_.start())
    lost_zxid_ = std::to_string(members_.restore(members_.backup()).source_zxid.value + 1);
  if (!members_.start()) throw std::runtime_error{"the ensemble does not start"};
  require({kj::HttpMethod::PUT, "tree/effects"});
  require({.target = "recipes/tasks/define_job",
           .body = R"({"job": {"name": "j", "max_active": 1000, "tasks": [{"name": "t"}]}})"});
}

const std::string& session_ensemble::host(std::uint32_t member) {
  return members_.server(member).host();
}

kj::Promise<api_response> session_ensemble::send(std::uint32_t member, const api_request& request) {
  return clients_.at(member - 1).attempt(request);
}

api_response session_ensemble::await(kj::Promise<api_response> response) {
  std::optional<api_response> result;
  const auto task = response.then([&](api_response arrived) { result = std::move(arrived); })
                        .eagerlyEvaluate(nullptr);
  if (!members_.run_until([&] { return result.has_value(); }))
    throw std::runtime_error{"a request gets no response"};
  return *std::move(result);
}

nlohmann::json session_ensemble::require(const api_request& request) {
  const auto response = await(clients_.front().send(request));
  if (!response.ok()) throw std::runtime_error{request.target + " is refused: " + response.body};
  return response.json();
}

std::set<std::string> session_ensemble::effects() {
  auto names = require({kj::HttpMethod::GET, "tree/effects?children"})
                   .at("children")
                   .get<std::set<std::string>>();
  const auto page =
      require({.target = "recipes/tasks/list_runs", .body = R"({"job": "j", "limit": 1000})"});
  for (const auto& run : page.at("runs"))
    names.insert(run.at("run").get<std::string>().substr(std::string_view{"k-"}.size()));
  return names;
}

api_request open_request(milliseconds timeout) {
  return {.target = "sessions", .body = nlohmann::json{{"timeout_ms", timeout.count()}}.dump()};
}

api_request close_request(const std::string& token) {
  return {.method = kj::HttpMethod::DELETE, .target = "sessions", .session = token};
}

api_request request_for(action kind, const std::string& name, const std::string& token) {
  if (kind == action::read) return {kj::HttpMethod::GET, "tree/effects", {}, {}, token};
  if (kind == action::call) {
    const nlohmann::json parameters{{"job", "j"}, {"key", name}, {"now", true}};
    return {kj::HttpMethod::POST, "recipes/tasks/start_run", parameters.dump(), {}, token};
  }
  const auto key = kind == action::keyed_write ? name : std::string{};
  return {kj::HttpMethod::PUT, "tree/effects/" + name, {}, key, token};
}

std::string with_wrong_password(std::string token) {
  auto& first = token.at(token.rfind('.') + 1);
  first = first == 'A' ? 'B' : 'A';
  return token;
}

}  // namespace troupe::test::resumes
