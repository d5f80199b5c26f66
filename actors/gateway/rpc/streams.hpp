/// Who follows which subtree, and how far each has come.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_map.h>

#include <troupe/base/round_robin_queue.hpp>
#include <troupe/roles/tree.hpp>

#include "actors/gateway/rpc/clients.hpp"

namespace troupe::rpc {

/// What streams have for the tree.
struct stream_turn {
  std::vector<role::tree::read_request> watches;
  std::vector<watcher_id> gone;
  std::vector<role::tree::watcher_identities> identities;
  std::vector<role::tree::read_changes> questions;  ///< without whom to answer
  bool slice_ended = false;                         ///< `streams::paused` has become true.
};

/// The streams of a gateway. Pure. Changes stay in the tree until a client has room for them: a
/// stream asks for what follows its position, with one question at a time, when a watch on its
/// subtree has fired, and now and then without that, because access control lists fire none and
/// because a position that does not move leaves the tree's window. So a client that is slow costs
/// no more than what it may have on its way, and is told of an overrun when it comes too late.
///
/// Streams are served in slices, and their paths take turns. Many streams of one subtree therefore
/// delay neither the event loop nor a stream of another subtree.
class streams {
public:
  /// Bounds the answers that are in memory at once. The tree must answer every question.
  static constexpr std::size_t max_questions = 8;

  struct settings {
    std::uint32_t lane = 0;
    std::size_t most_untaken_bytes = 1 << 20;  ///< of one stream
    std::size_t most_contents_bytes = 16 << 20;
  };
  explicit streams(settings fixed) : settings_(fixed) {}

  // ------------------------------------------------------------ from clients
  /// `number` is the stream's, and that of its watch. `session` and `link` are those that it goes
  /// with.
  void open(std::uint64_t number, std::uint64_t session, std::uint64_t link, identities who,
            stream_wish wish, std::unique_ptr<stream_sink> sink);
  /// The client has taken so much.
  void taken(std::uint64_t number, std::size_t bytes);
  /// The client wants no more; the sink is not told.
  void close(std::uint64_t number);
  void identify(std::uint64_t session, const identities& who);
  /// The session is gone: its streams are told, and end.
  void end_session(std::uint64_t session, session_end cause);
  /// Its capability or its connection is gone: nobody can be told.
  void drop_session(std::uint64_t session);

  // --------------------------------------------------------- from the tree
  void fired(std::uint64_t number);
  /// Ends or refuses the stream, if it exists, with this error.
  void fail(std::uint64_t number, problem error);
  void on(role::tree::changes& message);
  /// Called now and then, with how far the tree is.
  void tick(zxid applied);

  /// Whether the current slice is used up. The owner then serves its sockets, and begins the next.
  [[nodiscard]] bool paused() const noexcept;
  void begin_slice();

  /// While all connections hold too much, each stream has a share of its bound.
  void be_modest(bool modest) noexcept { modest_ = modest; }
  [[nodiscard]] bool has_turn() const noexcept;
  [[nodiscard]] stream_turn take_turn() { return std::exchange(turn_, {}); }
  [[nodiscard]] std::size_t size() const noexcept { return all_.size(); }
  [[nodiscard]] std::uint64_t changes_told() const noexcept { return told_; }
  /// Bytes that are held for the streams of a connection.
  [[nodiscard]] std::size_t held(std::uint64_t link) const;

private:
  struct stream {
    std::uint64_t number = 0;
    std::uint64_t session = 0;
    std::uint64_t link = 0;
    identities who;
    stream_wish wish;
    std::unique_ptr<stream_sink> sink;
    zxid position;   ///< everything up to it is told, or concerns nobody here
    zxid announced;  ///< the newest `through` that the client was told
    bool opened = false;
    bool asking = false;
    bool queued = false;  ///< It is in `ready_`.
    bool behind = false;  ///< there may be something after `position`
    std::size_t untaken = 0;
    std::size_t call_bytes = 0;  ///< The memory for tracking the unacknowledged messages.
    std::deque<role::tree::tree_change> contents;  ///< not told yet
    std::size_t contents_bytes = 0;
    /// Hashes of the newest skipped subtrees that the client knows of.
    std::vector<std::size_t> skipped;
  };

  void ask(stream& one);
  void advance(stream& one);
  [[nodiscard]] bool has_work(const stream& one) const noexcept;
  void serve_ready();
  void spend(std::size_t bytes);
  void count_sent(stream& one, std::size_t bytes);
  void take_answer(role::tree::changes& message);
  static void drop_known_skips(stream& one, std::vector<role::tree::tree_change>& changes);
  void begin(stream& one, role::tree::changes& message);
  void tell(stream& one, std::vector<role::tree::tree_change>&& changes, zxid through);
  void tell_contents(stream& one);
  void hold(stream& one, std::size_t& field, std::size_t more);
  void let_go(stream& one, std::size_t& field, std::size_t less);
  void remove(std::uint64_t number);
  [[nodiscard]] std::size_t room(const stream& one) const noexcept;
  [[nodiscard]] std::vector<std::uint64_t> of_session(std::uint64_t session) const;

  const settings settings_;
  absl::btree_map<std::uint64_t, std::unique_ptr<stream>> all_;
  absl::flat_hash_map<std::uint64_t, std::size_t> held_;  ///< bytes, by connection
  round_robin_queue<std::string, std::uint64_t> ready_;   ///< Streams with work, by path.
  std::size_t questions_ = 0;                             ///< Questions without an answer.
  std::size_t spent_ = 0;                                 ///< The bytes of the current slice.
  bool modest_ = false;
  std::uint64_t told_ = 0;
  stream_turn turn_;
};

}  // namespace troupe::rpc
