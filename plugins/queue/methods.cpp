#include "methods.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/sdk/foreign_znodes.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "queue_store.hpp"
#include "schemas/queue.capnp.h"
#include "upkeep.hpp"

namespace queues {
namespace {

namespace api = troupe::api::queues;
using api::Queues;
using troupe::error_code;

constexpr std::size_t max_text_bytes = 256;
constexpr std::size_t max_put_bytes = std::size_t{3} << 20U;
/// A take looks at so many messages that are not for it, and then finds nothing.
constexpr std::size_t max_skipped = 2000;
/// The size of a result beside the message's data, at most.
constexpr std::size_t result_overhead_bytes = 1200;

std::int64_t checked_ms(const char* field, std::int64_t value) {
  constexpr std::int64_t ten_years = std::int64_t{10} * 365 * 24 * 60 * 60 * 1000;
  if (value >= 0 && value <= ten_years) return value;
  sdk::txn::refuse(error_code::bad_arguments, std::string{field} + " must be from 0 to ten years");
}

std::string checked_text(const char* limit, capnp::Text::Reader text, const queue_store& queue) {
  sdk::txn::check_limit(limit, text.size(), max_text_bytes, queue.root());
  return std::string{sdk::view_of(text)};
}

queue_store open_for_consumer(sdk::txn& txn, const settings& options, capnp::Text::Reader name) {
  queue_store queue{txn, options, sdk::view_of(name)};
  queue.require(troupe::permission_read);
  queue.require(troupe::permission_delete);
  return queue;
}

// ---------------------------------------------------------------- put

/// Creates the queue if it is missing, so that kazoo finds its znodes.
void prepare_put(sdk::txn& txn, const settings& options, queue_store& queue) {
  txn.require_room();
  if (txn.find(queue.root())) return;
  // The mount also has the child `.sdk`.
  txn.ensure(private_queues(txn));
  sdk::txn::check_limit("max_queues", txn.child_count(txn.mount()), options.max_queues,
                        txn.mount());
  txn.ensure(options.curator ? queue.root() : queue.claims());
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
  auto size = queue.size();
  // A queue that is created again remembers no ids.
  const auto dedup_prefix =
      queue.name() + "/" + std::to_string(txn.find(queue.root()).value().stat.czxid.value) + "/";
  for (unsigned i = 0; i < all.size(); ++i) {
    auto added = checked_message(txn, options, queue, all[i]);
    const auto dedup_id =
        checked_text("the maximum length of a dedup_id", all[i].getDedupId(), queue);
    const auto key = dedup_prefix + dedup_id;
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
  if (sent.check_only) return;
  prepare_put(txn, options, queue);
  sdk::txn::check_limit("max_message_bytes", sent.data.size(), options.max_message_bytes,
                        queue.root());
  sdk::txn::check_limit("max_messages", queue.size() + 1, options.max_messages, queue.root());
  queue.enqueue({.id = queue.new_id(default_priority),
                 .data = std::string{sent.data},
                 .put_at_ms = txn.now().ms});
  txn.count(options.put);
  queue.note({.put = 1});
}

// ---------------------------------------------------------------- take and peek

/// The messages for one answer, which must fit into the znode that remembers it.
class answer {
public:
  explicit answer(std::size_t max) : max_(max) {}

  [[nodiscard]] std::size_t missing() const noexcept { return max_ - messages_.size(); }
  [[nodiscard]] bool empty() const noexcept { return messages_.empty(); }
  [[nodiscard]] const std::string& last_id() const { return messages_.back().id; }
  [[nodiscard]] bool has_room(const message& next) const noexcept {
    return empty() || (missing() > 0 && bytes_ + next.data.size() <= max_data_bytes);
  }
  void add(message next) {
    bytes_ += next.data.size() + result_overhead_bytes;
    messages_.push_back(std::move(next));
  }

  template <class Results>
  void write(Results results) const {
    auto list = results.initMessages(static_cast<unsigned>(messages_.size()));
    for (unsigned i = 0; i < list.size(); ++i) {
      const auto& from = messages_[i];
      list[i].setId(from.id);
      list[i].setData(sdk::data_of(from.data));
      if (from.token != 0) list[i].setReceipt(from.id + ":" + std::to_string(from.token));
      list[i].setDeliveries(from.deliveries);
      list[i].setGroup(from.group);
      list[i].setPutAtMs(from.put_at_ms);
      list[i].setReason(from.reason);
    }
  }

private:
  std::size_t max_, bytes_ = 0;
  std::vector<message> messages_;
};

/// Calls `visit` with ready messages behind `after` while it returns true and `found` has room.
template <class Visit>
void scan_ready(queue_store& queue, std::string after, const answer& found, Visit visit) {
  for (std::size_t skipped = 0; found.missing() > 0 && skipped < max_skipped;) {
    const auto ids = queue.ready_ids(after, found.missing() + std::min(skipped, max_batch));
    if (ids.empty()) return;
    for (const auto& id : ids) {
      auto next = queue.find_ready(id);
      if (!next)
        ++skipped;
      else if (!found.has_room(*next) || !visit(*std::move(next)))
        return;
    }
    after = ids.back();
  }
}

troupe::wall_time deadline_of(sdk::txn& txn, const settings& options, std::int64_t visibility_ms) {
  const auto given = checked_ms("visibility_ms", visibility_ms);
  return {txn.elapsed().ms + (given != 0 ? given : options.visibility.count())};
}

void take(sdk::txn& txn, const settings& options, Queues::TakeParams::Reader params,
          Queues::TakeResults::Builder results) {
  auto queue = open_for_consumer(txn, options, params.getQueue());
  const auto deadline = deadline_of(txn, options, params.getVisibilityMs());
  if (params.getReleaseWithSession() && !txn.session())
    sdk::txn::refuse(error_code::bad_arguments,
                     "release_with_session needs a session; open one, or omit that field");
  answer taken{queue.checked_batch(params.getMax())};
  const auto consumer = consumer_of(txn);
  std::size_t removed = 0, delivered = 0;
  scan_ready(queue, {}, taken, [&](message next) {
    const bool is_shared = queue.is_shared(next.id);
    queue.remove_ready(next);
    if (next.reason == queue_store::malformed && next.deliveries == 0) {
      queue.bury(std::move(next));
    } else if (next.expires_at_ms != 0 && next.expires_at_ms <= txn.elapsed().ms) {
      txn.count(options.expired);
      queue.finish(next);
    } else {
      ++next.deliveries;
      next.token = txn.id().value;
      if (params.getReleaseWithSession()) next.session = txn.session();
      next.delivery = {.consumer = consumer, .taken_at_ms = txn.now().ms, .shows_data = is_shared};
      queue.hold(next, deadline);
      ++delivered;
      txn.count(options.delivered);
      taken.add(std::move(next));
    }
    return ++removed < max_batch && queue.has_budget();
  });
  taken.write(results);
  if (txn.find(queue.root())) queue.note({.delivered = delivered}, consumer);
  if (taken.empty() && removed > 0) return txn.run_again();
  if (taken.empty() && options.curator) queue.schedule_curator_wakeup();
  if (taken.empty()) return txn.wait_for(queue.parent(state::ready), sdk::wake::one_per_child);
  if (params.getReleaseWithSession()) watch_consumer(txn, queue);
  // Further items of one znode in Curator's format have not woken a waiting call.
  if (options.curator && queue.count(state::ready) > 0) wake_consumer(txn, queue);
}

void peek(sdk::txn& txn, const settings& options, Queues::PeekParams::Reader params,
          Queues::PeekResults::Builder results) {
  queue_store queue{txn, options, sdk::view_of(params.getQueue())};
  queue.require(troupe::permission_read);
  queue.require_exists();
  answer found{queue.checked_batch(params.getMax())};
  if (params.getDead()) {
    for (const auto& id : txn.children(queue.parent(state::dead), found.missing(),
                                       sdk::view_of(params.getAfter()))) {
      auto next = queue.find(state::dead, id).value();
      if (!found.has_room(next)) break;
      found.add(std::move(next));
    }
  } else {
    scan_ready(queue, params.getAfter(), found, [&](message next) {
      found.add(std::move(next));
      return true;
    });
  }
  found.write(results);
  if (found.empty()) return;
  const auto following = params.getDead()
                             ? txn.children(queue.parent(state::dead), 1, found.last_id())
                             : queue.ready_ids(found.last_id(), 1);
  if (!following.empty()) results.setNext(found.last_id());
}

// ---------------------------------------------------------------- receipts

std::optional<message> find_delivery(queue_store& queue, capnp::Text::Reader receipt) {
  const auto text = sdk::view_of(receipt);
  const auto colon = text.rfind(':');
  if (colon == text.npos || colon == 0 || text.find('/') != text.npos)
    sdk::txn::refuse(error_code::bad_arguments,
                     "the receipt is not valid; pass the one that take has returned");
  auto held = queue.find(state::in_flight, text.substr(0, colon));
  if (held && std::to_string(held->token) != text.substr(colon + 1)) held.reset();
  return held;
}

message require_delivery(queue_store& queue, capnp::Text::Reader receipt) {
  if (auto held = find_delivery(queue, receipt)) return *std::move(held);
  sdk::txn::refuse(error_code::fenced, "the receipt is stale, or is not from the queue " +
                                           queue.name() +
                                           "; if the receipt and the queue's name are correct, the "
                                           "delivery has ended, so stop working on the message");
}

void ack(sdk::txn& txn, const settings& options, Queues::AckParams::Reader params,
         Queues::AckResults::Builder results) {
  auto queue = open_for_consumer(txn, options, params.getQueue());
  const auto complete = [&](const message& held) {
    queue.remove(state::in_flight, held);
    queue.finish(held);
    txn.count(options.acked);
    queue.note({.acked = 1}, held.delivery.consumer);
  };
  if (params.hasReceipt() || !params.hasReceipts())
    complete(require_delivery(queue, params.getReceipt()));
  sdk::txn::check_limit("the maximum size of a batch", params.getReceipts().size(), max_batch,
                        queue.root());
  std::vector<capnp::Text::Reader> stale;
  for (const auto receipt : params.getReceipts()) {
    if (const auto held = find_delivery(queue, receipt))
      complete(*held);
    else
      stale.push_back(receipt);
  }
  results.setStale(kj::arrayPtr(std::as_const(stale).data(), stale.size()));
}

void nack(sdk::txn& txn, const settings& options, Queues::NackParams::Reader params,
          Queues::NackResults::Builder results) {
  auto queue = open_for_consumer(txn, options, params.getQueue());
  // A long reason is cut, because a refusal would leave the message in flight.
  std::string reason{troupe::utf8_prefix(sdk::view_of(params.getReason()), max_text_bytes)};
  results.setDead(queue.give_back(require_delivery(queue, params.getReceipt()),
                                  reason.empty() ? "the consumer returned the message" : reason,
                                  checked_ms("delay_ms", params.getDelayMs())));
}

void extend(sdk::txn& txn, const settings& options, Queues::ExtendParams::Reader params,
            Queues::ExtendResults::Builder /*results*/) {
  auto queue = open_for_consumer(txn, options, params.getQueue());
  auto held = require_delivery(queue, params.getReceipt());
  queue.remove(state::in_flight, held);
  if (held.session && txn.session()) {
    held.session = txn.session();
    watch_consumer(txn, queue);
  }
  queue.hold(held, deadline_of(txn, options, params.getVisibilityMs()));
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
  queue.require(troupe::permission_delete);
  queue.require_exists();
  const auto counted = count_messages(txn, queue);
  results.setMessages(params.getDead() ? counted.dead
                                       : counted.ready + counted.delayed + counted.blocked);
  start_purge(txn, queue, params.getDead());
}

void redrive(sdk::txn& txn, const settings& options, Queues::RedriveParams::Reader params,
             Queues::RedriveResults::Builder results) {
  queue_store queue{txn, options, sdk::view_of(params.getQueue())};
  queue.require(troupe::permission_delete);
  queue.require(troupe::permission_create);
  queue.require_exists();
  for (const auto& id : queue.oldest_dead_ids(queue.checked_batch(params.getMax()))) {
    if (!queue.has_budget()) break;
    auto revived = queue.find(state::dead, id).value();
    queue.remove(state::dead, revived);
    revived.deliveries = 0;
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
  txn.require_at_parent(queue.root(), troupe::permission_delete);
  queue.require(troupe::permission_delete);
  queue.require_exists();
  queue.require_one_format();
  // A purge leaves a message with children, so the advice below would not help.
  for (const auto& id : queue.ready_ids({}, 1))
    sdk::require_no_children(txn, sdk::znode{queue.parent(state::ready).path() + "/" + id});
  if (queue.has_messages()) {
    sdk::txn::refuse(
        error_code::not_empty,
        "the queue " + queue.name() + " has " + std::to_string(queue.size()) +
            (queue.size() == 1 ? " message or dead letter" : " messages or dead letters") +
            "; first acknowledge any in-flight messages, then purge with and without the option "
            "`dead`");
  }
  if (!queue.erase()) txn.run_again();
}

}  // namespace

void serve_methods(sdk::recipe& recipe, const shared_settings& options) {
  using methods = Queues::Client;
  recipe.serve(&methods::putRequest, options, put);
  recipe.serve(&methods::takeRequest, options, take);
  recipe.serve(&methods::ackRequest, options, ack);
  recipe.serve(&methods::nackRequest, options, nack);
  recipe.serve(&methods::extendRequest, options, extend);
  recipe.serve(&methods::peekRequest, options, peek);
  recipe.serve(&methods::statsRequest, options, stats);
  recipe.serve(&methods::purgeRequest, options, purge);
  recipe.serve(&methods::redriveRequest, options, redrive);
  recipe.serve(&methods::listRequest, options, list);
  recipe.serve(&methods::deleteRequest, options, erase);
  recipe.on_message([options](sdk::txn& txn, const troupe::recipe_message& sent) {
    put_from_recipe(txn, *options, sent);
  });
}

}  // namespace queues
