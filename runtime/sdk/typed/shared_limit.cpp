#include <troupe/sdk/shared_limit.hpp>

#include <algorithm>
#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include <troupe/base/room.hpp>
#include <troupe/base/text.hpp>
#include <troupe/config/scalars.hpp>

#include "runtime/sdk/typed/patrol.hpp"

namespace troupe::sdk {
namespace {

/// Bounds the names that one call reads to count its caller's objects.
constexpr std::uint64_t max_small_holding = 1000;

/// Objects that may go refuse no call.
std::uint64_t count_needed_objects(txn& in, const shared_limit& limit) {
  const auto count = count_objects(in, limit);
  if (in.room() == nullptr) return count;
  return count - std::min(count, in.room()->counted_at(limit.counted.path()).reclaimable);
}

/// Collects the objects that a user's grants cover, until it has enough.
class holding_counter {
public:
  holding_counter(txn& in, const shared_limit& limit, std::size_t enough)
      : in_(in), limit_(limit), enough_(enough) {}

  [[nodiscard]] bool has_enough() const noexcept { return names_.size() >= enough_; }

  void add(const access_grant& grant) {
    if (has_enough() || !grant.gives(grant_write)) return;
    if (grant.covers(limit_.objects.path())) return add_longer_names({});
    const auto parent = limit_.objects.path() + "/";
    if (!grant.stem().starts_with(parent)) return;
    std::string stem{grant.stem().substr(parent.size())};
    std::ranges::replace(stem, '/', limit_.slash);
    if (stem.find('/') != std::string::npos) return;  // The grant covers only a part of an object.
    if (!stem.empty() && in_.find(znode{limit_.counted.path() + "/" + stem})) names_.insert(stem);
    add_longer_names(grant.path.ends_with('*') ? stem : stem + limit_.slash);
  }

private:
  void add_longer_names(const std::string& prefix) {
    auto after = prefix;
    for (std::size_t page = 1; !has_enough(); page *= 2) {
      const auto names = in_.children(limit_.counted, page, after);
      for (const auto& name : names) {
        if (!name.starts_with(prefix)) return;
        names_.insert(name);
      }
      if (names.size() < page) return;
      after = names.back();
    }
  }

  txn& in_;
  const shared_limit& limit_;
  const std::size_t enough_;
  std::set<std::string> names_;
};

bool may_use_reserve(txn& in, const shared_limit& limit, std::uint64_t used) {
  const auto reserve = reserve_of(limit.max);
  if (used >= reserve || in.policy().mode() != access_mode::on || !in.caller()) return false;
  const auto grants = in.policy().grants_of(in.caller());
  if (grants.is_unrestricted) return false;
  const auto share = std::min(limit.max / 2, max_small_holding) * (reserve - used) / reserve;
  holding_counter held{in, limit, std::max<std::uint64_t>(share, 1)};
  for (const auto* assigned : grants.roles)
    for (const auto& grant : assigned->grants)
      held.add(grant);
  return !held.has_enough();
}

}  // namespace

std::uint64_t count_objects(txn& in, const shared_limit& limit) {
  const bool has_private_child =
      limit.counted.path() == in.mount().path() && in.find(in.private_root(false));
  return in.child_count(limit.counted) - (has_private_child ? 1 : 0);
}

bool has_share(txn& in, const shared_limit& limit) {
  const auto count = count_needed_objects(in, limit);
  return count < limit.max || may_use_reserve(in, limit, count - limit.max);
}

void require_share(txn& in, const shared_limit& limit) {
  if (has_share(in, limit)) return;
  try {
    txn::check_limit(limit.name, count_needed_objects(in, limit) + 1, limit.max, limit.objects);
  } catch (const limit_refusal& refusal) {
    if (in.room() == nullptr) throw;
    const auto min_idle = in.room()->counted_at(limit.counted.path()).min_idle;
    if (min_idle.count() == 0) throw;
    throw limit_refusal{
        formatted(
            "{}. Any empty ones are too young to be removed: that takes {} without use or watches",
            refusal.what(), config::format_duration(min_idle)),
        refusal.path, refusal.limit, refusal.size};
  }
}

void report_limits(recipe& owner, std::string_view subject,
                   std::function<std::vector<shared_limit>(txn&)> limits) {
  const gauge objects{};
  owner.report_finding({"object_limit_reached", std::string{subject},
                        "list the objects, and delete the unused ones or raise the limit. Until "
                        "then, only users with few objects can add more"},
                       objects);
  const auto step = [limits = std::move(limits)](txn& in, typed::patrol::pass& state) {
    for (const auto& limit : limits(in))
      if (const auto count = count_needed_objects(in, limit); count >= limit.max)
        state.values[0] += static_cast<double>(count);
  };
  owner.while_leading([step, objects](leader_context& context) {
    return std::make_unique<typed::patrol>(context, std::chrono::seconds{5}, step,
                                           std::vector<gauge>{objects});
  });
}

}  // namespace troupe::sdk
