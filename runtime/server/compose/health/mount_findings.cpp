// The findings about timers and data versions, and about mounts that the leader or all members
// lack.
#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/sdk/removable_metrics.hpp>

#include "runtime/server/compose/health/judgement.hpp"
#include "runtime/server/compose/health/wording.hpp"

namespace troupe::health {
namespace {

/// A handler that refuses its timer, as at a quota, is the application's trouble.
void check_timers(judgement& judged, const member_report::component& recipe) {
  const auto count = amount_in(recipe.status, "timers_failing");
  if (count == 0) return;
  const bool is_faulty = text_in(recipe.status, "timer_handler_faulty") == "true";
  judged
      .add("timers_failing", is_faulty ? severity::warning : severity::info,
           formatted("the mount {} has {}", recipe.mount, count_text(count, "failing timer")),
           formatted("remove the cause, or install a version of the plugin that handles them. "
                     "`troupe recipe timers {}` lists them, and --drop deletes them",
                     recipe.name))
      .detail = text_in(recipe.status, "timer_failure");
}

void check_data_version(judgement& judged, const member_report::component& recipe) {
  if (text_in(recipe.status, "data_upgrade") == "failed") {
    judged
        .add("recipe_upgrade_failed", severity::warning,
             formatted("a step of the data upgrade of the mount {} fails", recipe.mount),
             "repair the znode that the error names, or install a fixed plugin; the upgrade then "
             "continues")
        .detail =
        text_in(recipe.status, std::string{sdk::finding_detail_prefix} + "recipe_upgrade_failed");
  }
  if (const auto members = text_in(recipe.status, "outdated_members"); !members.empty()) {
    judged.add(
        "recipe_outdated", severity::warning,
        formatted("the mount {} has data version {}, which the plugin on member {} cannot serve",
                  recipe.mount, text_in(recipe.status, "data_version_stored"), members),
        "install the newer plugin there, and restart one member at a time");
  }
}

void check_leaders_recipes(judgement& judged) {
  constexpr std::string_view prefix = "lacks_mount:";
  std::vector<std::string> mounts;
  for (const auto& fact : judged.broadcast) {
    if (fact.first.starts_with(prefix)) mounts.push_back(fact.first.substr(prefix.size()));
  }
  if (mounts.empty()) return;
  judged.add("leader_lacks_recipe", severity::warning,
             formatted("leads without the recipe at {}, so calls there fail", joined(mounts, ", ")),
             "mount the same recipes on all voters, or start a voter that has them all. See "
             "docs/operate/recipes.md#a-member-without-a-recipe");
}

void check_unserved_mounts(judgement& judged) {
  if (text_in(judged.tree, "leading") != "true" ||
      !text_in(judged.broadcast, "mounts_unknown").empty())
    return;
  std::vector<std::string> paths;
  for (const auto& [name, path] : judged.tree) {
    if (!name.starts_with("unmounted:") ||
        !text_in(judged.broadcast, "lacks_mount:" + path).empty() ||
        std::ranges::count(judged.report.components, path, &member_report::component::mount) > 0)
      continue;
    paths.push_back(path);
  }
  if (paths.empty()) return;
  judged
      .add("unserved_mount", severity::info,
           formatted("the tree has the data of {} that no member serves",
                     count_text(std::ssize(paths), "mount")),
           "mount the recipe again, or delete its data with `troupe recipe purge MOUNT`")
      .detail = "the data is at " + joined(paths, ", ");
}

}  // namespace

void judge_mounts(judgement& judged) {
  for (const auto& component : judged.report.components) {
    check_timers(judged, component);
    check_data_version(judged, component);
  }
  check_leaders_recipes(judged);
  check_unserved_mounts(judged);
}

}  // namespace troupe::health
