// The findings about the disk, the process and the clock.
#include <algorithm>
#include <cstdlib>

#include <troupe/base/text.hpp>

#include "runtime/server/compose/health/judgement.hpp"
#include "runtime/server/compose/health/wording.hpp"

namespace troupe::health {
namespace {

/// A small volume gets a share of its size as the margin.
constexpr double max_disk_margin_bytes = 1e9, disk_margin_share = 0.1;
constexpr std::int64_t max_clock_skew_ms = 5'000;

constexpr const char* free_space_advice =
    "free up space on the file system of its data directory, or enlarge it. Remove nothing from "
    "that directory. See docs/operate/troubleshooting.md#full-disk";

enum class disk_state : std::uint8_t { working, full, stalled };

disk_state disk_state_of(const member_report& report) {
  const auto& broadcast = status_of_role(report, "broadcast");
  const auto space = text_in(broadcast, "space_available");
  if (space == "false") return disk_state::full;
  // The server of a trial does not say why it cannot log.
  if (text_in(broadcast, "logging") == "false")
    return space.empty() ? disk_state::full : disk_state::stalled;
  return amount_in(status_of_role(report, "storage"), "sync_pending_ms") >= stall_ms
             ? disk_state::stalled
             : disk_state::working;
}

double disk_margin_of(const member_report& report) {
  const auto volume = static_cast<double>(amount_in(report.status, "volume_bytes"));
  return volume > 0 ? std::min(max_disk_margin_bytes, volume * disk_margin_share)
                    : max_disk_margin_bytes;
}

void check_replaced_data(judgement& judged) {
  const auto count = amount_in(judged.storage, "replaced_directories");
  if (count == 0) return;
  judged
      .add("replaced_data", severity::info,
           formatted("keeps {} of data from before a restore",
                     size_text(static_cast<double>(amount_in(judged.storage, "replaced_bytes")))),
           "delete that data when you have checked the restored data and saved a backup")
      .detail = formatted("it is in {}{}", text_in(judged.storage, "replaced_path"),
                          count > 1 ? formatted(" and {} more", count - 1) : "");
}

void check_disk(judgement& judged) {
  check_replaced_data(judged);
  const auto mode = text_in(judged.broadcast, "mode");
  // No write needs the disk of an observer.
  const auto effect = mode == "observer" ? impact::degraded : impact::unready;
  switch (disk_state_of(judged.report)) {
  case disk_state::full:
    judged.add(full_disk(judged.known.data_dir), mode == "standalone" ? impact::read_only : effect);
    return;
  case disk_state::stalled:
    judged.add(
        "disk_stalled", severity::critical,
        "cannot write its transaction log, because its disk hangs",
        "read the kernel's log, and check the disk or volume of its data directory. The server "
        "resumes when the disk does. See docs/operate/troubleshooting.md#slow-server",
        effect);
    return;
  case disk_state::working:
    break;
  }
  if (const auto slow_ms = amount_in(judged.storage, "last_slow_sync_ms"); slow_ms > 0) {
    judged.add(
        "disk_slow", severity::warning,
        formatted("has a slow disk: a sync of its log took {} ms within the last minute", slow_ms),
        "give the data directory a disk of its own. See "
        "docs/operate/troubleshooting.md#slow-server");
  }
  if (!number_in(judged.storage, "free_bytes")) return;
  // A snapshot is no larger than the tree's estimate of its memory.
  const auto needed = static_cast<double>(amount_in(judged.storage, "log_reserve_bytes")) +
                      static_cast<double>(amount_in(judged.tree, "size_bytes"));
  const auto free = static_cast<double>(amount_in(judged.storage, "free_bytes"));
  if (free >= needed + disk_margin_of(judged.report)) return;
  judged.add("disk_low", free < needed ? severity::critical : severity::warning,
             formatted("has {} of free disk space; the log and the next snapshot need up to {}",
                       size_text(free), size_text(needed)),
             free_space_advice);
}

void check_process(judgement& judged) {
  const auto& status = judged.report.status;
  check_bytes(judged, "memory_low", "the process uses", amount_in(status, "memory_resident_bytes"),
              amount_in(status, "memory_limit_bytes"), "it is killed or stalls",
              "give it more memory. `troupe du` shows the largest subtrees, and `troupe top --all` "
              "the busiest clients and mounts");
  const auto files = amount_in(status, "open_files");
  const auto usable = amount_in(status, "usable_files");
  if (const auto level = severity_of_share(files, usable); level != severity::ok) {
    judged.add("files_low", level,
               formatted("has {}; from {} on, its limit of open files makes it refuse connections",
                         count_text(files, "open file"), usable),
               "raise LimitNOFILE or `ulimit -n`, or close unused clients; `troupe sessions` lists "
               "them");
  }
  const auto dropped = amount_in(status, "log_lines_dropped_recent");
  if (dropped <= 0 && amount_in(status, "log_stalled_ms") < stall_ms) return;
  judged.add("log_stalled", severity::warning,
             "the reader of its log has stalled" +
                 (dropped > 0 ? formatted(", and it has dropped {} within five minutes",
                                          count_text(dropped, "line"))
                              : ""),
             "check the program or file that takes its standard error, such as journald, or "
             "an embedding application's log sink");
}

void check_serving_thread(judgement& judged) {
  constexpr std::int64_t max_advised_threads = 4;
  const auto spare = amount_in(judged.report.status, "spare_processors");
  // The log and the snapshots need one of them.
  if (spare < 2) return;
  judged.add(
      "thread_saturated", severity::info,
      formatted("its serving thread is saturated, while {} are idle",
                count_text(spare, "processor")),
      formatted("set `runtime.io_threads: {}` and restart it. `troupe top --all --paths` shows the "
                "busiest paths and their clients. See docs/operate/sizing.md#use-more-cores",
                std::min<std::int64_t>(spare - 1, max_advised_threads)));
}

std::string clock_period_text(std::int64_t ms) { return period_text(std::abs(ms / 1000)); }

void check_clock_skew(judgement& judged) {
  const auto direction = skew_direction(judged.report);
  if (direction == 0) return;
  const auto skew = formatted("{}{} the ensemble's time",
                              clock_period_text(amount_in(judged.tree, "clock_skew_ms")),
                              direction > 0 ? " ahead of" : " behind");
  const auto is_shared = text_in(judged.broadcast, "mode") == "standalone"
                             ? std::optional{true}
                             : judged.known.quorum_shares_skew;
  if (!is_shared.has_value()) {
    judged.add("clock_skew", severity::warning,
               formatted("this machine's clock is {}, which follows within a minute only if a "
                         "quorum of the clocks agrees",
                         skew),
               "run `troupe doctor`, which compares the clocks of all members");
  } else if (*is_shared) {
    judged.add(
        "clock_skew", severity::warning,
        formatted(
            "a quorum of the clocks has stepped, and is {}, which will follow within a minute",
            skew),
        "if the new time is right, do nothing. Otherwise correct the clocks now, because "
        "schedules and the expiry of tokens will follow them");
  } else {
    judged.add("clock_skew", severity::warning,
               formatted("its clock is {}, which will not follow, because no quorum agrees", skew),
               "correct this machine's clock, and check its time synchronisation");
  }
}

void check_clock_step(judgement& judged) {
  const auto step = amount_in(judged.tree, "clock_step_ms");
  if (step == 0) return;
  judged.add("clock_stepped", severity::warning,
             formatted("within the last hour, the time of the whole ensemble has moved {}{} to "
                       "follow a quorum of the clocks",
                       clock_period_text(step), step > 0 ? " forwards" : " backwards"),
             "if the date is right now, do nothing. Otherwise correct the clocks of all machines. "
             "Schedules and the expiry of tokens use the new time; durations are not affected");
}

}  // namespace

void judge_machine(judgement& judged) {
  check_disk(judged);
  check_process(judged);
  check_serving_thread(judged);
  check_clock_skew(judged);
  check_clock_step(judged);
}

int skew_direction(const member_report& report) {
  // Behind a slow link, the ensemble's time arrives late, and the clock only seems to be ahead.
  if (awaits_timely_answer(text_in(status_of_role(report, "broadcast"), "waiting_for"))) return 0;
  const auto skew = amount_in(status_of_role(report, "tree"), "clock_skew_ms");
  if (skew > max_clock_skew_ms) return 1;
  return skew < -max_clock_skew_ms ? -1 : 0;
}

bool can_store(const member_report& report) { return disk_state_of(report) == disk_state::working; }

finding full_disk(const std::string& data_dir) {
  return finding_named(
      "disk_full", severity::critical,
      "cannot write its transaction log" + (data_dir.empty() ? "" : ": no space in " + data_dir),
      formatted("its log event `no_space` or `disk_lags` gives the cause. If the disk is full, {}",
                free_space_advice));
}

}  // namespace troupe::health
