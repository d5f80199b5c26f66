#include "queue_store.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <troupe/sdk/typed_recipe.hpp>

#include "core/curator_frame.hpp"
#include "schemas/queue.capnp.h"

namespace queues {
namespace {

using troupe::api::queues::StoredMessage;

constexpr std::string_view curator_prefix = "queue-";
/// Leaves room for a suffix within the limit of a name.
constexpr std::size_t max_id_bytes = 180;
constexpr std::size_t frame_bytes = 10;

/// For names that exist in the tree, where they need not follow the SDK's rules.
sdk::znode existing_child(const sdk::znode& parent, std::string_view name) {
  return sdk::znode{parent.path() + "/" + std::string{name}};
}

}  // namespace

sdk::znode private_queues(sdk::txn& txn) { return txn.private_data() / "queues"; }

queue_store::queue_store(sdk::txn& txn, const settings& options, std::string_view name)
    : txn_(txn), options_(options), name_(name), root_(txn.mount() / name),
      private_(existing_child(private_queues(txn), name)) {}

sdk::znode queue_store::parent(state of) const {
  static constexpr std::array names{"entries", "in_flight", "delayed", "blocked", "dead"};
  if (of == state::ready && options_.curator) return root_;
  return existing_child(of == state::ready ? root_ : private_, names[static_cast<std::size_t>(of)]);
}

sdk::znode queue_store::marker_of(const std::string& group) const {
  return private_ / "groups" / sdk::hashed_name(group);
}

void queue_store::require(troupe::permission wanted) {
  txn_.require(root_, wanted);
  txn_.require(parent(state::ready), wanted);
  if (has_other_format()) {
    sdk::txn::refuse(troupe::error_code::bad_arguments,
                     root_.path() + " is in another format than its mount; restore the option "
                                    "format, or delete these znodes");
  }
}

bool queue_store::has_other_format() {
  if (options_.curator) return txn_.find(root_ / "entries").has_value();
  const auto next = txn_.children(root_, 1, curator_prefix);
  return !next.empty() && next.front().starts_with(curator_prefix);
}

std::size_t queue_store::size() {
  return count(state::ready) + count(state::in_flight) + count(state::delayed) +
         count(state::blocked) + count(state::dead);
}

bool queue_store::has_budget() const noexcept {
  return bytes_written_ < troupe::decision_tree::most_bytes / 4;
}

// ---------------------------------------------------------------- records

std::optional<message> queue_store::read(const sdk::znode& node) {
  const auto record = sdk::read_record<StoredMessage>(txn_, node);
  if (!record) return std::nullopt;
  const auto stored = **record;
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
                 troupe::session_id{stored.getSession()}};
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
  });
  bytes_written_ += stored.data.size();
}

std::optional<message> queue_store::find(state in, std::string_view name) {
  return read(existing_child(parent(in), name));
}

// ---------------------------------------------------------------- ids

/// Grows from transaction to transaction, and within one store.
std::string queue_store::unique_suffix() {
  return "-" + sdk::sortable_name(txn_.id().value, 19) + "-" + sdk::sortable_name(suffixes_++, 3);
}

/// The number is the one that a sequential znode would get, so that the puts of ZooKeeper clients
/// and native ones stay in order. It wraps around, and the suffix keeps the id unique.
std::string queue_store::new_id(std::uint16_t priority) {
  const auto stat = txn_.find(txn_.ensure(parent(state::ready))).value().stat;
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
  if (!options_.curator) return txn_.children(parent(state::ready), limit, after);
  auto names = txn_.children(root_, limit, std::max(after, curator_prefix));
  std::erase_if(names, [](const auto& name) { return !name.starts_with(curator_prefix); });
  return names;
}

std::optional<message> queue_store::find_ready(const std::string& id) {
  const auto node = existing_child(parent(state::ready), id);
  const auto entry = txn_.find(node);
  if (!entry || entry->stat.num_children > 0 || id.size() > max_id_bytes ||
      entry->data.size() > max_data_bytes + frame_bytes)
    return std::nullopt;
  if (!options_.curator && txn_.find(existing_child(claims(), id))) return std::nullopt;
  if (!txn_.allows(node, troupe::permission_read, txn_.caller())) return std::nullopt;

  auto found = read(existing_child(details(), id))
                   .value_or(message{.id = id, .put_at_ms = entry->stat.ctime_ms});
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

std::int64_t queue_store::put_time(const std::string& id) {
  if (const auto known = read(existing_child(details(), id))) return known->put_at_ms;
  return txn_.find(existing_child(parent(state::ready), id)).value().stat.ctime_ms;
}

void queue_store::remove_ready(message& found) {
  const auto node = existing_child(parent(state::ready), found.id);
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
  txn_.remove(existing_child(details(), found.id));
}

// ---------------------------------------------------------------- moves

void queue_store::enqueue(const message& added) {
  if (added.group.empty()) return schedule(added);
  const auto marker = marker_of(added.group);
  if (!txn_.find(marker)) {
    txn_.put(marker, {});
    return schedule(added);
  }
  write(parent(state::blocked) / (marker.name() + unique_suffix()), added, true);
}

void queue_store::store_with_timer(state in, message& stored, troupe::wall_time due) {
  make_id_unique(parent(in), stored);
  stored.timer = txn_.set_timer(in == state::delayed ? delay_timer : visibility_timer,
                                name_ + "/" + stored.id, due);
  write(existing_child(parent(in), stored.id), stored, true);
}

void queue_store::schedule(message due) {
  if (due.due_at_ms > txn_.now().ms) return store_with_timer(state::delayed, due, {due.due_at_ms});
  const auto ready = txn_.ensure(parent(state::ready));
  make_id_unique(ready, due);
  const std::string_view item = due.data;
  txn_.create(existing_child(ready, due.id), options_.curator ? write_frame({&item, 1}) : due.data);
  bytes_written_ += item.size();
  due.timer.clear();
  if (due.deliveries > 0 || due.expires_at_ms != 0 || !due.group.empty() ||
      due.put_at_ms != txn_.now().ms)
    write(existing_child(details(), due.id), due, false);
}

void queue_store::hold(message& taken, troupe::wall_time deadline) {
  store_with_timer(state::in_flight, taken, deadline);
}

void queue_store::remove(state from, const message& found) {
  txn_.remove(existing_child(parent(from), found.id));
  if (!found.timer.empty()) txn_.cancel_timer(found.timer);
}

bool queue_store::give_back(message held, std::string reason, std::int64_t delay_ms) {
  remove(state::in_flight, held);
  held.reason = std::move(reason);
  held.token = 0;
  held.session = {};
  if (options_.max_deliveries != 0 && held.deliveries >= options_.max_deliveries) {
    bury(std::move(held));
    return true;
  }
  txn_.count(options_.returned);
  held.due_at_ms = txn_.now().ms + delay_ms;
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
    txn_.remove(marker);
    return;
  }
  auto unblocked = find(state::blocked, next.front()).value();
  txn_.remove(parent(state::blocked) / next.front());
  schedule(std::move(unblocked));
}

// ---------------------------------------------------------------- cleaning up

void queue_store::review(const std::string& id) {
  const auto known = read(existing_child(details(), id));
  if (!known) return;
  if (const auto entry = txn_.find(existing_child(parent(state::ready), id))) {
    if (known->expires_at_ms == 0 || known->expires_at_ms > txn_.now().ms ||
        entry->stat.num_children > 0 || txn_.find(existing_child(claims(), id)))
      return;
    txn_.count(options_.expired);
  }
  discard(state::ready, id);
}

void queue_store::discard(state from, const std::string& name) {
  const auto node = existing_child(parent(from), name);
  const auto record = from == state::ready ? existing_child(details(), name) : node;
  const auto known = read(record);
  txn_.remove(node);
  if (!known) return;
  txn_.remove(record);
  if (!known->timer.empty()) txn_.cancel_timer(known->timer);
  if (from == state::ready || from == state::delayed) finish(*known);
}

void queue_store::erase() {
  if (!txn_.remove_some(private_) || !txn_.remove_some(root_)) {
    sdk::txn::refuse(troupe::error_code::not_empty,
                     root_.path() + " is still being cleaned up; try again in a minute");
  }
}

}  // namespace queues
