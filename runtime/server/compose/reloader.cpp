#include "runtime/server/compose/reloader.hpp"

#include <algorithm>
#include <chrono>
#include <exception>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "runtime/server/compose/findings.hpp"
#include "runtime/server/compose/live_members.hpp"

namespace troupe::compose {
namespace {

constexpr std::size_t max_waiting_reloads = 16;
/// For all recipes of a reload to stop, and again for all to start.
constexpr std::chrono::seconds reload_stage_deadline{10};
constexpr const char* server_is_stopping = "the server is stopping; start it again to apply edits";

load_result read_edited_plan(const plan_source& source,
                             const std::vector<plugin::loaded_plugin>& loaded) {
  try {
    return source(loaded);
  } catch (const std::exception& problem) {
    return {std::nullopt, formatted("the file cannot be checked: {}; run `troupe check` on it\n",
                                    problem.what())};
  }
}

/// The last line of a file's errors is worded for a server's start.
std::string with_reload_summary(std::string errors) {
  constexpr std::string_view of_start = "started\n";
  if (errors.ends_with(of_start))
    errors.replace(errors.size() - of_start.size(), of_start.size(), "changed\n");
  return errors;
}

/// An excerpt of the file could put a password into the log.
std::string without_excerpts(const std::string& diagnostics) {
  std::vector<std::string_view> kept;
  for (const auto line : split(diagnostics, "\n")) {
    const auto start = line.find_first_not_of(" 0123456789");
    if (start != std::string_view::npos && line[start] != '|') kept.push_back(line);
  }
  return joined(kept, "\n");
}

void log_reload(const reload_report& report, const std::string& trigger) {
  namespace log = sdk::log;
  if (report.dry_run) return;
  if (report.outcome != reload_report::status::done) {
    std::vector<log::field> fields{{"file", report.file},
                                   {"trigger", trigger},
                                   {"reason", without_excerpts(report.diagnostics)}};
    if (report.outcome == reload_report::status::invalid)
      fields.emplace_back("do", "correct the file, then reload again");
    return log::write(log::level::error, "reload_failed", fields);
  }
  for (const auto& change : report.changes) {
    const bool works = change.what < reload_change::kind::needs_restart;
    auto detail = change.detail;
    if (change.what == reload_change::kind::needs_restart)
      detail += ". If you intend this change, restart the server to apply it";
    std::vector<log::field> fields{
        {"change", name_of(change.what)}, {"subject", change.subject}, {"detail", detail}};
    if (change.what == reload_change::kind::failed)
      fields.emplace_back("do", "fix the cause; the server keeps trying to start the component");
    log::write(works ? log::level::info : log::level::warning, "reload_change", fields);
  }
  log::info("reloaded", {{"file", report.file},
                         {"trigger", trigger},
                         {"changes", report.changes.size()},
                         {"complete", report.complete()}});
}

}  // namespace

reloader::reloader(reload_target& target, sdk::ports& ports, plan_source own_file)
    : target_(target), ports_(ports), own_file_(std::move(own_file)) {}

void reloader::request(reload_request wanted) {
  if (!wanted.source) wanted.source = own_file_;
  if (closed_) return refuse(wanted, server_is_stopping);
  if (!wanted.source) {
    return refuse(wanted, "the deployment has no file; the embedding application must pass the new "
                          "YAML to reload()");
  }
  if (waiting_.size() >= max_waiting_reloads) {
    return refuse(wanted,
                  formatted("{} reloads are already waiting; try again when they have finished",
                            max_waiting_reloads));
  }
  waiting_.push_back(std::move(wanted));
  begin_next();
}

void reloader::open() {
  open_ = true;
  begin_next();
}

void reloader::close() {
  closed_ = true;
  if (const auto interrupted = std::exchange(current_, nullptr))
    refuse(interrupted->wanted, server_is_stopping);
  for (const auto& wanted : std::exchange(waiting_, {}))
    refuse(wanted, server_is_stopping);
}

void reloader::abandon() {
  closed_ = true;
  current_.reset();
  waiting_.clear();
}

reload_report reloader::empty_report(const reload_request& wanted) const {
  reload_report report;
  report.server = server_id{target_.running_plan().node_id};
  report.file = target_.running_plan().source;
  report.dry_run = wanted.dry_run;
  return report;
}

void reloader::refuse(const reload_request& wanted, const std::string& reason) const {
  auto report = empty_report(wanted);
  report.outcome = reload_report::status::unavailable;
  report.diagnostics = reason + '\n';
  log_reload(report, wanted.trigger);
  if (wanted.done) wanted.done(std::move(report));
}

void reloader::begin_next() {
  if (!open_ || current_ || waiting_.empty()) return;
  auto report = empty_report(waiting_.front());
  current_ = std::make_shared<running_reload>(
      running_reload{std::move(waiting_.front()), std::move(report)});
  waiting_.pop_front();
  if (!lane_) lane_ = ports_.workers.new_lane("reload", sdk::priority::normal);
  const auto edited = std::make_shared<load_result>();
  ports_.workers.run(
      *lane_,
      [edited, source = current_->wanted.source, loaded = target_.running_plan().plugins] {
        *edited = read_edited_plan(source, loaded);
      },
      [this, edited, reload = std::weak_ptr{current_}] {
        if (!reload.expired()) take_file(std::move(*edited));
      });
}

void reloader::take_file(load_result edited) {
  auto& reload = *current_;
  reload.report.diagnostics = with_reload_summary(edited.errors);
  if (own_file_ && !reload.wanted.dry_run) {
    const auto errors = edited.value ? "" : without_excerpts(edited.errors);
    file_errors_ = errors.substr(0, errors.find('\n'));
  }
  if (!edited.value) {
    reload.report.outcome = reload_report::status::invalid;
    return finish();
  }
  reload.edited = std::move(edited);
  if (!edits_members(target_.running_plan(), *reload.edited.value))
    return compare(target_.running_plan());
  target_.read_status([this, alive = std::weak_ptr{current_}](const member_report::values& status) {
    if (alive.expired()) return;
    compare(with_live_members(target_.running_plan(), *current_->edited.value, status));
  });
}

void reloader::compare(const plan& running) {
  auto& reload = *current_;
  reload.steps = plan_reload(running, *reload.edited.value);
  reload.report.file = reload.edited.value->source;
  reload.report.changes = reload.steps.changes;
  for (const auto& line : warning_lines(*reload.edited.value))
    reload.report.diagnostics += line + '\n';
  if (reload.wanted.dry_run) return finish();
  log_warnings(*reload.edited.value);
  reload.stage = stage::stopping;
  for (const auto& component : reload.steps.stop)
    if (target_.retire(component)) reload.awaited.insert(component);
  if (reload.awaited.empty()) return adopt();
  reload.deadline = ports_.timers.after(reload_stage_deadline, [this] { adopt(); });
}

void reloader::stopped(const std::string& component) {
  if (!current_ || current_->stage != stage::stopping) return;
  if (current_->awaited.erase(component) > 0 && current_->awaited.empty()) adopt();
}

void reloader::adopt() {
  auto& reload = *current_;
  reload.stage = stage::starting;
  reload.awaited = {reload.steps.start.begin(), reload.steps.start.end()};
  target_.adopt(reload.steps);
  if (reload.awaited.empty()) return settle();
  reload.deadline = ports_.timers.after(reload_stage_deadline, [this] { settle(); });
}

void reloader::started(const std::string& component) {
  if (!current_ || current_->stage != stage::starting) return;
  if (current_->awaited.erase(component) > 0 && current_->awaited.empty()) settle();
}

void reloader::failed(const std::string& component, const std::string& reason) {
  if (!current_ || current_->stage < stage::starting) return;
  auto& reload = *current_;
  if (reload.awaited.contains(component) || std::erase(reload.steps.reconfigure, component) > 0)
    reload.report.changes.push_back({reload_change::kind::failed, component, reason});
  started(component);
}

void reloader::settle() {
  auto& reload = *current_;
  reload.stage = stage::settling;
  reload.deadline.reset();
  for (const auto& late : std::exchange(reload.awaited, {})) {
    reload.report.changes.push_back(
        {reload_change::kind::failed, late,
         formatted("it has not started within {} s; check the server's log for errors or stalls",
                   reload_stage_deadline.count())});
  }
  target_.settle([this, alive = std::weak_ptr{current_}] {
    if (!alive.expired()) finish();
  });
}

void reloader::finish() {
  const auto reload = std::exchange(current_, nullptr);
  log_reload(reload->report, reload->wanted.trigger);
  if (reload->wanted.done) reload->wanted.done(std::move(reload->report));
  begin_next();
}

}  // namespace troupe::compose
