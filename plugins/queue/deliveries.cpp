#include "deliveries.hpp"

#include <algorithm>
#include <utility>

namespace queues {
namespace {

/// One step of a session's end begins no further lease or record after so many messages.
constexpr std::size_t release_page_size = 200;
/// Small, because many steps of a batch that writes little run back to back.
constexpr std::size_t index_page = 32, index_page_bytes = std::size_t{128} << 10U;

std::int64_t surplus_of(std::size_t in_flight) {
  return std::max<std::int64_t>(static_cast<std::int64_t>(in_flight) - 1, 0);
}

}  // namespace

parsed_receipt checked_receipt(std::string_view text) {
  if (const auto parsed = parse_receipt(text)) return *parsed;
  sdk::txn::refuse(troupe::error_code::bad_arguments,
                   "the receipt is not valid; pass the one that take has returned");
}

sdk::znode queues_of(sdk::txn& txn, const std::string& session) {
  return txn.private_data() / "sessions" / session;
}

// ---------------------------------------------------------------- take

std::vector<std::string> deliveries::begin(std::span<const message> taken,
                                           const delivery_info& delivery,
                                           troupe::session_id session) {
  if (taken.empty()) return {};
  // An empty queue needs no scan. Its acknowledgements could still be refused with this call.
  auto& holders = *options_.holders;
  if (acked_ == 0 && holders.scan_position(txn_.id(), queue_.name()) &&
      queue_.count(state::in_flight) == 0)
    holders.set_scan_position(txn_.id(), queue_.name(), std::nullopt);
  if (session) watch_caller();
  // The retry record refers to long data in the znode that was written last.
  save_leases();
  const auto name = lease_name(txn_.id().value, txn_.now().ms);
  const auto node = existing_child(queue_.ensure_leases(), name);
  const auto timer =
      txn_.set_elapsed_timer(lease_timer, queue_.name() + "/" + name, {delivery.deadline_ms});
  lease::create(txn_, node, taken, delivery, session, timer);
  surplus_change_ += surplus_of(taken.size());
  if (session) add_holder(session, "/" + name);
  std::vector<std::string> receipts;
  receipts.reserve(taken.size());
  for (std::size_t position = 0; position < taken.size(); ++position)
    receipts.push_back(lease_receipt(name, position));
  return receipts;
}

void deliveries::remove_record(const message& held) {
  queue_.remove(state::in_flight, held);
  if (held.session) forget_holder(held.session, held.id);
}

// ---------------------------------------------------------------- receipts

deliveries::used_lease* deliveries::find_lease(std::string_view name) {
  if (const auto known = leases_.find(name); known != leases_.end()) return &known->second;
  auto stored = lease::read(txn_, existing_child(queue_.leases(), name));
  if (!stored) return nullptr;
  auto& used = leases_.emplace(name, used_lease{*std::move(stored)}).first->second;
  used.in_flight_before = used.stored.in_flight();
  used.sessions_before = used.stored.sessions();
  return &used;
}

deliveries::used_lease* deliveries::find_lease(const parsed_receipt& receipt) {
  if (!receipt.position) return nullptr;
  auto* const used = find_lease(receipt.name);
  const bool holds_message =
      used != nullptr && !used->stored.is_corrupt() && used->stored.term_at(*receipt.position);
  return holds_message ? used : nullptr;
}

std::optional<message> deliveries::find_record(const parsed_receipt& receipt) {
  if (receipt.position) return std::nullopt;
  auto held = queue_.find(state::in_flight, receipt.name);
  if (held && std::to_string(held->token) != receipt.token) held.reset();
  return held;
}

bool deliveries::is_current(std::string_view receipt) {
  const auto parsed = checked_receipt(receipt);
  return find_lease(parsed) != nullptr || find_record(parsed).has_value();
}

bool deliveries::ack(std::string_view receipt) {
  const auto parsed = checked_receipt(receipt);
  if (auto* const used = find_lease(parsed)) {
    if (used->stored.has_groups()) queue_.finish(used->stored.message_at(*parsed.position, false));
    used->stored.end(*parsed.position);
    ++used->acked;
  } else if (const auto held = find_record(parsed)) {
    remove_record(*held);
    queue_.finish(*held);
    queue_.note({.acked = 1}, held->delivery.consumer);
  } else {
    return false;
  }
  ++acked_;
  return true;
}

std::optional<message> deliveries::remove(std::string_view receipt) {
  const auto parsed = checked_receipt(receipt);
  if (auto* const used = find_lease(parsed)) {
    auto held = used->stored.message_at(*parsed.position, true);
    used->stored.end(*parsed.position);
    return held;
  }
  auto held = find_record(parsed);
  if (held) remove_record(*held);
  return held;
}

bool deliveries::extend(std::string_view receipt, troupe::wall_time deadline) {
  const auto next_holder = [this](troupe::session_id holder) {
    if (!holder || !txn_.session()) return holder;
    watch_caller();
    return txn_.session();
  };
  const auto parsed = checked_receipt(receipt);
  if (auto* const used = find_lease(parsed)) {
    const auto holder = used->stored.term_at(*parsed.position)->session;
    used->stored.extend(*parsed.position, {deadline.ms, next_holder(holder)});
    return true;
  }
  auto held = find_record(parsed);
  if (!held) return false;
  remove_record(*held);
  held->session = next_holder(held->session);
  held->delivery.deadline_ms = deadline.ms;
  queue_.store_with_timer(state::in_flight, *held, deadline);
  if (held->session) add_holder(held->session, held->id);
  return true;
}

// ---------------------------------------------------------------- timeouts and sessions

bool deliveries::give_back(lease& stored, const std::function<bool(const lease_term&)>& over,
                           std::string_view reason) {
  for (std::size_t position = 0; position < stored.size(); ++position) {
    const auto term = stored.term_at(position);
    if (!term || !over(*term)) continue;
    if (!queue_.has_budget()) return false;
    queue_.give_back(stored.message_at(position, true), reason);
    stored.end(position);
    ++returned_;
  }
  return true;
}

void deliveries::expire_record(const std::string& id) {
  auto held = queue_.find(state::in_flight, id);
  if (!held) return;
  remove_record(*held);
  queue_.give_back(*std::move(held), timeout_reason);
}

/// If overdue messages remain, the next timer is due at once.
void deliveries::expire_lease(const std::string& name) {
  auto* const used = find_lease(name);
  if (used == nullptr) return;
  used->stored.note_timer_fired();
  const auto now_ms = txn_.elapsed().ms;
  give_back(
      used->stored, [now_ms](const lease_term& term) { return term.deadline_ms <= now_ms; },
      timeout_reason);
}

bool deliveries::release_page(troupe::session_id session, std::string& after) {
  if (queue_.count(state::in_flight) == 0) return true;
  if (index_more()) return false;
  const auto is_held = [session](const lease_term& term) { return term.session == session; };
  const auto keys =
      options_.holders->held_by(txn_.id(), queue_.name(), session, after, release_page_size);
  for (const auto& key : keys) {
    if (!queue_.has_budget() || returned_ >= release_page_size) break;
    if (key.starts_with('/')) {
      auto* const used = find_lease(std::string_view{key}.substr(1));
      if (used != nullptr && !give_back(used->stored, is_held, session_end_reason)) break;
    } else if (auto held = queue_.find(state::in_flight, key); held && held->session == session) {
      queue_.remove(state::in_flight, *held);
      queue_.give_back(*std::move(held), session_end_reason);
      ++returned_;
    }
    forget_holder(session, key);
    after = key;
  }
  return keys.empty();
}

/// The position is a key of the index. The scan reads the records first, and then the leases.
bool deliveries::index_more() {
  auto& holders = *options_.holders;
  const auto after = holders.scan_position(txn_.id(), queue_.name());
  if (!after) return false;
  std::optional<std::string> last;
  if (after->starts_with('/')) {
    for (const auto& name : txn_.children(queue_.leases(), index_page, after->substr(1))) {
      last = "/" + name;
      const auto stored = lease::read(txn_, existing_child(queue_.leases(), name));
      for (const auto session : stored.value().sessions())
        add_holder(session, *last);
    }
  } else {
    last = "/";
    std::size_t bytes = 0;
    for (const auto& id : txn_.children(queue_.parent(state::in_flight), index_page, *after)) {
      const auto held = queue_.find(state::in_flight, id).value();
      if (held.session) add_holder(held.session, id);
      last = id;
      bytes += held.data.size();
      if (bytes > index_page_bytes) break;
    }
  }
  holders.set_scan_position(txn_.id(), queue_.name(), std::move(last));
  return true;
}

void deliveries::add_holder(troupe::session_id session, const std::string& key) {
  options_.holders->add(txn_.id(), queue_.name(), session, key);
}

void deliveries::forget_holder(troupe::session_id session, const std::string& key) {
  txn_.after_commit([holders = options_.holders, now = txn_.id(), queue = queue_.name(), session,
                     key] { holders->remove(now, queue, session, key); });
}

void deliveries::watch_caller() {
  if (std::exchange(watches_caller_, true)) return;
  const auto mark = queues_of(txn_, std::to_string(txn_.session().value)) / queue_.name();
  if (txn_.find(mark)) return;
  txn_.ensure(mark);
  txn_.watch_session();
}

// ---------------------------------------------------------------- saving

void deliveries::save_leases() {
  for (auto& [name, used] : leases_) {
    auto& stored = used.stored;
    stored.save(txn_, queue_.name());
    surplus_change_ += surplus_of(stored.in_flight()) - surplus_of(used.in_flight_before);
    has_removed_lease_ = has_removed_lease_ || stored.in_flight() == 0;
    if (used.acked != 0) queue_.note({.acked = used.acked}, stored.consumer());
    const auto sessions = stored.sessions();
    for (const auto session : used.sessions_before)
      if (!sessions.contains(session)) forget_holder(session, "/" + name);
    for (const auto session : sessions)
      if (!used.sessions_before.contains(session)) add_holder(session, "/" + name);
  }
  leases_.clear();
}

void deliveries::save() {
  save_leases();
  if (surplus_change_ != 0 || has_removed_lease_) queue_.add_surplus(surplus_change_);
  if (acked_ != 0) txn_.count(options_.acked, acked_);
}

}  // namespace queues
