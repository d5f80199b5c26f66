/// Recipes that keep plain clients from breaking what they rely on.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/decision.hpp>

#include "actors/tree/core/deciding/checks.hpp"

namespace troupe::tree {

/// What a person should hear about code that recipes brought here, and about limits.
struct complaint {
  enum class kind : std::uint8_t {
    decision_failed,
    guard_objected,
    guard_failed,
    too_long,
    too_slow,
    tree_full,
    mount_full,
    retries_full
  };
  kind what = kind::decision_failed;
  std::string name;  ///< of the decision or guard
  std::string reason;
  session_id session;
  std::string path;  ///< of a write that was refused
};

/// The guards by their mounts, and what they said.
class mount_guards final : public write_guards {
public:
  mount_guards(const state& committed, const tree_options& options, overlay& pending)
      : committed_(committed), options_(options), pending_(pending) {}

  /// Null: the mount has none any more.
  void set(std::string mount, std::shared_ptr<const mount_guard> guard);
  [[nodiscard]] bool empty() const noexcept { return guards_.empty(); }
  [[nodiscard]] bool is_mount(std::string_view path) const { return guards_.contains(path); }
  /// Returns the guard of exactly this mount, or null.
  [[nodiscard]] const mount_guard* at(std::string_view mount) const {
    const auto found = guards_.find(mount);
    return found == guards_.end() ? nullptr : found->second.guard.get();
  }
  error_code ask(const mount_guard::write& what) override;
  std::optional<bool> is_holder(tree_view& tree, const guard_op& what) override;
  /// What is to be left of an ephemeral node whose session has expired. A guard that fails says
  /// that nothing is: the session ends all the same.
  [[nodiscard]] std::optional<mount_guard::remnant> remains(std::string_view path,
                                                            session_id session);

  void complain(complaint about);
  /// Since the last call; not more than the limit, the rest was dropped.
  [[nodiscard]] std::vector<complaint> take_complaints() { return std::exchange(complaints_, {}); }
  static constexpr std::size_t most_complaints = 64;

private:
  struct entry {
    std::shared_ptr<const mount_guard> guard;
    std::vector<std::string> elsewhere;
  };
  /// The guard of the mount that the path is in; null if it is in none.
  [[nodiscard]] const mount_guard* guard_of(std::string_view path) const;
  error_code ask(const mount_guard& guard, const mount_guard::write& what);
  void failed(const mount_guard& guard, session_id session, std::string_view path, std::string why);
  /// What `question` gives, which asks the guard; nothing if that throws, and people are told.
  template <class F>
  auto answer_of(const mount_guard& guard, session_id session, std::string_view path, F question);

  const state& committed_;
  const tree_options& options_;
  overlay& pending_;
  std::map<std::string, entry, std::less<>> guards_;
  std::string common_prefix_;  ///< Every guarded path begins with it.
  std::vector<complaint> complaints_;
};

}  // namespace troupe::tree
