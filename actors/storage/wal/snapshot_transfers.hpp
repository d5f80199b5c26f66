/// Reads this server's newest snapshot for learners.
#pragma once

#include <map>

#include "actors/storage/wal/history_changer.hpp"

namespace troupe::storage {

/// Each transfer has a token, and holds its snapshot and the log after it against retention until
/// `release`. All answers are `snapshot_piece` messages.
class snapshot_transfers {
public:
  static constexpr std::size_t max_transfers = 4;

  snapshot_transfers(wal_context& context, const data_directory& directory,
                     const history_changer& changes)
      : context_(context), directory_(directory), changes_(changes) {}

  void open(std::uint64_t token, zxid at_least);
  void read_chunk(std::uint64_t token, bool compressed);
  void release(std::uint64_t token);
  /// Ends all transfers, because an installation is about to remove their files.
  void invalidate();

private:
  struct transfer {
    std::uint64_t token = 0;
    std::unique_ptr<snapshot_reader> file = {};  ///< Set while the snapshot is held.
    bool busy = true;                            ///< A job is opening or reading the file.
    bool released = false;                       ///< The broadcast expects no further answer.
    bool invalid = false;                        ///< An installation removes the file.
  };

  void on_opened(transfer& opened, zxid at_least);
  void on_chunk(transfer& current, result<std::optional<blob>>& chunk, bool compressed);
  /// Returns the snapshot to retention. A corrupt one is verified again before its next use.
  void drop_hold(transfer& ended, bool corrupt = false);
  void send(std::uint64_t token, decltype(messages::snapshot_piece::piece) answer) const;

  wal_context& context_;
  const data_directory& directory_;
  const history_changer& changes_;
  /// By token. A job keeps its transfer alive after the removal from this map.
  std::map<std::uint64_t, std::shared_ptr<transfer>> transfers_;
};

}  // namespace troupe::storage
