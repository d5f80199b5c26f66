#include "actors/tree/core/deciding/size_budget.hpp"

#include <algorithm>
#include <cstdlib>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "actors/tree/core/state/largest_object.hpp"

namespace troupe::tree {
namespace {

/// A mount of bulk data can always use this fraction of the share, so that a full queue does not
/// stop the events of triggers.
constexpr std::int64_t guaranteed_bulk_divisor = 32;

bool exceeds_budget(std::int64_t bytes, std::uint64_t limit, size_budget::writer by) {
  const auto allowed = by == size_budget::writer::recipe ? limit + limit / 10 : limit;
  return limit != 0 && bytes > static_cast<std::int64_t>(allowed);
}

std::string too_young_note(std::int64_t amount, const char* unit) {
  if (amount <= 0) return {};
  return formatted("; empty objects take {}{}, but are too young to be removed", amount, unit);
}

/// A quota can cover the objects of several users.
bool may_see_object(const state& committed, const std::string& path, const identities& caller) {
  const auto& access = committed.access();
  known_permissions known;
  for (const auto* const checked : {committed.find(parent_path(path)), committed.find(path)}) {
    if (checked != nullptr &&
        !access.passes_acl(*committed.acl_of(*checked).list, permission_read, caller, known))
      return false;
  }
  return access.policy().grants(caller, permission_read, path);
}

}  // namespace

decision_refused quota_excess::refusal(const state& committed, const identities& caller,
                                       wall_time now) const {
  auto& account = *quota->shared;
  const bool is_recent = account.largest_at && std::abs(now.ms - account.largest_at->ms) < 1000;
  if (!is_recent && !quota->limits.is_plain()) {
    account.largest =
        largest_object(committed, *quota, of_bytes ? &quota_usage::bytes : &quota_usage::count);
    account.largest_at = now;
  }
  const bool names_object = !quota->limits.is_plain() && !account.largest.empty() &&
                            may_see_object(committed, account.largest, caller);
  const auto advice = names_object ? account.largest + " takes the most, so make it keep less"
                                   : std::string{"consume or delete data"};
  const auto young = of_bytes ? too_young_note(account.too_young.bytes, " bytes")
                              : too_young_note(account.too_young.count, " znodes");
  return {error_code::quota_exceeded,
          formatted("{} allows {}{}, and this call needs {}{}; {}, or raise the quota",
                    quota->description(), limit, of_bytes ? " bytes" : " znodes", size, young,
                    advice),
          {std::string{quota->subject}, static_cast<std::uint64_t>(limit),
           static_cast<std::uint64_t>(size)}};
}

void tree_growth::add(const quota_table::entry& quota, bool is_checked, bool is_marked,
                      quota_usage more) {
  auto sum = std::ranges::find_if(
      by_quota, [&](const quota_growth& known) { return known.quota->shared == quota.shared; });
  if (sum == by_quota.end()) sum = by_quota.insert(sum, {&quota});
  if (is_checked && !std::exchange(sum->is_checked, true)) sum->quota = &quota;
  sum->is_unmarked = sum->is_unmarked || !is_marked;
  sum->more += more;
  if (more.count < 0) ++sum->deleted;
}

std::optional<quota_excess> tree_growth::exceeded_quota(bool is_new_work) const {
  // A recipe that does not mark its new work is taken to consume when it replaces znodes by about
  // as much data.
  constexpr std::int64_t bytes_per_deletion = 1024;
  for (const auto& sum : by_quota) {
    if (!sum.is_checked || !(is_new_work || sum.is_unmarked)) continue;
    const auto moved = is_new_work ? 0 : sum.deleted;
    if (auto over = find_quota_excess(*sum.quota, sum.more, {moved, moved * bytes_per_deletion}))
      return over;
  }
  return std::nullopt;
}

std::string size_budget::excess::message() const {
  const auto bytes = formatted("{} bytes", limit);
  const auto young = too_young_note(too_young, " bytes");
  if (of == kind::tree)
    return formatted("the tree has reached or would exceed its limit of {} (max_bytes of "
                     "tree.znode){}; delete znodes, or raise the option",
                     bytes, young);
  if (of == kind::mount) {
    return formatted("the mount {} would exceed its limit of {} (max_mount_bytes){}; consume or "
                     "delete its data, or raise the option",
                     mount, bytes, young);
  }
  return formatted("the mount {} cannot grow, because the messages of all mounts would exceed "
                   "their share of {} (three quarters of the memory left below max_bytes of "
                   "tree.znode){}; consume or delete messages, or raise the option",
                   mount, bytes, young);
}

std::int64_t size_budget::tree_bytes() const {
  return static_cast<std::int64_t>(committed_.size_bytes()) + in_flight_.front();
}

std::int64_t size_budget::mount_bytes(const mount_table::mount& mount) const {
  return mount.bytes + (mount.index + 1 < in_flight_.size() ? in_flight_[mount.index + 1] : 0);
}

void size_budget::set_idle_bytes(const mount_table::mount* mount, idle_bytes bytes) {
  const auto slot = mount == nullptr ? 0 : mount->index + 1;
  if (idle_.size() <= slot) idle_.resize(slot + 1);
  idle_[slot] = bytes;
}

size_budget::idle_bytes size_budget::idle_in(const mount_table::mount* mount) const noexcept {
  const auto slot = mount == nullptr ? 0 : mount->index + 1;
  return slot < idle_.size() ? idle_[slot] : idle_bytes{};
}

size_budget::bulk_usage size_budget::bulk(bool counts_reclaimable) const {
  bulk_usage usage;
  for (const auto& mount : committed_.mounts().all())
    if (mount.limits.bulk)
      usage.bytes += mount_bytes(mount) - (counts_reclaimable ? 0 : reclaimable(&mount));
  const auto all = tree_bytes() - (counts_reclaimable ? 0 : reclaimable(nullptr));
  const auto room = static_cast<std::int64_t>(limit_) - (all - usage.bytes);
  if (limit_ != 0) usage.limit = std::max<std::int64_t>(room / 4 * 3, 1);
  return usage;
}

std::optional<size_budget::excess> size_budget::check(const tree_growth& growth, writer by) const {
  if (growth.total > 0 &&
      exceeds_budget(tree_bytes() - reclaimable(nullptr) + growth.total, limit_, by))
    return excess{excess::kind::tree, limit_, {}, idle_in(nullptr).too_young};
  for (const auto& [mount, more] : growth.by_mount) {
    // Consuming and deleting work even in a mount whose limit was lowered.
    const bool consumes =
        mount->limits.bulk ? by != writer::client : by == writer::recipe && growth.deletes;
    if (more <= 0 || consumes) continue;
    const auto bytes = mount_bytes(*mount) - reclaimable(mount) + more;
    if (exceeds_budget(bytes, mount->limits.max_bytes, by))
      return excess{excess::kind::mount, mount->limits.max_bytes, mount->path,
                    idle_in(mount).too_young};
    // A message that moves between mounts needs no room.
    if (!mount->limits.bulk || limit_ == 0 || growth.total <= 0) continue;
    const auto all = bulk(false);
    if (all.bytes + more > all.limit && bytes > all.limit / guaranteed_bulk_divisor)
      return excess{excess::kind::bulk, static_cast<std::uint64_t>(all.limit), mount->path,
                    idle_in(mount).too_young};
  }
  return std::nullopt;
}

void size_budget::add(pending_growth growth) {
  if (growth.bytes == 0) return;
  TROUPE_CHECK(pending_.empty() || pending_.back().at <= growth.at, "zxids are proposed in order");
  if (in_flight_.size() <= growth.slot) in_flight_.resize(growth.slot + 1);
  in_flight_[growth.slot] += growth.bytes;
  pending_.push_back(growth);
}

void size_budget::proposed(zxid at, const tree_growth& growth) {
  add({at, 0, growth.total});
  for (const auto& [mount, bytes] : growth.by_mount)
    add({at, mount->index + 1, bytes});
  for (const auto& sum : growth.by_quota) {
    sum.quota->shared->in_flight += sum.more;
    pending_usage_.push_back({at, sum.quota->shared, sum.more});
  }
}

void size_budget::apply_usage(zxid at) {
  for (; !pending_usage_.empty() && pending_usage_.front().at <= at; pending_usage_.pop_front())
    pending_usage_.front().of->in_flight += -pending_usage_.front().more;
}

void size_budget::applied(zxid at) {
  for (; !pending_.empty() && pending_.front().at <= at; pending_.pop_front())
    in_flight_[pending_.front().slot] -= pending_.front().bytes;
  apply_usage(at);
}

void size_budget::clear() {
  if (!pending_usage_.empty()) apply_usage(pending_usage_.back().at);
  pending_.clear();
  std::ranges::fill(in_flight_, 0);
}

}  // namespace troupe::tree
