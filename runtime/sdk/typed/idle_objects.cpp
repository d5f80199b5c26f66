#include <troupe/sdk/idle_objects.hpp>

#include <algorithm>
#include <chrono>
#include <memory>

#include <troupe/base/expired_names.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::sdk {
namespace {

bool may_expire(txn& in, const znode& object, idle_clock& idle) {
  return in.find(object).value().kind == node_kind::persistent && idle.is_idle(in, object) &&
         !has_own_acl(in, object) && !has_own_quota(in, object);
}

znode expired_znode(txn& in) { return in.private_root(false) / "expired"; }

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
  return !is_new_term && in.has_level(feature_level::v0_5);
}

bool idle_clock::is_idle(txn& in, const znode& node) {
  const auto found = in.find(node);
  if (!found) return true;
  const auto modified = found->stat.mzxid;
  if (in.elapsed() - in.elapsed_at(modified, {found->stat.mtime_ms}) >= period_)
    horizon_ = std::max(horizon_, zxid{modified.value + 1});
  return std::max(modified, found->stat.pzxid) < horizon_;
}

option_spec keep_idle_option(const std::string& object, milliseconds by_default) {
  return option_spec::duration("keep_idle", "How long " + object +
                                                " stays after its last use. 0s keeps it for ever.")
      .must_agree()
      .by_default(by_default)
      .between(std::chrono::seconds{0}, std::chrono::hours{8760});
}

bool has_own_acl(txn& in, const znode& node) {
  const auto found = in.find(node);
  return found && (found->stat.aversion != 0 ||
                   in.acl_of(node) != in.acl_of(znode{std::string{parent_path(node.path())}}));
}

bool has_own_quota(txn& in, const znode& node) {
  return in.child_count(znode{"/zookeeper/quota" + node.path()}) > 0;
}

void expire_idle_objects(recipe& owner, milliseconds period,
                         std::function<void(txn&, const znode&, idle_clock&)> expire,
                         std::function<znode(txn&)> parent) {
  if (period == milliseconds{0}) return;
  const auto idle = std::make_shared<idle_clock>(period);
  const auto step = [idle, expire = std::move(expire),
                     parent = std::move(parent)](txn& in, const std::string& after) -> std::string {
    constexpr std::size_t page = 32, max_writes = 500;
    if (after.empty() && !idle->begin_pass(in)) return {};
    const auto objects = parent ? parent(in) : in.mount();
    const auto names = in.children(objects, page, after);
    std::string next = names.size() < page ? "" : names.back();
    std::vector<znode> removed;
    for (const auto& name : names) {
      if (name.size() > znode::max_name_bytes || name == ".sdk") continue;
      const znode object{objects.path() + "/" + name};
      if (!may_expire(in, object, *idle)) continue;
      expire(in, object, *idle);
      if (!in.find(object)) removed.push_back(object);
      if (in.writes() > max_writes) {
        next = name;
        break;
      }
    }
    record_expired(in, removed);
    return next;
  };
  owner.patrol(idle->pause(), step);
}

bool has_expired(txn& in, const znode& object) {
  return expired_names{stored_expired_names(in).view()}.find(object.path()).has_value();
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
