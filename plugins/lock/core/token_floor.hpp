/// Tokens grow from holder to holder, also where a lock was given past those who wait for it.
///
/// A token is the czxid of the holder's node. Whoever gets a lock in its turn has a newer node than
/// those before it, but two decisions give one out of turn: a transfer, and a writer that reads.
/// Those who wait then have older nodes than the token that was given: they are stale. Such a
/// decision leaves a record, the floor, as content of the lock's own node; and the stale claims are
/// made anew under their names, in the order of the line, one by one, because what is made in one
/// transaction has one czxid. Each raises the floor for those behind it; the last one takes the
/// record away. Clients of other makes cannot be made anew, so nothing is given past them, and they
/// do not join while there are stale claims.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/claims.hpp"

namespace locks {

/// Claims behind `place` with an older token are stale.
struct token_floor {
  troupe::zxid token;
  std::int32_t place = 0;  ///< a sequence number
  auto operator<=>(const token_floor&) const = default;

  /// That of an election with priorities (ranks.hpp): its token is of an epoch that never comes,
  /// and says which priority the leader has.
  static token_floor above_all(std::int32_t place, std::int32_t priority) {
    return {troupe::zxid::of(no_epoch, static_cast<std::uint32_t>(priority)), place};
  }
  [[nodiscard]] bool is_above_all() const noexcept { return token.epoch() == no_epoch; }
  [[nodiscard]] std::int32_t priority() const noexcept {
    return static_cast<std::int32_t>(token.counter());
  }

private:
  static constexpr std::uint32_t no_epoch = 0xffff'ffff;
};
std::string to_text(const token_floor& what);
/// Nothing if the text is something else.
std::optional<token_floor> parse_floor(std::string_view text);
/// That of a lock.
std::optional<token_floor> floor_of(troupe::tree_view& tree, const std::string& path);
/// Writes a node's content.
void set_content(troupe::decision_tree& tree, const std::string& path, std::string_view text);

/// Who has a lock after a decision. Whoever waits and is named here has its turn now.
struct lock_state {
  std::string path;
  std::vector<holder> holders;       ///< without those that are to be made anew before
  std::vector<std::string> renewed;  ///< names of claims that this decision made anew
  bool more = false;                 ///< there are stale ones: to be looked at again
  // Of an election with priorities.
  bool vacant = false;       ///< candidates wait, and nobody leads
  std::string elected = {};  ///< the name with which the only holder had waited until now
};

/// Makes the first stale claim anew, and says who has the lock then. At most once for a lock in a
/// decision that comes to pass with what it returns. The record goes when none is left.
lock_state renew_first(troupe::decision_tree& tree, const std::string& path, const claims& queue);
/// Says who has the lock.
lock_state who_holds(troupe::tree_view& tree, const std::string& path, const claims& queue);

/// The sequence number of the first stale claim. Whatever is made anew is newer than those behind
/// it that came meanwhile, so these are to be made anew, too, before they get their turn.
std::optional<std::int32_t> first_stale(troupe::tree_view& tree, const std::string& path,
                                        const claims& queue);
/// Whether there is one.
bool has_stale(troupe::tree_view& tree, dialect how, const std::string& path);

/// Why the lock's node cannot have a record.
std::optional<refusal> cannot_note(troupe::tree_view& tree, const std::string& path);
/// Why a lock cannot be given past those who wait for it.
std::optional<refusal> cannot_pass(troupe::decision_tree& tree, const std::string& path,
                                   const claims& queue);
/// Leaves the record, if somebody waits: this very decision gives its zxid as a token. Whether it
/// was needed. An earlier one goes if nobody waits or is stale.
/// @param queue the claims, without those that the decision has deleted.
bool raise_floor(troupe::decision_tree& tree, const std::string& path, const claims& queue);

}  // namespace locks
