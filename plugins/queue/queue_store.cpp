#include "queue_store.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/foreign_znodes.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "core/curator_frame.hpp"
#include "core/message_names.hpp"
#include "schemas/queue.capnp.h"

namespace queues {
namespace {

using troupe::api::queues::StoredMessage;

constexpr std::string_view curator_prefix = "queue-";
/// Leaves room for a suffix within the limit of a name.
constexpr std::size_t max_id_bytes = 180;
constexpr std::size_t frame_bytes = 10;
constexpr std::size_t max_writes = 5000;
constexpr std::size_t max_priorities = 1000;

/// For names that exist in the tree, where they need not follow the SDK's rules.
sdk::znode existing_child(const sdk::znode& parent, std::string_view name) {
  const auto& above = parent.path();
  std::string path(above.size() + 1 + name.size(), '/');
  above.copy(path.data(), above.size());
  name.copy(path.data() + above.size() + 1, name.size());
  return sdk::znode{std::move(path)};
}

delivery_info decode_delivery(troupe::api::queues::StoredDelivery::Reader stored) {
  return {{std::string{sdk::view_of(stored.getConsumer())}, stored.getSession()},
          stored.getTakenAtMs(),
          stored.getDeadlineMs(),
          stored.getShowsData()};
}

void encode_delivery(const delivery_info& from, troupe::api::queues::StoredDelivery::Builder to) {
  to.setConsumer(from.consumer.name);
  to.setSession(from.consumer.session);
  to.setTakenAtMs(from.taken_at_ms);
  to.setDeadlineMs(from.deadline_ms);
  to.setShowsData(from.shows_data);
}

activity_log::moment moment_of(const sdk::txn& txn) { return {txn.id().epoch(), txn.elapsed().ms}; }

std::optional<message> decode_message(const troupe::blob& record) {
  if (record.size() == 0) return std::nullopt;
  try {
    return sdk::read_params<StoredMessage>(record, [](StoredMessage::Reader stored) {
      return message{stored.getId(),
                     std::string{sdk::view_of(stored.getData())},
                     std::string{sdk::view_of(stored.getGroup())},
                     stored.getReason(),
                     stored.getTimer(),
                     stored.getDeliveries(),
                     stored.getPutAtMs(),
                     stored.getDueAtMs(),
                     stored.getExpiresAtMs(),
                     stored.getToken(),
                     troupe::session_id{stored.getSession()},
                     false,
                     decode_delivery(stored.getDelivery())};
    });
  } catch (const sdk::bad_call&) {
    return std::nullopt;
  }
}

}  // namespace

sdk::znode private_queues(sdk::txn& txn) { return txn.private_data() / "queues"; }

consumer_id consumer_of(const sdk::txn& txn) {
  consumer_id consumer{txn.policy().describe(txn.caller()), txn.session().value};
  if (!txn.caller()) return consumer;
  const auto address = std::ranges::find(*txn.caller(), "ip", &troupe::identity::scheme);
  if (address != txn.caller()->end() && !consumer.name.ends_with(" " + address->id))
    consumer.name += " at " + address->id;
  return consumer;
}

bool is_queue_name(std::string_view name) {
  return name.size() <= sdk::znode::max_name_bytes && name != ".sdk";
}

queue_store::queue_store(sdk::txn& txn, const settings& options, std::string_view name)
    : txn_(txn), options_(options), name_(name), root_(txn.mount() / name),
      entries_(existing_child(root_, "entries")),
      private_(existing_child(private_queues(txn), name)) {}

sdk::znode queue_store::parent(state of) const {
  static constexpr std::array names{"in_flight", "delayed", "blocked", "dead"};
  if (of == state::ready) return ready_parent();
  return existing_child(private_, names[static_cast<std::size_t>(of) - 1]);
}

sdk::znode queue_store::marker_of(const std::string& group) const {
  return private_ / "groups" / sdk::hashed_name(group);
}

void queue_store::require(troupe::permission wanted) {
  txn_.require(root_, wanted);
  txn_.require(ready_parent(), wanted);
  const bool has_entries = txn_.find(entries_).has_value();
  if (options_.curator ? has_entries && txn_.child_count(entries_) > 0 && !has_curator_messages()
                       : !has_entries)
    require_one_format();
}

void queue_store::require_one_format() {
  if (has_child_with_prefix("entry-")) {
    sdk::txn::refuse(troupe::error_code::bad_arguments,
                     root_.path() + " holds messages of kazoo's plain Queue, which this recipe "
                                    "cannot share; consume them with kazoo, and use another path");
  }
  if (options_.curator ? txn_.find(entries_).has_value() : has_curator_messages()) {
    sdk::txn::refuse(troupe::error_code::bad_arguments,
                     root_.path() + " does not have the format of its mount; correct the option "
                                    "`format`, or delete the queue's znodes");
  }
}

void queue_store::require_exists() {
  if (txn_.find(root_) || size() != 0) return;
  sdk::txn::refuse(troupe::error_code::no_node, "there is no queue " + name_ + "; check the name");
}

std::size_t queue_store::checked_batch(std::uint32_t max) const {
  if (max == 0) sdk::txn::refuse(troupe::error_code::bad_arguments, "max must be at least 1");
  sdk::txn::check_limit("the maximum size of a batch", max, max_batch, root_);
  return max;
}

bool queue_store::has_child_with_prefix(std::string_view prefix) {
  const auto next = txn_.children(root_, 1, prefix);
  return !next.empty() && next.front().starts_with(prefix);
}

/// Curator appends a sequence number to the prefix, and ':' follows the digits in ASCII.
bool queue_store::has_curator_messages() {
  const auto next = txn_.children(root_, 1, std::string{curator_prefix} + "0");
  return (!next.empty() && next.front() < std::string{curator_prefix} + ":") ||
         has_child_with_prefix(curator_delay_prefix);
}

std::size_t queue_store::size() {
  return count(state::ready) + count(state::in_flight) + count(state::delayed) +
         count(state::blocked) + count(state::dead);
}

bool queue_store::has_budget() const noexcept {
  return bytes_written_ < troupe::decision_tree::most_bytes / 4 && txn_.writes() < max_writes;
}

// ---------------------------------------------------------------- records

std::optional<message> queue_store::read(const sdk::znode& node, bool named_by_id) {
  const auto found = txn_.find(node);
  if (!found) return std::nullopt;
  auto stored = decode_message(found->data);
  if (stored && (named_by_id ? stored->id == node.name() : !stored->id.empty())) return stored;
  return message{.id = node.name(),
                 .data = std::string{found->data.view().substr(0, max_data_bytes)},
                 .reason = "the message's znode held no valid record",
                 .put_at_ms = found->stat.ctime_ms,
                 .is_corrupt = true};
}

std::optional<message> queue_store::read_details(const std::string& id) {
  auto known = read(existing_child(details(), id));
  return known && known->is_corrupt ? std::nullopt : std::move(known);
}

void queue_store::write(const sdk::znode& node, const message& stored, bool with_data) {
  sdk::write_record<StoredMessage>(txn_, node, [&](auto record) {
    record.setId(stored.id);
    if (with_data) record.setData(sdk::data_of(stored.data));
    if (!stored.group.empty()) record.setGroup(stored.group);
    if (!stored.reason.empty()) record.setReason(stored.reason);
    if (!stored.timer.empty()) record.setTimer(stored.timer);
    record.setDeliveries(stored.deliveries);
    record.setPutAtMs(stored.put_at_ms);
    record.setDueAtMs(stored.due_at_ms);
    record.setExpiresAtMs(stored.expires_at_ms);
    record.setToken(stored.token);
    record.setSession(stored.session.value);
    if (stored.delivery.deadline_ms != 0) encode_delivery(stored.delivery, record.initDelivery());
  });
  bytes_written_ += stored.data.size();
}

std::optional<message> queue_store::find(state in, std::string_view name) {
  return read(existing_child(parent(in), name), in != state::blocked);
}

// ---------------------------------------------------------------- ids

/// Grows from transaction to transaction, and within one store.
std::string queue_store::unique_suffix() {
  return "-" + sdk::sortable_name(txn_.id().value, 19) + "-" + sdk::sortable_name(suffixes_++, 3);
}

/// The number is the one that a sequential znode would get, so that the puts of ZooKeeper clients
/// and native ones stay in order. It wraps around, and the suffix keeps the id unique.
std::string queue_store::new_id(std::uint16_t priority) {
  const auto stat = txn_.find(txn_.ensure(ready_parent())).value().stat;
  const auto created =
      (static_cast<std::uint32_t>(stat.cversion) + static_cast<std::uint32_t>(stat.num_children)) /
      2;
  const auto prefix = options_.curator ? std::string{curator_prefix}
                                       : "entry-" + sdk::sortable_name(priority, 3) + "-";
  return prefix + sdk::sortable_name(created, 10) + unique_suffix();
}

void queue_store::make_id_unique(const sdk::znode& below, message& stored) {
  const auto stem = stored.id.substr(0, max_id_bytes - 30);
  while (txn_.find(existing_child(below, stored.id)))
    stored.id = stem + unique_suffix();
}

// ---------------------------------------------------------------- ready messages

std::vector<std::string> queue_store::ready_ids(std::string_view after, std::size_t limit) {
  if (!options_.curator) return txn_.children(ready_parent(), limit, after);
  auto names = txn_.children(root_, limit, std::max(after, curator_prefix));
  std::erase_if(names, [](const auto& name) { return !name.starts_with(curator_prefix); });
  return names;
}

std::optional<message> queue_store::find_ready(const std::string& id) {
  if (options_.curator && pending_curator_delay(id, txn_.now().ms)) return std::nullopt;
  const auto node = existing_child(ready_parent(), id);
  const auto entry = txn_.find(node);
  if (!entry || entry->stat.num_children > 0 || id.size() > max_id_bytes ||
      entry->data.size() > max_data_bytes + frame_bytes)
    return std::nullopt;
  if (!options_.curator && txn_.find(existing_child(claims(), id))) return std::nullopt;
  if (!txn_.allows(node, troupe::permission_read, txn_.caller())) return std::nullopt;

  auto found = read_details(id).value_or(message{.id = id, .put_at_ms = entry->stat.ctime_ms});
  auto data = entry->data.view();
  if (options_.curator) {
    const auto items = read_frame(data);
    if (items && !items->empty())
      data = items->front();
    else
      found.reason = malformed;
  }
  found.data = data;
  return found;
}

bool queue_store::is_shared(const std::string& id) {
  const auto node = existing_child(ready_parent(), id);
  return txn_.acl_allows(node, troupe::permission_read, nullptr) ||
         txn_.acl_of(node) == txn_.acl_of(ready_parent());
}

void queue_store::schedule_curator_wakeup() {
  const auto now = txn_.now().ms;
  const auto next = txn_.children(root_, 1, behind_curator_delays(now));
  const auto due = next.empty() ? std::nullopt : pending_curator_delay(next.front(), now);
  if (!due) return;
  // No key of a `dedup_id` begins with a slash.
  const auto key = "/" + name_ + "/" + std::to_string(*due);
  if (txn_.recall(key)) return;
  txn_.remember(key, {}, troupe::milliseconds{*due - now});
  txn_.set_timer(delay_timer, name_ + "/" + next.front(), {*due});
}

/// Ids sort by priority first, so this merges the ids of each priority.
std::vector<std::string> queue_store::oldest_dead_ids(std::size_t limit) {
  const auto dead = parent(state::dead);
  if (options_.curator) return txn_.children(dead, limit);
  const auto next_id = [&](std::string_view after) {
    const auto names = txn_.children(dead, 1, after);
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

std::int64_t queue_store::put_time(const std::string& id) {
  if (const auto known = read_details(id)) return known->put_at_ms;
  return txn_.find(existing_child(ready_parent(), id)).value().stat.ctime_ms;
}

void queue_store::remove_ready(message& found) {
  const auto node = existing_child(ready_parent(), found.id);
  if (options_.curator) {
    const auto frame = txn_.find(node).value().data;
    if (const auto items = read_frame(frame.view()); items && items->size() > 1) {
      // Curator deletes with the version that it has read, so it cannot deliver the item too.
      txn_.put(node, write_frame(std::span{*items}.subspan(1)));
      bytes_written_ += frame.size();
      found.id += unique_suffix();
      return;
    }
  }
  txn_.remove(node);
  txn_.remove_some(existing_child(details(), found.id));
}

// ---------------------------------------------------------------- moves

void queue_store::enqueue(message added) {
  if (added.group.empty()) return schedule(std::move(added));
  const auto marker = marker_of(added.group);
  if (txn_.find(marker))
    return write(parent(state::blocked) / (marker.name() + unique_suffix()), added, true);
  txn_.put(marker, {});
  schedule(std::move(added));
}

void queue_store::store_with_timer(state in, message& stored, troupe::wall_time due) {
  make_id_unique(parent(in), stored);
  stored.timer = txn_.set_elapsed_timer(in == state::delayed ? delay_timer : visibility_timer,
                                        name_ + "/" + stored.id, due);
  write(existing_child(parent(in), stored.id), stored, true);
}

void queue_store::schedule(message due) {
  if (due.due_at_ms > txn_.elapsed().ms)
    return store_with_timer(state::delayed, due, {due.due_at_ms});
  const auto ready = txn_.ensure(ready_parent());
  make_id_unique(ready, due);
  const std::string_view item = due.data;
  const auto frame = options_.curator ? write_frame({&item, 1}) : std::string{};
  txn_.create(existing_child(ready, due.id), options_.curator ? std::string_view{frame} : item);
  bytes_written_ += item.size();
  due.timer.clear();
  if (due.deliveries > 0 || due.expires_at_ms != 0 || !due.group.empty() ||
      due.put_at_ms != txn_.now().ms)
    write(existing_child(details(), due.id), due, false);
}

void queue_store::hold(message& taken, troupe::wall_time deadline) {
  auto& holders = *options_.holders;
  if (holders.scan_position(txn_.id(), name_) && count(state::in_flight) == 0)
    holders.set_scan_position(txn_.id(), name_, std::nullopt);
  taken.delivery.deadline_ms = deadline.ms;
  store_with_timer(state::in_flight, taken, deadline);
  if (taken.session) holders.add(txn_.id(), name_, taken.session, taken.id);
}

void queue_store::forget_holder(troupe::session_id session, const std::string& id) {
  txn_.after_commit([holders = options_.holders, now = txn_.id(), queue = name_, session, id] {
    holders->remove(now, queue, session, id);
  });
}

void queue_store::note(const traffic_counts& counts, consumer_id consumer) {
  txn_.after_commit([log = options_.activity, now = moment_of(txn_), queue = name_, counts,
                     consumer = std::move(consumer)] { log->add(now, queue, counts, consumer); });
}

activity_log::report queue_store::activity() const {
  return options_.activity->report_of(moment_of(txn_), name_);
}

void queue_store::remove(state from, const message& found) {
  txn_.remove_some(existing_child(parent(from), found.id));
  if (found.session) forget_holder(found.session, found.id);
  if (!found.timer.empty()) txn_.cancel_timer(found.timer);
}

bool queue_store::give_back(message held, std::string reason, std::int64_t delay_ms) {
  remove(state::in_flight, held);
  if (!held.is_corrupt) held.reason = std::move(reason);
  held.token = 0;
  held.session = {};
  note({.failed = 1}, std::exchange(held.delivery, {}).consumer);
  if (held.is_corrupt ||
      (options_.max_deliveries != 0 && held.deliveries >= options_.max_deliveries)) {
    bury(std::move(held));
    return true;
  }
  txn_.count(options_.returned);
  held.due_at_ms = txn_.elapsed().ms + delay_ms;
  schedule(std::move(held));
  return false;
}

void queue_store::bury(message failed) {
  failed.timer.clear();
  make_id_unique(parent(state::dead), failed);
  write(existing_child(parent(state::dead), failed.id), failed, true);
  txn_.count(options_.dead);
  finish(failed);
}

void queue_store::finish(const message& gone) {
  if (gone.group.empty()) return;
  const auto marker = marker_of(gone.group);
  const auto next = txn_.children(parent(state::blocked), 1, marker.name());
  if (next.empty() || !next.front().starts_with(marker.name())) {
    txn_.remove_some(marker);
    return;
  }
  if (!has_budget()) return finish_later(gone.group);
  auto unblocked = find(state::blocked, next.front()).value();
  txn_.remove_some(existing_child(parent(state::blocked), next.front()));
  if (!unblocked.is_corrupt) return schedule(std::move(unblocked));
  bury(std::move(unblocked));
  finish_later(gone.group);
}

/// Leaves details without a message, as a ZooKeeper client does that deletes a ready message.
void queue_store::finish_later(const std::string& group) {
  const message finished{.id = std::string{finished_prefix} + unique_suffix(), .group = group};
  write(details() / finished.id, finished, false);
}

// ---------------------------------------------------------------- cleaning up

std::optional<std::int64_t> queue_store::review(const std::string& id) {
  const auto known = read(existing_child(details(), id));
  if (!known) return std::nullopt;
  if (const auto entry = txn_.find(existing_child(ready_parent(), id))) {
    if (known->expires_at_ms > txn_.elapsed().ms) return known->expires_at_ms;
    if (known->expires_at_ms == 0 || entry->stat.num_children > 0 ||
        txn_.find(existing_child(claims(), id)))
      return std::nullopt;
    txn_.count(options_.expired);
  }
  discard(state::ready, id);
  return std::nullopt;
}

void queue_store::discard(state from, const std::string& name) {
  const auto node = existing_child(parent(from), name);
  const auto record = from == state::ready ? existing_child(details(), name) : node;
  const auto known = read(record, from != state::blocked);
  if (!txn_.remove_some(node) || !known) return;
  txn_.remove_some(record);
  if (!known->timer.empty()) txn_.cancel_timer(known->timer);
  if (from == state::ready || from == state::delayed) finish(*known);
}

bool queue_store::has_messages() {
  if (!ready_ids({}, 1).empty() || count(state::in_flight) > max_batch ||
      count(state::delayed) + count(state::blocked) + count(state::dead) > 0)
    return true;
  return std::ranges::any_of(
      txn_.children(parent(state::in_flight), max_batch),
      [&](const std::string& id) { return !find(state::in_flight, id).value().is_corrupt; });
}

/// A kazoo consumer claims a message before it deletes it. A Curator consumer does not, so its
/// deletions look like those of a recursive deletion.
bool queue_store::must_keep(const sdk::znode& node) {
  if (options_.curator) return false;
  const auto& ready = ready_parent();
  const bool is_unclaimed_message = troupe::parent_path(node.path()) == ready.path() &&
                                    !txn_.find(existing_child(claims(), node.name()));
  return (is_unclaimed_message || node.path() == ready.path() || node.path() == claims().path()) &&
         count(state::in_flight) + count(state::delayed) + count(state::dead) > 0;
}

bool queue_store::erase() {
  sdk::require_no_children(txn_, ready_parent());
  if (!options_.curator) {
    // The queue has no messages, so these claims of kazoo consumers refer to nothing.
    for (const auto& id : txn_.children(claims(), max_batch)) {
      const auto claim = existing_child(claims(), id);
      if (txn_.find(claim).value().kind == troupe::node_kind::ephemeral) txn_.remove(claim);
    }
    sdk::remove_leaf(txn_, claims());
    txn_.remove(ready_parent());
    sdk::require_no_children(txn_, root_);
  }
  options_.holders->remove_queue(name_);
  options_.activity->remove_queue(name_);
  if (!txn_.remove_some(private_)) return false;
  sdk::remove_leaf(txn_, root_);
  return true;
}

}  // namespace queues
