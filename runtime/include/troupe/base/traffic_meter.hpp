/// Finds the busiest sources of traffic, such as clients, in bounded memory.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include <troupe/base/acl.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe {

struct traffic_counts {
  std::uint64_t requests = 0;
  std::uint64_t bytes_in = 0;
  std::uint64_t bytes_out = 0;
};

/// The traffic of one source per second, averaged over the meter's window.
struct traffic_rate {
  std::string name;  ///< A client's address, or the path of a mount.
  session_id session = {};
  std::string user = {};  ///< Empty for an anonymous client. Never contains a password hash.
  double requests = 0;
  double bytes_in = 0;
  double bytes_out = 0;

  [[nodiscard]] double bytes() const noexcept { return bytes_in + bytes_out; }
};

/// A source is a name together with a session, which may be zero.
class traffic_meter {
public:
  static constexpr std::int64_t window_seconds = 10;
  /// A full meter forgets all but its busiest sources.
  static constexpr std::size_t max_sources = 2048;

  /// Costs one map lookup. A connection with cheap requests adds its counts in batches.
  void add(monotonic_time now, const traffic_counts& counts, const std::string& name,
           session_id session = {}, const identities& caller = {});
  /// Returns the `count` sources with the most requests, and the `count` with the most bytes among
  /// the rest. Forgets the sources that were silent for the whole window.
  std::vector<traffic_rate> busiest(monotonic_time now, std::size_t count);
  [[nodiscard]] std::size_t size() const noexcept { return sources_.size(); }

private:
  struct source {
    std::int64_t first = 0, last = 0;  ///< The seconds of the first and of the latest `add`.
    std::string user = {};
    /// A ring of the seconds up to `last`.
    std::array<traffic_counts, window_seconds> seconds = {};

    traffic_counts& at(std::int64_t second);
    traffic_rate rate(std::int64_t now, double elapsed);
  };

  void make_room(std::int64_t now);

  std::map<std::tuple<session_id, std::string>, source, std::less<>> sources_;
};

}  // namespace troupe
