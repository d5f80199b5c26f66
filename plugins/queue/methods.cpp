#include "methods.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/sdk/foreign_znodes.hpp>
#include <troupe/sdk/idle_objects.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "core/message_names.hpp"
#include "purge.hpp"
#include "queue_store.hpp"
#include "schemas/queue.capnp.h"
#include "upkeep.hpp"

namespace queues {
namespace {

namespace api = troupe::api::queues;
using api::Queues;
using troupe::error_code;

constexpr std::size_t max_put_bytes = std::size_t{3} << 20U;

std::string checked_text(const char* limit, capnp::Text::Reader text, const queue_store& queue) {
  sdk::txn::check_limit(limit, text.size(), max_text_bytes, queue.root());
  return std::string{sdk::view_of(text)};
}

// ---------------------------------------------------------------- put

/// Creates the queue if it is missing, so that kazoo finds its znodes.
void prepare_put(sdk::txn& txn, const settings& options, queue_store& queue) {
  txn.require_room();
  if (txn.find(queue.root())) return;
  sdk::require_share(txn, queue_limit(txn, options));
  txn.ensure(private_queues(txn));
  txn.ensure(options.curator ? queue.root() : queue.claims());
}

/// Returns the size that counts for `max_messages`. Far from that limit, it saves a lookup.
std::size_t size_before_put(const settings& options, queue_store& queue, std::size_t added) {
  const auto stored = queue.size();
  if (stored + added <= options.max_messages) return stored;
  return stored - std::min(stored, queue.purges().remaining());
}

message checked_message(sdk::txn& txn, const settings& options, const queue_store& queue,
                        api::NewMessage::Reader given) {
  if (!given.hasData())
    sdk::txn::refuse(error_code::bad_arguments, "a message needs data; set the field `data`");
  sdk::txn::check_limit("max_message_bytes", given.getData().size(), options.max_message_bytes,
                        queue.root());
  if (given.getPriority() > 999)
    sdk::txn::refuse(error_code::bad_arguments, "priority must be from 0 to 999");
  if (options.curator && given.getPriority() != default_priority)
    sdk::txn::refuse(error_code::bad_arguments,
                     "a queue in Curator's format has no priorities; omit the priority");
  const auto now = txn.elapsed().ms, ttl = checked_ms("ttl_ms", given.getTtlMs());
  if (ttl != 0 && ttl <= given.getDelayMs())
    sdk::txn::refuse(error_code::bad_arguments,
                     "ttl_ms counts from the put, so it must exceed delay_ms");
  return {.id = {},
          .data = std::string{sdk::view_of(given.getData())},
          .group = checked_text("the maximum length of a group's name", given.getGroup(), queue),
          .put_at_ms = txn.now().ms,
          .due_at_ms = now + checked_ms("delay_ms", given.getDelayMs()),
          .expires_at_ms = ttl == 0 ? 0 : now + ttl};
}

std::vector<api::NewMessage::Reader> messages_of(Queues::PutParams::Reader params,
                                                 const queue_store& queue) {
  const auto single = params.getMessage();
  if (!params.hasMessages()) return {single};
  if (single.hasData() || single.hasDedupId() || single.hasGroup() || single.getDelayMs() != 0 ||
      single.getTtlMs() != 0 || single.getPriority() != default_priority)
    sdk::txn::refuse(error_code::bad_arguments,
                     "a put with the field `messages` takes data and options only inside each "
                     "message; move them there");
  sdk::txn::check_limit("the maximum size of a batch", params.getMessages().size(), max_batch,
                        queue.root());
  std::vector<api::NewMessage::Reader> all;
  std::size_t bytes = 0;
  for (const auto given : params.getMessages())
    bytes += all.emplace_back(given).getData().size();
  sdk::txn::check_limit("the maximum number of bytes in a batch", bytes, max_put_bytes,
                        queue.root());
  return all;
}

void put(sdk::txn& txn, const settings& options, Queues::PutParams::Reader params,
         Queues::PutResults::Builder results) {
  queue_store queue{txn, options, sdk::view_of(params.getQueue())};
  queue.require(troupe::permission_create);
  const auto all = messages_of(params, queue);
  prepare_put(txn, options, queue);
  auto ids = results.initIds(static_cast<unsigned>(all.size()));
  auto size = size_before_put(options, queue, all.size());
  // A queue that is created again remembers no ids.
  const auto dedup_prefix =
      queue.name() + "/" + std::to_string(txn.find(queue.root()).value().stat.czxid.value) + "/";
  for (unsigned i = 0; i < all.size(); ++i) {
    auto added = checked_message(txn, options, queue, all[i]);
    const auto dedup_id =
        checked_text("the maximum length of a dedup_id", all[i].getDedupId(), queue);
    const auto key = dedup_id.empty() ? std::string{} : dedup_prefix + dedup_id;
    if (const auto first = dedup_id.empty() ? std::nullopt : txn.recall(key)) {
      ids.set(i, *first);
      results.setDuplicates(results.getDuplicates() + 1);
      continue;
    }
    sdk::txn::check_limit("max_messages", ++size, options.max_messages, queue.root());
    added.id = queue.new_id(all[i].getPriority());
    ids.set(i, added.id);
    if (!dedup_id.empty()) txn.remember(key, added.id, options.dedup_window);
    queue.enqueue(std::move(added));
  }
  txn.count(options.put, all.size() - results.getDuplicates());
  queue.note({.put = all.size() - results.getDuplicates()});
  txn.count(options.duplicate, results.getDuplicates());
}

void put_from_recipe(sdk::txn& txn, const settings& options, const troupe::recipe_message& sent) {
  queue_store queue{txn, options, sent.target};
  queue.require(troupe::permission_create);
  sdk::txn::check_limit("max_message_bytes", sent.data.size(), options.max_message_bytes,
                        queue.root());
  if (sent.check_only) return;
  prepare_put(txn, options, queue);
  sdk::txn::check_limit("max_messages", size_before_put(options, queue, 1) + 1,
                        options.max_messages, queue.root());
  queue.enqueue({.id = queue.new_id(default_priority),
                 .data = std::string{sent.data},
                 .put_at_ms = txn.now().ms});
  txn.count(options.put);
  queue.note({.put = 1});
}

// ---------------------------------------------------------------- administration

void write_stats(sdk::txn& txn, queue_store& queue, api::Stats::Builder stats) {
  const auto counted = count_messages(txn, queue);
  stats.setQueue(queue.name());
  stats.setReady(counted.ready);
  stats.setInFlight(counted.in_flight);
  stats.setDelayed(counted.delayed);
  stats.setBlocked(counted.blocked);
  stats.setDead(counted.dead);
  stats.setNextAgeMs(counted.next_age_ms);
}

void stats(sdk::txn& txn, const settings& options, Queues::StatsParams::Reader params,
           Queues::StatsResults::Builder results) {
  queue_store queue{txn, options, sdk::view_of(params.getQueue())};
  queue.require(troupe::permission_read);
  queue.require_exists();
  queue.require_one_format();
  write_stats(txn, queue, results.initStats());
}

void list(sdk::txn& txn, const settings& options, Queues::ListParams::Reader params,
          Queues::ListResults::Builder results) {
  const auto [names, next] = txn.readable_page(txn.mount(), 100, sdk::view_of(params.getAfter()));
  results.setNext(next);
  auto all = results.initQueues(static_cast<unsigned>(names.size()));
  for (unsigned i = 0; i < all.size(); ++i) {
    queue_store queue{txn, options, names[i]};
    write_stats(txn, queue, all[i]);
  }
}

void purge(sdk::txn& txn, const settings& options, Queues::PurgeParams::Reader params,
           Queues::PurgeResults::Builder results) {
  queue_store queue{txn, options, sdk::view_of(params.getQueue())};
  txn.require_grant(queue.root(), troupe::grant_admin);
  queue.require(troupe::permission_delete);
  queue.require_exists();
  const auto counted = count_messages(txn, queue);
  results.setMessages(params.getDead() ? counted.dead
                                       : counted.ready + counted.delayed + counted.blocked);
  start_purge(txn, queue, params.getDead());
}

void await_purge(sdk::txn& txn, const settings& options, Queues::AwaitPurgeParams::Reader params,
                 Queues::AwaitPurgeResults::Builder results) {
  queue_store queue{txn, options, sdk::view_of(params.getQueue())};
  queue.require(troupe::permission_delete);
  results.setDone(!queue.purges().is_active());
  if (!results.getDone()) txn.wait_for(queue.purges().node());
}

/// Returns the ids of up to `limit` dead letters, in the order of their puts. Ids sort by priority
/// first, so this merges the ids of each priority.
std::vector<std::string> oldest_dead_ids(sdk::txn& txn, const settings& options,
                                         const queue_store& queue, std::size_t limit) {
  constexpr std::size_t max_priorities = 1000;
  const auto dead = queue.parent(state::dead);
  if (options.curator) return txn.children(dead, limit);
  const auto next_id = [&](std::string_view after) {
    const auto names = txn.children(dead, 1, after);
    return names.empty() ? std::string{} : names.front();
  };
  std::set<std::pair<std::string, std::string>> heads;  // The put order, and the id.
  const auto add_head = [&](const std::string& id) {
    heads.emplace(id.substr(priority_prefix(id).size()), id);
  };
  for (auto id = next_id({}); !id.empty() && heads.size() < max_priorities;
       id = next_id(behind_priority(id)))
    add_head(id);
  std::vector<std::string> ids;
  while (!heads.empty() && ids.size() < limit) {
    const auto id = heads.extract(heads.begin()).value().second;
    ids.push_back(id);
    const auto prefix = priority_prefix(id);
    if (const auto next = next_id(id); !prefix.empty() && next.starts_with(prefix)) add_head(next);
  }
  return ids;
}

void redrive(sdk::txn& txn, const settings& options, Queues::RedriveParams::Reader params,
             Queues::RedriveResults::Builder results) {
  queue_store queue{txn, options, sdk::view_of(params.getQueue())};
  txn.require_grant(queue.root(), troupe::grant_admin);
  queue.require(troupe::permission_delete);
  queue.require(troupe::permission_create);
  queue.require_exists();
  const auto max = queue.checked_batch(params.getMax());
  if (clean_up_first(txn, queue, true)) return;
  for (const auto& id : oldest_dead_ids(txn, options, queue, max)) {
    if (!queue.has_budget()) break;
    auto revived = queue.find(state::dead, id).value();
    queue.remove(state::dead, revived);
    revived.deliveries = 0;
    revived.losses = 0;
    revived.expires_at_ms = 0;
    revived.reason.clear();
    queue.enqueue(revived);
    results.setMoved(results.getMoved() + 1);
  }
  results.setRemaining(static_cast<std::uint32_t>(queue.count(state::dead)));
}

void erase(sdk::txn& txn, const settings& options, Queues::DeleteParams::Reader params,
           Queues::DeleteResults::Builder /*results*/) {
  queue_store queue{txn, options, sdk::view_of(params.getQueue())};
  txn.require_grant(queue.root(), troupe::grant_admin);
  txn.require_at_parent(queue.root(), troupe::permission_delete);
  queue.require(troupe::permission_delete);
  queue.require_exists();
  queue.require_one_format();
  if (clean_up_first(txn, queue, false)) return;
  // A purge leaves a message with children, so the advice below would not help.
  for (const auto& id : queue.ready_ids({}, 1))
    sdk::require_no_children(txn, existing_child(queue.parent(state::ready), id));
  if (queue.has_messages()) {
    sdk::txn::refuse(error_code::not_empty,
                     troupe::formatted("the queue {} has {}{}; first acknowledge any in-flight "
                                       "messages, then purge with and without --dead (in a call, "
                                       "`dead`)",
                                       queue.name(), queue.size(),
                                       queue.size() == 1 ? " message or dead letter"
                                                         : " messages or dead letters"));
  }
  if (!queue.erase()) return txn.run_again();
  sdk::forget_expired(txn, queue.root());
}

}  // namespace

void serve_methods(sdk::recipe& recipe, const shared_settings& options) {
  using methods = Queues::Client;
  recipe.serve(&methods::putRequest, options, put);
  recipe.serve(&methods::statsRequest, options, stats);
  recipe.serve(&methods::purgeRequest, options, purge);
  recipe.serve(&methods::awaitPurgeRequest, options, await_purge);
  recipe.serve(&methods::redriveRequest, options, redrive);
  recipe.serve(&methods::listRequest, options, list);
  recipe.serve(&methods::deleteRequest, options, erase);
  recipe.on_message([options](sdk::txn& txn, const troupe::recipe_message& sent) {
    put_from_recipe(txn, *options, sent);
  });
}

}  // namespace queues
