/// Fuzz targets that the seeded tests run too. Each ends the process if a property is violated.
#pragma once

#include <string_view>

namespace scheduler_tests {

/// The text of a worker record or of a report.
void fuzz_worker_text(std::string_view input);

/// A crontab.
void fuzz_crontab(std::string_view input);

/// A job file with several documents.
void fuzz_yaml_documents(std::string_view input);

/// A chunk of an index, or a record of the history.
void fuzz_stored_records(std::string_view input);

/// The schedule of a job.
void fuzz_schedule(std::string_view input);

}  // namespace scheduler_tests
