/// What clients that do not call may write below the mount.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include <troupe/base/decision.hpp>

#include "core/znodes/layout.hpp"
#include "decisions/nodes/worker_logins.hpp"
#include "decisions/sources/pending_events.hpp"

namespace scheduler {

/// So many can still be listed by a decision that does something else, too.
inline constexpr std::size_t most_workers = 5'000;

/// Why nobody else may be a worker now; nothing if somebody may.
std::optional<std::string> no_more_workers(troupe::tree_view& tree, const layout& paths);

/// From level 9, returns an error if the worker at `path` registers without naming its jobs.
std::optional<std::string> about_missing_jobs(troupe::tree_view& tree, const std::string& path,
                                              std::string_view record);

/// A plain client may make the ephemeral node of its worker, change and remove it, and write,
/// change and remove reports below what this worker has. It may make, change and remove nodes below
/// events/<job>, each of which begins a run, and remove names below once/ that nobody asks for any
/// more, and set ACLs. All other znodes below the mount are private. An operator may replace or
/// delete a corrupt record, to repair it.
class nodes_guard final : public troupe::mount_guard {
public:
  /// @param strict false: an operator may write every znode
  explicit nodes_guard(layout paths, bool strict = true,
                       std::shared_ptr<worker_logins> logins = std::make_shared<worker_logins>(),
                       duration keep_runs = 0);
  [[nodiscard]] std::optional<std::string> objection(troupe::tree_view& tree,
                                                     const write& what) const override;
  /// The token of an assignment is its fence.
  [[nodiscard]] std::optional<bool> is_holder(troupe::tree_view& tree, std::string_view path,
                                              troupe::zxid token) const override;
  /// A message from another recipe waits beside the events of the job that it names.
  [[nodiscard]] bool receive(troupe::decision_tree& tree,
                             const troupe::recipe_message& message) const override;
  [[nodiscard]] std::string_view name() const noexcept override { return name_; }

private:
  [[nodiscard]] std::optional<std::string> about_layout(troupe::tree_view& tree,
                                                        const write& what) const;
  [[nodiscard]] bool is_repair(troupe::tree_view& tree, const write& what) const;
  [[nodiscard]] std::optional<std::string> about_worker(troupe::tree_view& tree, const write& what,
                                                        std::string_view worker) const;
  [[nodiscard]] std::optional<std::string> about_report(troupe::tree_view& tree, const write& what,
                                                        std::string_view worker) const;
  [[nodiscard]] std::optional<std::string> about_event(troupe::tree_view& tree, const write& what,
                                                       std::string_view job) const;
  [[nodiscard]] std::optional<std::string> about_closed_job(troupe::tree_view& tree,
                                                            const write& what) const;
  [[nodiscard]] bool is_broken(troupe::tree_view& tree, std::string_view path) const;

  const layout paths_;
  const bool strict_;
  const std::string name_;
  const std::shared_ptr<worker_logins> logins_;
  const settings for_messages_;  ///< Has only what the lookup of a job and a key needs.
};

}  // namespace scheduler
