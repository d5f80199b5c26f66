#include <troupe/base/check.hpp>

#include "core/znodes/text.hpp"
#include "targets.hpp"

void scheduler_tests::fuzz_worker_text(std::string_view input) {
  using namespace scheduler;
  // The written form has up to eight more lines than resources, and a record has at most 100.
  if (const auto worker = read_worker(input); worker && worker->capacity.size() <= 92) {
    const auto again = read_worker(write_worker(*worker));
    TROUPE_CHECK(again && *again == *worker, "a worker record survives being written again");
  }
  if (const auto report = read_report(input)) {
    const auto again = read_report(write_report(*report));
    TROUPE_CHECK(again && again->body == report->body && again->retry == report->retry,
                 "a report survives being written again");
  }
}
