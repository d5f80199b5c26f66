#include "runtime/program/cli/migrate/report.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>
#include <troupe/config/scalars.hpp>

#include "runtime/server/compose/health/wording.hpp"

namespace troupe::cli::migrate {
namespace {

using report_json = nlohmann::ordered_json;

const char* severity_name(severity level) { return level == severity::error ? "error" : "warning"; }

std::string report_row(const std::string& name, const std::string& value) {
  return formatted("  {:10}{}\n", name, harmless(value));
}

std::string summary_text(const migration_report& report) {
  const auto& checks = report.checks;
  std::string text;
  if (const auto& jvm = checks.jvm) {
    text += report_row("process", formatted("{}; its flags{} were read", jvm->pid,
                                            jvm->process.environment ? " and environment" : ""));
  }
  if (checks.live)
    text += report_row("server",
                       formatted("{} at zxid {}", checks.live->mode, to_string(checks.live->last)));
  if (checks.rehearsed) {
    const auto& summary = checks.rehearsed->summary;
    const auto shortest = checks.rehearsed->data.shortest_session_timeout;
    text += report_row("data", formatted("zxid {}, znodes {}, sessions {}, digest {}",
                                         to_string(summary.last), summary.znodes, summary.sessions,
                                         summary.digest_verified ? "verified" : "not verified"));
    text += report_row("pause", formatted("about {}{}", config::format_duration(checks.pause),
                                          shortest ? "; the shortest session timeout is " +
                                                         config::format_duration(*shortest)
                                                   : "; there is no session"));
  }
  if (const auto& trial = checks.trial) {
    text += report_row("trial", formatted("following for {}, verified {}, mismatches {}, lag {}",
                                          health::period_text(trial->following.count() / 1000),
                                          trial->verified, trial->mismatches,
                                          config::format_duration(trial->lag)));
  } else {
    text += report_row("trial", "not checked; if one runs, name it with --trial HOST:PORT");
  }
  for (const auto& [old_id, new_id] : report.renumbered_ids) {
    text += report_row(
        "id", formatted("server.{} becomes {}; zoo.cfg and myid stay as they are", old_id, new_id));
  }
  return text;
}

std::string verdict_text(const migration_report& report) {
  const auto& findings = report.checks.findings;
  const auto errors = std::ranges::count(findings, severity::error, &finding::level);
  const auto warnings = std::ssize(findings) - errors;
  const auto counted = [](auto count, const std::string& noun) {
    return count == 0 ? "" : formatted(", {} {}{}", count, noun, count == 1 ? "" : "s");
  };
  return harmless(report.zoo_cfg) + (errors > 0 ? ": not ready" : ": ready") +
         counted(errors, "error") + counted(warnings, "warning") + '\n';
}

std::string steps_text(const char* title, const std::vector<step>& steps) {
  auto text = std::string{"\n"} + title + '\n';
  for (std::size_t i = 0; i < steps.size(); ++i) {
    text += formatted("  {}. {}\n", i + 1, harmless(steps[i].text));
    const auto& commands = steps[i].commands;
    for (const auto& command : commands)
      text += formatted("       {}{}", harmless(command),
                        &command == &commands.back() ? "\n" : " &&\n");
  }
  return text;
}

std::string report_text(const migration_report& report) {
  auto text = verdict_text(report) + summary_text(report);
  for (const auto& found : report.checks.findings) {
    text += formatted("\n{}: {}\n  {}\n", severity_name(found.level), harmless(found.message),
                      harmless(found.advice));
  }
  if (report.files.empty()) return text;
  table_rows files;
  for (const auto& file : report.files)
    files.push_back({"", file.name, file.purpose});
  text += formatted("\nFiles in {}:\n{}", harmless(report.directory), aligned_table({}, files));
  return text + steps_text("To switch to Troupe, do this as root:", report.steps) +
         steps_text("To go back to ZooKeeper, do this as root:", report.way_back);
}

report_json steps_json(const std::vector<step>& steps) {
  auto list = report_json::array();
  for (const auto& [text, commands] : steps)
    list.push_back({{"text", text}, {"commands", commands}});
  return list;
}

report_json data_json(const assessment& checks) {
  if (!checks.rehearsed) return nullptr;
  const auto& summary = checks.rehearsed->summary;
  const auto shortest = checks.rehearsed->data.shortest_session_timeout;
  return {{"zxid", to_string(summary.last)},
          {"znodes", summary.znodes},
          {"sessions", summary.sessions},
          {"digest_verified", summary.digest_verified},
          {"pause_ms", checks.pause.count()},
          {"shortest_session_timeout_ms", shortest ? report_json(shortest->count()) : nullptr}};
}

report_json report_object(const migration_report& report) {
  const auto& checks = report.checks;
  report_json object{{"ready", !checks.has_errors()},
                     {"process", nullptr},
                     {"server", nullptr},
                     {"data", data_json(checks)},
                     {"trial", nullptr},
                     {"renumbered_ids", report_json::object()},
                     {"findings", report_json::array()}};
  if (const auto& jvm = checks.jvm)
    object["process"] = {{"pid", jvm->pid}, {"environment", jvm->process.environment.has_value()}};
  if (const auto& live = checks.live)
    object["server"] = {{"mode", live->mode}, {"zxid", to_string(live->last)}};
  if (const auto& trial = checks.trial) {
    object["trial"] = {{"serving", trial->serving},
                       {"following_ms", trial->following.count()},
                       {"lag_ms", trial->lag.count()},
                       {"verified", trial->verified},
                       {"mismatches", trial->mismatches}};
  }
  for (const auto& [old_id, new_id] : report.renumbered_ids)
    object["renumbered_ids"][std::to_string(old_id)] = new_id;
  for (const auto& found : checks.findings) {
    object["findings"].push_back({{"severity", severity_name(found.level)},
                                  {"code", found.code},
                                  {"message", found.message},
                                  {"advice", found.advice}});
  }
  if (report.files.empty()) return object;
  object["directory"] = report.directory;
  for (const auto& file : report.files)
    object["files"].push_back(file.name);
  object["steps"] = steps_json(report.steps);
  object["way_back"] = steps_json(report.way_back);
  return object;
}

}  // namespace

void print_report(const migration_report& report, printer& show) {
  show.record(report_object(report).dump(-1, ' ', false, report_json::error_handler_t::replace),
              report_text(report));
}

}  // namespace troupe::cli::migrate
