#include "runtime/program/cli/shell/top_verb.hpp"

#include <unistd.h>

#include <cmath>
#include <map>
#include <memory>
#include <sstream>

#include "runtime/client/cpp/usage_calls.hpp"
#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/doctor/core/wording.hpp"
#include "runtime/program/cli/interrupt.hpp"
#include "runtime/program/cli/shell/printer.hpp"

namespace troupe::cli {
namespace {

struct top_options {
  std::string sort = "requests";
  std::uint32_t limit = 10;
  bool paths = false;
  bool all = false;
};

using top_cells = std::vector<std::string>;

double requests_of(const backup::json& row) {
  return row.value("requests_per_second", 0.0) + row.value("reads_per_second", 0.0) +
         row.value("writes_per_second", 0.0);
}

void rank_rows(backup::json& rows, const std::string& sort, std::size_t limit) {
  std::multimap<double, backup::json, std::greater<>> ranked;
  for (const auto& row : rows) {
    const auto bytes =
        row.value("bytes_in_per_second", 0.0) + row.value("bytes_out_per_second", 0.0);
    ranked.emplace(sort == "bytes" ? bytes : requests_of(row), row);
  }
  rows.clear();
  for (auto row = ranked.begin(); row != ranked.end() && rows.size() < limit; ++row)
    rows.push_back(std::move(row->second));
}

/// Leaves the rows that the options select in one member's report.
void select_rows(backup::json& report, const top_options& options) {
  rank_rows(report.at("clients"), options.sort, options.limit);
  rank_rows(report.at("mounts"), options.sort, report.at("mounts").size());
  if (options.paths)
    rank_rows(report.at("paths"), options.sort, options.limit);
  else
    report.erase("paths");
}

std::string size_cell(const backup::json& row, const char* key) {
  return row.contains(key) ? doctor::size_text(row.value(key, 0.0)) : "-";
}

std::string session_cell(const backup::json& client) {
  const session_id id{std::stoull(client.value("session", "0"))};
  return id ? to_string(id) : "-";
}

top_cells client_cells(const backup::json& row) {
  return {session_cell(row),
          row.value("protocol", "-"),
          row.value("address", "-"),
          row.at("requests_per_second").dump(),
          size_cell(row, "bytes_in_per_second"),
          size_cell(row, "bytes_out_per_second"),
          row.value("user", "-")};
}

top_cells mount_cells(const backup::json& row) {
  return {row.value("mount", "-"), row.at("requests_per_second").dump(),
          size_cell(row, "bytes_in_per_second"), size_cell(row, "bytes_out_per_second"),
          size_cell(row, "stored_bytes")};
}

top_cells path_cells(const backup::json& row) {
  const auto path = row.value("path", "/");
  const auto& client = row.at("clients").at(0);
  return {row.value("below", false) ? child_path(path, "*") : path,
          row.at("reads_per_second").dump(),
          row.at("writes_per_second").dump(),
          session_cell(client),
          std::to_string(std::lround(100 * requests_of(client) / requests_of(row))) + "%",
          client.value("protocol", "-"),
          client.value("address", "-"),
          client.value("user", "-")};
}

/// Prints the busiest rows of the list `key` of all `reports` as one table.
void print_top_table(std::ostream& text, const backup::json& reports, const top_options& options,
                     const std::string& key, top_cells columns,
                     top_cells (*cells_of)(const backup::json&)) {
  const bool has_mounts = key == "mounts";
  auto rows = backup::json::array();
  for (const auto& report : reports) {
    for (const auto& row : report.at(key)) {
      // Every member has every mount, so the idle ones would fill the table.
      if (has_mounts && options.all && requests_of(row) == 0) continue;
      rows.emplace_back(row)["member"] = report.at("member");
    }
  }
  if (has_mounts && rows.empty()) return;
  rank_rows(rows, options.sort, has_mounts ? rows.size() : options.limit);
  std::vector<top_cells> table;
  for (const auto& row : rows) {
    auto& cells = table.emplace_back(cells_of(row));
    if (options.all) cells.insert(cells.begin(), row.at("member").dump());
  }
  if (options.all) columns.insert(columns.begin(), "member");
  if (has_mounts) text << '\n';
  text << aligned_table(columns, table);
}

const char* absence_text(const std::string& reason) {
  if (reason == "not_connected") return "is not connected; run `troupe doctor`";
  return "did not answer in time; try again";
}

std::string top_tables(const backup::json& reports, const backup::json& missing,
                       const top_options& options) {
  std::vector<server_id> members;
  for (const auto& report : reports)
    members.push_back({report.at("member").get<std::uint32_t>()});
  std::ostringstream text;
  if (!reports.empty()) {
    text << (options.paths ? "Paths of " : "Clients of ") << doctor::members_text(members)
         << (options.all ? "" : " only") << ", averaged over "
         << reports.front().value("window_ms", 0) / 1000 << " s\n";
  }
  for (const auto& member : missing) {
    text << "Incomplete: member " << member.value("member", 0) << ' '
         << absence_text(member.value("reason", "")) << '\n';
  }
  for (const auto& report : reports) {
    for (const auto& name : report.at("unresponsive")) {
      text << "Incomplete: the component " << backup::value_text(name)
           << (options.all ? " of member " + report.at("member").dump() : "")
           << " did not answer in time; try again\n";
    }
  }
  if (options.paths) {
    print_top_table(
        text, reports, options, "paths",
        {"path", "reads/s", "writes/s", "top session", "its share", "protocol", "address", "user"},
        path_cells);
  } else {
    print_top_table(text, reports, options, "clients",
                    {"session", "protocol", "address", "requests/s", "in/s", "out/s", "user"},
                    client_cells);
    print_top_table(text, reports, options, "mounts",
                    {"mount", "calls/s", "in/s", "out/s", "stored"}, mount_cells);
  }
  return text.str();
}

int refuse_paths(workplace& at) {
  return refused(at, "top", error_code::no_auth,
                 "listing paths needs an administrator; log in as one with --auth or --token-file. "
                 "See docs/operate/access-control.md#administrators");
}

/// @param screen is cleared first; may be null.
int show_top(const top_options& options, text_printer* screen, workplace& at) {
  const auto answer = at.with.native().call([&](client::session& native) {
    return options.all ? client::top_of_members(native) : native.top();
  });
  if (!answer.ok()) return backup::report_problem(at, "top", answer.why);
  auto document = backup::json::parse(answer.read.data.view());
  auto reports = options.all ? document.at("members") : backup::json::array({document});
  for (auto& report : reports) {
    if (options.paths && !report.contains("paths")) return refuse_paths(at);
    select_rows(report, options);
  }
  if (options.all)
    document["members"] = reports;
  else
    document = reports.front();
  if (screen != nullptr) screen->clear_screen();
  at.show.record(backup::json_line(document),
                 top_tables(reports, document.value("missing", backup::json::array()), options));
  return exit_ok;
}

int run_top(const top_options& options, workplace& at) {
  auto* const screen = dynamic_cast<text_printer*>(&at.show);
  if (::isatty(STDOUT_FILENO) == 0 || screen == nullptr) return show_top(options, nullptr, at);
  const interrupt_handler ctrl_c;
  try {
    for (const wakeup pause;; pause.wait(milliseconds{1000}))
      if (const int code = show_top(options, screen, at); code != exit_ok || at.show.failed())
        return code;
  } catch (const interrupted&) {
    return exit_ok;
  }
}

}  // namespace

void add_top_verb(command_spec& app, const take_job& take) {
  if (app.find_subcommand("top") != nullptr) return;
  const auto options = std::make_shared<top_options>();
  auto& command = *app.add_subcommand("top", "Show the busiest clients, mounts or paths");
  command.example("top --sort bytes --limit 5");
  command.example("top --all --paths");
  auto* const sort = command.add_option("--sort", options->sort, "The rate to sort by")
                         ->one_of({"requests", "bytes"})
                         ->show_default();
  command.add_option("--limit", options->limit, "The maximum number of clients or paths to show")
      ->between(1, 50)
      ->show_default();
  command
      .add_flag("--paths", options->paths,
                "Show the busiest paths, each with its busiest client. Only for administrators")
      ->excludes(sort);
  command.add_flag("--all", options->all, "Cover every member. Only for administrators");
  command.footer("On a terminal, the tables refresh until Ctrl-C. Without --all, choose the member "
                 "with --server, or with `connect` in the shell. A path that ends in /* sums the "
                 "paths below it that have no row of their own.");
  command.callback(
      [take, options] { take([options](workplace& at) { return run_top(*options, at); }); });
}

}  // namespace troupe::cli
