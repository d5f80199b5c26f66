/// Who waits for whom, and whether somebody waits for himself in the end.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/party.hpp"
#include "core/plain_waits.hpp"
#include "core/release.hpp"
#include "core/step_budget.hpp"

namespace locks {

/// A call that waits, numbered by whoever made it; later calls have larger numbers.
using call_number = std::uint64_t;

/// The waits of one server's callers. Of clients of other makes it is known which locks they hold;
/// what they wait for has to be told; for permits they are taken to go on. A party with several
/// claims, such as one that waits with several calls, is taken to need them all.
class wait_graph {
public:
  /// A ring of parties, each of which waits for the next.
  struct cycle {
    call_number youngest = 0;
    std::vector<blocking> edges;
    std::string text;  ///< for people
    /// The next wait of the ring.
    void add(call_number call, blocking why);
  };

  /// The call waits with this node below the lock at `path`.
  void waits(call_number call, const party& who, const std::string& path, const std::string& node);
  /// The call waits for that lock no more.
  void got(call_number call, const std::string& path);
  void forget(call_number call);
  /// Who holds the lock. Kept only of locks for which somebody waits.
  void holds(const std::string& path, dialect how, const std::vector<holder>& holders);

  /// A place in the line of a semaphore.
  struct permit_wait {
    std::string path;  ///< of the semaphore
    std::string node;
    std::int32_t place = 0;
    std::int32_t count = 0;  ///< of permits
  };
  /// The call, that waits for nothing else, stands in that line. Until it is forgotten.
  void waits_for_permits(call_number call, const party& who, const permit_wait& what);
  /// How many permits there are, and the names of all leases. Kept only of semaphores for which
  /// somebody waits.
  void permits(const std::string& path, dialect how, std::int32_t total,
               const std::vector<std::string>& leases);

  /// The waiting call keeps these znodes, of any party, held until it returns. A cycle counts only
  /// if all its calls have declared that, because any other wait may end by itself.
  void nests(call_number call, dialect how, const std::vector<std::string>& holding);

  /// Whether somebody waits for a client of another make.
  [[nodiscard]] bool needs_plain_waits() const noexcept { return !held_plainly_.empty(); }
  /// The locks for which such clients wait now.
  void plain_waits(dialect how, const std::vector<plain_line>& lines);
  /// Locks that such clients hold, and for which somebody waits.
  [[nodiscard]] const std::set<std::string>& held_plainly() const noexcept { return held_plainly_; }

  /// A ring through one who waits for the lock at `path`, or through one who has permits of the
  /// semaphore there, or through the party of `call`, if there is one. Nothing, too, if the steps
  /// do not suffice.
  [[nodiscard]] std::optional<cycle> find(const std::string& path, call_number call,
                                          step_budget& steps) const;
  [[nodiscard]] bool empty() const noexcept { return calls_.empty(); }

private:
  struct wait {
    std::string who;
    std::map<std::string, std::string> nodes = {};  ///< path to the caller's node
    std::optional<permit_wait> permits = {};
    std::vector<std::string> holding = {};  ///< See `nests`.
  };
  struct semaphore {
    std::int32_t total = 0;
    std::map<std::string, std::vector<std::string>> leases;  ///< names by party
    std::set<std::pair<std::int32_t, call_number>> line;     ///< by place
  };
  struct search;
  struct reduction;
  struct nesting;

  // wait_graph_nesting.cpp
  [[nodiscard]] std::optional<cycle> find_nested(const std::string& path, step_budget& steps) const;
  void forget_holding(call_number call, const wait& ended);

  // wait_graph_permits.cpp
  [[nodiscard]] std::optional<cycle> find_stuck(const std::string& path, call_number call,
                                                step_budget& steps) const;
  void leave_line(call_number call, const permit_wait& what);

  static std::string party_of(dialect how, const holder& one);
  static bool is_plain(const std::string& party) { return party.starts_with("0x"); }

  [[nodiscard]] std::optional<cycle> find_ring(const std::string& path, step_budget& steps) const;

  std::map<call_number, wait> calls_;
  std::map<std::string, std::set<call_number>> by_party_;
  std::map<std::string, std::set<call_number>> by_path_;
  struct known_holder {
    std::string who;
    std::string node;
  };
  std::map<std::string, std::vector<known_holder>> holders_;
  std::set<std::string> held_plainly_;  ///< of these, those that clients of other makes have
  struct plain_wait {
    std::string path, node;
    std::shared_ptr<const std::vector<known_holder>> holders;  ///< one list for all who wait there
  };
  std::map<std::string, std::vector<plain_wait>> plain_;  ///< by party
  std::map<std::string, semaphore> semaphores_;
  /// The calls that keep a znode held, by its path. Has no empty set.
  std::map<std::string, std::set<call_number>> kept_by_;
  dialect how_ = dialect::curator;  ///< Of the mount, as `nests` has received it.
};

}  // namespace locks
