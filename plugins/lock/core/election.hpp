/// Who leads, term by term: what observers of an election are told.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "core/acquire.hpp"
#include "core/token_floor.hpp"

namespace locks {

/// A time for which one claim was the first of its lock: the token says which.
struct term {
  troupe::zxid token;
  std::string node;  ///< name of the holder's node
  // What follows is empty if the term was over before anybody looked.
  troupe::session_id session;
  std::string data;
  std::int32_t version = -1;  ///< of the data
  bool is_public = false;     ///< everybody was allowed to read the lock and the holder's node
};

/// What a decision sees of an election.
struct election_look {
  struct entry {
    std::string name;
    troupe::zxid token;
  };
  std::vector<entry> claims;         ///< all of them, if asked for
  std::optional<term> leader;        ///< none while the first claim is stale
  std::optional<token_floor> floor;  ///< see token_floor.hpp
  /// In an election with priorities, which has no such floor: see ranks.hpp.
  std::optional<std::int32_t> leaders_place;
  bool is_public = false;  ///< everybody may read the lock
};
/// Changes nothing. Refuses a lock below which there are nodes of another dialect.
answer_or_refusal<election_look> look_at_election(troupe::decision_tree& tree,
                                                  const mount_rules& rules, const std::string& path,
                                                  bool with_claims);

/// The terms of one election, learned from the changes of its claims in the order of the history.
/// A decision that looks is needed to know what belongs to one transaction, and what the leader
/// says. No term that began after the first look is left out.
class election {
public:
  /// Older terms are forgotten.
  static constexpr std::size_t most_terms = 64;
  /// Of the terms that are over, together. The oldest are told without their content then.
  static constexpr std::size_t most_content = 256 << 10;

  explicit election(dialect how) : how_(how) {}

  /// A claim was made or deleted, or (`data`) its content changed.
  enum class change_kind : std::uint8_t { made, deleted, data };
  /// In the order of the history, and before the looks that saw it.
  void changed(std::string_view name, change_kind what, troupe::zxid at);
  /// Whether somebody has to look; with the claims the first time.
  [[nodiscard]] bool wants_look() const noexcept { return !loaded_ || look_again_; }
  [[nodiscard]] bool is_loaded() const noexcept { return loaded_; }
  /// The outcome, which saw everything up to `as_of`.
  void looked(const election_look& what, troupe::zxid as_of);

  struct news {
    term what;
    bool overrun = false;  ///< there may have been terms before it that nobody knows any more
  };
  /// The first term after the one with this token, or that one, if it lasts and its content is
  /// newer than `version`. `after` zero: the term that lasts.
  [[nodiscard]] std::optional<news> next(troupe::zxid after, std::int32_t version) const;
  /// How many terms have begun since the first look.
  [[nodiscard]] std::uint64_t begun() const noexcept { return begun_; }

private:
  /// In the order of turns, as in claims.cpp.
  using place = std::tuple<std::int32_t, bool, std::string>;
  struct change {
    place where;
    change_kind what = change_kind::made;
    troupe::zxid at;
  };

  void load(const election_look& what, troupe::zxid as_of);
  void apply(const change& one);
  void end_of_transaction();
  void begin(term what);
  void forget_contents();
  [[nodiscard]] bool lasts(const term& one) const;
  [[nodiscard]] bool is_candidate(const place& where) const;

  const dialect how_;
  bool loaded_ = false;
  bool look_again_ = false;
  bool is_public_ = false;  ///< the lock, at the last look
  std::map<place, troupe::zxid> claims_;
  std::vector<change> pending_;       ///< since the last look, from the first that mattered
  std::optional<change> gone_;        ///< the last claim that was deleted
  std::optional<token_floor> floor_;  ///< who is behind it with an older token does not lead yet
  std::optional<std::int32_t> leaders_place_;  ///< in an election with priorities
  std::deque<term> terms_;
  troupe::zxid newest_;         ///< no later term has an older token
  troupe::zxid complete_from_;  ///< every term with a newer token is known
  std::uint64_t begun_ = 0;
};

}  // namespace locks
