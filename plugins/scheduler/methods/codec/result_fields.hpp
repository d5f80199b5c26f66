/// Copies records into the results of calls.
#pragma once

#include <schemas/scheduler.capnp.h>

#include "core/znodes/task_log.hpp"
#include "core/znodes/text.hpp"
#include "decisions/archive/outcome.hpp"
#include "decisions/calls/overview.hpp"
#include "decisions/calls/results.hpp"
#include "decisions/calls/task_details.hpp"

namespace scheduler {

void put_fields(const assignment_text& assignment, wire::Assignment::Builder to);
void put_fields(const attempt_record& attempt, wire::AttemptFacts::Builder to);
void put_fields(const task_outcome& task, wire::TaskFacts::Builder to);
void put_fields(const task_details& task, wire::TaskDetails::Builder to);
void put_fields(const result_outcome& outcome, wire::Outcome::Builder to);
void put_fields(const log_page& page, wire::LogPage::Builder to);
void put_fields(const run_facts& run, wire::RunFacts::Builder to);
void put_fields(const job_status& job, wire::JobFacts::Builder to);
void put_fields(const worker_status& worker, wire::WorkerFacts::Builder to);
void put_fields(const pool_status& pool, wire::PoolFacts::Builder to);
void put_fields(const waiting_status& waiting, wire::WaitingKind::Builder to);

unsigned list_size(const auto& records) { return static_cast<unsigned>(records.size()); }

/// `list` has one element for each record.
void put_each(const auto& records, auto list) {
  for (unsigned i = 0; i < list.size(); ++i)
    put_fields(records[i], list[i]);
}

}  // namespace scheduler
