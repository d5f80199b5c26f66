#include "runtime/program/cli/doctor/mount_commands.hpp"

#include <cstdlib>
#include <memory>
#include <ostream>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>

#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/doctor/core/wording.hpp"

namespace troupe::cli::doctor {
namespace {

using backup::json;

/// Returns an empty text for an unknown name.
std::string mount_of_recipe(const std::string& name, workplace& at) {
  if (name.starts_with('/')) return name;
  for (const auto& mount :
       at.with.native().call([](client::session& native) { return native.refresh_mounts(); }))
    if (mount.component == name) return mount.path;
  return {};
}

/// Pages come in the order of due times, so a handler's first page has its first timer.
void add_timer_page(json& handlers, const json& page) {
  for (const auto& entry : page.items()) {
    auto& total = handlers[entry.key()];
    if (total.is_null()) {
      total = entry.value();
      continue;
    }
    for (const auto* count : {"timers", "overdue"})
      total[count] =
          total.at(count).get<std::int64_t>() + entry.value().at(count).get<std::int64_t>();
  }
}

std::string timer_table(const json& handlers) {
  std::vector<std::vector<std::string>> cells;
  for (const auto& entry : handlers.items()) {
    const auto& row = entry.value();
    const auto due_in_ms = row.at("first_due_in_ms").get<std::int64_t>();
    const auto period = health::period_text(std::abs(due_in_ms) / 1000);
    cells.push_back({entry.key(), row.at("timers").dump(), row.at("overdue").dump(),
                     due_in_ms < 0 ? period + " ago" : "in " + period,
                     row.at("first_key").get<std::string>()});
  }
  return aligned_table({"handler", "timers", "overdue", "first due", "first key"}, cells);
}

struct timer_totals {
  json handlers = json::object();
  std::int64_t dropped = 0;
};

/// Sends the request for each page, and returns the exit code.
int walk_timers(timers_request request, workplace& at, timer_totals& totals) {
  do {
    const auto answer = at.with.native().call(
        [&](client::session& native) { return native.recipe_timers(request); });
    if (!answer.ok()) return backup::report_problem(at, request.mount, answer.why);
    const auto page = json::parse(answer.read.data.view());
    add_timer_page(totals.handlers, page.at("handlers"));
    totals.dropped += page.at("dropped").get<std::int64_t>();
    request.after = page.at("next").get<std::string>();
  } while (!request.after.empty());
  return exit_ok;
}

/// A failed timer keeps its due time, whereas a working handler's timers go when they are due.
int require_stuck_handler(timers_request request, workplace& at) {
  constexpr std::int64_t stuck_after_s = 10;
  const auto handler = std::exchange(request.drop, {});
  timer_totals totals;
  if (const int code = walk_timers(request, at, totals); code != exit_ok) return code;
  const auto row = totals.handlers.value(handler, json::object());
  if (row.value("first_due_in_ms", std::int64_t{0}) <= -stuck_after_s * 1000) return exit_ok;
  at.err << "troupe: the handler " << harmless(handler) << " of " << harmless(request.mount)
         << " has " << count_text(row.value("timers", std::int64_t{0}), "timer")
         << ", and none is overdue by " << stuck_after_s
         << " s, so it does not seem to fail; to drop its work anyway, add --force\n";
  return exit_refused;
}

int show_recipe_timers(timers_request request, bool force, workplace& at) {
  const auto name = std::exchange(request.mount, mount_of_recipe(request.mount, at));
  if (request.mount.empty()) {
    at.err << "troupe: this server has no recipe named " << harmless(name)
           << "; give its mount, or a name from `troupe recipe list`\n";
    return exit_refused;
  }
  if (!request.drop.empty() && !force)
    if (const int code = require_stuck_handler(request, at); code != exit_ok) return code;
  timer_totals totals;
  if (const int code = walk_timers(request, at, totals); code != exit_ok) return code;
  const auto& [handlers, dropped] = totals;
  if (dropped > 0) {
    at.err << "troupe: warning: the work of the dropped timers will never be done. If the recipe "
              "still has this handler, objects that wait for it stay as they are; delete them, or "
              "submit them again\n";
  }
  auto text =
      handlers.empty() ? harmless(request.mount) + " has no timers\n" : timer_table(handlers);
  if (!request.drop.empty())
    text = formatted("Dropped {} of {}\n{}", count_text(dropped, "timer"), harmless(request.drop),
                     text);
  at.show.record(
      backup::json_line({{"mount", request.mount}, {"handlers", handlers}, {"dropped", dropped}}),
      text);
  return exit_ok;
}

std::string purge_plan_text(const std::string& mount, const json& plan) {
  auto text = formatted("No member serves {}. A purge would delete {}, including:\n  {}\n", mount,
                        count_text(plan.at("znodes").get<std::int64_t>(), "znode"), mount);
  for (const auto& child : plan.at("children"))
    text += formatted("  {}/{}\n", mount, harmless(child.get<std::string>()));
  return text + (plan.at("is_mount").get<bool>()
                     ? "Add --apply to delete them.\n"
                     : "It has no child .sdk, so it may hold an application's data. If a recipe "
                       "was mounted there, add --apply --force.\n");
}

int purge_recipe_mount(const purge_request& request, workplace& at) {
  const auto mount = harmless(request.mount);
  for (std::int64_t deleted = 0;;) {
    const auto answer =
        at.with.native().call([&](client::session& native) { return native.purge_mount(request); });
    if (!answer.ok()) {
      if (deleted > 0)
        at.err << "troupe: the purge stopped after " << count_text(deleted, "znode")
               << "; the same command continues it\n";
      return backup::report_problem(at, request.mount, answer.why);
    }
    const auto step = json::parse(answer.read.data.view());
    const auto znodes = deleted + step.at("znodes").get<std::int64_t>();
    deleted += step.at("deleted").get<std::int64_t>();
    if (request.apply && deleted < znodes) continue;
    at.show.record(
        backup::json_line({{"mount", request.mount}, {"znodes", znodes}, {"deleted", deleted}}),
        request.apply ? formatted("Deleted {}: {}\n", mount, count_text(deleted, "znode"))
                      : purge_plan_text(mount, step));
    return exit_ok;
  }
}

}  // namespace

void declare_mount_commands(command_spec& group, command_host& host) {
  const auto listing = std::make_shared<timers_request>();
  auto& timers =
      *group.add_subcommand("timers", "Count a recipe's timers by handler, or drop some");
  timers.example("recipe timers presence --drop expire");
  timers.add_option("NAME", listing->mount, "The component's name, or its mount")->required();
  timers.add_option("--drop", listing->drop, "Delete all timers of this failing handler")
      ->type_name("HANDLER")
      ->not_empty();
  const auto force = std::make_shared<bool>(false);
  timers.add_flag("--force", *force, "Drop them even if none is overdue")
      ->needs(timers.get_option("--drop"));
  timers.footer("Only for administrators. Drop only the timers of a handler that fails or is gone: "
                "their work, such as ending a delay or a lease, is never done.");
  timers.callback([take = host.take, listing, force] {
    take([listing, force](workplace& at) { return show_recipe_timers(*listing, *force, at); });
  });

  const auto removal = std::make_shared<purge_request>();
  auto& purge = *group.add_subcommand("purge", "Delete the data of a mount that no member serves");
  purge.example("recipe purge /old-mount --apply");
  purge.add_option("MOUNT", removal->mount, "The path at which the recipe was mounted")->required();
  purge.add_flag("--apply", removal->apply, "Delete the znodes; the default only shows them");
  purge.add_flag("--force", removal->force, "Accept a path without the recipes' child .sdk")
      ->needs(purge.get_option("--apply"));
  purge.footer("Only for administrators. The purge ignores ACLs, and needs all members connected.");
  purge.callback([take = host.take, removal] {
    take([removal](workplace& at) { return purge_recipe_mount(*removal, at); });
  });
}

}  // namespace troupe::cli::doctor
