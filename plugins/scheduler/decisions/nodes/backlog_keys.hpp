/// The keys of a backlog's index. A stored key is its type's `tag` and then its `fields`, each in
/// an encoding that keeps the field's order.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "core/znodes/records.hpp"
#include "decisions/nodes/packed_index.hpp"
#include "decisions/nodes/table.hpp"

namespace scheduler::backlog_keys {

/// Identifies a placement in its job; 0 is the empty one. The lowest bit is set if it has patience.
using placement_id = std::uint64_t;
placement_id id_of(const run_placement& placement);
constexpr bool has_patience(placement_id placement) noexcept { return (placement & 1U) != 0; }

/// A priority of one placement's runs. Higher ones sort first. It is one digit, after `P` and the
/// placement unless that is empty.
struct priority {
  std::int32_t value = 0;
  placement_id placement = 0;
  bool operator==(const priority&) const = default;
};

/// A text that is not the last field. A zero ends it.
struct terminated {
  std::string value = {};
};

/// The runs of one placement, priority and tenant. A zero ends the tenant.
struct lane {
  priority rank = {};
  std::string tenant = {};
  bool operator==(const lane&) const = default;
};

/// A run's place in an order by time. `sequence` makes it unique in its job.
struct age {
  instant time = 0;
  std::uint64_t sequence = 0;
  auto operator<=>(const age&) const = default;
};

/// Larger numbers sort first.
struct descending {
  std::uint64_t value = 0;
};

/// The value of an entry that has only its key.
struct no_value {};

/// A number has eight bytes, big-endian. A string has no end mark, so it must be the last field.
void append(std::string& bytes, std::uint64_t field);
void append(std::string& bytes, const std::string& field);
void append(std::string& bytes, priority field);
void append(std::string& bytes, const terminated& field);
void append(std::string& bytes, const lane& field);
void append(std::string& bytes, age field);
void append(std::string& bytes, descending field);
inline void append(std::string& /*bytes*/, no_value /*field*/) {}

/// These remove the field from the front of `bytes`, and return false if it is invalid.
bool take(std::string_view& bytes, std::uint64_t& field);
bool take(std::string_view& bytes, std::string& field);
bool take(std::string_view& bytes, priority& field);
bool take(std::string_view& bytes, terminated& field);
bool take(std::string_view& bytes, lane& field);
bool take(std::string_view& bytes, age& field);
bool take(std::string_view& bytes, descending& field);
inline bool take(std::string_view& /*bytes*/, no_value& /*field*/) { return true; }

/// With a `tenant_limit`: the number of a tenant's active runs, unless it is 0.
struct active_of_tenant {
  static constexpr char tag = 'a';
  using value = std::uint64_t;
  std::string tenant = {};
  auto fields() { return std::tie(tenant); }
};

/// The tenant of each of those runs, whose own record may be corrupt when it ends.
struct tenant_of_run {
  static constexpr char tag = 'b';
  using value = std::string;
  std::string run = {};
  auto fields() { return std::tie(run); }
};

/// From level 9: each tenant's scheduled and held runs, which no lane has. A run that has got its
/// state at an earlier level lacks this entry.
struct booked_of_tenant {
  static constexpr char tag = 'c';
  using value = std::string;
  terminated tenant = {};
  std::uint64_t sequence = 0;
  auto fields() { return std::tie(tenant, sequence); }
};

/// A postponed run that a restore has held is due at this time plus the date at which it was due.
/// So it stays behind its lane's other runs, and the lane never wakes for it.
inline constexpr instant held_due_base = instant{1} << 60U;

/// The number of those runs, unless it is 0.
struct held_postponed_count {
  static constexpr char tag = 'g';
  using value = std::uint64_t;
  static auto fields() { return std::tie(); }
};

/// The lanes of those runs, by their dates.
struct held_postponed {
  static constexpr char tag = 'h';
  using value = lane;
  age due = {};  ///< As in the run's `postponed` key.
  auto fields() { return std::tie(due); }
};

/// The lanes of a placement with patience, by the age of their first runs.
struct patient_head {
  static constexpr char tag = 'i';
  using value = lane;
  priority rank = {};
  age since = {};
  auto fields() { return std::tie(rank, since); }
};

/// After a change of `tenant_limit`: the first parked lane that has not been examined yet.
struct unparking_cursor {
  static constexpr char tag = 'j';
  using value = lane;
  static auto fields() { return std::tie(); }
};

/// Replaces a lane's entry in the ring while its tenant is at the limit. The value is its turn.
struct parked_lane {
  static constexpr char tag = 'k';
  using value = std::uint64_t;
  terminated tenant = {};
  priority rank = {};
  auto fields() { return std::tie(tenant, rank); }
};

/// The turn of a lane that is in the ring, or parked.
struct turn_of_lane {
  static constexpr char tag = 'l';
  using value = std::uint64_t;
  lane owner = {};
  auto fields() { return std::tie(owner); }
};

/// The number of unstarted runs with a placement that is not empty.
struct size_of_placement {
  static constexpr char tag = 'm';
  using value = std::uint64_t;
  placement_id placement = 0;
  auto fields() { return std::tie(placement); }
};

/// The number of a tenant's runs, with the postponed ones.
struct size_of_tenant {
  static constexpr char tag = 'n';
  using value = std::uint64_t;
  std::string tenant = {};
  auto fields() { return std::tie(tenant); }
};

/// The first run in line of each lane, for the age of the oldest.
struct lane_head {
  static constexpr char tag = 'o';
  using value = no_value;
  age since = {};
  auto fields() { return std::tie(since); }
};

/// The postponed runs of each lane, by the time at which they are due.
struct postponed {
  static constexpr char tag = 'p';
  using value = std::string;
  lane owner = {};
  age due = {};
  auto fields() { return std::tie(owner, due); }
};

/// The first postponed run of each lane has one of these two keys.
template <char Tag>
struct postponed_head {
  static constexpr char tag = Tag;
  using value = lane;
  age due = {};
  auto fields() { return std::tie(due); }
};
using sleeping_lane = postponed_head<'q'>;  ///< The run waits for its time.
using due_lane = postponed_head<'u'>;       ///< The run waits for its turn.

/// A start raises the backlog's `sequence` to the elapsed time, shifted by so many bits. So a turn
/// also says when its lane last started a run, and the format is still that of 0.8.0.
inline constexpr unsigned turn_time_shift = 20;

/// The lanes of each placement and priority, in the order of their turns.
struct ring {
  static constexpr char tag = 'r';
  using value = lane;
  priority rank = {};
  std::uint64_t turn = 0;
  auto fields() { return std::tie(rank, turn); }
};

/// The tenants, from the largest.
struct by_size {
  static constexpr char tag = 's';
  using value = no_value;
  descending runs = {};
  std::string tenant = {};
  auto fields() { return std::tie(runs, tenant); }
};

/// From this tag on, the value of each key is the name of a run that has not started.
struct in_line {
  static constexpr char tag = 'w';
  using value = std::string;
  lane owner = {};
  age since = {};
  auto fields() { return std::tie(owner, since); }
};

template <char Tag>
struct by_start_time {
  static constexpr char tag = Tag;
  using value = std::string;
  age start = {};
  auto fields() { return std::tie(start); }
};
using held = by_start_time<'x'>;     ///< In calendar time.
using dated = by_start_time<'y'>;    ///< In calendar time.
using delayed = by_start_time<'z'>;  ///< In elapsed time.

template <class... Fields>
std::string encode_fields(const Fields&... fields) {
  std::string bytes;
  (append(bytes, fields), ...);
  return bytes;
}

template <class... Fields>
bool parse_fields(std::string_view bytes, Fields&... fields) {
  return (take(bytes, fields) && ...) && bytes.empty();
}

template <class Key>
std::string encode_key(Key key) {
  std::string bytes(1, Key::tag);
  std::apply([&](const auto&... fields) { (append(bytes, fields), ...); }, key.fields());
  return bytes;
}

template <class Key>
std::optional<Key> parse_key(std::string_view bytes) {
  Key key;
  const auto parse_all = [&](auto&... fields) { return parse_fields(bytes.substr(1), fields...); };
  if (!bytes.starts_with(Key::tag) || !std::apply(parse_all, key.fields())) return std::nullopt;
  return key;
}

template <class Key>
struct entry {
  Key key;
  typename Key::value value;
};

/// A `packed_index` with these keys. An entry that does not parse refuses the decision.
class typed_index {
public:
  typed_index(packed_index& entries, std::string path)
      : entries_(entries), path_(std::move(path)) {}

  [[nodiscard]] const std::string& path() const noexcept { return path_; }
  /// For a scan over several types of key.
  [[nodiscard]] packed_index& untyped() noexcept { return entries_; }

  template <class Key>
  void set(const Key& key, const typename Key::value& value = {}) {
    entries_.set(encode_key(key), encode_fields(value));
  }

  /// Refuses the decision if the key is missing.
  template <class Key>
  void erase(const Key& key) {
    entries_.erase(encode_key(key));
  }

  /// Returns false if the key is missing.
  template <class Key>
  bool try_erase(const Key& key) {
    return entries_.try_erase(encode_key(key));
  }

  template <class Key>
  std::optional<typename Key::value> find(const Key& key) {
    const auto bytes = entries_.find(encode_key(key));
    if (!bytes) return std::nullopt;
    return parse_value<Key>(*bytes);
  }

  /// Returns the first `limit` entries whose keys begin with these fields.
  template <class Key, class... Fields>
  std::vector<entry<Key>> scan(std::size_t limit, const Fields&... leading) {
    return parse_entries<Key>(entries_.scan(Key::tag + encode_fields(leading...), limit));
  }

  template <class Key, class... Fields>
  std::optional<entry<Key>> first(const Fields&... leading) {
    auto found = scan<Key>(1, leading...);
    if (found.empty()) return std::nullopt;
    return std::move(found.front());
  }

  /// Returns up to `limit` entries of the key's type, from that key on.
  template <class Key>
  std::vector<entry<Key>> scan_from(const Key& from, std::size_t limit) {
    const auto bytes = encode_key(from);
    return parse_entries<Key>(entries_.scan(bytes.substr(0, 1), limit, bytes.substr(1)));
  }

private:
  template <class Key>
  [[nodiscard]] typename Key::value parse_value(std::string_view bytes) const {
    typename Key::value value{};
    if (!parse_fields(bytes, value)) refuse_unreadable(path_);
    return value;
  }

  template <class Key>
  [[nodiscard]] std::vector<entry<Key>>
  parse_entries(const std::vector<packed_index::entry>& stored) const {
    std::vector<entry<Key>> parsed;
    parsed.reserve(stored.size());
    for (const auto& [bytes, value] : stored) {
      auto key = parse_key<Key>(bytes);
      if (!key) refuse_unreadable(path_);
      parsed.push_back({std::move(*key), parse_value<Key>(value)});
    }
    return parsed;
  }

  packed_index& entries_;
  std::string path_;
};

}  // namespace scheduler::backlog_keys
