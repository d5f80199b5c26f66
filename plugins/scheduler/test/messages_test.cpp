/// A message from another recipe becomes a run, or is refused in its sender's transaction.

#include <catch2/catch.hpp>

#include <string>

#include "backlog_desk.hpp"
#include "decisions/calls/guard.hpp"
#include "decisions/runs/admitting.hpp"
#include "decisions/runs/backlog_deletion.hpp"
#include "forwarding_tree.hpp"

namespace scheduler_tests {
namespace {

using Catch::Contains;

struct message_desk : backlog_desk {
  explicit message_desk(overlap_policy policy = overlap_policy::allow,
                        std::uint32_t max_active = 100, std::uint32_t backlog = 0)
      : backlog_desk{max_active, backlog} {
    definition.overlap.policy = policy;
    define();
  }

  /// Sends one message for each key, in one transaction.
  void send(const run_keys& keys, const std::string& data = "data", bool is_droppable = false) {
    transact([&](troupe::decision_tree& on) {
      for (const auto& key : keys)
        CHECK(receive(on, key, data, is_droppable));
    });
  }
  bool receive(troupe::decision_tree& on, const std::string& key, const std::string& data,
               bool is_droppable = false) const {
    return guard.receive(
        on, {.mount = {}, .target = "j", .id = key, .data = data, .is_droppable = is_droppable});
  }
  /// Returns the refusal, or an empty text.
  std::string refusal_of(const std::string& key, const std::string& data = "data") {
    try {
      transact([&](troupe::decision_tree& on) { return receive(on, key, data); });
    } catch (const troupe::decision_refused& refusal) {
      return refusal.what();
    }
    return {};
  }
  void offer() {
    decide([](book& with) { fire(with, "j"); });
    ring();
  }
  /// Executes all runs, and returns their keys.
  run_keys drain() {
    run_keys keys;
    for (task_name name; offer(), !(name = take()).job.empty(); finish(name))
      keys.push_back(key_of_run(name.run, run("j", name.run).key));
    return keys;
  }
  std::size_t waiting() { return node_names("/tasks/eu/events/j").size(); }

  const nodes_guard guard{common.paths};
};

/// The job's quota ends at so many waiting messages.
class tree_with_message_quota final : public forwarding_tree {
public:
  tree_with_message_quota(troupe::decision_tree& tree, std::size_t messages)
      : forwarding_tree(tree), messages_(messages) {}
  bool has_room(std::string_view, std::size_t) override {
    return children("/tasks/eu/events/j").size() <= messages_;
  }

private:
  std::size_t messages_;
};

TEST_CASE("a message takes any key of a start, and shares the keys with it", "[messages]") {
  message_desk f;
  const std::string longest(max_key_bytes, 'k');
  const auto key = GENERATE_COPY(as<std::string>{}, "plain", "order:17", "a/b", "..", "größe",
                                 std::string("a\0b", 3), longest);
  const std::string parameters(most_parameters, '\xff');
  f.send({key, key}, parameters);
  f.offer();
  CHECK((f.parameters_of("j", run_of_key(key)) == parameters));
  CHECK_FALSE(f.start(key).begun);
  f.send({key});
  CHECK(f.waiting() == 0);
  CHECK(f.drain() == message_desk::run_keys{key});
}

TEST_CASE("a message that can be no run is refused", "[messages]") {
  message_desk f;
  for (const auto& key : {std::string{}, std::string{"\xff"}, std::string(max_key_bytes + 1, 'k')})
    CHECK_THAT(f.refusal_of(key), Contains("is not a valid key"));
  CHECK_THAT(f.refusal_of("1", std::string(most_parameters + 1, 'x')), Contains("65537 bytes"));
  f.decide([](book& with) { delete_job(with, "j"); });
  CHECK_THAT(f.refusal_of("1"), Contains("is being deleted"));
  CHECK(f.waiting() == 0);
}

TEST_CASE("messages wait for a busy or paused job in the order of their arrival", "[messages]") {
  const auto policy =
      GENERATE(overlap_policy::allow, overlap_policy::forbid, overlap_policy::queue);
  message_desk f{policy, 1};
  f.start("busy");
  f.send({"z", "order:17"});
  f.offer();
  f.decide([](book& with) { pause_job(with, "j", true); });
  f.send({"a"});
  f.offer();
  f.decide([](book& with) { pause_job(with, "j", false); });
  CHECK(f.drain() == message_desk::run_keys{"busy", "z", "order:17", "a"});
}

TEST_CASE("forbid drops a trigger's message", "[messages]") {
  message_desk f{overlap_policy::forbid};
  f.start("busy");
  f.send({"1", "2"}, "data", true);
  f.send({"2"});
  CHECK(f.drain() == message_desk::run_keys{"busy", "2"});
}

TEST_CASE("a repeated message does not wait until its key has expired", "[messages]") {
  message_desk f{overlap_policy::queue};
  f.send({"a:1", "b", "a:1"});
  f.offer();
  CHECK(f.waiting() == 1);
}

TEST_CASE("a full job refuses a message only when no further one can wait", "[messages]") {
  message_desk f{overlap_policy::allow, 1, 1};
  f.start_many("r", 2);
  REQUIRE_THROWS_WITH(f.start("refused"), Contains("limit"));
  for (std::size_t i = 0; i < most_events; ++i)
    REQUIRE(f.refusal_of("m" + std::to_string(i)).empty());
  CHECK_THAT(f.refusal_of("more"), Contains("1000 waiting events"));
  CHECK(f.refusal_of("r1").empty());
}

TEST_CASE("a message that would fill the quota leaves no trace", "[messages]") {
  message_desk f;
  f.transact([&](troupe::decision_tree& on) {
    tree_with_message_quota limited{on, 1};
    CHECK(f.receive(limited, "1", "data"));
    CHECK_THROWS_WITH(f.receive(limited, "2", "data"), Contains("no room for the message"));
  });
  CHECK(f.drain() == message_desk::run_keys{"1"});
}

TEST_CASE("a message can reuse a key of a backlog that is being deleted", "[messages]") {
  message_desk f{overlap_policy::allow, 1, max_backlog};
  f.start("busy");
  f.start_many("r", 3000);
  f.decide([](book& with) { delete_backlog_runs(with, "j", std::nullopt); });
  REQUIRE_FALSE(f.trigger().deletion.cutoffs.empty());
  f.send({"r999", "busy"});
  CHECK(f.drain() == message_desk::run_keys{"busy", "r999"});
}

TEST_CASE("a message that was stored as an event below level 8 starts its run once", "[messages]") {
  message_desk f{overlap_policy::queue};
  f.put_node("/tasks/eu/events/j/plain", "data");
  f.send({"plain", "order:17"});
  CHECK(f.drain() == message_desk::run_keys{"plain", "order:17"});
}

TEST_CASE("the frozen sample of a message starts its run", "[messages]") {
  message_desk f;
  const std::string sample =
      "/tasks/eu/events/j/~00000000004294967301-0000-w-h-4df9dbb3462374b8510500956968320d";
  f.put_node(sample, "order:17\xff{}");
  using kind = troupe::mount_guard::write::kind;
  const auto may = [&](kind what) {
    return !f.guard.objection(f.tree, {.what = what, .path = sample, .session = {1}});
  };
  CHECK(may(kind::remove));
  CHECK_FALSE(may(kind::create));
  CHECK_FALSE(may(kind::set_data));
  f.offer();
  CHECK(f.parameters_of("j", "h-4df9dbb3462374b8510500956968320d") == "{}");
  CHECK(f.drain() == message_desk::run_keys{"order:17"});
}

}  // namespace
}  // namespace scheduler_tests
