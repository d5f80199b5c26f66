/// Tells which runs of a backlog are deleted, although their znodes still exist. Such a run never
/// starts or continues, holds no key and is not shown.
#pragma once

#include <cstdint>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

bool is_cut_off(const backlog_deletion& deletion, const std::string& tenant,
                std::uint64_t sequence);
bool is_cut_off(book& with, const std::string& job, const backlog_run& run);
/// False for every run that is not postponed.
bool is_cut_off(book& with, const std::string& job, const run_record& run);

/// Call it for every run that leaves the backlog. A cut-off ends with its last run.
void count_against_cutoff(book& with, const std::string& job, const std::string& tenant,
                          std::uint64_t sequence);

/// Returns the number of runs that are deleted, and still stored.
std::uint32_t runs_cut_off(const trigger_record& trigger);

}  // namespace scheduler
