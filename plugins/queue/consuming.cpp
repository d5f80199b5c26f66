#include "consuming.hpp"

#include <algorithm>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/prng.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "core/redelivery.hpp"
#include "deliveries.hpp"
#include "schemas/queue.capnp.h"
#include "upkeep.hpp"

namespace queues {
namespace {

using troupe::error_code;
using troupe::api::queues::Queues;
using receipt_list = capnp::List<capnp::Text>::Reader;

/// One run of a call skips so many messages that are not for it, and the next run continues.
/// Acknowledgements leave less of the transaction's budget for that.
constexpr std::size_t max_skipped = 2000, max_skipped_after_acks = 500;
/// The size of a message in a result or a lease beside its data, at most.
constexpr std::size_t result_overhead_bytes = 1200;

queue_store open_for_consumer(sdk::txn& txn, const settings& options, capnp::Text::Reader name) {
  queue_store queue{txn, options, sdk::view_of(name)};
  queue.require(troupe::permission_read);
  queue.require(troupe::permission_delete);
  return queue;
}

consumer_id consumer_of(const sdk::txn& txn) {
  consumer_id consumer{txn.policy().describe(txn.caller()), txn.session().value};
  if (!txn.caller()) return consumer;
  const auto address = std::ranges::find(*txn.caller(), "ip", &troupe::identity::scheme);
  if (address != txn.caller()->end() && !consumer.name.ends_with(" " + address->id))
    consumer.name += " at " + address->id;
  return consumer;
}

troupe::wall_time deadline_of(sdk::txn& txn, const settings& options, std::int64_t visibility_ms) {
  const auto given = checked_ms("visibility_ms", visibility_ms);
  return {txn.elapsed().ms + (given != 0 ? given : options.visibility.count())};
}

// ---------------------------------------------------------------- receipts

[[noreturn]] void refuse_stale(const queue_store& queue) {
  sdk::txn::refuse(
      error_code::fenced,
      troupe::formatted(
          "the receipt is stale, or is not from the queue {}; if the receipt and the queue's name "
          "are correct, the delivery has ended, so stop working on the message",
          queue.name()));
}

receipt_list checked_receipts(const queue_store& queue, receipt_list receipts) {
  sdk::txn::check_limit("the maximum size of a batch", receipts.size(), max_batch, queue.root());
  return receipts;
}

/// For a call that may commit in several runs, and must be refused before the first commit.
receipt_list well_formed_receipts(const queue_store& queue, receipt_list receipts) {
  for (const auto receipt : checked_receipts(queue, receipts))
    checked_receipt(sdk::view_of(receipt));
  return receipts;
}

template <class Results>
void set_stale(Results results, const std::vector<capnp::Text::Reader>& stale) {
  results.setStale(kj::arrayPtr(stale.data(), stale.size()));
}

/// Returns the stale receipts.
std::vector<capnp::Text::Reader> ack_all(deliveries& in_flight, receipt_list receipts) {
  std::vector<capnp::Text::Reader> stale;
  for (const auto receipt : receipts)
    if (!in_flight.ack(sdk::view_of(receipt))) stale.push_back(receipt);
  return stale;
}

void ack(sdk::txn& txn, const settings& options, Queues::AckParams::Reader params,
         Queues::AckResults::Builder results) {
  auto queue = open_for_consumer(txn, options, params.getQueue());
  deliveries in_flight{txn, options, queue};
  if ((params.hasReceipt() || !params.hasReceipts()) &&
      !in_flight.ack(sdk::view_of(params.getReceipt())))
    refuse_stale(queue);
  set_stale(results, ack_all(in_flight, checked_receipts(queue, params.getReceipts())));
  in_flight.save();
}

void nack(sdk::txn& txn, const settings& options, Queues::NackParams::Reader params,
          Queues::NackResults::Builder results) {
  auto queue = open_for_consumer(txn, options, params.getQueue());
  const bool backs_off = params.getDelayMs() == -1 || params.hasDelayOmitted();
  auto delay_ms = backs_off ? 0 : checked_ms("delay_ms", params.getDelayMs());
  deliveries in_flight{txn, options, queue};
  auto held = in_flight.remove(sdk::view_of(params.getReceipt()));
  if (!held) refuse_stale(queue);
  if (backs_off) {
    const auto random = troupe::prng{txn.id().value}();
    delay_ms = troupe::queues::backoff_delay(held->deliveries, random).count();
  }
  // A long reason is cut, because a refusal would leave the message in flight.
  const std::string reason{troupe::utf8_prefix(sdk::view_of(params.getReason()), max_text_bytes)};
  results.setDead(queue.give_back(*std::move(held),
                                  reason.empty() ? "the consumer returned the message" : reason,
                                  delay_ms, params.getPermanent()));
  in_flight.save();
}

/// In a further run, the receipts of the earlier ones are stale.
void release(sdk::txn& txn, const settings& options, Queues::ReleaseParams::Reader params,
             Queues::ReleaseResults::Builder /*results*/) {
  auto queue = open_for_consumer(txn, options, params.getQueue());
  deliveries in_flight{txn, options, queue};
  for (const auto receipt : well_formed_receipts(queue, params.getReceipts())) {
    if (!queue.has_budget()) {
      txn.run_again();
      break;
    }
    if (auto held = in_flight.remove(sdk::view_of(receipt))) queue.release(*std::move(held));
  }
  in_flight.save();
}

void extend(sdk::txn& txn, const settings& options, Queues::ExtendParams::Reader params,
            Queues::ExtendResults::Builder /*results*/) {
  auto queue = open_for_consumer(txn, options, params.getQueue());
  const auto deadline = deadline_of(txn, options, params.getVisibilityMs());
  deliveries in_flight{txn, options, queue};
  if (!in_flight.extend(sdk::view_of(params.getReceipt()), deadline)) refuse_stale(queue);
  in_flight.save();
}

/// Extending a record rewrites its data, so a batch may need several runs. The note is the number
/// of receipts that earlier runs have handled.
void extend_many(sdk::txn& txn, const settings& options, Queues::ExtendManyParams::Reader params,
                 Queues::ExtendManyResults::Builder results) {
  auto queue = open_for_consumer(txn, options, params.getQueue());
  const auto deadline = deadline_of(txn, options, params.getVisibilityMs());
  const auto receipts = well_formed_receipts(queue, params.getReceipts());
  const auto& note = txn.previous_note();
  const auto handled = note.empty() ? 0U : static_cast<unsigned>(std::stoul(note));
  deliveries in_flight{txn, options, queue};
  std::vector<capnp::Text::Reader> stale;
  for (auto i = handled; i < receipts.size() && !txn.runs_again(); ++i) {
    if (!queue.has_budget())
      txn.run_again(std::to_string(i));
    else if (!in_flight.extend(sdk::view_of(receipts[i]), deadline))
      stale.push_back(receipts[i]);
  }
  for (unsigned i = 0; i < handled && !txn.runs_again(); ++i)
    if (!in_flight.is_current(sdk::view_of(receipts[i]))) stale.push_back(receipts[i]);
  set_stale(results, stale);
  in_flight.save();
}

// ---------------------------------------------------------------- take and peek

/// The messages for one answer, which must fit into one znode: its lease, or its retry record.
class answer {
public:
  explicit answer(std::size_t max) : max_(max) { messages_.reserve(max); }

  [[nodiscard]] std::size_t missing() const noexcept { return max_ - messages_.size(); }
  [[nodiscard]] bool empty() const noexcept { return messages_.empty(); }
  [[nodiscard]] std::span<const message> messages() const noexcept { return messages_; }
  [[nodiscard]] const std::string& last_id() const { return messages_.back().id; }
  [[nodiscard]] bool has_room(const message& next) const noexcept {
    return empty() || (missing() > 0 && bytes_ + next.data.size() <= max_data_bytes);
  }
  void add(message&& next, bool is_alone = false) {
    is_alone_ = is_alone;
    bytes_ += next.data.size() + result_overhead_bytes;
    messages_.push_back(std::move(next));
  }

  /// `receipts` is empty for a peek.
  template <class Results>
  void write(Results results, const std::vector<std::string>& receipts = {}) const {
    auto list = results.initMessages(static_cast<unsigned>(messages_.size()));
    for (unsigned i = 0; i < list.size(); ++i) {
      const auto& from = messages_[i];
      auto to = list[i];
      to.setId(from.id);
      to.setData(sdk::data_of(from.data));
      if (!receipts.empty()) to.setReceipt(receipts[i]);
      to.setDeliveries(from.deliveries);
      if (!from.group.empty()) to.setGroup(from.group);
      to.setPutAtMs(from.put_at_ms);
      if (!from.reason.empty()) to.setReason(from.reason);
      to.setAlone(is_alone_);
    }
  }

private:
  std::size_t max_, bytes_ = 0;
  std::vector<message> messages_;
  bool is_alone_ = false;  ///< The only message must not be handled beside others.
};

/// Calls `visit` with ready messages behind `after` while it returns true and `found` has room.
/// Returns where to continue if it has skipped `skip_limit` messages, and else an empty text.
template <class Visit>
std::string scan_ready(queue_store& queue, std::string after, const answer& found,
                       std::size_t skip_limit, Visit visit) {
  for (std::size_t skipped = 0; found.missing() > 0;) {
    if (skipped >= skip_limit) return queue.behind_pending_delays(std::move(after));
    const auto ids = queue.ready_ids(after, found.missing() + std::min(skipped, max_batch));
    if (ids.empty()) break;
    for (const auto& id : ids) {
      auto next = queue.find_ready(id);
      if (!next)
        ++skipped;
      else if (!found.has_room(*next) || !visit(*std::move(next)))
        return {};
    }
    after = ids.back();
  }
  return {};
}

/// The same for dead letters.
template <class Visit>
void scan_dead(sdk::txn& txn, queue_store& queue, const std::string& after, const answer& found,
               Visit visit) {
  const auto max_purged = queue.purges().cutoff(state::dead) != 0 ? max_batch : 0;
  for (const auto& id :
       txn.children(queue.parent(state::dead), found.missing() + max_purged, after)) {
    auto next = queue.is_purged(state::dead, id) ? message{.id = id, .is_purged = true}
                                                 : queue.find(state::dead, id).value();
    if (!found.has_room(next) || !visit(std::move(next))) return;
  }
}

/// A neighbour that has crashed the consumer once could now make this message a dead letter. After
/// ordinary failures, nothing points to a crash, and running alone would only leave slots idle.
bool is_last_retry_after_loss(const settings& options, const message& ready) {
  return ready.losses > 0 && options.max_deliveries > 1 &&
         ready.deliveries >= options.max_deliveries - 1;
}

/// How far the runs of one take have skipped messages.
struct scan_position {
  std::string after;    ///< Empty before the first message, and after the last one.
  std::string version;  ///< The `scan_version` at the first message.

  static scan_position from_note(const std::string& note) {
    const auto slash = note.find('/');
    if (slash == std::string::npos) return {};
    return {note.substr(0, slash), note.substr(slash + 1)};
  }
  [[nodiscard]] std::string to_note() const { return after.empty() ? "" : after + "/" + version; }
};

/// Changes when a message becomes ready, also through the end of a kazoo consumer's claim.
std::string scan_version(sdk::txn& txn, const queue_store& queue) {
  troupe::zxid newest{};
  for (const auto& parent : {queue.parent(state::ready), queue.claims()})
    if (const auto found = txn.find(parent)) newest = std::max(newest, found->stat.pzxid);
  return std::to_string(newest.value);
}

struct scan_result {
  std::size_t removed = 0;  ///< Includes the purged, expired and malformed messages.
  std::string next = {};    ///< The result of `scan_ready`.
};

/// Moves the next ready messages behind `after` into `taken`.
scan_result take_ready(sdk::txn& txn, const settings& options, queue_store& queue, answer& taken,
                       const std::string& after, std::size_t skip_limit) {
  const auto now_ms = txn.elapsed().ms;
  std::size_t removed = 0;
  bool has_met_purged = false;
  auto position = scan_ready(queue, after, taken, skip_limit, [&](message&& next) {
    if (next.is_purged) {
      queue.discard(state::ready, next.id);
      queue.purges().note_deleted(state::ready);
      has_met_purged = true;
      return ++removed < max_batch && queue.has_budget();
    }
    const bool is_expired = next.expires_at_ms != 0 && next.expires_at_ms <= now_ms;
    const bool is_alone =
        !is_expired && (is_taken_alone(next) || is_last_retry_after_loss(options, next));
    if (is_alone && !taken.empty()) return false;
    next.delivery.shows_data = queue.is_shared(next.id);
    queue.remove_ready(next);
    if (next.reason == queue_store::malformed && next.deliveries == 0) {
      queue.bury(std::move(next));
    } else if (is_expired) {
      txn.count(options.expired);
      queue.finish(next);
    } else {
      ++next.deliveries;
      taken.add(std::move(next), is_alone);
    }
    return ++removed < max_batch && !is_alone && queue.has_budget();
  });
  if (has_met_purged) queue.purges().save(txn);
  return {removed, std::move(position)};
}

void take(sdk::txn& txn, const settings& options, Queues::TakeParams::Reader params,
          Queues::TakeResults::Builder results) {
  auto queue = open_for_consumer(txn, options, params.getQueue());
  const auto deadline = deadline_of(txn, options, params.getVisibilityMs());
  if (params.getReleaseWithSession() && !txn.session())
    sdk::txn::refuse(error_code::bad_arguments,
                     "release_with_session needs a session; open one, or omit that field");
  answer taken{queue.checked_batch(params.getMax())};
  deliveries in_flight{txn, options, queue};
  const bool has_acks = params.getAcks().size() > 0;
  if (has_acks) set_stale(results, ack_all(in_flight, checked_receipts(queue, params.getAcks())));
  const auto skip_limit = has_acks ? max_skipped_after_acks : max_skipped;
  auto position = scan_position::from_note(txn.previous_note());
  const auto scan = queue.has_budget()
                        ? take_ready(txn, options, queue, taken, position.after, skip_limit)
                        : scan_result{};
  const delivery_info delivery{consumer_of(txn), txn.now().ms, deadline.ms};
  const auto session = params.getReleaseWithSession() ? txn.session() : troupe::session_id{};
  const auto receipts = in_flight.begin(taken.messages(), delivery, session);
  in_flight.save();
  taken.write(results, receipts);
  if (txn.find(queue.root())) queue.note({.delivered = receipts.size()}, delivery.consumer);
  if (!taken.empty()) {
    txn.count(options.delivered, receipts.size());
    // Further items of one znode in Curator's format have not woken a waiting call.
    if (options.curator && queue.count(state::ready) > 0) wake_consumer(txn, queue);
    return;
  }
  // A second run would find the acknowledged receipts stale.
  if (has_acks) return;
  if (!scan.next.empty()) {
    if (position.after.empty()) position.version = scan_version(txn, queue);
    position.after = scan.next;
  }
  if (scan.removed > 0 || !scan.next.empty()) return txn.run_again(position.to_note());
  // A message may have arrived among the skipped ones. The timer fires after this call has begun to
  // wait. A further run instead might never let the call end.
  if (!position.after.empty() && position.version != scan_version(txn, queue))
    txn.set_timer(delay_timer, queue.name() + "/" + std::string{wakeup_id}, txn.now());
  if (options.curator) queue.schedule_curator_wakeup();
  txn.wait_for(queue.parent(state::ready), sdk::wake::one_per_child);
}

/// A run skips a limited number of messages. Its note is the id of the last one.
void peek(sdk::txn& txn, const settings& options, Queues::PeekParams::Reader params,
          Queues::PeekResults::Builder results) {
  queue_store queue{txn, options, sdk::view_of(params.getQueue())};
  queue.require(troupe::permission_read);
  queue.require_exists();
  answer found{queue.checked_batch(params.getMax())};
  auto after = txn.previous_note();
  if (after.empty()) after = sdk::view_of(params.getAfter());
  std::size_t purged = 0;
  const auto visit = [&](message&& next) {
    after = next.id;
    if (next.is_purged) return ++purged < max_batch;
    found.add(std::move(next));
    return true;
  };
  std::string position;
  if (params.getDead())
    scan_dead(txn, queue, after, found, visit);
  else
    position = scan_ready(queue, after, found, max_skipped, visit);
  if (found.empty() && purged == max_batch) return txn.run_again(after);
  if (found.empty() && !position.empty()) return txn.run_again(position);
  found.write(results);
  if (found.empty()) return;
  const auto following = params.getDead()
                             ? txn.children(queue.parent(state::dead), 1, found.last_id())
                             : queue.ready_ids(found.last_id(), 1);
  if (!following.empty()) results.setNext(found.last_id());
}

}  // namespace

void serve_consumers(sdk::recipe& recipe, const shared_settings& options) {
  using methods = Queues::Client;
  recipe.serve(&methods::takeRequest, options, take);
  recipe.serve(&methods::ackRequest, options, ack);
  recipe.serve(&methods::nackRequest, options, nack);
  recipe.serve(&methods::releaseRequest, options, release);
  recipe.serve(&methods::extendRequest, options, extend);
  recipe.serve(&methods::extendManyRequest, options, extend_many);
  recipe.serve(&methods::peekRequest, options, peek);
}

}  // namespace queues
