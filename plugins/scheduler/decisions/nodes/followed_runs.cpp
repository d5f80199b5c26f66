#include "decisions/nodes/followed_runs.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>

#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/run_order.hpp"

namespace scheduler {
namespace {

/// The memory of a run's two znodes, and the accesses that move it into the list.
constexpr std::size_t followed_run_bytes = 1'024, followed_run_accesses = 8;

std::string followed_names(book& with, const std::string& job) {
  return with.paths().trigger(job) + "/followed";
}

std::string followed_order(book& with, const std::string& job) {
  return with.paths().trigger(job) + "/followed_order";
}

bool is_followed_list_full(book& with, const std::string& job) {
  return trigger_of(with, job).following.size() >= max_listed_followed;
}

}  // namespace

bool has_followed_run(book& with, const std::string& job, const std::string& run) {
  return std::ranges::count(trigger_of(with, job).following, run) > 0 ||
         (is_followed_list_full(with, job) &&
          with.tree().node(followed_names(with, job) + "/" + run).has_value());
}

bool push_followed_run(book& with, const std::string& job, const std::string& run) {
  if (!is_followed_list_full(with, job)) {
    trigger_of(with, job).following.push_back(run);
    return true;
  }
  auto& tree = with.tree();
  const auto names = followed_names(with, job), order = followed_order(with, job);
  const auto parent = tree.node(names);
  const auto unlisted = parent ? static_cast<std::size_t>(parent->stat.num_children) : 0;
  if (max_listed_followed + unlisted >= newest_definition(with, job).overlap.backlog ||
      !tree.has_room(with.paths().job(job), followed_run_bytes))
    return false;
  if (!parent) {
    create_node(tree, names, {});
    create_node(tree, order, {});
  }
  create_node(tree, names + "/" + run, {});
  create_node(tree, order + "/" + order_entry(tree.next_zxid(), run), {});
  return true;
}

void pop_followed_run(book& with, const std::string& job) {
  const bool was_full = is_followed_list_full(with, job);
  auto& listed = trigger_of(with, job).following;
  TROUPE_CHECK(!listed.empty(), "the caller has read the first followed run");
  listed.erase(listed.begin());
  if (!was_full) return;
  auto& tree = with.tree();
  const auto order = followed_order(with, job);
  for (const auto& entry : tree.children_after(order, {}, 1)) {
    with.budget.spend(work_kind::search, followed_run_accesses);
    listed.push_back(run_in_entry(entry));
    for (const auto& path : {order + "/" + entry, followed_names(with, job) + "/" + listed.back()})
      must(tree.remove(path, troupe::any_version), "remove", path);
  }
}

}  // namespace scheduler
