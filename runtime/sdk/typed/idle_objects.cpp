#include <troupe/sdk/idle_objects.hpp>

#include <algorithm>
#include <chrono>

#include <troupe/base/expired_names.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::sdk {
namespace {

znode expired_znode(txn& in) { return in.private_root(false) / private_znodes::expired; }

blob stored_expired_names(txn& in) {
  const auto found = in.find(expired_znode(in));
  return found ? found->data : blob{};
}

}  // namespace

milliseconds idle_clock::pause() const {
  return std::clamp(period_ / 4, milliseconds{250}, milliseconds{60'000});
}

bool idle_clock::begin_pass(txn& in) {
  // Waiting calls need a moment to reach a new leader.
  const bool is_new_term = readings_.empty() || readings_.back().second.epoch() != in.id().epoch();
  const auto now = in.elapsed();
  for (; !readings_.empty() && now - readings_.front().first >= period_; readings_.pop_front())
    horizon_ = std::max(horizon_, readings_.front().second);
  if (readings_.empty() || readings_.back().second != in.id()) readings_.emplace_back(now, in.id());
  return !is_new_term;
}

bool idle_clock::is_idle(txn& in, const znode& node) {
  const auto found = in.find(node);
  if (!found) return true;
  const auto modified = found->stat.mzxid;
  if (in.elapsed() - in.elapsed_at(modified, {found->stat.mtime_ms}) >= period_)
    horizon_ = std::max(horizon_, zxid{modified.value + 1});
  return is_old(std::max(modified, found->stat.pzxid));
}

option_spec idle_policy_option(const std::string& object, milliseconds min_idle) {
  auto spec =
      option_spec::duration(
          "keep_idle", formatted("Removes {} this long after its last use, which ends the watches "
                                 "and waits of ZooKeeper clients on it. 0s keeps it for ever. "
                                 "Without this option, it stays until room is short.",
                                 object))
          .must_agree()
          .between(std::chrono::seconds{0}, std::chrono::hours{8760})
          .not_required()
          .for_example("1h");
  spec.former_default = std::chrono::nanoseconds{min_idle};
  return spec;
}

idle_policy idle_policy_of(const option_values& options, milliseconds min_idle) {
  if (!options.has("keep_idle")) return {min_idle};
  return {.period = options.milliseconds("keep_idle"), .is_timed = true};
}

bool has_own_acl(txn& in, const znode& node) {
  const auto found = in.find(node);
  return found && (found->stat.aversion != 0 ||
                   in.acl_of(node) != in.acl_of(znode{std::string{parent_path(node.path())}}));
}

bool has_own_quota(txn& in, const znode& node) {
  return in.child_count(znode{"/zookeeper/quota" + node.path()}) > 0;
}

bool may_expire(txn& in, const znode& object, idle_clock& idle) {
  const auto found = in.find(object);
  return found && found->kind == node_kind::persistent && idle.is_idle(in, object) &&
         !has_own_acl(in, object) && !has_own_quota(in, object);
}

reclaimable measure_object(txn& in, std::vector<znode> subtrees) {
  constexpr std::size_t max_znodes = 1500;
  reclaimable object;
  if (!subtrees.empty()) object.top = subtrees.front().path();
  for (std::size_t i = 0; i < subtrees.size(); ++i) {
    const auto node = subtrees[i];
    const auto found = in.find(node);
    if (!found) continue;
    object.size.add(node.path(), found->stat.data_length);
    object.last_used = std::max({object.last_used, found->stat.mzxid, found->stat.pzxid});
    if (found->stat.num_children == 0 || subtrees.size() >= max_znodes) continue;
    for (const auto& name : in.children(node, max_znodes - subtrees.size()))
      subtrees.emplace_back(node.path() + "/" + name);
  }
  return object;
}

object_lister list_children(std::function<znode(txn&)> parent, std::size_t page) {
  return [parent = std::move(parent), page](txn& in, std::string& position) {
    const auto top = parent ? parent(in) : in.mount();
    const auto names = in.children(top, page, position);
    position = names.size() < page ? "" : names.back();
    std::vector<znode> objects;
    for (const auto& name : names)
      if (name.size() <= znode::max_name_bytes && name != private_znodes::root_name)
        objects.emplace_back(top.path() + "/" + name);
    return objects;
  };
}

void expire_idle_objects(recipe& owner, milliseconds period,
                         std::function<void(txn&, const znode&, idle_clock&)> expire,
                         std::function<znode(txn&)> parent) {
  const auto inspect = [](txn& in, const znode& object, idle_clock& idle) {
    return may_expire(in, object, idle) ? std::optional{reclaimable{}} : std::nullopt;
  };
  const auto remove = [expire = std::move(expire)](txn& in, const znode& object, idle_clock& idle) {
    expire(in, object, idle);
    return 1;
  };
  remove_idle_objects(
      owner, {.period = period, .is_timed = true},
      {.inspect = inspect, .remove = remove, .list = list_children(std::move(parent))});
}

bool has_expired(txn& in, const znode& object) {
  return expired_names::find_in(stored_expired_names(in).view(), object.path()).has_value();
}

std::int64_t next_number(txn& in, const znode& object) {
  const auto found = expired_names::find_in(stored_expired_names(in).view(), object.path());
  return found ? found->upper_bound : 1;
}

bool forget_expired(txn& in, const znode& object) {
  expired_names names{stored_expired_names(in).view()};
  const bool is_known = names.find(object.path()).has_value();
  if (names.remove(object.path())) in.put(expired_znode(in), names.encode());
  return is_known;
}

void record_expired(txn& in, const std::vector<znode>& objects) {
  if (objects.empty()) return;
  expired_names names{stored_expired_names(in).view()};
  for (const auto& object : objects)
    names.add(object.path());
  in.put(expired_znode(in), names.encode());
}

}  // namespace troupe::sdk
