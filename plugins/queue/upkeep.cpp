#include "upkeep.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/findings.hpp>
#include <troupe/sdk/idle_objects.hpp>

#include "core/message_names.hpp"
#include "deliveries.hpp"
#include "reviewer.hpp"

namespace queues {
namespace {

std::int64_t ready_message_age_ms(sdk::txn& txn, queue_store& queue, const std::string& id) {
  const sdk::znode entry{queue.parent(state::ready).path() + "/" + id};
  // A message that was delayed or returned is older than its znode.
  const troupe::zxid put{zxid_in_id(id).value_or(txn.find(entry).value().stat.czxid.value)};
  return std::max<std::int64_t>(txn.elapsed().ms - txn.elapsed_at(put, {queue.put_time(id)}).ms, 0);
}

constexpr const char* release_timer = "release";

/// Splits at the first slash, which no name contains.
std::pair<std::string, std::string> split_key(std::string_view key) {
  const auto slash = std::min(key.find('/'), key.size());
  return {std::string{key.substr(0, slash)},
          std::string{key.substr(std::min(slash + 1, key.size()))}};
}

// ---------------------------------------------------------------- direct writes

/// A ZooKeeper client puts with `write`. It takes a message by claiming and deleting its znode,
/// which needs `read` too. Any other change redefines or destroys the queue.
void authorize_write(sdk::txn& txn, const troupe::mount_guard::write& write) {
  using kind = troupe::mount_guard::write::kind;
  const auto& mount = txn.mount().path();
  if (write.path == mount) return;
  const auto [name, rest] = split_key(write.path.substr(mount.size() + 1));
  const auto queue = existing_child(txn.mount(), name);
  if (write.what == kind::create) {
    if (rest.starts_with("taken/")) txn.require_grant(queue, troupe::grant_read);
    return;
  }
  if (write.what != kind::remove || rest.empty() || rest == "entries" || rest == "taken")
    return txn.require_grant(queue, troupe::grant_admin);
  const auto removed = txn.find(sdk::znode{std::string{write.path}});
  // Curator's consumers may keep their locks anywhere.
  const bool is_own = removed && removed->stat.ephemeral_owner == write.session;
  if (!is_own) txn.require_grant(queue, troupe::grant_read);
}

// ---------------------------------------------------------------- timers and sessions

void end_visibility(sdk::txn& txn, const settings& options, const std::string& key) {
  const auto [name, id] = split_key(key);
  queue_store queue{txn, options, name};
  deliveries in_flight{txn, options, queue};
  in_flight.expire_record(id);
  in_flight.save();
}

void end_lease(sdk::txn& txn, const settings& options, const std::string& key) {
  const auto [name, expired] = split_key(key);
  queue_store queue{txn, options, name};
  deliveries in_flight{txn, options, queue};
  in_flight.expire_lease(expired);
  in_flight.save();
}

void end_delay(sdk::txn& txn, const settings& options, const std::string& key) {
  const auto [name, id] = split_key(key);
  queue_store queue{txn, options, name};
  auto due = queue.find(state::delayed, id);
  // Curator's own delayed messages are among the ready ones.
  if (!due && (options.curator || id == wakeup_id)) wake_consumer(txn, queue);
  if (!due || queue.is_purged(state::delayed, id)) return;
  queue.remove(state::delayed, *due);
  if (due->is_corrupt) return queue.bury(*std::move(due));
  queue.schedule(*std::move(due));
}

bool release_page(sdk::txn& txn, const settings& options, const std::string& name,
                  troupe::session_id session, std::string& after) {
  queue_store queue{txn, options, name};
  deliveries in_flight{txn, options, queue};
  const bool is_done = in_flight.release_page(session, after);
  in_flight.save();
  return is_done;
}

/// One step through a session's messages. The key is the session, a slash, and the position.
void release_messages(sdk::txn& txn, const settings& options, const std::string& key) {
  auto [session, after] = split_key(key);
  const auto used = queues_of(txn, session);
  const auto names = txn.children(used, 1);
  if (names.empty()) return void(txn.remove(used));
  if (!is_queue_name(names.front()) ||
      release_page(txn, options, names.front(), troupe::session_id{std::stoull(session)}, after)) {
    txn.remove_some(sdk::znode{used.path() + "/" + names.front()});
    after.clear();
  }
  txn.start_batch(release_timer, session + "/" + after);
}

// ---------------------------------------------------------------- idle queues

/// Whether `put` has created the queue, and no kazoo client has used it.
bool is_implicit_queue(sdk::txn& txn, const queue_store& queue) {
  const auto root = txn.find(queue.root()).value().stat;
  const auto taken = txn.find(queue.claims());
  const auto ready = queue.parent(state::ready);
  return taken && taken->stat.czxid == root.czxid && taken->stat.cversion == 0 &&
         taken->stat.version == 0 && root.version == 0 &&
         root.num_children == (txn.find(ready) ? 2 : 1) && !sdk::has_own_acl(txn, ready) &&
         !sdk::has_own_acl(txn, queue.claims());
}

std::optional<troupe::reclaimable> inspect_queue(sdk::txn& txn, queue_store queue,
                                                 sdk::idle_clock& idle) {
  if (!sdk::may_expire(txn, queue.root(), idle)) return std::nullopt;
  for (const auto of :
       {state::ready, state::in_flight, state::delayed, state::blocked, state::dead})
    if (!idle.is_idle(txn, queue.parent(of))) return std::nullopt;
  if (!idle.is_idle(txn, queue.leases()) || queue.size() != 0 ||
      txn.child_count(queue.details()) != 0 || !is_implicit_queue(txn, queue))
    return std::nullopt;
  return sdk::measure_object(txn, {queue.root(), queue.private_root()});
}

void bound_queues(sdk::recipe& recipe, const shared_settings& options) {
  sdk::report_limits(recipe, "reached max_queues",
                     [options](sdk::txn& txn) { return std::vector{queue_limit(txn, *options)}; });
  auto policy = sdk::idle_policy_of(recipe.options(), min_idle).when_full_after();
  // Curator's consumers leave no trace, and fail without the queue's znode.
  if (options->curator || policy.period.count() == 0) return;
  // A queue that is created again remembers no dedup ids.
  policy.period = std::max(policy.period, options->dedup_window);
  policy.short_period = std::max(policy.short_period, options->dedup_window);
  const auto inspect = [options](sdk::txn& txn, const sdk::znode& root, sdk::idle_clock& idle) {
    return inspect_queue(txn, {txn, *options, root.name()}, idle);
  };
  const auto remove = [options](sdk::txn& txn, const sdk::znode& root, sdk::idle_clock&) {
    return queue_store{txn, *options, root.name()}.erase() ? 1 : 0;
  };
  sdk::remove_idle_objects(recipe, policy, {inspect, remove, [options](sdk::txn& txn) {
                                              return queue_limit(txn, *options);
                                            }});
}

// ---------------------------------------------------------------- gauges

/// Returns a znode of the queue that all clients may read although its parent is closed. Of the
/// messages, it looks only at the next ones.
std::optional<sdk::znode> find_open_znode(sdk::txn& txn, queue_store& queue) {
  constexpr std::size_t sampled_messages = 8;
  const auto is_open = [&txn](const sdk::znode& node) {
    return txn.acl_allows(node, troupe::permission_read, nullptr);
  };
  const auto ready = queue.parent(state::ready);
  if (is_open(ready)) {
    if (!is_open(queue.root())) return ready;
    return is_open(txn.mount()) ? std::nullopt : std::optional{queue.root()};
  }
  for (const auto& id : queue.ready_ids({}, sampled_messages))
    if (sdk::znode entry{ready.path() + "/" + id}; is_open(entry)) return entry;
  return std::nullopt;
}

/// Returns the name of a message that is next in its line, and has waited for five minutes.
/// ZooKeeper clients consume without a call, so only that name shows their progress.
std::optional<std::string> old_head(sdk::txn& txn, const settings& options, queue_store& queue,
                                    const message_counts& counted) {
  constexpr troupe::milliseconds min_age{300'000};
  constexpr std::size_t max_claims = 200;
  if (counted.ready > 0) {
    // The messages that kazoo's consumers hold stay among the ready ones.
    const auto ids =
        queue.ready_ids({}, std::min<std::size_t>(txn.child_count(queue.claims()), max_claims) + 1);
    if (ids.empty() || ready_message_age_ms(txn, queue, ids.back()) < min_age.count() ||
        (options.curator && pending_curator_delay(ids.back(), txn.now().ms)))
      return std::nullopt;
    return ids.back();
  }
  // A group may also wait behind a delayed message.
  if (counted.in_flight == 0 || counted.delayed > 0) return std::nullopt;
  const auto blocked = queue.parent(state::blocked);
  for (const auto& name : txn.children(blocked, 1)) {
    const auto found = txn.find(existing_child(blocked, name));
    if (found && sdk::time_since_change(txn, found->stat) >= min_age) return name;
  }
  return std::nullopt;
}

std::optional<sdk::object_trouble> unconsumed_backlog(sdk::txn& txn, const settings& options,
                                                      const std::string& name) {
  constexpr troupe::milliseconds min_standstill{300'000};
  queue_store queue{txn, options, name};
  const auto counted = count_messages(txn, queue);
  const auto head = old_head(txn, options, queue, counted);
  if (!head) return std::nullopt;
  const auto cause = counted.in_flight == 0
                         ? "no consumer takes any"
                         : troupe::formatted("its consumers have not finished the {} in flight",
                                             counted.in_flight);
  return sdk::object_trouble{
      .note = counted.ready > 0 ? troupe::formatted("{} ready", counted.ready)
                                : troupe::formatted("{} blocked", counted.blocked),
      .grace = min_standstill,
      .state = *head,
      .sentence = troupe::formatted(
          "The queue {} has {}, and {}.", name,
          troupe::health::quantity(counted.ready + counted.blocked, "waiting message"), cause)};
}

/// A consumer that hangs keeps extending its message, so no timeout ends that delivery.
std::optional<sdk::object_trouble> held_message(sdk::txn& txn, const settings& options,
                                                const std::string& name) {
  constexpr std::chrono::minutes min_age{10};
  constexpr std::size_t sampled = 8;  // The oldest leases, and the claims of the first messages.
  queue_store queue{txn, options, name};
  const auto is_old = [&](const sdk::znode& node) {
    return sdk::time_since_change(txn, txn.find(node).value().stat) >= min_age;
  };
  const auto trouble = [&](const std::string& consumer) {
    return sdk::object_trouble{
        .note = consumer,
        .sentence = troupe::formatted(
            "A consumer of the queue {} has held a message for over ten minutes.", name)};
  };
  for (const auto& child : txn.children(queue.leases(), sampled)) {
    const auto node = existing_child(queue.leases(), child);
    if (!is_old(node)) break;
    const auto held = lease::read(txn, node).value();
    if (!held.is_corrupt() && held.first_deadline_ms() < txn.elapsed().ms)
      return trouble(held.consumer().name);
  }
  for (const auto& id : txn.children(queue.claims(), sampled))
    if (is_old(existing_child(queue.claims(), id)) &&
        txn.find(existing_child(queue.parent(state::ready), id)))
      return trouble("a ZooKeeper client");
  return std::nullopt;
}

void define_findings(sdk::recipe& recipe, const shared_settings& options) {
  sdk::report_objects(
      recipe,
      {"queue_dead_letters", "dead letters",
       "run `troupe queue list`, and then redrive or purge them"},
      [options](sdk::txn& txn, const std::string& name) -> std::optional<sdk::object_trouble> {
        const auto dead = queue_store{txn, *options, name}.count_unpurged(state::dead);
        if (dead == 0) return std::nullopt;
        return sdk::object_trouble{
            .count = dead,
            .sentence = troupe::formatted("The queue {} has {}.", name,
                                          troupe::health::quantity(dead, "dead letter"))};
      });
  sdk::report_objects(
      recipe,
      {"queue_unconsumed", "queues whose messages no consumer takes",
       "run `troupe queue list`. Start a consumer, restart one that hangs, or purge the queue"},
      [options](sdk::txn& txn, const std::string& name) {
        return unconsumed_backlog(txn, *options, name);
      });
  sdk::report_objects(
      recipe,
      {"queue_message_held", "queues in which a consumer does not finish a message",
       "restart the consumer if it hangs. If its work takes this long, raise its visibility"},
      [options](sdk::txn& txn, const std::string& name) {
        return held_message(txn, *options, name);
      });
}

void define_gauges(sdk::recipe& recipe, const shared_settings& options) {
  std::vector<sdk::gauge> gauges;
  for (const auto* name : {"ready", "in_flight", "delayed", "blocked", "dead"})
    gauges.push_back(recipe.metrics().gauge("queue_messages", "Messages in all queues, by state.",
                                            {{"state", name}}));
  gauges.push_back(recipe.metrics().gauge(
      "queue_next_age_seconds", "Age of the next ready message; the maximum over all queues."));
  const auto open_queues = recipe.metrics().gauge(
      "queue_open_queues",
      "Queues in which a spot check found a world-readable znode below a read-restricted parent.");
  gauges.push_back(open_queues);
  const auto open_path = std::make_shared<std::string>();  // Used only on the recipe's thread.
  recipe.report_status([open_queues, open_path](sdk::recipe::status_facts& facts) {
    if (open_queues.value() > 0) facts.emplace_back("open_znode", *open_path);
  });
  recipe.measure(gauges, [options, open_path](sdk::txn& txn, const std::string& name,
                                              std::span<double> values) {
    queue_store queue{txn, *options, name};
    const auto counted = count_messages(txn, queue);
    auto value = values.begin();
    for (const auto count :
         {counted.ready, counted.in_flight, counted.delayed, counted.blocked, counted.dead})
      *value++ += count;
    *value = std::max(*value, static_cast<double>(counted.next_age_ms) / 1000);
    if (const auto open = find_open_znode(txn, queue)) {
      ++values.back();
      txn.after_commit([open_path, path = open->path()] { *open_path = path; });
    }
  });
}

}  // namespace

void wake_consumer(sdk::txn& txn, const queue_store& queue) {
  const auto ready = queue.parent(state::ready);
  if (const auto found = txn.find(ready)) txn.put(ready, found->data.view());
}

message_counts count_messages(sdk::txn& txn, queue_store& queue) {
  const auto count = [&](state of) { return static_cast<std::uint32_t>(queue.count_unpurged(of)); };
  const auto claimed =
      std::min(count(state::ready), static_cast<std::uint32_t>(txn.child_count(queue.claims())));
  message_counts counted{count(state::ready) - claimed, count(state::in_flight) + claimed,
                         count(state::delayed), count(state::blocked), count(state::dead)};
  if (const auto first = queue.ready_ids({}, 1);
      !first.empty() && !queue.is_purged(state::ready, first.front()))
    counted.next_age_ms = ready_message_age_ms(txn, queue, first.front());
  return counted;
}

void define_upkeep(sdk::recipe& recipe, const shared_settings& options) {
  const auto with_options = [&](auto handler) {
    return [options, handler](sdk::txn& txn, const std::string& key) {
      return handler(txn, *options, key);
    };
  };
  recipe.on_timer(visibility_timer, with_options(end_visibility));
  recipe.on_timer(lease_timer, with_options(end_lease));
  recipe.on_timer(delay_timer, with_options(end_delay));
  recipe.on_timer(release_timer, with_options(release_messages));
  recipe.on_session_end([options](sdk::txn& txn, troupe::session_id session) {
    release_messages(txn, *options, std::to_string(session.value));
  });
  recipe.while_leading(
      [options, mount = recipe.options().text("mount")](sdk::leader_context& context) {
        return start_reviewer(context, options, mount);
      });
  recipe.authorize_writes(authorize_write);
  recipe.guard_children(
      [options](sdk::txn& txn, const std::string& name) -> std::optional<std::string> {
        if (queue_store{txn, *options, name}.size() == 0) return std::nullopt;
        return "this znode holds the ACL of a queue with messages; empty the queue, then use "
               "`troupe queue delete`";
      });
  recipe.guard_descendants(
      [options](sdk::txn& txn, const sdk::znode& node) -> std::optional<std::string> {
        const auto name = split_key(node.path().substr(txn.mount().path().size() + 1)).first;
        if (!is_queue_name(name) || !queue_store{txn, *options, name}.must_keep(node))
          return std::nullopt;
        return "the queue has in-flight, delayed or dead messages, which a recursive deletion "
               "would leave behind; empty the queue, then use `troupe queue delete`";
      });
  define_gauges(recipe, options);
  define_findings(recipe, options);
  bound_queues(recipe, options);
}

}  // namespace queues
