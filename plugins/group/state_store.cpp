#include "state_store.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "core/key_hash.hpp"

namespace groups {
namespace {

/// An entry of the index is named DUE-NAME, so entries sort by their due times.
constexpr std::size_t due_digits = 15;
constexpr std::int64_t max_due_ms = 999'999'999'999'999;
constexpr std::int64_t first_backoff_ms = 1000, max_backoff_ms = 60'000;
/// An alarm with so many firings has had no answer for half a minute.
constexpr std::uint32_t failing_firings = 6;
/// Bounds what one call lists or rewrites, apart from its last record.
constexpr std::size_t step_bytes = std::size_t{512} << 10U;
constexpr std::size_t page_states = 1000, step_entries = 500;

/// For a name that the tree has listed, which need not be one that a caller may choose.
sdk::znode listed_child(const sdk::znode& parent, std::string_view name) {
  return sdk::znode{parent.path() + "/" + std::string{name}};
}

std::string entry_name(const key_state& stored) {
  return sdk::sortable_name(static_cast<std::uint64_t>(stored.due_ms), due_digits) + "-" +
         stored.name;
}

/// Zero for a stray znode, which `fire` then deletes.
std::int64_t due_of(std::string_view entry) {
  auto digits = entry.substr(0, due_digits);
  return troupe::take_number<std::int64_t>(digits).value_or(0);
}

/// The clock omits the begun millisecond, so a delay gets one more, and never ends early.
std::int64_t due_after(sdk::txn& txn, std::int64_t delay_ms) {
  const auto now = std::clamp<std::int64_t>(txn.elapsed().ms, 0, max_due_ms);
  if (delay_ms >= max_due_ms - now) return max_due_ms;
  return delay_ms == 0 ? now : now + delay_ms + 1;
}

std::int64_t backoff_ms(std::uint32_t earlier_firings) {
  return std::min(first_backoff_ms << std::min(earlier_firings, 16U), max_backoff_ms);
}

troupe::blob encode_state(const key_state& stored) {
  return sdk::write_params<api::StoredState>([&](api::StoredState::Builder record) {
    record.setKey(sdk::data_of(stored.key));
    record.setState(sdk::data_of(stored.state));
    record.setVersion(stored.version);
    record.setAlarm(stored.alarm);
    record.setDueMs(stored.due_ms);
    record.setFirings(stored.firings);
  });
}

std::optional<key_state> decode_state(std::string_view name, const troupe::blob& data) {
  key_state stored{.name = std::string{name}, .record = data};
  try {
    sdk::read_params<api::StoredState>(stored.record, [&](api::StoredState::Reader record) {
      stored.key = sdk::view_of(record.getKey());
      stored.state = sdk::view_of(record.getState());
      stored.version = record.getVersion();
      stored.alarm = record.getAlarm();
      stored.due_ms = record.getDueMs();
      stored.firings = record.getFirings();
    });
  } catch (const sdk::bad_call&) {
    return std::nullopt;
  }
  if (stored.version == 0 || stored.due_ms < 0 || stored.due_ms > max_due_ms) return std::nullopt;
  return stored;
}

}  // namespace

sdk::znode all_states(sdk::txn& txn) { return txn.private_data() / entity_states.records; }

std::size_t count_states(sdk::txn& txn, std::string_view group) {
  return txn.child_count(all_states(txn) / group);
}

std::size_t count_mailboxes(sdk::txn& txn, std::string_view group) {
  return txn.child_count(txn.private_data() / entity_mailboxes.records / group);
}

bool has_entity_data(sdk::txn& txn, std::string_view group) {
  return count_states(txn, group) > 0 || count_mailboxes(txn, group) > 0;
}

// ---------------------------------------------------------------- reading

state_store::state_store(sdk::txn& txn, std::string_view group, std::size_t partitions,
                         const record_kind& kind)
    : txn_(txn), group_(group), index_name_(kind.index), partitions_(partitions),
      states_(txn.private_data() / kind.records / group) {}

sdk::znode state_store::alarm_indexes() const { return txn_.private_data() / index_name_ / group_; }

sdk::znode state_store::znode_of(std::string_view name) const {
  return listed_child(states_, name);
}

std::uint32_t state_store::partition_of(std::string_view key) const {
  TROUPE_CHECK(partitions_ > 0, "a key is placed in a group without partitions");
  return static_cast<std::uint32_t>(troupe::groups::key_hash(key) % partitions_);
}

key_state state_store::load(std::string_view key) const {
  auto name = sdk::hashed_name(key);
  const auto node = states_ / name;
  const auto found = txn_.find(node);
  if (!found) return {.name = std::move(name), .key = key};
  auto stored = decode_state(name, found->data);
  if (!stored || stored->key != key)
    sdk::txn::refuse(
        troupe::error_code::marshalling_error,
        node.path() + " holds no valid record; delete that key with `troupe group delete-state`");
  return *std::move(stored);
}

std::string state_store::list(std::string_view after, std::vector<key_state>& page) const {
  const auto names = txn_.children(states_, page_states + 1, after);
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (i == page_states || bytes >= step_bytes) return names[i - 1];
    if (auto stored = find(names[i])) bytes += page.emplace_back(*std::move(stored)).key.size();
  }
  return {};
}

bool state_store::has_alarm_before(std::int64_t time_ms) const {
  const auto indexes = alarm_indexes() / std::to_string(partitions_);
  return std::ranges::any_of(txn_.children(indexes, partitions_), [&](const std::string& number) {
    const auto head = txn_.children(listed_child(indexes, number), 1);
    return !head.empty() && due_of(head.front()) < time_ms;
  });
}

std::optional<key_state> state_store::failing_alarm() const {
  const auto noted = txn_.find(alarm_indexes());
  if (!noted || noted->data.size() == 0) return std::nullopt;
  auto stored = find(noted->data.view());
  if (stored && stored->firings < failing_firings) stored.reset();
  return stored;
}

std::optional<key_state> state_store::find(std::string_view name) const {
  const auto found = txn_.find(listed_child(states_, name));
  return found ? decode_state(name, found->data) : std::nullopt;
}

std::optional<key_state> state_store::find_by_entry(std::string_view entry) const {
  if (entry.size() <= due_digits + 1) return std::nullopt;
  auto stored = find(entry.substr(due_digits + 1));
  if (stored && (stored->alarm == 0 || entry_name(*stored) != entry)) stored.reset();
  return stored;
}

sdk::znode state_store::index_of(std::uint32_t partition) const {
  return alarm_indexes() / std::to_string(partitions_) / std::to_string(partition);
}

sdk::znode state_store::entry_of(const key_state& stored) const {
  return listed_child(index_of(partition_of(stored.key)), entry_name(stored));
}

// ---------------------------------------------------------------- changes

void state_store::replace(const key_state& previous, const key_state& next) {
  const auto node = listed_child(states_, next.name);
  if (next.version == 0)
    txn_.remove(node);
  else
    txn_.put(node, encode_state(next).view());
  if ((previous.alarm != 0) == (next.alarm != 0) && previous.due_ms == next.due_ms) return;
  if (previous.alarm != 0) txn_.remove(entry_of(previous));
  if (next.alarm != 0) txn_.put(entry_of(next), {});
}

key_state state_store::save(const key_state& stored, const state_change& change) {
  auto next = stored;
  next.version = txn_.id().value;
  next.state = change.state.value_or(stored.state);
  if (change.wake_after_ms || change.ends_alarm) {
    next.alarm = change.wake_after_ms ? next.version : 0;
    next.due_ms = change.wake_after_ms ? due_after(txn_, *change.wake_after_ms) : 0;
    next.firings = 0;
  }
  if (!change.state && next.alarm == stored.alarm) return stored;
  if (next.state.empty() && next.alarm == 0) next.version = 0;
  const bool grows =
      next.state.size() > stored.state.size() || (next.alarm != 0 && stored.alarm == 0);
  if (grows && change.needs_room) txn_.require_room();
  replace(stored, next);
  return next;
}

bool state_store::erase(std::string_view key) {
  const auto name = sdk::hashed_name(key);
  if (const auto stored = find(name); stored && stored->alarm != 0 && partitions_ > 0)
    txn_.remove(entry_of(*stored));
  return txn_.remove(states_ / name);
}

void state_store::defer(key_state& fired) const {
  fired.due_ms = due_after(txn_, backoff_ms(fired.firings++));
}

fired_alarms state_store::fire(const std::vector<std::uint32_t>& partitions, std::size_t limit,
                               const std::function<std::size_t(const key_state&)>& on_fired) {
  std::multimap<std::string, std::uint32_t> heads;  // The first entry of each partition.
  const auto add_head = [&](std::uint32_t partition) {
    for (auto& entry : txn_.children(index_of(partition), 1))
      heads.emplace(std::move(entry), partition);
  };
  std::ranges::for_each(partitions, add_head);
  const auto now = txn_.elapsed().ms;
  fired_alarms fired;
  for (std::size_t steps = 0, bytes = 0; !heads.empty(); ++steps) {
    const auto [entry, partition] = *heads.begin();
    const auto due_ms = due_of(entry);
    if (due_ms > now || steps == std::min(limit, step_entries) || bytes >= step_bytes) {
      fired.next_ms = std::max<std::int64_t>(due_ms - now, 0);
      break;
    }
    const auto stored = find_by_entry(entry);
    if (stored && partition_of(stored->key) == partition) {
      auto& next = fired.alarms.emplace_back(*stored);
      defer(next);
      replace(*stored, next);
      bytes += stored->record.size() + (on_fired ? on_fired(next) : 0);
    } else {
      txn_.remove(listed_child(index_of(partition), entry));
    }
    heads.erase(heads.begin());
    add_head(partition);
  }
  // The note spares the finding a search of all alarms.
  const auto failing = std::ranges::find_if(
      fired.alarms, [](const key_state& alarm) { return alarm.firings >= failing_firings; });
  if (failing != fired.alarms.end() && !failing_alarm()) txn_.put(alarm_indexes(), failing->name);
  return fired;
}

bool state_store::reindex_some() {
  const auto indexes = alarm_indexes();
  auto counts = txn_.children(indexes, 2);
  std::erase(counts, std::to_string(partitions_));
  if (counts.empty() || partitions_ == 0) return true;
  const auto outdated = listed_child(indexes, counts.front());
  for (std::size_t steps = 0; steps < step_entries; ++steps) {
    const auto numbers = txn_.children(outdated, 1);
    if (numbers.empty()) {
      txn_.remove(outdated);
      break;
    }
    const auto index = listed_child(outdated, numbers.front());
    for (const auto& entry : txn_.children(index, step_entries - steps)) {
      if (const auto stored = find_by_entry(entry)) txn_.put(entry_of(*stored), {});
      txn_.remove(listed_child(index, entry));
      ++steps;
    }
    if (txn_.child_count(index) == 0) txn_.remove(index);
  }
  return false;
}

bool state_store::purge_some() {
  return txn_.remove_some(alarm_indexes()) && txn_.remove_some(states_);
}

}  // namespace groups
