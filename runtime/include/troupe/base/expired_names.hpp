/// What a mount remembers of its expired objects, so that calls on them keep succeeding.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// Maps any number of names to numbers, in bounded space. A full record replaces old entries of its
/// most common number by a lower and an upper bound. So a series of generated names displaces only
/// its like, and `find` never misses an added name.
class expired_names {
public:
  static constexpr std::size_t capacity = 4096;

  struct match {
    std::int64_t number = 0;
    bool is_exact = false;         ///< Otherwise it is the lower bound, which matches every name.
    std::int64_t upper_bound = 0;  ///< Equals `number` in an exact match.
  };

  /// All transactions before `next` had happened at the elapsed time `at_ms`.
  struct reading {
    std::int64_t next = 0;
    std::int64_t at_ms = 0;
    bool operator==(const reading&) const = default;
  };
  static constexpr std::size_t max_readings = 4;

  /// Skips invalid lines (docs/internals/formats.md).
  explicit expired_names(std::string_view stored = {});
  [[nodiscard]] std::string encode() const;

  /// `number` must be positive.
  void add(std::string_view name, std::int64_t number = 1);
  /// Returns false if the name has no exact entry.
  bool remove(std::string_view name);
  [[nodiscard]] std::optional<match> find(std::string_view name) const;
  /// The same as `expired_names{stored}.find(name)`, without decoding all entries.
  [[nodiscard]] static std::optional<match> find_in(std::string_view stored, std::string_view name);

  /// All earlier transactions are old enough for their objects to be idle. Zero if unknown.
  [[nodiscard]] std::int64_t idle_before() const noexcept { return idle_before_; }
  void set_idle_before(std::int64_t transaction) noexcept { idle_before_ = transaction; }
  /// Oldest first.
  [[nodiscard]] const std::vector<reading>& readings() const noexcept { return readings_; }
  /// Keeps the two newest readings, and the two on either side of the age `period_ms`. Every
  /// transaction is therefore known to be a period old after two periods at the latest.
  void add_reading(reading now, std::int64_t period_ms);

private:
  struct entry {
    std::string hash;
    std::int64_t number = 0;
  };

  void make_room();
  void parse_reading(std::string_view text);

  std::vector<entry> entries_;  ///< Oldest first.
  std::vector<reading> readings_;
  std::optional<std::int64_t> lower_bound_;
  std::int64_t upper_bound_ = 0, idle_before_ = 0;
};

}  // namespace troupe
