/// Sends the recovered state to the broadcast.
#pragma once

#include "actors/storage/wal/context.hpp"

namespace troupe::storage {

/// Answers each `recover_next` with one chunk. Reads one chunk ahead while the tree loads the last.
class state_replay {
public:
  using end_source = std::function<messages::recovery::end()>;

  state_replay(wal_context& context, end_source make_end)
      : context_(context), make_end_(std::move(make_end)) {}

  void begin(std::shared_ptr<recovery> source);
  /// May precede `begin`.
  void request_next();
  [[nodiscard]] bool has_ended() const noexcept { return ended_; }

private:
  using chunk = std::optional<recovered_piece>;  ///< Empty at the end of the state.

  void read_ahead();
  void send_if_requested();

  wal_context& context_;
  const end_source make_end_;
  std::shared_ptr<recovery> source_;  ///< Used only by jobs of `lane::log`.
  std::optional<chunk> unsent_;
  bool requested_ = false;  ///< A `recover_next` is unanswered.
  bool ended_ = false;      ///< The last answer is sent.
};

}  // namespace troupe::storage
