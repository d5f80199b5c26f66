/// Describes a job's backlog and its runs.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "decisions/archive/outcome.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Returns the recorded obstacle of a class, or the drain or the patience that is behind it.
std::string explain_obstacle(book& with, const class_record& kind);

/// As `missing_worker`, but it names the labels, and a drain or a patience.
std::string explain_missing_worker(book& with, std::string_view path, const class_record& kind);

/// Returns nothing if the run is not in the backlog.
std::optional<run_facts> backlog_summary(book& with, const std::string& job,
                                         const std::string& run);

/// Returns why the run waits in the backlog or for its turn; an empty text if it does not.
std::string why_start_waits(book& with, const std::string& job, const std::string& run);

struct backlog_summaries {
  std::vector<run_facts> runs;
  std::string next;  ///< Empty on the last page.
};
/// Returns why no run leaves the job's line at this moment.
std::string backlog_obstacle(book& with, const std::string& job);

/// Returns the pause or the missing worker that stops the job's whole line, if `run` is in it.
/// Otherwise returns an empty text.
std::string obstacle_in_line(book& with, const std::string& job, const std::string& run);

/// A page of `list_backlog`.
backlog_summaries list_backlog_summaries(book& with, const std::string& job,
                                         const std::string& after, std::size_t limit,
                                         const std::optional<std::string>& tenant = std::nullopt);

/// Returns the lines about the backlog for `explain`; none if it is empty.
std::string explain_backlog(book& with, const std::string& job);

}  // namespace scheduler
