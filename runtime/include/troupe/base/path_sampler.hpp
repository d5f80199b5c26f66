/// Samples the paths of a gateway's requests, for `troupe top --paths`.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/acl.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/operation.hpp>
#include <troupe/base/prng.hpp>
#include <troupe/base/time.hpp>

namespace troupe {

struct path_sample {
  std::string path;
  bool is_below = false;  ///< The request's path was too long, and `path` is an ancestor of it.
  bool is_write = false;
  session_id session = {};
  identities caller = {};  ///< Never null.
};

struct sampled_second {
  std::int64_t second = 0;
  std::uint64_t weight = 1;  ///< The number of requests that each sample stands for.
  std::vector<path_sample> samples = {};
};

/// A complete second never changes, so other threads may read it.
using sampled_seconds = std::vector<std::shared_ptr<const sampled_second>>;

/// Keeps at most `max_samples` requests of each second. The gaps between samples are random, so a
/// client that repeats a sequence of paths cannot hide one of them. A skipped request costs
/// nothing.
class path_sampler {
public:
  static constexpr std::int64_t window_seconds = 10;
  static constexpr std::size_t max_samples = 256;
  static constexpr std::size_t max_path_bytes = 256;
  static constexpr std::size_t max_path_depth = 16;

  /// Samples a batch of requests, which have the members `op`, `session` and `who`. A request with
  /// several paths counts for a random one of them.
  template <class Request>
  void add(monotonic_time now, const std::vector<Request>& requests) {
    if (now >= second_ends_) begin_second(now);
    for (; skip_ < requests.size(); skip_ += next_gap())
      take(requests[skip_].op, requests[skip_].session, requests[skip_].who);
    skip_ -= requests.size();
  }

  /// Returns the samples of the last `window_seconds` complete seconds.
  [[nodiscard]] sampled_seconds window(monotonic_time now);

private:
  void begin_second(monotonic_time now);
  [[nodiscard]] std::size_t next_gap();
  void take(const read_op& op, session_id session, const identities& caller);
  void take(const write_op& op, session_id session, const identities& caller);
  void keep(std::string_view path, bool is_write, session_id session, const identities& caller);

  prng random_{0};
  std::size_t skip_ = 0;  ///< The number of requests before the next sample.
  monotonic_time second_ends_;
  sampled_second current_;
  sampled_seconds complete_;
};

}  // namespace troupe
