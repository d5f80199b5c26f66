/// The writes that the trees of one history must have, and those that they may have.
#pragma once

#include <map>
#include <set>
#include <string>

#include <troupe/base/time.hpp>

namespace troupe::test::accidents {

/// Each write creates a child of the root, so a tree is a set of names.
using write_set = std::set<std::string>;

/// A ledger is replaced only when the operator chooses to lose writes.
class write_ledger {
public:
  /// `inherited` are the writes of the backup or of ZooKeeper's files.
  explicit write_ledger(const write_set& inherited = {});

  void record_attempt(const std::string& name) { allowed_.insert(name); }
  void record_acknowledgement(const std::string& name, monotonic_time now) {
    acknowledged_.emplace(name, now);
  }

  /// Says what is wrong with `tree`, or returns an empty text. The tree must have the inherited
  /// writes, and those that were acknowledged before `cutoff`.
  [[nodiscard]] std::string check(const write_set& tree, monotonic_time cutoff) const;

  [[nodiscard]] const write_set& allowed() const noexcept { return allowed_; }

private:
  /// Inherited writes have the earliest time.
  std::map<std::string, monotonic_time> acknowledged_;
  write_set allowed_;
};

}  // namespace troupe::test::accidents
