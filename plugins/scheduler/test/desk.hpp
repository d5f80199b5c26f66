/// A namespace in a tree in memory, and decisions in it.
#pragma once

#include <set>
#include <stdexcept>
#include <string>

#include <troupe/base/znode_path.hpp>
#include <troupe/testing/memory_tree.hpp>

#include "decisions/calls/asked.hpp"
#include "decisions/calls/control.hpp"
#include "decisions/calls/queries.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/runs/deleting.hpp"
#include "decisions/runs/history.hpp"
#include "decisions/sources/events.hpp"
#include "decisions/sources/jobs.hpp"
#include "decisions/sources/triggers.hpp"
#include "decisions/workers/assigning.hpp"
#include "decisions/workers/speaking.hpp"
#include "decisions/workers/watching.hpp"

namespace scheduler_tests {

/// For `settings::counts`. A `max_active` of `small_max_active` then stands for the largest one.
inline constexpr scheduler::run_limits small_counts{
    .listed = 2, .kept = 8, .walked = 16, .backlog = 200};
inline constexpr std::uint32_t small_max_active = 6;

class desk {
public:
  /// Runs a transaction within the budget.
  template <class Decide>
  auto transact(Decide what) {
    return tree.run(what, budget);
  }
  /// Runs a decision and commits what it did.
  template <class Decide>
  auto decide(Decide what) {
    return transact([&](troupe::decision_tree& on) {
      scheduler::book with{on, common, ++decisions_};
      if constexpr (std::is_void_v<decltype(what(with))>) {
        what(with);
        commit_decision(with);
      } else {
        auto reply = what(with);
        commit_decision(with);
        return reply;
      }
    });
  }

  scheduler::task_record record(const scheduler::task_name& name) {
    return decide([&](scheduler::book& with) {
      const auto* found = with.task(name);
      if (found == nullptr) throw std::runtime_error("no task " + entry_of(name));
      return *found;
    });
  }
  scheduler::run_record run(const std::string& job, const std::string& name) {
    return decide([&](scheduler::book& with) {
      const auto* found = with.run(job, name);
      if (found == nullptr) throw std::runtime_error("no run " + name);
      return *found;
    });
  }
  std::string parameters_of(const std::string& job, const std::string& name) {
    return decide([&](scheduler::book& with) { return with.run_parameters(job, name); });
  }
  void worker(const std::string& id, std::uint64_t session, const std::string& text = "slots: 4") {
    tree.open({session});
    put_node("/tasks/eu/workers/" + id, text, session);
    decide([&](scheduler::book& with) { greet(with, id); });
  }
  scheduler::batch_reply assign(std::size_t most = 64) {
    return decide([&](scheduler::book& with) {
      return assign_batch(with, {most, 256, 256});
    });
  }
  std::size_t tick(std::size_t most = 1000) {
    return decide([&](scheduler::book& with) { return scheduler::tick(with, most).handled; });
  }
  void pass(std::int64_t ms) { tree.set_time({tree.now().ms + ms}); }

  /// Overwrites a znode, or creates it and its missing ancestors.
  void put_node(const std::string& path, const std::string& data, std::uint64_t owner = 0) {
    if (const std::string parent{troupe::parent_path(path)}; !has_node(parent))
      put_node(parent, "");
    const auto error = tree.run([&](auto& on) {
      const auto existing = on.node(path);
      if (existing && existing->stat.ephemeral_owner.value == owner)
        return on.set_data(path, troupe::blob{data}, troupe::any_version);
      if (existing) on.erase(path);
      return on.put(path, data, {owner});
    });
    if (error != troupe::error_code::ok)
      throw std::runtime_error("cannot put " + path + ": " + std::string{to_string(error)});
  }
  bool has_node(const std::string& path) const { return tree.contents().nodes.contains(path); }
  /// Returns "-" for a missing znode.
  std::string node_data(const std::string& path) const {
    return has_node(path) ? std::string{tree.contents().nodes.at(path).data.view()} : "-";
  }
  std::set<std::string> node_names(const std::string& parent) {
    const auto names = tree.children(parent);
    return {names.begin(), names.end()};
  }
  std::size_t node_count() const { return tree.contents().nodes.size(); }

  desk() {
    tree.set_time({1'700'000'000'000});
    decide([](scheduler::book& with) { make_folders(with); });
  }

  troupe::testing::memory_tree tree;
  /// The server's default.
  troupe::testing::decision_budget budget{20'000, troupe::decision_tree::most_bytes};
  scheduler::time_zone utc;
  scheduler::settings common{
      scheduler::layout{"/tasks/eu"},
      [this](std::string_view name) { return name.empty() ? &utc : nullptr; },
      {},
      std::make_shared<scheduler::definition_cache>(),
      scheduler::set_aside{}};

private:
  std::uint64_t decisions_ = 0;
};

inline scheduler::task_definition task(const std::string& name,
                                       std::vector<std::string> upstream = {}) {
  scheduler::task_definition one;
  one.name = name;
  one.upstream = std::move(upstream);
  one.payload = "do " + name;
  return one;
}

inline scheduler::job_definition job(const std::string& name,
                                     std::vector<scheduler::task_definition> tasks) {
  scheduler::job_definition one;
  one.name = name;
  one.tasks = std::move(tasks);
  return one;
}

}  // namespace scheduler_tests
