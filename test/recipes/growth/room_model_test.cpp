/// Seeded histories of one team under one quota, compared with `room_model`.
#include <catch2/catch.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <iterator>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>

#include "test/recipes/growth/room_model.hpp"
#include "test/recipes/growth/two_teams.hpp"

namespace troupe::test::growth {
namespace {

using namespace std::chrono_literals;

class room_history : two_teams {
public:
  using goes = room_model::goes;
  static constexpr std::int64_t quota = 256 << 10;
  /// More than a call adds besides its message, such as a timer or the digits of a cursor.
  static constexpr std::int64_t slack = 1500;

  room_history(std::uint64_t seed, std::int64_t live_percent)
      : two_teams({{"tree", "enforce_quota=true max_bytes=64MiB"},
                   {"queues", "dedup_window=1m"},
                   {"topics", "max_age=2000h"}},
                  quota, seed),
        live_percent_(live_percent) {
    second.client().act_as({{"super", ""}});
    open_sessions();
    for (int i = 0; i < 6; ++i)
      add_topic("a-topic" + std::to_string(i), true);
    add_topic("a-unread", false);
    auto before = usage();
    use_queue(new_queue_name());
    model_.queue_bytes = usage() - before;
    before = usage();
    publish("a-topic0");
    model_.message_bytes = usage() - before;
    REQUIRE(admin.create(date_) == error_code::ok);
  }

  void step() {
    const auto choice = below(100);
    if (choice < 24) {
      for (auto count = 1 + below(4); count > 0; --count)
        use_queue(new_queue_name());
    } else if (choice < 28 && !model_.queues.empty()) {
      use_queue(std::string{any_queue().first});
    } else if (choice < 42 && !model_.queues.empty()) {
      auto& [name, queue] = any_queue();
      if (queue.watched_at == 0) queue.watched_at = static_cast<std::uint32_t>(1 + below(3));
      watch(name, queue.watched_at);
    } else if (choice < 66) {
      const auto name = "a-topic" + std::to_string(below(2) == 0 ? 0 : below(6));
      const bool consumes = below(5) != 0;
      for (auto count = 1 + below(8); count > 0; --count) {
        publish(name);
        if (consumes) commit(name);
      }
    } else if (choice < 84) {
      toggle_live_data();
    } else if (choice < 94) {
      let_time_pass(below(2) == 0 ? nanoseconds{11min} : nanoseconds{25h});
    } else {
      disturb();
    }
    compare();
  }

  /// The conditions under which data has gone.
  std::set<goes> removals;

private:
  std::uint64_t below(std::uint64_t bound) { return site.ensemble().world().random().below(bound); }
  std::string new_queue_name() { return "a-" + std::to_string(++names_); }
  std::pair<const std::string, room_model::queue>& any_queue() {
    return *std::next(model_.queues.begin(),
                      static_cast<std::ptrdiff_t>(below(model_.queues.size())));
  }

  std::int64_t usage() {
    const auto answer = admin.write(access_op{.what = access_op::action::list_quotas}).value();
    const auto listed = nlohmann::json::parse(answer.at(0).path);
    for (const auto& row : listed.at("quotas"))
      if (row.at("name") == "a") return row.at("bytes").get<std::int64_t>();
    throw std::runtime_error{"the team has no quota"};
  }

  /// The usage without the data that may go.
  std::int64_t needed() { return usage() - model_.bytes_up_to(goes::last_of_all); }

  /// Runs a write that adds about `bytes`. It may be refused only if it cannot fit.
  bool adds(std::int64_t bytes, const std::function<error_code()>& write) {
    const auto without = needed();
    peak_ = std::max(peak_, usage() + bytes + slack);
    const auto error = write();
    if (error == error_code::ok) return true;
    REQUIRE(error == error_code::quota_exceeded);
    REQUIRE(without + bytes + slack > quota);
    return false;
  }

  void add_topic(const std::string& name, bool has_group) {
    model_.topics[name] = {.next = 1};
    run(R"(topics publish {"topic": "${name}", "data": "${filler}"})", {name});
    if (has_group) commit(name);
  }

  void publish(const std::string& name) {
    const auto* const call = R"(topics publish {"topic": "${name}", "data": "${filler}"})";
    if (adds(model_.message_bytes, [&] { return first.run(call, name).error; }))
      ++model_.topics[name].next;
    compare();
  }

  void commit(const std::string& name) {
    peak_ = std::max(peak_, usage());
    run(R"(topics seek {"topic": "${name}", "group": "g", "to": "latest", "create": true})",
        {name});
    model_.topics[name].committed = model_.topics[name].next;
    compare();
  }

  /// The put fires the queue's watch, as it would wake a consumer.
  void use_queue(const std::string& name) {
    const auto* const call = R"(queues put {"queue": "${name}", "data": "x"})";
    if (!adds(model_.queue_bytes, [&] { return first.run(call, name).error; })) return;
    run(R"(queues purge {"queue": "${name}"})", {name});
    model_.queues[name] = {};
    compare();
  }

  /// As a consumer that waits in kazoo's LockingQueue.
  void watch(const std::string& name, std::uint32_t member) {
    auto& client = site.ensemble().client(member);
    client.write(sync_op{"/"});
    const auto path = "/troupe/queues/" + name + "/entries";
    INFO("the watched queue " << name);
    REQUIRE(client.read(get_children_op{path, true}).value().error == error_code::ok);
  }

  void toggle_live_data() {
    if (first.client().remove("/a/live") == error_code::ok) return;
    const auto bytes = quota * live_percent_ / 100 - needed() - slack;
    if (bytes <= 0) return;
    const std::string data(static_cast<std::size_t>(bytes), 'x');
    REQUIRE(adds(bytes, [&] { return first.client().create("/a/live", data); }));
  }

  /// Objects become idle only here, so the removals that follow are those of the next comparison.
  void let_time_pass(nanoseconds time) {
    // A new leader tells the age of the queues from this znode.
    REQUIRE(admin.set(date_, "") == error_code::ok);
    peak_ = std::max(peak_, usage());
    site.skip(time);
    for (auto& [name, queue] : model_.queues)
      queue.idle += time;
    site.heal();
    return_to_members();
  }

  void disturb() {
    peak_ = std::max(peak_, usage());
    if (const auto member = static_cast<std::uint32_t>(below(4)); member == 0) {
      site.replace_leader();
    } else {
      site.ensemble().crash(member);
      site.heal();
    }
    return_to_members();
  }

  /// The clients of a member that has restarted need some seconds to set their watches again.
  void return_to_members() {
    site.ensemble().run_for(7s);
    open_sessions();
    for (const auto& [name, queue] : model_.queues)
      if (queue.watched_at != 0 && exists(name)) watch(name, queue.watched_at);
  }

  void open_sessions() {
    for (std::uint32_t member = 1; member <= 3; ++member)
      if (auto& client = site.ensemble().client(member); !client.session()) REQUIRE(client.open());
  }

  bool exists(const std::string& queue) {
    admin.write(sync_op{"/"});
    return admin.get("/troupe/queues/" + queue).has_value();
  }

  /// Removes from the model what has gone, and returns the conditions for that.
  std::set<goes> follow_removals() {
    std::set<goes> gone;
    admin.write(sync_op{"/"});
    const auto names = admin.children("/troupe/queues");
    std::erase_if(model_.queues, [&](const auto& queue) {
      if (std::ranges::binary_search(names, queue.first)) return false;
      gone.insert(queue.second.rule());
      return true;
    });
    for (auto& [name, topic] : model_.topics) {
      run(R"(topics stats {"topic": "${name}"})", {name});
      const auto kept = first.results_of("stats").at("messages").get<std::int64_t>();
      for (; topic.first < topic.next - kept; ++topic.first)
        gone.insert(model_.rule(topic, topic.first));
    }
    return gone;
  }

  void compare() {
    const auto peak = std::max(std::exchange(peak_, 0), usage());
    auto gone = follow_removals();
    for (int waited = 0; model_.has_due_data(usage()); ++waited) {
      INFO("data that is due must go within a minute, and a little for the sweeps");
      REQUIRE(waited < 70);
      site.ensemble().run_for(1s);
      gone.merge(follow_removals());
    }
    gone.merge(follow_removals());
    for (const auto condition : gone) {
      CAPTURE(condition, peak);
      REQUIRE(condition != goes::never);
      REQUIRE(peak > model_.threshold(condition));
      removals.insert(condition);
    }
    if (gone.empty()) return;
    // No more has gone than was necessary, and watched objects have gone last.
    REQUIRE(usage() + model_.message_bytes + slack > model_.threshold(*gone.rbegin()));
    if (!gone.contains(goes::last_of_all)) return;
    REQUIRE(model_.bytes_up_to(goes::when_full) == 0);
    REQUIRE(site.read_status().findings.contains("tree quota_watched_object_removed"));
  }

  const std::string date_ = "/troupe/queues/date";
  const std::int64_t live_percent_;
  room_model model_{.quota = quota, .quarter = quota / 4 / 4096};
  std::int64_t peak_ = 0;  ///< No usage since the last comparison was higher.
  int names_ = 1000;
};

void run_room_histories(std::uint64_t first_seed, std::uint64_t seeds) {
  std::set<room_model::goes> removals;
  // Only about a third of the histories remove a watched object, so more may have to follow.
  constexpr std::uint64_t spare_seeds = 20;
  const auto end = first_seed + seeds;
  for (auto seed = first_seed; seed < end + (removals.size() < 3 ? spare_seeds : 0); ++seed) {
    const auto live_percent = std::array{100, 60, 95}.at(seed % 3);
    room_history history{seed, live_percent};
    for (int step = 0; step < 70; ++step) {
      CAPTURE(seed, live_percent, step);
      history.step();
    }
    removals.merge(history.removals);
  }
  INFO("the histories must reach every row of the table");
  CHECK(removals.size() == 3);
}

TEST_CASE("room: seeded histories follow the model") { run_room_histories(1, 3); }

TEST_CASE("room: many seeded histories follow the model", "[long]") { run_room_histories(4, 36); }

}  // namespace
}  // namespace troupe::test::growth
