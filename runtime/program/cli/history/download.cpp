#include "runtime/program/cli/history/download.hpp"

#include <optional>
#include <ostream>
#include <utility>
#include <variant>

#include <troupe/base/text.hpp>
#include <troupe/commands/times.hpp>

#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/history/history_point.hpp"
#include "runtime/program/cli/interrupt.hpp"

namespace troupe::cli::history {
namespace {

/// A time may be so far ahead of this machine's clock, because it comes from the server's.
constexpr std::int64_t max_clock_lead_ms = 60'000;

/// Receives the files on the session's thread, while the command's thread waits.
struct history_receiver {
  const storage::shared_keys& keys;
  progress_reporter& progress;
  std::optional<offline::downloaded_history> files = {};
  std::optional<failure> error = {};
  std::uint64_t received = 0;
  bool is_interrupted = false;

  void begin(const history_manifest& manifest) {
    auto created = offline::downloaded_history::create(manifest, keys);
    if (!created) {
      error = created.error();
      return;
    }
    progress.begin("downloading the history", created->total_bytes());
    files = std::move(*created);
  }

  bool write(std::string_view bytes) {
    is_interrupted = take_interrupt();
    if (is_interrupted || !files) return false;
    error = files->append(bytes);
    received += bytes.size();
    progress.update(received);
    return !error;
  }
};

}  // namespace

int report_failure(workplace& at, progress_reporter& progress, const failure& error) {
  progress.clear();
  at.err << "troupe: " << harmless(error.message) << '\n';
  return exit_failure;
}

std::string outcome_text(const history_request& request, const history_manifest& manifest) {
  const auto wanted = point_text(request.point);
  auto found = to_string(manifest.point);
  if (manifest.point_time != wall_time{})
    found += formatted(" ({})", point_text(manifest.point_time));
  if (manifest.outcome == history_outcome::too_old) {
    return formatted("{} is before this server's retained history, whose oldest point is {}. "
                     "Choose a later point; another member or a backup may reach further back",
                     wanted, found);
  }
  if (manifest.outcome == history_outcome::in_future)
    return formatted(
        "transaction {} does not exist yet; the newest is {}. Choose that or an earlier point",
        wanted, found);
  return formatted("transaction {} never existed in this history; the last one before it is {}. "
                   "Choose a zxid that `troupe changes` lists",
                   wanted, found);
}

result<offline::downloaded_history, int> download_history(workplace& at,
                                                          const history_request& request,
                                                          const storage::shared_keys& keys,
                                                          progress_reporter& progress) {
  const auto* time = std::get_if<wall_time>(&request.point);
  if (const auto now = wall_clock_ms(); time != nullptr && time->ms > now + max_clock_lead_ms) {
    at.err << "troupe: " << point_text(*time) << " is in the future; it is " << utc_text(now)
           << " now. Check the time zone\n";
    return exit_usage;
  }
  history_receiver receiver{keys, progress};
  const auto answer = at.with.native().call([&](client::session& session) {
    return session.history(
        request, [&](const history_manifest& manifest) { receiver.begin(manifest); },
        [&](std::string_view bytes) { return receiver.write(bytes); });
  });
  progress.clear();
  if (receiver.is_interrupted) throw interrupted{};
  if (const auto& error = receiver.error) return report_failure(at, progress, *error);
  if (!answer.ok() || !receiver.files) {
    auto error = answer.why;
    if (client::to_error_code(error.what) == error_code::no_auth)
      error.text = "reading the history needs the permission for backups: " + error.text;
    return backup::report_problem(at, "", error);
  }
  auto files = std::move(*receiver.files);
  const auto outcome = files.manifest().outcome;
  if (outcome != history_outcome::found &&
      (outcome != history_outcome::too_old || request.with_snapshot)) {
    at.err << "troupe: " << outcome_text(request, files.manifest()) << '\n';
    return exit_refused;
  }
  files.on_progress([&progress](std::uint64_t bytes) {
    throw_if_interrupted();
    progress.update(bytes);
  });
  return files;
}

}  // namespace troupe::cli::history
