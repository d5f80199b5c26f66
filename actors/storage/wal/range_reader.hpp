/// Answers the broadcast's questions about the durable history.
#pragma once

#include <deque>

#include "actors/storage/files/log_reader.hpp"
#include "actors/storage/wal/history_changer.hpp"

namespace troupe::storage {

/// Reads on a lane of its own, so that appends never wait for it. Drops what it has read if the
/// history has changed meanwhile.
class range_reader {
public:
  range_reader(wal_context& context, const data_directory& directory,
               const history_changer& changes)
      : context_(context), directory_(directory), changes_(changes) {}

  void read(const messages::read_range& request);
  void locate(const messages::locate& request);
  /// Answers once the earlier appends and the pending change have taken effect.
  void describe(std::uint64_t token);
  void send_due_descriptions();
  /// Describes what is durable now.
  [[nodiscard]] messages::described description(std::uint64_t token) const;

private:
  struct pending_description {
    std::uint64_t token = 0;
    zxid appended;               ///< The answer waits until this zxid is durable or discarded.
    bool awaits_change = false;  ///< A change was pending when the request arrived.
  };

  /// A reader caches positions in the log, so each generation of the history gets a new one.
  const std::shared_ptr<log_reader>& current_reader();
  void send_range(const messages::read_range& request, std::optional<log_range> found) const;

  wal_context& context_;
  const data_directory& directory_;
  const history_changer& changes_;
  std::shared_ptr<log_reader> reader_;  ///< Used only by jobs of `lane::reads`.
  std::uint64_t reader_generation_ = 0;
  std::deque<pending_description> descriptions_;  ///< Oldest first.
};

}  // namespace troupe::storage
