/// Chooses the job whose past has to give way (eviction.hpp). No function here reads a znode.
#pragma once

#include <cstddef>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

bool job_has_room(book& with, const std::string& job, std::size_t bytes);
/// Returns the smallest number of bytes that does not fit, or `limit` if that is less.
std::size_t room_of_job(book& with, const std::string& job, std::size_t limit);

struct eviction_candidates {
  std::string largest = {};  ///< Of the jobs with a surplus, if there are any.
  std::size_t bytes = 0;     ///< Of all together.
};

/// The jobs that count against the limit which refuses `bytes` of `job`.
eviction_candidates candidates_at_limit(book& with, const std::string& job, std::size_t bytes);

/// These two return the job that has to give way, or an empty name.
std::string victim_in_mount(book& with, std::size_t bytes);
std::string victim_for_job(book& with, const std::string& job, std::size_t bytes);

/// Whether the job's own past leaves too little of its room free, beside `bytes` more.
bool exceeds_own_budget(book& with, const std::string& job, const retention_hints::job_hints& own,
                        std::size_t bytes);

}  // namespace scheduler
