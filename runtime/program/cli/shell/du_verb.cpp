#include "runtime/program/cli/shell/du_verb.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/subtree_usage.hpp>
#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>

#include "runtime/client/cpp/usage_calls.hpp"
#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/doctor/core/wording.hpp"

namespace troupe::cli {
namespace {

struct du_options {
  std::string path = "/";
  std::uint32_t limit = subtree_usage::default_limit;
};

std::vector<std::string> du_row(const backup::json& counts, std::string subject) {
  return {doctor::size_text(counts.value("bytes", 0.0)), counts.at("znodes").dump(),
          counts.at("watches").dump(), std::move(subject)};
}

std::string du_table(const backup::json& report, const std::string& path) {
  std::vector<std::vector<std::string>> rows;
  for (const auto& child : report.at("children")) {
    const auto* const cut = child.value("name_truncated", false) ? "..." : "";
    rows.push_back(du_row(child, child_path(path, child.value("name", "")) + cut));
  }
  const auto& others = report.at("others");
  if (const auto count = others.at("children").get<std::uint64_t>(); count > 0) {
    rows.push_back(du_row(others, "(" + std::to_string(count) +
                                      (count == 1 ? " more child)" : " more children)")));
  }
  rows.push_back(du_row(report, path + " (total)"));
  return aligned_table({"size", "znodes", "watches", "path"}, rows) +
         formatted("Watches are those of member {} only\n", report.value("member", 0));
}

int run_du(const du_options& options, workplace& at) {
  const auto answer = at.with.native().call(
      [&](client::session& native) { return client::du(native, options.path, options.limit); });
  if (!answer.ok()) return backup::report_problem(at, options.path, answer.why);
  const auto report = backup::json::parse(answer.read.data.view());
  at.show.record(backup::json_line(report), du_table(report, options.path));
  return exit_ok;
}

}  // namespace

void add_du_verb(command_spec& app, const take_job& take) {
  if (app.find_subcommand("du") != nullptr) return;
  const auto options = std::make_shared<du_options>();
  auto& command =
      *app.add_subcommand("du", "Show the memory, znodes and watches below each child of a znode");
  command.example("du /troupe --limit 5");
  command.add_option("PATH", options->path, "The znode (default: /)")
      ->check(backup::znode_path_problem);
  command.add_option("--limit", options->limit, "The number of largest children to show")
      ->between(1, subtree_usage::max_limit)
      ->show_default();
  command.footer("Only for administrators. The server counts while it serves other clients, so the "
                 "result may miss changes that are made meanwhile.");
  command.callback(
      [take, options] { take([options](workplace& at) { return run_du(*options, at); }); });
}

}  // namespace troupe::cli
