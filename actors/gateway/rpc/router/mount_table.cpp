#include "actors/gateway/rpc/router/mount_table.hpp"

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::rpc {
namespace {

/// The path tells clients that the recipe has not looked for the record of an earlier attempt.
role::recipe::answered missing_recipe(const std::string& mount, std::string reason) {
  return {0, error_code::no_node, std::move(reason), {}, {}, {}, {mount}};
}

}  // namespace

void mount_table::add(const role::recipe::mounted& recipe, bool leads) {
  remove(recipe.mount, leads);
  recipes_.emplace(recipe.mount, instance{recipe, random_()});
}

void mount_table::remove(const std::string& mount, bool leads) {
  failed_.started(mount);
  const auto former = recipes_.extract(mount);
  // A new era ends every connection that has a capability, also one of another recipe.
  if (former && former.mapped().gave_capabilities && leads) ++era_;
}

void mount_table::begin_generations() {
  for (auto& [mount, recipe] : recipes_)
    recipe.generation = random_();
}

void mount_table::set_epoch(std::uint32_t epoch) {
  const auto former = std::exchange(epoch_, epoch);
  if (former != 0 && former != epoch) ++era_;
}

void mount_table::note_capability(const std::string& mount) {
  const auto found = recipes_.find(mount);
  TROUPE_CHECK(found != recipes_.end(), "only a mounted recipe gives capabilities");
  found->second.gave_capabilities = true;
}

const std::string* mount_table::mount_of(std::string_view path) const {
  for (const auto& [mount, recipe] : recipes_)
    if (is_at_or_below(path, mount)) return &mount;
  return nullptr;
}

std::vector<role::recipe::mounted> mount_table::list() const {
  std::vector<role::recipe::mounted> all;
  for (const auto& [mount, recipe] : recipes_)
    all.push_back(recipe.info);
  for (const auto& recipe : failed_.configured())
    if (!contains(recipe.mount)) all.push_back({recipe.mount, {}, recipe.component, recipe.type});
  return all;
}

const role::recipe::actor& mount_table::recipe(const std::string& mount) const {
  const auto found = recipes_.find(mount);
  TROUPE_CHECK(found != recipes_.end(), "the calls of a removed recipe have left it");
  return found->second.info.recipe;
}

std::uint64_t mount_table::generation(const std::string& mount) const {
  const auto found = recipes_.find(mount);
  return found == recipes_.end() ? 0 : found->second.generation;
}

std::optional<role::recipe::answered> mount_table::refusal(const std::string& mount,
                                                           recipe_capability target) const {
  if (const auto reason = failed_.explain(mount))
    return missing_recipe(mount, "on the leader, " + *reason);
  const auto found = recipes_.find(mount);
  if (found == recipes_.end())
    return missing_recipe(
        mount, formatted("no recipe is mounted at {} on the leader; if the recipe is new, add it "
                         "to the deployment file of every member, and run `troupe reload` on each",
                         mount));
  if (target.number == 0 || target.generation == found->second.generation) return std::nullopt;
  return role::recipe::answered{
      0,
      error_code::operation_timeout,
      "this capability is invalid after a restart of its recipe or a leader change; repeat the "
      "call that returned it, with the same request id",
      {},
      {}};
}

}  // namespace troupe::rpc
