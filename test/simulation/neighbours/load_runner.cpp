#include "test/simulation/neighbours/load_runner.hpp"

#include <memory>
#include <optional>
#include <stdexcept>

namespace troupe::test::neighbours {
namespace {

testing::sim_ensemble_options deployment_for(std::uint64_t seed) {
  testing::sim_ensemble_options options;
  for (const std::string plugin : {"lock", "queue", "topic", "trigger", "sync"}) {
    if (!options.plugins.empty()) options.plugins += ", ";
    options.plugins += "{ path: \"" TROUPE_PLUGINS "/libtroupe_" + plugin + ".so\" }";
  }
  options.tree_options =
      "max_bytes: 1MiB, change_window: " + std::to_string(change_window_bytes) + "B";
  options.components = R"(
  native: { type: gateway.rpc, listen: "0.0.0.0:2190" }
  http: { type: gateway.http, listen: "0.0.0.0:2180", api: true }
  locks: { type: recipe.lock, mount: /locks }
  topics: { type: recipe.topic, mount: /topics, max_bytes: 64KiB }
  triggers: { type: recipe.trigger, mount: /triggers, queues: /queues, topics: /topics,
              retry_delay: 50ms }
  sync: { type: recipe.sync, mount: /sync }
  queues: { type: recipe.queue, mount: /queues)";
  options.components += seed % 2 == 0 ? ", max_mount_bytes: 256KiB }\n" : " }\n";
  return options;
}

}  // namespace

void ensure(bool holds, const std::string& violation) {
  if (!holds) throw std::runtime_error{violation};
}

load_runner::load_runner(std::uint64_t seed)
    : ensemble_(seed, deployment_for(seed)), api_(ensemble_.world(), hosts()) {
  ensure(ensemble_.start(), "the ensemble does not start");
}

std::vector<std::string> load_runner::hosts() {
  std::vector<std::string> names;
  for (std::uint32_t member = 1; member <= ensemble_.size(); ++member)
    names.push_back(ensemble_.server(member).host());
  return names;
}

void load_runner::spawn(const std::string& name, kj::Promise<void> task) {
  tasks_.push_back(task.eagerlyEvaluate([this, name](kj::Exception&& error) {
    if (violation_.empty()) violation_ = name + ": " + error.getDescription().cStr();
  }));
}

void load_runner::repeat(const std::string& name, milliseconds max_pause, const round& step) {
  rounds_[name] = 0;
  spawn(name, run_from(name, max_pause, step));
}

kj::Promise<void> load_runner::run_from(const std::string& name, milliseconds max_pause,
                                        const round& step) {
  return api_.pause(max_pause).then([=, this]() -> kj::Promise<void> {
    if (stopping_) {
      rounds_.erase(name);
      return kj::READY_NOW;
    }
    return step(rounds_.at(name)).then([=, this] {
      ++rounds_.at(name);
      return run_from(name, max_pause, step);
    });
  });
}

void load_runner::run_rounds(std::size_t count) {
  const auto before = rounds_;
  for (const auto& load : before) {
    const auto& completed = rounds_.at(load.first);
    await("progress of " + load.first, [&] { return completed >= load.second + count; });
  }
}

void load_runner::stop_loads() {
  stopping_ = true;
  await("the end of the loads", [this] { return rounds_.empty(); });
}

void load_runner::await(const std::string& goal, const std::function<bool()>& done) {
  const bool reached =
      ensemble_.run_until([&] { return !violation_.empty() || done(); }, std::chrono::seconds{30});
  ensure(violation_.empty(), violation_);
  ensure(reached, "timed out waiting for " + goal);
}

nlohmann::json load_runner::call(const api_request& request) {
  const auto result = std::make_shared<std::optional<api_response>>();
  spawn("a call outside the loads", api_.require(request).then([result](api_response response) {
    *result = std::move(response);
  }));
  await(request.target, [&] { return result->has_value(); });
  return (*result)->json();
}

}  // namespace troupe::test::neighbours
