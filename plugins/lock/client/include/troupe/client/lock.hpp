/// Locks, semaphores and elections of `recipe.lock` (docs/recipes/locks.md), without Cap'n Proto.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <kj/async.h>

#include <troupe/client/session.hpp>

namespace troupe::client {

/// What a lock is held for. All holders of one lock use it in one way (docs/recipes/locks.md).
enum class lock_kind : std::uint8_t { exclusive, write, read, leader };

/// Why a lock was refused. Numbers are those of schemas/lock.capnp, but for the first.
enum class lock_fault : std::uint16_t {
  none = 0xffff,
  failed = 0,  ///< and whatever this client does not know
  busy = 1,    ///< somebody else has it, and the call was not to wait
  timed_out = 2,
  cancelled = 3,
  session_lost = 4,
  not_held = 5,
  wrong_kind = 6,
  foreign_node = 7,
  deadlock = 8,
  wrong_permits = 9,
  over_limit = 10,
  bad_path = 11,
  bad_request = 12,
  foreign_waits = 13,
};
std::string_view to_string(lock_fault what) noexcept;

struct lock_problem {
  lock_fault what = lock_fault::none;
  std::string text = {};  ///< for people
  [[nodiscard]] bool ok() const noexcept { return what == lock_fault::none; }
};

struct wanted_lock {
  std::string path;
  lock_kind kind = lock_kind::exclusive;
  // Of a candidate for `leader` (docs/recipes/locks.md).
  std::int32_t priority = 0;     ///< the highest is elected when nobody leads
  bool preempt = false;          ///< asks a leader with a lower one to give up
  std::string eligible_if = {};  ///< a znode without which it is not elected; empty: none
};

/// How to ask for locks.
struct lock_terms {
  /// How long to wait for one's turn. Zero: not at all; negative: as long as the session lives.
  milliseconds timeout{-1};
  /// What the application calls the thread or task that asks: a party is a session and an owner,
  /// and gets again what it has.
  std::string owner = {};
  std::string data = {};  ///< of the holder's node, for others to read
  /// The `nodes` of the locks that stay held until this call returns. If such calls wait for each
  /// other, the newest fails with `deadlock`. Leave it empty in a call with a timeout.
  std::vector<std::string> holding = {};
};

struct held_lock {
  std::string path;
  zxid token;                      ///< for fencing: grows from holder to holder
  std::vector<std::string> nodes;  ///< whole paths of the nodes that say so
};

/// Who holds a lock, or waits for it.
struct lock_claim {
  std::string node;  ///< whole path
  lock_kind kind = lock_kind::exclusive;
  bool holds = false;
  zxid token;
  session_id session;
  std::string data;
  std::int64_t since_ms = 0;  ///< when the node was made, since 1970
  bool native = false;        ///< not made by a client of another make
  /// of a holder that expired: the lock is held back (docs/recipes/locks.md)
  bool ghost = false;
};

/// A term of an election.
struct leadership {
  lock_problem why;  ///< `timed_out`: there are no news
  zxid token;        ///< grows from term to term; for fencing
  std::string node;  ///< whole path of the leader's node
  // Empty, and the version -1, if the term was over before the server could look at it.
  session_id session;
  std::string data;           ///< what the leader has proclaimed
  std::int32_t version = -1;  ///< of the data
  bool overrun = false;       ///< there may have been terms between the former and this one
};

/// A holder's token as a store elsewhere can check it by itself (docs/recipes/locks.md).
struct signed_token {
  lock_problem why;
  std::string text;  ///< empty unless `why.ok()`
};

/// That a holder is to give up.
struct revocation {
  lock_problem why;       ///< `not_held`: the lock is lost, or given back; `timed_out`: nobody asks
  session_id by;          ///< who will take the lock away; zero: nobody will
  milliseconds left{-1};  ///< until then; negative: it will not be taken away
};

/// What was acquired; dropping it gives it back. It goes on over lost connections and changes of
/// the leader. On the thread of its session; may outlive it.
class lease {
public:
  struct state;  ///< of this library

  lease() noexcept;  ///< of nothing
  explicit lease(kj::Own<state> what) noexcept;
  ~lease() noexcept;
  lease(lease&&) noexcept;
  lease& operator=(lease&&) noexcept;

  [[nodiscard]] const std::vector<held_lock>& locks() const;
  /// Of the first lock.
  [[nodiscard]] zxid token() const;
  /// When the lease has ended, and how: this object gives it back or goes, the session is lost, or
  /// the lock was taken away, which is told at once. A holder has to stop then; a store that
  /// compares tokens is safe also from one that does not. Does not hold the lease.
  kj::Promise<lock_problem> lost();
  /// Gives everything back now; comes when the server has. Afterwards this is a lease of nothing.
  kj::Promise<lock_problem> release();

private:
  kj::Own<state> state_;
};

/// The answer to a wish for locks.
struct acquired {
  lock_problem why;
  lease got;  ///< of nothing unless `why.ok()`
};

/// Calls to one `recipe.lock`, in the name of a session, on its thread. Calls are made again when
/// their connection or leader is lost; they never fail but by what the answer says. Dropping the
/// promise of a call cancels it.
class locks {
public:
  /// Without `mount`, the first call finds the recipe (troupe/client/find_mount.hpp).
  explicit locks(session& in_the_name_of, std::string mount = {});
  ~locks() noexcept;
  locks(const locks&) = delete;
  locks& operator=(const locks&) = delete;

  /// All of these, or none. Paths are whole paths below the mount.
  kj::Promise<acquired> acquire(std::vector<wanted_lock> wanted, lock_terms terms = {});
  /// `count` of the `permits` that a semaphore has.
  kj::Promise<acquired> acquire_permits(std::string path, std::uint32_t count,
                                        std::uint32_t permits, lock_terms terms = {});
  kj::Promise<lock_problem> resize(std::string path, std::uint32_t permits);
  /// Of somebody who knows the token; a second one is no error.
  kj::Promise<lock_problem> release(std::string path, zxid token);
  /// Hands a lock on to another party, past all who wait.
  kj::Promise<lock_problem> transfer(std::string path, zxid token, session_id to,
                                     std::string owner = {});
  /// Asks the holder to give up, by the content of its node; or (`force`) takes the lock away.
  /// @param grace with `force`: the holder is asked, and has so long before that. The promise comes
  ///              when it has given up or lost the lock; without the promise it is not taken away.
  kj::Promise<lock_problem> revoke(std::string path, zxid token, bool force,
                                   milliseconds grace = milliseconds{0});
  /// For a holder: comes when somebody asks it to give up.
  /// @param timeout as in `lock_terms`
  kj::Promise<revocation> await_revoke(std::string path, zxid token,
                                       milliseconds timeout = milliseconds{-1});
  /// Sets the content of the holder's node: the value of a leader.
  kj::Promise<lock_problem> proclaim(std::string path, zxid token, std::string value);

  /// For who has a lock alone, at a mount with a key.
  kj::Promise<signed_token> sign(std::string path, zxid token);

  struct claim_list {
    lock_problem why;
    std::vector<lock_claim> claims;  ///< in order: who holds, then who waits
  };
  kj::Promise<claim_list> claims(std::string path);

  /// The next news of an election after those that are known: a newer term, or newer data of the
  /// same. Whoever asks again with each answer hears of every term, unless `overrun` says
  /// otherwise.
  /// @param known of nothing: the term that lasts, or the next.
  /// @param timeout as in `lock_terms`
  kj::Promise<leadership> observe(std::string path, const leadership& known = {},
                                  milliseconds timeout = milliseconds{-1});

private:
  struct state;
  kj::Own<state> state_;
};

}  // namespace troupe::client
