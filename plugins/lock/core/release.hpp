/// Giving locks back, taking them away, handing them on: decisions of the leader.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/acquire.hpp"
#include "core/blocking.hpp"
#include "core/token_floor.hpp"

namespace locks {

/// Who holds the lock: a decision that mostly changes nothing, so its answer leaves when everything
/// that it saw is true. Where there are stale claims it makes the first of them anew; in an
/// election with priorities one of `from` leads afterwards if nobody did.
answer_or_refusal<lock_state> look(troupe::decision_tree& tree, const mount_rules& rules,
                                   const std::string& path, const candidates& from = {});

struct release_ask {
  std::string path;
  troupe::session_id session;
  troupe::zxid token;
  bool dropped = false;  ///< and nobody is told when it is done
};
struct release_done {
  bool now = false;  ///< false: it had been given back, or lost, before
  lock_state after;
};
/// Gives a lock back. A token that once may have held but does so no more is no error, so that a
/// release can be asked for again; one that was never given, or that somebody else holds, is
/// `not_held`. Beside a foreign node it is given back, too, but nobody gets it until that is gone.
answer_or_refusal<release_done> release(troupe::decision_tree& tree, const mount_rules& rules,
                                        const release_ask& ask);

/// The same by somebody who is not the holder, but may delete its node: an administrator.
answer_or_refusal<release_done> take_away(troupe::decision_tree& tree, const mount_rules& rules,
                                          const std::string& path, troupe::zxid token,
                                          const troupe::identities& rights = {});

/// The end of a wait.
struct withdraw_ask {
  acquire_ask ask;
  std::vector<std::string> nodes;  ///< whole paths: what is taken back
  bool even_if_held = false;       ///< the caller has gone, nobody would release
  std::vector<blocking> only_if;   ///< nothing is done unless all of this is still so
};
struct withdraw_done {
  bool held = false;         ///< the turn came before the end of the wait: nothing was withdrawn
  bool withdrawn = false;    ///< none of the nodes is there any more
  std::vector<taken> locks;  ///< if held
  std::vector<lock_state> after;
};
/// Takes the nodes of a wait back, unless all that it asked for is held by now. If its turn has
/// come and its claim is stale, nothing is done but that a claim is made anew: ask again.
answer_or_refusal<withdraw_done> withdraw(troupe::decision_tree& tree, const mount_rules& rules,
                                          const withdraw_ask& ask);

struct transfer_ask {
  release_ask from;
  party to;
  std::uint64_t request = 0;
  std::string data;
};
struct transfer_done {
  taken given;           ///< what the other party has now
  std::string replaced;  ///< the name of the claim with which it had waited; empty if it had none
  lock_state after;
};
/// Hands a lock that is held on to another party, with a new token and past all who wait. To other
/// clients the new node stands where the old one stood.
answer_or_refusal<transfer_done> transfer(troupe::decision_tree& tree, const mount_rules& rules,
                                          const transfer_ask& ask);

/// Asks the holder to give the lock up, as Curator's Revoker does: by the content of its node. A
/// ghost cannot be asked: it is refused, or with `force` given back as it is, to be taken away.
/// The caller has to be allowed to write that node, and to find it or, with `force`, to delete it.
answer_or_refusal<holder> revoke(troupe::decision_tree& tree, const mount_rules& rules,
                                 const std::string& path, troupe::zxid token, bool force = false,
                                 const troupe::identities& rights = {});
inline constexpr std::string_view revoke_request = "__REVOKE__";

/// What a holder finds that wants to know whether it is to give up.
struct revoke_look {
  std::string node;  ///< its own, the whole path
  bool asked = false;
};
/// Changes nothing. Refuses whoever does not hold the lock.
answer_or_refusal<revoke_look> look_for_revoke(troupe::decision_tree& tree,
                                               const mount_rules& rules, const release_ask& by);

/// Sets what everybody reads of the holder of a lock: the value of a leader.
answer_or_refusal<holder> proclaim(troupe::decision_tree& tree, const mount_rules& rules,
                                   const release_ask& by, std::string_view value);

}  // namespace locks
