#include "actors/tree/size_monitor.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/removable_metrics.hpp>

#include "actors/tree/core/state/largest_subtree.hpp"

namespace troupe::tree {
namespace {

/// Names the recipes' data that this server does not mount. Clients can create such znodes too.
void report_unmounted(const state& committed,
                      std::vector<std::pair<std::string, std::string>>& facts) {
  constexpr std::size_t max_checked = 1000, max_reported = 32;
  std::size_t checked = 0, reported = 0;
  for (const auto& root : committed.recipe_roots()) {
    if (++checked > max_checked || reported == max_reported) return;
    if (committed.mounts().find(root) != nullptr) continue;
    facts.emplace_back("unmounted:" + std::to_string(++reported), root);
  }
}

}  // namespace

size_monitor::size_monitor(std::uint64_t limit, sdk::metrics& metrics)
    : limit_(limit), metrics_(metrics) {}

void size_monitor::observe(const tree& of) {
  const auto& committed = of.committed();
  size_ = committed.size_bytes();
  const auto reclaimable = static_cast<std::uint64_t>(of.preparing().budget().reclaimable(nullptr));
  needed_ = size_ - std::min(size_, reclaimable);
  if (needed_ < limit_ / 10 * 7) logged_ = false;
  if (!is_nearly_full() || std::exchange(logged_, true)) return;
  sdk::log::warning("tree_nearly_full",
                    {{"size_bytes", size_},
                     {"max_bytes", limit_},
                     {"largest_subtree", largest_subtree(committed.nodes())},
                     {"do", "find large subtrees with `troupe du` and delete znodes, or raise "
                            "max_bytes if memory allows"}});
}

void size_monitor::report(const tree& of,
                          std::vector<std::pair<std::string, std::string>>& facts) const {
  const auto set = [&](const char* name, const char* help, auto value,
                       const sdk::metric_labels& labels = {}) {
    metrics_.gauge(name, help, labels).set(static_cast<double>(value));
  };
  const auto warn = [&](const std::string& subject, auto bytes, auto limit, const char* effect) {
    if (limit == 0 || std::cmp_less(bytes, limit / 10 * 8)) return;
    facts.emplace_back("warning", formatted("{} {} of {} bytes {}", subject, bytes, limit, effect));
  };
  set("troupe_tree_size_bytes", "Estimated memory of znodes and ACLs.", size_);
  set("troupe_tree_max_bytes", "Limit of troupe_tree_size_bytes; 0 if there is none.", limit_);
  set("troupe_tree_nearly_full", "1 if the tree has reached 80 percent of its limit.",
      is_nearly_full());
  if (is_nearly_full())
    facts.emplace_back("largest_subtree", largest_subtree(of.committed().nodes()));
  facts.emplace_back("reclaimable_bytes", std::to_string(size_ - needed_));
  warn("the tree takes", needed_, limit_,
       "(max_bytes); at the limit, writes that make it grow are refused, so delete znodes or raise "
       "the limit");

  const auto bulk = of.preparing().budget().bulk();
  set("troupe_tree_bulk_bytes", "Estimated memory of the mounts that hold messages.", bulk.bytes);
  set("troupe_tree_bulk_max_bytes", "Limit of troupe_tree_bulk_bytes; 0 if there is none.",
      bulk.limit);
  facts.emplace_back("bulk_bytes", std::to_string(bulk.bytes));
  facts.emplace_back("bulk_max_bytes", std::to_string(bulk.limit));
  const auto needed_bulk = of.preparing().budget().needed_bulk().bytes;
  facts.emplace_back("bulk_reclaimable_bytes", std::to_string(bulk.bytes - needed_bulk));
  if (bulk.bytes > 0)
    warn("messages take", needed_bulk, bulk.limit,
         "(their share of max_bytes); at the limit, queues, topics and triggers can refuse new "
         "messages, so consume or delete some");

  for (const auto& mount : of.committed().mounts().all()) {
    if (mount.removed) continue;
    const sdk::metric_labels labels{{"mount", mount.path}};
    set("troupe_mount_bytes", "Estimated memory of a mount's znodes.", mount.bytes, labels);
    set("troupe_mount_max_bytes", "Limit of troupe_mount_bytes; 0 if there is none.",
        mount.limits.max_bytes, labels);
    facts.emplace_back("mount_bytes:" + mount.path, std::to_string(mount.bytes));
    if (mount.limits.max_bytes != 0)
      facts.emplace_back("mount_max_bytes:" + mount.path, std::to_string(mount.limits.max_bytes));
    const auto reclaimable = of.preparing().budget().reclaimable(&mount);
    if (reclaimable > 0)
      facts.emplace_back("mount_reclaimable_bytes:" + mount.path, std::to_string(reclaimable));
    warn(formatted("the mount {} takes", mount.path), mount.bytes - reclaimable,
         mount.limits.max_bytes,
         "(max_mount_bytes); at the limit, new work is refused, so delete data or raise the limit");
  }

  report_unmounted(of.committed(), facts);

  const auto& retries = of.committed().retries();
  set("troupe_tree_retry_bytes", "Estimated memory of the records that detect repeated requests.",
      retries.bytes());
  set("troupe_tree_retry_max_bytes", "Limit of troupe_tree_retry_bytes.", retries.max_bytes());
  set("troupe_tree_retry_evicted_bytes",
      "Part of troupe_tree_retry_bytes for the keys of requests whose results were evicted.",
      retries.evicted_bytes());
  warn("the keys of requests whose results were evicted take", retries.evicted_bytes(),
       retries.max_bytes() / 4 * 3,
       "(three quarters of max_retry_bytes); at the limit, requests with a key are throttled, so "
       "raise max_retry_bytes");
  set("troupe_tree_change_bytes",
      "Memory of the recent changes that are kept for watches and triggers.", of.changes().bytes());
}

}  // namespace troupe::tree
