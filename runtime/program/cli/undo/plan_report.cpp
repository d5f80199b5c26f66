#include "runtime/program/cli/undo/plan_report.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <vector>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/history/history_point.hpp"

namespace troupe::cli::undo {
namespace {

using offline::undo::skipped_path;

struct skip_text {
  const char* code;
  const char* explanation;
};
/// In the order of `skipped_path::reason`.
constexpr std::array<skip_text, 9> skip_texts{{
    {"excluded", "a recipe's mount, or data of the server"},
    {"ephemeral", "an ephemeral znode"},
    {"below_ephemeral", "an ancestor is an ephemeral znode now"},
    {"keeps_children", "not deleted: an ephemeral znode or a mount is below it"},
    {"empty_container", "a container without children, which the server would remove again"},
    {"expired", "its TTL has run out"},
    {"other_kind", "its kind or TTL has changed, and cannot be restored while it has children"},
    {"recreated", "a client has created it again; it keeps its new data and ACL"},
    {"newer", "created and deleted after the point; to restore it, choose a later point"},
}};

const skip_text& text_of(const skipped_path& skipped) {
  return skip_texts.at(static_cast<std::size_t>(skipped.why));
}

/// The steps of one action.
struct section {
  const char* name;
  std::size_t total = 0;
  std::vector<std::string_view> listed = {};
};

std::array<section, 4> sections_of(const offline::undo::plan& plan, std::size_t limit) {
  std::array<section, 4> sections{{{"create"}, {"delete"}, {"set_data"}, {"set_acl"}}};
  for (const auto& step : plan.steps) {
    using enum revert_step::action;
    auto& into = sections[step.what == remove     ? 1
                          : step.what == set_data ? 2
                          : step.what == set_acl  ? 3
                                                  : 0];
    ++into.total;
    into.listed.push_back(step.path);
  }
  // The plan has all but the creations with children first.
  for (std::size_t i = 0; i < sections.size(); ++i) {
    auto& listed = sections[i].listed;
    if (i > 0) std::ranges::reverse(listed);
    listed.resize(std::min(listed.size(), limit));
  }
  return sections;
}

std::string difference_line(std::string label, const std::string& text) {
  constexpr std::size_t label_width = 10;
  label.resize(label_width, ' ');
  return label + text + '\n';
}

std::string omission_line(const char* label, std::size_t total, std::size_t limit) {
  if (total <= limit) return {};
  return difference_line(label, formatted("... and {} more (see --limit)", total - limit));
}

}  // namespace

void plan_report::print_difference(printer& show) const {
  auto text = formatted("Undo of {} to zxid {}", harmless(path), to_string(point));
  if (point_time) text += formatted(" ({})", history::point_text(*point_time));
  text += '\n';
  std::string totals;
  for (const auto& action : sections_of(plan, limit)) {
    for (const auto listed : action.listed)
      text += difference_line(action.name, harmless(listed));
    text += omission_line(action.name, action.total, limit);
    totals += formatted("{} {}, ", action.name, action.total);
  }
  for (std::size_t i = 0; i < plan.skipped.size() && i < limit; ++i) {
    const auto& skipped = plan.skipped[i];
    text += difference_line(
        "skip", formatted("{}  ({})", harmless(skipped.path), text_of(skipped).explanation));
  }
  text += omission_line("skip", plan.skipped.size(), limit);
  show.record("", formatted("{}Total: {}skip {}\n", text, totals, plan.skipped.size()));
}

void plan_report::print_outcome(printer& show, bool applied) const {
  using backup::json;
  auto totals = json::object(), changes = json::array(), skips = json::array();
  for (const auto& action : sections_of(plan, limit)) {
    totals[action.name] = action.total;
    for (const auto listed : action.listed)
      changes.push_back({{"action", action.name}, {"path", listed}});
  }
  totals["skip"] = plan.skipped.size();
  for (std::size_t i = 0; i < plan.skipped.size() && i < limit; ++i)
    skips.push_back({{"path", plan.skipped[i].path}, {"reason", text_of(plan.skipped[i]).code}});
  const json object{{"path", path},       {"to", to_string(point)}, {"before", to_string(newest)},
                    {"applied", applied}, {"totals", totals},       {"changes", changes},
                    {"skipped", skips}};
  std::string text = "Nothing was changed. To apply this, " + how_to_apply();
  if (applied)
    text = formatted("Applied. The state before this undo is zxid {}.", to_string(newest));
  if (plan.steps.empty()) text = "There is nothing that undo can change.";
  show.record(backup::json_line(object), text + '\n');
}

std::string plan_report::how_to_apply() const {
  return formatted("repeat the command with --to {} --apply", to_string(point));
}

}  // namespace troupe::cli::undo
