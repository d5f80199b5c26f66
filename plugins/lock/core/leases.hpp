/// What clients hold by capabilities.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/release.hpp"

namespace locks {

/// What one call got: dropping it gives it back.
struct lease {
  struct part {
    std::string path;
    troupe::zxid token;
    std::vector<std::string> nodes;  ///< whole paths: while one of them is there, it is held
  };
  troupe::session_id session;
  std::uint64_t request = 0;
  bool permits = false;
  std::vector<part> tokens;
  std::string owner = {};  ///< with the session, who has it
  bool detached = false;   ///< The caller has no capability, and releases by token.
};

/// The leases of one mount, while one server leads. A party that holds a lock by two calls has two
/// leases of one token; only when both are dropped the lock is given back. A call that was made
/// again, because its connection was lost, has one: the newest.
class lease_book {
public:
  void add(std::uint64_t number, lease what);
  struct given_back {
    release_ask ask;
    bool permits = false;
  };
  /// Null if there is no such lease, or nothing is left of it.
  [[nodiscard]] const lease* find(std::uint64_t number) const;
  /// How many leases there are of what was got with this token.
  [[nodiscard]] std::size_t count(const std::string& path, troupe::zxid token) const;
  /// Whether a lease has this znode.
  [[nodiscard]] bool covers(const std::string& node) const { return by_node_.contains(node); }
  /// The newest lease that this call gave; zero if there is none.
  [[nodiscard]] std::uint64_t of_call(troupe::session_id session, std::uint64_t request) const;
  /// What nobody holds any more when this lease is dropped.
  std::vector<given_back> drop(std::uint64_t number);
  struct lost_token {
    troupe::session_id session;
    std::string path;
    troupe::zxid token;
    std::set<std::uint64_t> leases;  ///< that there were
    bool detached = false;           ///< All of them were detached.
  };
  /// A node was deleted. Leases of what is held no more are forgotten.
  /// @return what that is, if there were leases of it.
  std::optional<lost_token> lost(const std::string& node);
  [[nodiscard]] std::size_t size() const noexcept { return leases_.size(); }

private:
  using call_key = std::pair<troupe::session_id, std::uint64_t>;
  using token_key = std::pair<std::string, troupe::zxid>;
  struct held_token {
    std::set<std::uint64_t> leases;
    std::set<std::string> nodes;
  };

  void forget(std::uint64_t number);

  std::map<std::uint64_t, lease> leases_;
  std::map<call_key, std::uint64_t> by_call_;
  std::map<token_key, held_token> tokens_;
  std::map<std::string, token_key> by_node_;
};

}  // namespace locks
