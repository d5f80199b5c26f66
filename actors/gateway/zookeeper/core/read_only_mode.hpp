/// Decides when a member without a quorum serves reads, and issues the sessions for that time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe::zk {

/// ZooKeeper's read-only mode (protocol section 2.7).
///
/// Its new sessions are *local*: the ensemble does not know them. A local session owns no znodes,
/// and its watches belong to its connection, so nothing is stored for it. The password alone proves
/// that this gateway issued the id.
class read_only_mode {
public:
  struct local_session {
    session_id id;
    milliseconds timeout{0};
    std::string password;
  };

  /// `secret` is the key of the passwords. An empty secret disables the mode.
  explicit read_only_mode(std::string secret) : secret_(std::move(secret)) {}

  [[nodiscard]] bool enabled() const noexcept { return !secret_.empty(); }
  /// Whether read-only clients are served now.
  [[nodiscard]] bool active() const noexcept {
    return enabled() && leaderless_ && !history_in_doubt_ && tree_zxid_ != zxid{} &&
           max_timeout_ > milliseconds{0};
  }
  /// The state that reads show. Zero while the tree is empty or partly loaded.
  [[nodiscard]] zxid tree_zxid() const noexcept { return tree_zxid_; }

  /// True once the member has closed its clients' connections for lack of a leader.
  void set_leaderless(bool leaderless) noexcept { leaderless_ = leaderless; }
  void set_history_in_doubt(bool in_doubt) noexcept { history_in_doubt_ = in_doubt; }
  void set_tree_zxid(zxid applied) noexcept { tree_zxid_ = applied; }
  /// Local sessions have the same timeout bounds as global ones.
  void set_timeout_bounds(milliseconds min_timeout, milliseconds max_timeout);

  /// Whether some member issued `session` in read-only mode.
  [[nodiscard]] static bool is_local(session_id session) noexcept;
  /// Creates a session. `serial` distinguishes it from the other sessions of this gateway.
  [[nodiscard]] local_session open(std::uint64_t serial, milliseconds timeout) const;
  /// Returns nothing if another gateway issued the local session, or the password is wrong.
  [[nodiscard]] std::optional<local_session> resume(session_id session, std::string_view password,
                                                    milliseconds timeout) const;

private:
  [[nodiscard]] local_session grant(session_id session, milliseconds timeout) const;

  std::string secret_;
  bool leaderless_ = false;
  bool history_in_doubt_ = false;
  zxid tree_zxid_;
  milliseconds min_timeout_{0};
  milliseconds max_timeout_{0};  ///< Zero until the session component has reported the bounds.
};

}  // namespace troupe::zk
