#include "queue_store.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/foreign_znodes.hpp>
#include <troupe/sdk/idle_objects.hpp>

#include "core/curator_frame.hpp"
#include "core/message_names.hpp"
#include "lease.hpp"

namespace queues {
namespace {

constexpr std::string_view curator_prefix = "queue-";
/// Leaves room for a suffix within the limit of a name.
constexpr std::size_t max_id_bytes = 180;
constexpr std::size_t frame_bytes = 10;
constexpr std::size_t max_writes = 5000;
/// The width is fixed, so that an acknowledgement never makes the znode grow.
constexpr std::size_t surplus_digits = 10;

activity_log::moment moment_of(const sdk::txn& txn) { return {txn.id().epoch(), txn.elapsed().ms}; }

/// Without leases the surplus is zero, whatever a corrupt one has left in the counter.
std::uint32_t stored_surplus(const troupe::tree_view::node_facts& leases) {
  auto text = leases.data.view();
  return leases.stat.num_children > 0 ? troupe::take_number<std::uint32_t>(text).value_or(0) : 0;
}

}  // namespace

sdk::znode existing_child(const sdk::znode& parent, std::string_view name) {
  const auto& above = parent.path();
  std::string path(above.size() + 1 + name.size(), '/');
  above.copy(path.data(), above.size());
  name.copy(path.data() + above.size() + 1, name.size());
  return sdk::znode{std::move(path)};
}

sdk::znode private_queues(sdk::txn& txn) { return txn.private_data() / "queues"; }

std::int64_t checked_ms(const char* field, std::int64_t value) {
  constexpr std::int64_t ten_years = std::int64_t{10} * 365 * 24 * 60 * 60 * 1000;
  if (value >= 0 && value <= ten_years) return value;
  sdk::txn::refuse(troupe::error_code::bad_arguments,
                   troupe::formatted("{} must be from 0 to ten years", field));
}

bool is_queue_name(std::string_view name) {
  return name.size() <= sdk::znode::max_name_bytes && name != troupe::private_znodes::root_name;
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
  txn_.require_trimmed_name(root_);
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
  if (txn_.find(root_) || size() != 0 || sdk::has_expired(txn_, root_)) return;
  sdk::txn::refuse(troupe::error_code::no_node,
                   troupe::formatted("there is no queue {}; check the name", name_));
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

std::size_t queue_store::count(state of) {
  const auto records = txn_.child_count(parent(of));
  const auto all = of == state::in_flight ? txn_.find(leases()) : std::nullopt;
  if (!all) return records;
  return records + static_cast<std::size_t>(all->stat.num_children) + stored_surplus(*all);
}

sdk::znode queue_store::ensure_leases() {
  auto node = leases();
  if (!txn_.find(node)) txn_.put(node, sdk::sortable_name(0, surplus_digits));
  return node;
}

void queue_store::add_surplus(std::int64_t change) {
  const auto node = leases();
  const auto all = txn_.find(node).value();
  const auto surplus = all.stat.num_children > 0 ? stored_surplus(all) + change : 0;
  const auto text = sdk::sortable_name(
      static_cast<std::uint64_t>(std::max<std::int64_t>(surplus, 0)), surplus_digits);
  if (text != all.data.view()) txn_.put(node, text);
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
  return corrupt_message(node.name(), found->data.view(), found->stat.ctime_ms);
}

bool queue_store::may_have_details() {
  if (!has_details_) has_details_ = txn_.child_count(details()) > 0;
  return *has_details_;
}

std::optional<message> queue_store::read_details(const std::string& id) {
  if (!may_have_details()) return std::nullopt;
  auto known = read(existing_child(details(), id));
  return known && known->is_corrupt ? std::nullopt : std::move(known);
}

void queue_store::write_details(const message& stored) {
  write_message(txn_, existing_child(details(), stored.id), stored, false);
  has_details_ = true;
}

void queue_store::write(const sdk::znode& node, const message& stored) {
  write_message(txn_, node, stored, true);
  bytes_written_ += stored.data.size();
}

std::optional<message> queue_store::find(state in, std::string_view name) {
  return read(existing_child(parent(in), name), in != state::blocked);
}

// ---------------------------------------------------------------- ids

/// Grows from transaction to transaction, and within one store.
void queue_store::append_unique_suffix(std::string& name) {
  append_number(name += '-', txn_.id().value, zxid_digits);
  append_number(name += '-', suffixes_++, 3);
}

std::uint32_t& queue_store::next_sequence() {
  if (next_sequence_) return *next_sequence_;
  const auto stat = txn_.find(txn_.ensure(ready_parent())).value().stat;
  return next_sequence_.emplace(
      (static_cast<std::uint32_t>(stat.cversion) + static_cast<std::uint32_t>(stat.num_children)) /
      2);
}

/// The number is the one that a sequential znode would get, so that the puts of ZooKeeper clients
/// and native ones stay in order. It wraps around, and the suffix keeps the id unique.
std::string queue_store::new_id(std::uint16_t priority) {
  constexpr std::size_t id_bytes = 44;
  std::string id;
  id.reserve(id_bytes);
  if (!options_.curator) append_number(id += "entry-", priority, 3);
  append_number(id += options_.curator ? curator_prefix : "-", next_sequence(), 10);
  append_unique_suffix(id);
  return id;
}

sdk::znode queue_store::make_id_unique(const sdk::znode& below, message& stored) {
  auto node = existing_child(below, stored.id);
  for (const auto stem = std::min(stored.id.size(), max_id_bytes - 30); txn_.find(node);) {
    stored.id.resize(stem);
    append_unique_suffix(stored.id);
    node = existing_child(below, stored.id);
  }
  return node;
}

// ---------------------------------------------------------------- ready messages

std::vector<std::string> queue_store::ready_ids(std::string_view after, std::size_t limit) {
  if (!options_.curator) return txn_.children(ready_parent(), limit, after);
  auto names = txn_.children(root_, limit, std::max(after, curator_prefix));
  std::erase_if(names, [](const auto& name) { return !name.starts_with(curator_prefix); });
  return names;
}

std::string queue_store::behind_pending_delays(std::string id) const {
  const auto now = txn_.now().ms;
  if (!options_.curator || !pending_curator_delay(id, now)) return id;
  return behind_curator_delays(now + max_curator_delay_ms);
}

bool queue_store::is_claimed(const std::string& id) {
  if (!has_claims_) has_claims_ = txn_.child_count(claims()) > 0;
  return *has_claims_ && txn_.find(existing_child(claims(), id));
}

std::optional<message> queue_store::find_ready(const std::string& id) {
  if (options_.curator && pending_curator_delay(id, txn_.now().ms)) return std::nullopt;
  const auto node = existing_child(ready_parent(), id);
  const auto entry = txn_.find(node);
  if (!entry || entry->stat.num_children > 0 || id.size() > max_id_bytes ||
      entry->data.size() > max_data_bytes + frame_bytes)
    return std::nullopt;
  if (!options_.curator && is_claimed(id)) return std::nullopt;
  if (purges().covers(state::ready, entry->stat)) return message{.id = id, .is_purged = true};
  if (!txn_.allows(node, troupe::permission_read, txn_.caller())) return std::nullopt;

  auto found = read_details(id);
  if (!found) found = message{.id = id, .put_at_ms = entry->stat.ctime_ms};
  auto data = entry->data.view();
  if (options_.curator) {
    const auto items = read_frame(data);
    if (items && !items->empty())
      data = items->front();
    else
      found->reason = malformed;
  }
  found->data = data;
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
      append_unique_suffix(found.id);
      return;
    }
  }
  // A kazoo producer creates the queue's znodes only once, so its queue must not expire.
  if (!options_.curator && !zxid_in_id(found.id)) {
    const auto taken = txn_.find(claims());
    if (taken && taken->stat.version == 0) txn_.put(claims(), taken->data.view());
  }
  txn_.remove(node);
  if (may_have_details()) txn_.remove_some(existing_child(details(), found.id));
}

// ---------------------------------------------------------------- moves

void queue_store::enqueue(message added) {
  if (added.group.empty()) return schedule(std::move(added));
  const auto marker = marker_of(added.group);
  if (txn_.find(marker)) {
    auto name = marker.name();
    append_unique_suffix(name);
    return write(existing_child(parent(state::blocked), name), added);
  }
  txn_.put(marker, {});
  schedule(std::move(added));
}

void queue_store::store_with_timer(state in, message& stored, troupe::wall_time due) {
  const auto node = make_id_unique(parent(in), stored);
  stored.timer = txn_.set_elapsed_timer(in == state::delayed ? delay_timer : visibility_timer,
                                        name_ + "/" + stored.id, due);
  write(node, stored);
}

void queue_store::schedule(message due) {
  if (due.due_at_ms > txn_.elapsed().ms)
    return store_with_timer(state::delayed, due, {due.due_at_ms});
  ++next_sequence();
  const auto node = make_id_unique(ready_parent(), due);
  const std::string_view item = due.data;
  const auto frame = options_.curator ? write_frame({&item, 1}) : std::string{};
  txn_.create(node, options_.curator ? std::string_view{frame} : item);
  bytes_written_ += item.size();
  due.timer.clear();
  if (due.deliveries > 0 || due.expires_at_ms != 0 || !due.group.empty() ||
      due.put_at_ms != txn_.now().ms)
    write_details(due);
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
  if (!found.timer.empty()) txn_.cancel_timer(found.timer);
}

bool queue_store::give_back(message held, std::string_view reason, std::int64_t delay_ms,
                            bool is_permanent) {
  if (!held.is_corrupt) held.reason = reason;
  if (is_loss(reason) && held.losses < 2) ++held.losses;
  held.token = 0;
  held.session = {};
  note({.failed = 1}, std::exchange(held.delivery, {}).consumer);
  if (is_permanent || held.is_corrupt ||
      (options_.max_deliveries != 0 && held.deliveries >= options_.max_deliveries)) {
    bury(std::move(held));
    return true;
  }
  txn_.count(options_.returned);
  held.due_at_ms = txn_.elapsed().ms + delay_ms;
  schedule(std::move(held));
  return false;
}

void queue_store::release(message held) {
  held.token = 0;
  held.session = {};
  held.delivery = {};
  if (held.is_corrupt) return bury(std::move(held));
  if (held.deliveries > 0) --held.deliveries;
  txn_.count(options_.released);
  schedule(std::move(held));
}

void queue_store::bury(message failed) {
  failed.timer.clear();
  const auto node = make_id_unique(parent(state::dead), failed);
  write(node, failed);
  txn_.count(options_.dead);
  finish(failed);
}

void queue_store::finish(const message& gone) {
  if (gone.group.empty()) return;
  const auto marker = marker_of(gone.group);
  // The name of a blocked message has the zxid of its znode, so this skips the purged ones.
  auto after = marker.name();
  if (const auto cutoff = purges().cutoff(state::blocked))
    append_number(after += '-', cutoff, zxid_digits);
  const auto next = txn_.children(parent(state::blocked), 1, after);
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
  message finished{.id = std::string{finished_prefix}, .group = group};
  append_unique_suffix(finished.id);
  write_details(finished);
}

// ---------------------------------------------------------------- cleaning up

std::optional<std::int64_t> queue_store::review(const std::string& id) {
  const auto known = read(existing_child(details(), id));
  if (!known) return std::nullopt;
  if (const auto entry = txn_.find(existing_child(ready_parent(), id))) {
    if (purges().covers(state::ready, entry->stat) && !is_claimed(id)) return std::nullopt;
    if (known->expires_at_ms > txn_.elapsed().ms) return known->expires_at_ms;
    if (known->expires_at_ms == 0 || entry->stat.num_children > 0 || is_claimed(id))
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
  const auto records = txn_.children(parent(state::in_flight), max_batch);
  const auto names = txn_.children(leases(), max_batch);
  if (!ready_ids({}, 1).empty() || records.size() == max_batch || names.size() == max_batch ||
      count(state::delayed) + count(state::blocked) + count(state::dead) > 0)
    return true;
  const auto is_valid_record = [&](const std::string& id) {
    return !find(state::in_flight, id).value().is_corrupt;
  };
  const auto is_valid_lease = [&](const std::string& name) {
    return !lease::read(txn_, existing_child(leases(), name)).value().is_corrupt();
  };
  return std::ranges::any_of(records, is_valid_record) ||
         std::ranges::any_of(names, is_valid_lease);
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
