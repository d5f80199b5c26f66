#include "runtime/program/cli/undo/undo_command.hpp"

#include <algorithm>
#include <deque>
#include <limits>
#include <memory>
#include <ostream>
#include <span>
#include <utility>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/commands/times.hpp>

#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/history/remote_history.hpp"
#include "runtime/program/cli/interrupt.hpp"
#include "runtime/program/cli/native_session.hpp"
#include "runtime/program/cli/parser.hpp"
#include "runtime/program/cli/undo/plan_report.hpp"
#include "runtime/server/offline/undo/batches.hpp"

namespace troupe::cli::undo {
namespace {

struct undo_options {
  std::string path, point, key_file;
  bool apply = false, missing = false;
  std::uint32_t limit = 50;
};

offline::undo::batch_limits limits_of(const client::session& session) {
  offline::undo::batch_limits limits;
  // Half of a request is left for its other contents.
  limits.max_bytes = std::min(limits.max_bytes, session.limits().max_bytes / 2);
  limits.max_steps = std::min(limits.max_steps, session.limits().max_operations);
  return limits;
}

/// Sends the batches of a plan. A few are in flight at a time, which overlaps the work of the
/// command, the leader and the disks, and still lets other clients' writes in between.
class batch_sender {
public:
  explicit batch_sender(const plan_report& report)
      : path_(report.path), since_(report.newest), remaining_(report.plan.steps) {}

  /// Runs on the session's thread. Returns the first error; after it, nothing more is sent.
  kj::Promise<client::problem> run(client::session& session, history::progress_reporter& progress) {
    while (!remaining_.empty() && in_flight_.size() < max_in_flight && !is_stopping()) {
      revert_op batch{path_, since_, offline::undo::take_batch(remaining_, limits_of(session))};
      const auto steps = batch.steps.size();
      in_flight_.push_back({steps, session.submit(write_op{std::move(batch)})});
    }
    if (in_flight_.empty()) return error_;
    auto oldest = std::move(in_flight_.front());
    in_flight_.pop_front();
    return oldest.answer.then([&, steps = oldest.steps](client::answer&& answer) {
      if (answer.ok()) progress.update(applied_ += steps);
      if (error_.what == client::fault::none) error_ = std::move(answer.why);
      return run(session, progress);
    });
  }

  /// The steps that the server has acknowledged.
  [[nodiscard]] std::size_t applied() const noexcept { return applied_; }

private:
  static constexpr std::size_t max_in_flight = 4;
  struct sent_batch {
    std::size_t steps;
    kj::Promise<client::answer> answer;
  };

  bool is_stopping() {
    is_interrupted_ = is_interrupted_ || take_interrupt();
    return is_interrupted_ || error_.what != client::fault::none;
  }

  const std::string path_;
  const zxid since_;
  std::span<const offline::undo::planned_step> remaining_;
  std::deque<sent_batch> in_flight_;
  std::size_t applied_ = 0;
  client::problem error_;
  bool is_interrupted_ = false;
};

/// Sends the creations of `--missing`, one batch at a time. The leader does not watch the subtree
/// for them. If a client has created one of the znodes meanwhile, that step moves from the plan to
/// its skipped paths, and its batch is sent again.
class missing_sender {
public:
  missing_sender(std::string path, offline::undo::plan& plan)
      : path_(std::move(path)), plan_(plan) {}

  /// The request that lets this session send batches, whatever other clients change.
  static write_op begin(const std::string& path) { return revert_op{path, {}, {}, {path}}; }

  client::problem run(client::blocking_session& session, history::progress_reporter& progress) {
    const auto limits = session.call([](client::session& inner) { return limits_of(inner); });
    while (applied_ < plan_.steps.size() && !take_interrupt()) {
      auto remaining = std::span<const offline::undo::planned_step>{plan_.steps}.subspan(applied_);
      auto batch = offline::undo::take_batch(remaining, limits);
      const auto steps = batch.size();
      auto answer = session.run(write_op{revert_op{path_, any_state, std::move(batch)}});
      if (answer.ok()) {
        progress.update(applied_ += steps);
        continue;
      }
      if (answer.why.what == client::fault::node_exists && skip(answer.why.path))
        answer = session.run(begin(path_));
      if (!answer.ok()) return answer.why;
    }
    return {};
  }

  [[nodiscard]] std::size_t applied() const noexcept { return applied_; }

private:
  static constexpr zxid any_state{std::numeric_limits<std::uint64_t>::max()};

  bool skip(std::string_view path) {
    const auto step =
        std::ranges::find(plan_.steps.begin() + static_cast<std::ptrdiff_t>(applied_),
                          plan_.steps.end(), path, &offline::undo::planned_step::path);
    if (step == plan_.steps.end()) return false;
    plan_.skipped.push_back({step->path, offline::undo::skipped_path::reason::recreated});
    plan_.steps.erase(step);
    return true;
  }

  const std::string path_;
  offline::undo::plan& plan_;
  std::size_t applied_ = 0;
};

int report_refusal(workplace& at, const std::string& path, const client::problem& error) {
  return backup::report_problem(at, error.path.empty() ? path : error.path, error);
}

int report_applied(const plan_report& report, std::size_t applied, const client::problem& error,
                   workplace& at) {
  const auto total = report.plan.steps.size();
  if (applied == total) {
    report.print_outcome(at.show, true);
    return exit_ok;
  }
  at.err << "troupe: undo stopped after " << applied << " of " << total
         << " changes were confirmed. To continue, " << report.how_to_apply() << '\n';
  if (error.what == client::fault::none) return exit_interrupted;
  const int code = report_refusal(at, report.path, error);
  if (error.what == client::fault::fenced && !error.path.empty() && error.path != report.path)
    at.err << "troupe: to recreate only the deleted znodes while clients write, add --missing\n";
  return code;
}

int apply_plan(const plan_report& report, history::progress_reporter& progress, workplace& at) {
  batch_sender sender{report};
  progress.begin("applying changes", report.plan.steps.size());
  const interrupt_handler ctrl_c;
  const auto error = at.with.native().call(
      [&](client::session& session) { return sender.run(session, progress); });
  progress.clear();
  return report_applied(report, sender.applied(), error, at);
}

/// `plan` is that of `report`.
int recreate_missing(const plan_report& report, offline::undo::plan& plan,
                     history::progress_reporter& progress, workplace& at) {
  missing_sender sender{report.path, plan};
  const auto planned_skips = plan.skipped.size();
  progress.begin("creating znodes", plan.steps.size());
  const interrupt_handler ctrl_c;
  const auto error = sender.run(at.with.native(), progress);
  progress.clear();
  for (const auto& skipped : std::span{plan.skipped}.subspan(planned_skips))
    at.err << "troupe: skipped " << harmless(skipped.path) << ", which a client has just created\n";
  return report_applied(report, sender.applied(), error, at);
}

int run_undo(const undo_options& options, workplace& at) {
  const auto point = backup::value_or_throw(history::parse_point(options.point));
  const auto excluded = excluded_subtrees(at);
  for (const auto& subtree : excluded) {
    if (!is_at_or_below(options.path, subtree)) continue;
    return refused(
        at, options.path, error_code::bad_arguments,
        formatted("undo does not change {}, which belongs to a recipe or to the server; `troupe "
                  "changes` shows what happened there, and how to read deleted data",
                  harmless(subtree)));
  }
  // The leader tracks the subtree from before the download, so no change can go unnoticed.
  if (options.apply) {
    if (is_trial(at.with.server_facts())) throw not_admitted(trial_refusal);
    const auto answer =
        at.with.native().run(options.missing ? missing_sender::begin(options.path)
                                             : write_op{revert_op{options.path, {}, {}, excluded}});
    if (!answer.ok()) return report_refusal(at, options.path, answer.why);
  }

  history::progress_reporter progress{at.err};
  auto remote = history::remote_history::download(at, point, options.key_file, progress);
  if (!remote) return remote.error();
  const auto& state = remote->tree().state();
  offline::undo::subtree_history changes{options.path, excluded,
                                         options.missing ? offline::undo::scope::missing
                                                         : offline::undo::scope::everything};
  if (const auto error = remote->advance([&](const txn& next) { changes.add(state, next); }))
    backup::throw_failure(*error);
  auto plan = offline::undo::make_plan(changes, state, wall_time{wall_clock_ms()});
  progress.clear();

  const plan_report report{options.path, remote->point(), remote->point_time(), remote->newest(),
                           plan,         options.limit};
  report.print_difference(at.show);
  if (options.apply)
    return options.missing ? recreate_missing(report, plan, progress, at)
                           : apply_plan(report, progress, at);
  report.print_outcome(at.show, false);
  return exit_ok;
}

}  // namespace

std::vector<std::string> excluded_subtrees(workplace& at) {
  std::vector<std::string> paths(std::begin(revert_op::reserved), std::end(revert_op::reserved));
  if (is_trial(at.with.server_facts())) return paths;
  for (auto& mount : at.with.mounts())
    paths.push_back(std::move(mount.path));
  return paths;
}

void declare_undo(command_spec& program, const take_job& take) {
  if (program.find_subcommand("undo") != nullptr) return;
  const auto options = std::make_shared<undo_options>();
  auto& command = *program.add_subcommand("undo", "Restore a subtree to an earlier state");
  command.example("undo /app --to 10m");
  command.example("undo /app --to 0x100000007 --apply");
  command.example("undo /app --to 10m --missing --apply");
  // `undo /app/$NAME` must not revert /app when the variable is empty.
  keep_trailing_slash(command.add_option("PATH", options->path, "The subtree")
                          ->required()
                          ->check(backup::znode_path_problem));
  command
      .add_option("--to", options->point,
                  "The last zxid to keep, a time, or a duration such as 10m for ten minutes ago")
      ->type_name("POINT")
      ->required()
      ->check(history::point_problem);
  command.add_flag("--missing", options->missing,
                   "Only recreate deleted znodes, and leave every other change; clients may go on "
                   "writing");
  command.add_flag("--apply", options->apply, "Make the changes, instead of only printing them");
  command
      .add_option("--limit", options->limit, "The maximum number of paths to list for each action")
      ->show_default();
  backup::add_key_file(command, options->key_file);
  command.footer(
      "This command is for administrators. It is not atomic, and skips some znodes, such as "
      "ephemeral ones and those of recipes. `troupe changes PATH` shows the zxids.");
  command.callback(
      [take, options] { take([options](workplace& at) { return run_undo(*options, at); }); });
}

}  // namespace troupe::cli::undo
