#include "service_cache.hpp"

#include <algorithm>
#include <stdexcept>

namespace services {
namespace {

constexpr std::size_t max_log_entries = 1000;
/// A refresh decodes so many instances of its backlog. It also decodes as many as have changed
/// since the backlog began, so that writers cannot keep it from finishing.
constexpr std::size_t refresh_slice = 100;

}  // namespace

service_view::changes service_view::changes_since(std::uint64_t known, std::size_t max,
                                                  const std::string& after,
                                                  const id_filter& is_visible) const {
  const auto shows = [&](const std::string& id) { return !is_visible || is_visible(id); };
  changes found;
  found.complete = known == 0 || known < log_start_ || known > version_;
  if (found.complete) {
    std::string last;
    for (auto cached = entries_.upper_bound(after); cached != entries_.end(); ++cached) {
      if (!shows(cached->first)) continue;
      if (max != 0 && found.instances.size() == max) {
        found.next = last;
        break;
      }
      found.instances.push_back(&cached->second.decoded);
      last = cached->first;
    }
    return found;
  }
  std::set<std::string> ids;
  for (auto change = log_.rbegin(); change != log_.rend() && change->first > known; ++change)
    ids.insert(change->second);
  for (const auto& id : ids) {
    if (const auto cached = entries_.find(id); cached != entries_.end() && shows(id))
      found.instances.push_back(&cached->second.decoded);
    else
      found.removed.push_back(id);
  }
  return found;
}

bool service_view::refresh(sdk::txn& txn, const sdk::znode& service, const troupe::stat& stat,
                           std::size_t& budget) {
  if (stat.pzxid != listed_) {
    const auto count = static_cast<std::size_t>(stat.num_children);
    sdk::txn::check_limit("the maximum number of instances of a service", count,
                          max_cached_instances, service);
    if (count > budget) return false;
    budget -= count;
    compare_names(txn.children(service, count + 1));
    listed_ = stat.pzxid;
  }
  const auto current = std::max(stat.mzxid, stat.pzxid);
  if (backlog_ == 0) backlog_ = stale_.size();
  backlog_ -= std::min(backlog_, refresh_slice);
  for (; !stale_.empty(); --budget) {
    if (budget == 0 || stale_.size() <= backlog_) return false;
    if (reread(txn, service, *stale_.begin()) && version_ != 0) {
      // Watchers may already have `version_`, so the change belongs to a later one.
      newest_change_ = std::max(current.value, version_ + 1);
      log_.emplace_back(newest_change_, *stale_.begin());
    }
    stale_.erase(stale_.begin());
  }
  for (; log_.size() > max_log_entries; log_.pop_front())
    log_start_ = std::max(log_start_, log_.front().first);
  // The previous leader may have missed a ZooKeeper client's last change of an instance.
  if (version_ == 0) {
    newest_change_ = current.value + (current.epoch() == txn.id().epoch() ? 0 : 1);
    // A watcher's higher version of an earlier epoch is one that a restore has lost.
    log_start_ = std::max(newest_change_, troupe::zxid::of(txn.id().epoch(), 0).value);
  }
  version_ = current.value;
  return true;
}

void service_view::compare_names(const std::vector<std::string>& names) {
  auto cached = entries_.begin();
  for (const auto& name : names) {
    for (; cached != entries_.end() && cached->first < name; ++cached)
      stale_.insert(cached->first);
    if (cached != entries_.end() && cached->first == name)
      ++cached;
    else
      stale_.insert(name);
  }
  for (; cached != entries_.end(); ++cached)
    stale_.insert(cached->first);
}

bool service_view::reread(sdk::txn& txn, const sdk::znode& service, const std::string& id) {
  const auto found = txn.find(existing_child(service, id));
  if (!found) {
    picker_.erase(id);
    return entries_.erase(id) > 0;
  }
  auto& cached = entries_[id];
  if (cached.modified == found->stat.mzxid) return false;
  cached = {decode_instance(id, found->data.view()), found->stat.mzxid};
  cached.decoded.token = found->stat.czxid.value;
  if (cached.decoded.current_state() == state::available)
    picker_.set(cached.decoded.endpoint);
  else
    picker_.erase(id);
  return true;
}

service_view* service_cache::load(sdk::txn& txn, const sdk::znode& service, std::size_t& budget) {
  if (txn.has_changes())
    throw std::logic_error{"the service cache was loaded in a transaction with uncommitted "
                           "changes; this is a bug in Troupe, please report it"};
  if (std::exchange(epoch_, txn.id().epoch()) != txn.id().epoch()) views_.clear();
  const auto found = txn.find(service);
  if (const auto* known = peek(service); known && (!found || found->stat.czxid != known->created()))
    views_.erase(service.path());
  if (!found) return &missing_;
  auto& view = views_.try_emplace(service.path(), found->stat.czxid, txn.id().value).first->second;
  return view.refresh(txn, service, found->stat, budget) ? &view : nullptr;
}

service_view* service_cache::load_for_call(sdk::txn& txn, const sdk::znode& service) {
  auto budget = cache_budget;
  auto* view = load(txn, service, budget);
  if (view == nullptr) txn.run_again();
  return view;
}

void service_cache::invalidate(const sdk::znode& service, const std::string& id) {
  if (const auto found = views_.find(service.path()); found != views_.end())
    found->second.invalidate(id);
}

const service_view* service_cache::peek(const sdk::znode& service) const {
  const auto found = views_.find(service.path());
  return found == views_.end() ? nullptr : &found->second;
}

}  // namespace services
