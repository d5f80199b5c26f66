/// Turns a `list_op` into reads of the tree, and their results into a page.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>

#include "actors/gateway/rpc/core/listing_cache.hpp"
#include "actors/gateway/rpc/operation_queue.hpp"
#include "actors/gateway/sessions/session_core.hpp"

namespace troupe::rpc {

/// Owns the indexes of large directories, and the watches that keep them current.
class child_pager {
public:
  /// `core` and `names_read` outlive the pager. It adds the names that it reads from the tree.
  child_pager(gateways::session_core& core, std::size_t max_page_bytes, std::uint64_t& names_read)
      : core_(core), max_page_bytes_(max_page_bytes), names_read_(names_read) {}

  /// Returns the first read.
  [[nodiscard]] read_op start(page_read& listing);
  /// Takes the result of a successful read. Returns the next read, or the page.
  [[nodiscard]] std::variant<read_op, outcome> advance(page_read& listing, zxid at,
                                                       read_result&& result, monotonic_time now);
  void on_event(std::uint64_t watcher, const role::tree::watch_event& event) {
    indexes_.on_event(watcher, event.kind, event.path, event.zxid);
  }
  /// Drops the idle indexes, or all.
  void expire(monotonic_time now, bool all);

private:
  /// Returns nothing if the index was out of date.
  std::optional<name_page> page_of_names(page_read& listing, read_result&& result,
                                         monotonic_time now);

  gateways::session_core& core_;
  const std::size_t max_page_bytes_;
  std::uint64_t& names_read_;
  listing_cache indexes_;
};

}  // namespace troupe::rpc
