#include "upkeep.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <sstream>
#include <string>
#include <utility>

#include <troupe/base/znode_path.hpp>

namespace queues {
namespace {

constexpr const char* purge_timer = "purge";
constexpr const char* release_timer = "release";
constexpr std::size_t upkeep_page = 200;

/// Splits at the first slash, which no name contains.
std::pair<std::string, std::string> split_key(std::string_view key) {
  const auto slash = std::min(key.find('/'), key.size());
  return {std::string{key.substr(0, slash)},
          std::string{key.substr(std::min(slash + 1, key.size()))}};
}

// ---------------------------------------------------------------- timers and sessions

void end_visibility(sdk::txn& txn, const settings& options, const std::string& key) {
  const auto [name, id] = split_key(key);
  queue_store queue{txn, options, name};
  if (auto held = queue.find(state::in_flight, id))
    queue.give_back(*std::move(held), "the visibility timeout has passed");
}

void end_delay(sdk::txn& txn, const settings& options, const std::string& key) {
  const auto [name, id] = split_key(key);
  queue_store queue{txn, options, name};
  auto due = queue.find(state::delayed, id);
  if (!due) return;
  queue.remove(state::delayed, *due);
  queue.schedule(*std::move(due));
}

/// Has one child for each queue from which the session has taken messages.
sdk::znode queues_of(sdk::txn& txn, const std::string& session) {
  return txn.private_data() / "sessions" / session;
}

/// One step through the messages in flight. The key is the session, a slash, and the last id.
void release_messages(sdk::txn& txn, const settings& options, const std::string& key) {
  auto [session, after] = split_key(key);
  const auto used = queues_of(txn, session);
  const auto names = txn.children(used, 1);
  if (names.empty()) return void(txn.remove(used));
  queue_store queue{txn, options, names.front()};
  const auto ids = txn.children(queue.parent(state::in_flight), upkeep_page, after);
  for (const auto& id : ids) {
    if (!queue.has_budget()) break;
    after = id;
    auto held = queue.find(state::in_flight, id).value();
    if (std::to_string(held.session.value) == session)
      queue.give_back(std::move(held), "the consumer's session has ended");
  }
  if (ids.empty()) {
    txn.remove(used / names.front());
    after.clear();
  }
  txn.start_batch(release_timer, session + "/" + after);
}

// ---------------------------------------------------------------- purge

/// Blocked messages come first, because the end of a group's first message unblocks the next one.
constexpr std::array purge_order{state::blocked, state::delayed, state::ready, state::dead};

struct purge_position {
  std::uint64_t cutoff = 0;  ///< Znodes of later transactions are kept.
  std::size_t stage = 0;     ///< An index into `purge_order`.
  std::string after = {};
};

/// Returns whether the stage is finished.
bool purge_page(sdk::txn& txn, queue_store& queue, purge_position& at) {
  const auto from = purge_order.at(at.stage);
  const auto parent = queue.parent(from);
  const auto names = from == state::ready ? queue.ready_ids(at.after, upkeep_page)
                                          : txn.children(parent, upkeep_page, at.after);
  for (const auto& name : names) {
    if (!queue.has_budget()) return false;
    at.after = name;
    const auto stat = txn.find(sdk::znode{parent.path() + "/" + name}).value().stat;
    const bool claimed = txn.find(sdk::znode{queue.claims().path() + "/" + name}).has_value();
    if (stat.czxid.value < at.cutoff && stat.num_children == 0 && !claimed)
      queue.discard(from, name);
  }
  return names.size() < upkeep_page;
}

void continue_purge(sdk::txn& txn, queue_store& queue, purge_position at) {
  while (purge_page(txn, queue, at)) {
    if (purge_order.at(at.stage) == state::ready || purge_order.at(at.stage) == state::dead) return;
    at = {at.cutoff, at.stage + 1};
  }
  txn.start_batch(purge_timer, queue.name() + "/" + std::to_string(at.cutoff) + " " +
                                   std::to_string(at.stage) + "/" + at.after);
}

void resume_purge(sdk::txn& txn, const settings& options, const std::string& key) {
  const auto [name, rest] = split_key(key);
  const auto [numbers, after] = split_key(rest);
  purge_position at{.after = after};
  std::istringstream{numbers} >> at.cutoff >> at.stage;
  queue_store queue{txn, options, name};
  continue_purge(txn, queue, at);
}

// ---------------------------------------------------------------- ZooKeeper clients

/// Reacts at once when a kazoo consumer has consumed or released a message. If the reaction is
/// lost, a new leader runs all waiting calls again, and `review_details` finds the rest.
class claim_watcher final : public sdk::leader_task {
public:
  claim_watcher(sdk::leader_context& context, shared_settings options, std::string mount)
      : context_(context), options_(std::move(options)), mount_(std::move(mount)) {}

  void changed(const sdk::recipe_change& change) override {
    if (change.kind != troupe::event_kind::node_deleted) return;
    const auto claims = troupe::parent_path(change.path);
    if (!claims.ends_with("/taken") || troupe::parent_path(troupe::parent_path(claims)) != mount_)
      return;
    context_.decide(
        "claim ended",
        [options = options_, name = std::string{troupe::base_name(troupe::parent_path(claims))},
         id = std::string{troupe::base_name(change.path)}](sdk::txn& txn) {
          queue_store queue{txn, *options, name};
          queue.review(id);
          if (txn.find(queue.parent(state::ready) / id)) wake_consumer(txn, queue);
        },
        [](error_code, const std::string&) {});
  }

private:
  using error_code = troupe::error_code;

  sdk::leader_context& context_;
  const shared_settings options_;
  const std::string mount_;
};

/// The position is a queue's name, a slash, and the last id. The id "/" ends that queue.
std::string review_details(sdk::txn& txn, const settings& options, const std::string& position) {
  auto [name, after] = split_key(position);
  if (name.empty() || after == "/") {
    const auto next = txn.children(private_queues(txn), 1, name);
    if (next.empty()) return {};
    name = next.front();
    after.clear();
  }
  queue_store queue{txn, options, name};
  const auto ids = txn.children(queue.details(), upkeep_page, after);
  for (const auto& id : ids) {
    if (!queue.has_budget()) return name + "/" + after;
    queue.review(after = id);
  }
  return name + "/" + (ids.size() < upkeep_page ? "/" : after);
}

// ---------------------------------------------------------------- gauges

void define_gauges(sdk::recipe& recipe, const shared_settings& options) {
  std::vector<sdk::gauge> gauges;
  for (const auto* name : {"ready", "in_flight", "delayed", "blocked", "dead"})
    gauges.push_back(recipe.metrics().gauge("queue_messages", "Messages in all queues, by state.",
                                            {{"state", name}}));
  gauges.push_back(recipe.metrics().gauge("queue_next_age_seconds",
                                          "The highest age of a queue's first ready message."));
  recipe.measure(
      gauges, [options](sdk::txn& txn, const std::string& name, std::span<double> values) {
        queue_store queue{txn, *options, name};
        const auto counted = count_messages(txn, queue);
        auto value = values.begin();
        for (const auto count :
             {counted.ready, counted.in_flight, counted.delayed, counted.blocked, counted.dead})
          *value++ += count;
        *value = std::max(*value, static_cast<double>(counted.next_age_ms) / 1000);
      });
}

}  // namespace

void watch_consumer(sdk::txn& txn, const queue_store& queue) {
  const auto mark = queues_of(txn, std::to_string(txn.session().value)) / queue.name();
  if (txn.find(mark)) return;
  txn.ensure(mark);
  txn.watch_session();
}

void wake_consumer(sdk::txn& txn, const queue_store& queue) {
  const auto ready = queue.parent(state::ready);
  if (const auto found = txn.find(ready)) txn.put(ready, found->data.view());
}

void start_purge(sdk::txn& txn, queue_store& queue, bool dead) {
  continue_purge(txn, queue, {txn.id().value, dead ? purge_order.size() - 1 : 0});
}

message_counts count_messages(sdk::txn& txn, queue_store& queue) {
  const auto count = [&](state of) { return static_cast<std::uint32_t>(queue.count(of)); };
  const auto claimed =
      std::min(count(state::ready), static_cast<std::uint32_t>(txn.child_count(queue.claims())));
  message_counts counted{count(state::ready) - claimed, count(state::in_flight) + claimed,
                         count(state::delayed), count(state::blocked), count(state::dead)};
  if (const auto first = queue.ready_ids({}, 1); !first.empty())
    counted.next_age_ms = std::max<std::int64_t>(txn.now().ms - queue.put_time(first.front()), 0);
  return counted;
}

void define_upkeep(sdk::recipe& recipe, const shared_settings& options) {
  const auto with_options = [&](auto handler) {
    return [options, handler](sdk::txn& txn, const std::string& key) {
      return handler(txn, *options, key);
    };
  };
  recipe.on_timer(visibility_timer, with_options(end_visibility));
  recipe.on_timer(delay_timer, with_options(end_delay));
  recipe.on_timer(release_timer, with_options(release_messages));
  recipe.on_timer(purge_timer, with_options(resume_purge));
  recipe.on_session_end([options](sdk::txn& txn, troupe::session_id session) {
    release_messages(txn, *options, std::to_string(session.value));
  });
  recipe.patrol(std::chrono::seconds{1}, with_options(review_details));
  recipe.while_leading(
      [options, mount = recipe.options().text("mount")](sdk::leader_context& context) {
        return std::make_unique<claim_watcher>(context, options, mount);
      });
  recipe.guard_children(
      [options](sdk::txn& txn, const std::string& name) -> std::optional<std::string> {
        if (queue_store{txn, *options, name}.size() == 0) return std::nullopt;
        return "this znode holds the ACL of a queue with messages; use `troupe queue purge` and "
               "`delete`";
      });
  define_gauges(recipe, options);
}

}  // namespace queues
