#include "topic_store.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/foreign_znodes.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "schemas/topic.capnp.h"

namespace topics {
namespace {

using troupe::api::topics::StoredTopic;

/// Messages that one transaction deletes. It is more than one can add.
constexpr int max_trimmed = 1000;
/// Old messages are deleted together, at most so often.
constexpr std::int64_t trim_period_ms = 1000;
/// More than the topics that one transaction creates, and than the groups of a topic.
constexpr std::size_t max_examined = 2000;

std::optional<std::int64_t> parse_cursor(std::string_view text) {
  const auto offset = troupe::parse_number<std::int64_t>(text);
  return offset && *offset >= 0 ? offset : std::nullopt;
}

/// The part of its quota that a topic keeps until a limit is full.
retention retention_within(const troupe::quota_capacity& quota) {
  constexpr std::int64_t message_overhead_bytes = 256;
  const auto quarter = [](std::optional<std::int64_t> limit) -> std::int64_t {
    return limit ? std::max<std::int64_t>(*limit / 4, 1) : 0;
  };
  auto messages = quota.znodes;
  if (quota.bytes && quota.counts_overhead)
    messages = std::min(messages.value_or(INT64_MAX), *quota.bytes / message_overhead_bytes);
  return {quarter(messages), quarter(quota.bytes), 0};
}

}  // namespace

sdk::znode contents_of(sdk::txn& txn, const std::string& generation) {
  return txn.private_data() / "contents" / generation;
}

topic_store::topic_store(sdk::txn& txn, const settings& options, std::string_view name)
    : txn_(txn), options_(options), name_(name), root_(txn.mount() / name),
      header_(txn.private_data() / "topics" / name) {
  if (const auto found = txn_.find(header_)) corrupt_ = !load(found->data);
}

bool topic_store::load(const troupe::blob& record) {
  const auto read = [&](StoredTopic::Reader stored) {
    if (stored.getGeneration() == 0 || stored.getFirstOffset() < 0 ||
        stored.getFirstOffset() > stored.getNextOffset())
      return false;
    const auto own = stored.getRetention();
    const auto defaults = stored.getDefaults();
    const auto restores = stored.getRestores();
    timer_ = stored.getTimer();  // The last access that can throw.
    timer_at_ms_ = stored.getTimerAtMs();
    own_ = {own.getMaxMessages(), own.getMaxBytes(), own.getMaxAgeMs()};
    defaults_ = {defaults.getMaxMessages(), defaults.getMaxBytes(), 0};
    generation_ = stored.getGeneration();
    first_ = stored.getFirstOffset();
    next_ = stored.getNextOffset();
    bytes_ = stored.getBytes();
    for (const auto point : restores)
      restores_.push_back(
          {point.getEpoch(), std::clamp<std::int64_t>(point.getNextOffset(), 0, next_)});
    return true;
  };
  try {
    return record.size() > 0 && sdk::read_params<StoredTopic>(record, read);
  } catch (const sdk::bad_call&) {
    return false;
  }
}

/// One transaction creates the header and the contents, and numbers its topics from its zxid.
std::uint64_t topic_store::recover_generation() {
  const auto created = txn_.find(header_).value().stat.czxid;
  std::uint64_t match = 0;
  for (auto number = created.value; number < created.value + max_examined; ++number) {
    const auto found = txn_.find(contents_of(txn_, std::to_string(number)));
    if (!found || found->stat.czxid != created) continue;
    if (match != 0) return 0;
    match = number;
  }
  return match;
}

sdk::znode topic_store::contents() const { return contents_of(txn_, generation()); }

sdk::znode topic_store::message_node(std::int64_t offset) const {
  return contents() / "messages" / sdk::sortable_name(static_cast<std::uint64_t>(offset), 19);
}

retention topic_store::limits_with(const retention& defaults) const noexcept {
  const auto limit = [&](std::int64_t retention::* field) {
    const auto chosen = own_.*field != 0 ? own_.*field : defaults.*field;
    return chosen == 0 ? options_.limits.*field : std::min(chosen, options_.limits.*field);
  };
  return {limit(&retention::max_messages), limit(&retention::max_bytes),
          limit(&retention::max_age_ms)};
}

/// No transaction has a restore's epoch. The lower half identifies the restored messages, so it is
/// equal for two restores of one source. Readers store the result, so the formula must not change.
troupe::zxid topic_store::generation_after(std::size_t restore) const {
  constexpr std::uint64_t multiplier = 0x9e37'79b9'7f4a'7c15;
  const auto& point = restores_[restore];
  const std::uint64_t previous_epoch = restore == 0 ? 0 : restores_[restore - 1].epoch;
  std::uint64_t hash = 0;
  for (const auto part : {generation_, previous_epoch, static_cast<std::uint64_t>(point.next)})
    hash = (hash + part) * multiplier;
  return troupe::zxid::of(point.epoch, static_cast<std::uint32_t>(hash >> 32U));
}

std::uint64_t topic_store::reported_generation() const {
  return is_restored() ? generation_after(restores_.size() - 1).value : generation_;
}

std::optional<std::int64_t> topic_store::shared_with(std::uint64_t earlier) const {
  auto before = generation_;
  for (std::size_t i = 0; i < restores_.size(); ++i) {
    const auto after = generation_after(i);
    const bool has_same_source =
        earlier != after.value && troupe::zxid{earlier}.counter() == after.counter();
    if (earlier == before || has_same_source) return restores_[i].next;
    before = after.value;
  }
  return std::nullopt;
}

std::int64_t topic_store::reused_before(std::int64_t offset) const {
  return is_restored() && offset > restores_.front().next ? offset - restores_.front().next : 0;
}

void topic_store::note_restore(std::uint32_t new_epoch) {
  if (!exists()) return;
  restores_.push_back({new_epoch, next_});
  if (restores_.size() > troupe::max_listed_restores) {
    // A very old reader must repeat messages rather than skip some.
    restores_[1].next = restores_[0].next;
    restores_.erase(restores_.begin());
  }
  txn_.remove_some(contents() / "consumers");
  store_header();
}

void topic_store::require_valid() const {
  if (!corrupt_) return;
  sdk::txn::refuse(
      troupe::error_code::marshalling_error,
      troupe::formatted("{} holds no valid record; delete the topic {}", header_.path(), name_));
}

void topic_store::require_exists() const {
  if (!exists()) {
    sdk::txn::refuse(
        troupe::error_code::no_node,
        troupe::formatted("there is no topic {}; `troupe topic list` lists them", name_));
  }
}

void topic_store::ensure_exists() {
  if (!exists()) {
    txn_.require_room();
    sdk::require_share(txn_, topic_limit(txn_, options_));
    // One transaction can create several topics.
    for (generation_ = txn_.id().value; txn_.find(contents());)
      ++generation_;
    txn_.put(contents(), name_);
    txn_.create(contents() / "messages");
    defaults_ = retention_within(txn_.quota_at(root_));
    save();
  }
  txn_.ensure(root_);
}

void topic_store::name_contents() {
  if (!exists()) return;
  if (const auto found = txn_.find(contents()); found && found->data.view() != name_)
    txn_.put(contents(), name_);
}

bool topic_store::erase() {
  sdk::require_no_children(txn_, root_);
  if (corrupt_) generation_ = recover_generation();
  // The root carries the ACL, so it must not go before the header.
  if (!txn_.remove_some(header_)) return false;
  if (!timer_.empty()) txn_.cancel_timer(timer_);
  if (exists()) txn_.start_batch(erase_batch, generation());
  txn_.remove(root_);
  if (txn_.room() != nullptr) txn_.room()->withdraw(root_.path());
  return true;
}

void topic_store::check_size(std::string_view data) const {
  sdk::txn::check_limit("max_message_bytes", data.size(), options_.max_message_bytes, root_);
  sdk::txn::check_limit("the retention's max_bytes", data.size(),
                        static_cast<std::uint64_t>(limits().max_bytes), root_);
}

std::int64_t topic_store::append(std::string_view data) {
  check_size(data);
  txn_.require_room();
  txn_.create(message_node(next_), data);
  txn_.count(options_.published);
  bytes_ += static_cast<std::int64_t>(data.size());
  return next_++;
}

bool topic_store::exceeds(const retention& allowed) const noexcept {
  return next_ - first_ > allowed.max_messages || bytes_ > allowed.max_bytes;
}

std::int64_t topic_store::disposable_end() {
  if (defaults_ == retention{}) return first_;
  if (keeps_quarter() && (consumed_limits() == limits() || !exceeds(consumed_limits())))
    return first_;
  const auto all = cursors();
  if (all.empty() || all.size() != txn_.child_count(groups())) return first_;
  auto end = next_;
  for (const auto& [group, offset] : all)
    end = std::min(end, offset);
  return end;
}

troupe::room_size topic_store::size_below(std::int64_t end) {
  constexpr std::int64_t max_measured = 16;
  const auto measure = [this](std::int64_t from, std::int64_t to) {
    std::int64_t bytes = 0;
    for (; from < to; ++from)
      if (const auto found = txn_.find(message_node(from))) bytes += found->stat.data_length;
    return bytes;
  };
  const auto count = end - first_;
  auto bytes = count * (bytes_ / (next_ - first_));
  if (next_ - end <= std::min(count, max_measured))
    bytes = bytes_ - measure(end, next_);
  else if (count <= max_measured)
    bytes = measure(first_, end);
  troupe::room_size size;
  size.add(message_node(first_).path(), std::max<std::int64_t>(bytes, 0), count);
  return size;
}

std::int64_t topic_store::count_beyond_quarter() const noexcept {
  const auto kept = consumed_limits();
  if (kept == limits() || !exceeds(kept)) return 0;
  const auto average = std::max<std::int64_t>(bytes_ / (next_ - first_), 1);
  const auto count = next_ - first_ - kept.max_messages;
  if (bytes_ <= kept.max_bytes) return count;
  return std::max(count, (bytes_ - kept.max_bytes - 1) / average + 1);
}

std::optional<troupe::reclaimable> topic_store::consumed_below(std::int64_t end) {
  if (first_ >= end) return std::nullopt;
  const auto older = size_below(std::min(end, first_ + count_beyond_quarter()));
  const auto all = keeps_quarter() ? older : size_below(end);
  if (all.znodes == 0) return std::nullopt;
  troupe::room_size recent;
  recent.add(message_node(first_).path(),
             std::max<std::int64_t>(all.data_bytes - older.data_bytes, 0),
             all.znodes - older.znodes);
  if (recent.znodes == 0) recent = {};
  return troupe::reclaimable{
      .size = all, .last_used = message(first_).stat.czxid, .recent_messages = recent};
}

void topic_store::remove_oldest(const troupe::stat& oldest) {
  txn_.remove_some(message_node(first_++));
  txn_.count(options_.trimmed);
  bytes_ -= oldest.data_length;
}

bool topic_store::make_room(troupe::room_access::fill level, bool may_be_refused) {
  using enum troupe::room_access::fill;
  auto* const room = txn_.room();
  if (room == nullptr || defaults_ == retention{}) return false;
  const auto before = first_;
  const auto end = disposable_end(), last = std::min(end, first_ + max_trimmed);
  const auto offer = [&] {
    room->offer(root_.path(), consumed_below(end).value_or(troupe::reclaimable{}));
  };
  const auto is_above = [&](auto mark) { return !room->limit_above(root_.path(), mark).empty(); };
  offer();
  if (first_ >= end) return false;
  const auto limit = room->limit_above(root_.path(), level);
  // A refusal would restore the messages, but not their offer.
  if (limit.empty() || (may_be_refused && !txn_.has_room(root_, 0))) return false;
  while (first_ < last && count_beyond_quarter() > 0 && is_above(nine_tenths))
    remove_oldest(message(first_).stat);
  offer();
  while (first_ < last && !keeps_quarter() && is_above(still_full))
    remove_oldest(message(first_).stat);
  TROUPE_CHECK(first_ <= end, "only consumed messages go early");
  if (first_ == before) return false;
  offer();
  room->note_removal("consumed messages of " + root_.path(), limit, txn_.elapsed());
  return true;
}

void topic_store::trim_consumed(troupe::room_access::fill level) {
  if (make_room(level, false)) store_header();
}

std::optional<troupe::wall_time> topic_store::trim() {
  const auto allowed = limits();
  const auto now = txn_.elapsed();
  for (int trimmed = 0; first_ < next_; ++trimmed) {
    if (trimmed == max_trimmed) return now;
    const auto oldest = message(first_).stat;
    const auto expiry = txn_.elapsed_at(oldest.czxid, {oldest.ctime_ms}).ms + allowed.max_age_ms;
    if (!exceeds(allowed) && expiry > now.ms)
      return troupe::wall_time{std::max(expiry, now.ms + trim_period_ms)};
    remove_oldest(oldest);
  }
  return std::nullopt;
}

void topic_store::save() {
  TROUPE_CHECK(!corrupt_, "a corrupt topic must not be saved");
  const auto due = trim();
  make_room(troupe::room_access::fill::full, true);
  TROUPE_CHECK(first_ <= next_, "a topic's first offset must not exceed its next offset");
  // A timer that fires too early only sets the next one, so it need not move at every publish.
  if (due && (timer_at_ms_ <= txn_.elapsed().ms || due->ms < timer_at_ms_)) {
    if (!timer_.empty()) txn_.cancel_timer(timer_);
    timer_ = txn_.set_elapsed_timer(trim_timer, name_, *due);
    timer_at_ms_ = due->ms;
  }
  store_header();
}

void topic_store::store_header() {
  sdk::update_record<StoredTopic>(txn_, header_, [&](auto record) {
    record.setGeneration(generation_);
    record.setFirstOffset(first_);
    record.setNextOffset(next_);
    record.setBytes(bytes_);
    auto own = record.getRetention();
    own.setMaxMessages(own_.max_messages);
    own.setMaxBytes(own_.max_bytes);
    own.setMaxAgeMs(own_.max_age_ms);
    if (record.hasDefaults() || defaults_.max_messages != 0 || defaults_.max_bytes != 0) {
      record.getDefaults().setMaxMessages(defaults_.max_messages);
      record.getDefaults().setMaxBytes(defaults_.max_bytes);
    }
    record.setTimer(timer_);
    record.setTimerAtMs(timer_at_ms_);
    if (restores_.empty()) return;
    auto points = record.initRestores(static_cast<unsigned>(restores_.size()));
    for (unsigned i = 0; i < points.size(); ++i) {
      points[i].setEpoch(restores_[i].epoch);
      points[i].setNextOffset(restores_[i].next);
    }
  });
}

troupe::tree_view::node_facts topic_store::message(std::int64_t offset) {
  if (auto found = txn_.find(message_node(offset))) return *std::move(found);
  sdk::txn::refuse(
      troupe::error_code::marshalling_error,
      troupe::formatted("{} is missing; delete the topic {}", message_node(offset).path(), name_));
}

std::int64_t topic_store::offset_at(std::int64_t time_ms) {
  auto low = first_;
  for (auto high = next_; low < high;) {
    const auto middle = low + (high - low) / 2;
    const auto stat = message(middle).stat;
    // A date from before a step backwards moves back with it, so that the dates stay in order.
    const auto corrected = txn_.to_calendar(txn_.elapsed_at(stat.czxid, {stat.ctime_ms}));
    if (std::min(stat.ctime_ms, corrected.ms) < time_ms)
      low = middle + 1;
    else
      high = middle;
  }
  return low;
}

std::optional<std::int64_t> topic_store::cursor(std::string_view group) {
  const auto found = txn_.find(groups() / group);
  if (!found) return std::nullopt;
  if (const auto offset = parse_cursor(found->data.view())) return offset;
  sdk::txn::refuse(
      troupe::error_code::marshalling_error,
      (groups() / group).path() +
          " holds no valid offset; use `troupe topic seek` or `troupe topic delete-group`");
}

std::map<std::string, std::int64_t> topic_store::cursors() {
  std::map<std::string, std::int64_t> valid;
  for (const auto& group : txn_.children(groups(), max_examined)) {
    if (group.size() > sdk::znode::max_name_bytes || group == troupe::private_znodes::root_name)
      continue;
    if (const auto offset = parse_cursor(txn_.find(groups() / group).value().data.view()))
      valid.emplace(group, *offset);
  }
  return valid;
}

void topic_store::set_cursor(std::string_view group, std::int64_t offset) {
  if (!txn_.find(groups() / group)) {
    txn_.require_trimmed_name(groups() / group);
    sdk::txn::check_limit("max_groups", txn_.child_count(groups()) + 1, options_.max_groups, root_);
  }
  txn_.put(groups() / group, std::to_string(offset));
}

}  // namespace topics
