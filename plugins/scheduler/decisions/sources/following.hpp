/// Jobs whose runs follow those of other jobs.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// The limits of the jobs that follow one job, and of the jobs before one in a chain.
inline constexpr std::size_t most_followers = 64, most_follow_depth = 8;

/// Refuses followed jobs that do not exist, and cycles. The jobs in `pending` count as defined, and
/// their stored `follows` are ignored.
void check_follows(book& with, const job_definition& job, const std::vector<std::string>& pending);

/// Returns a job that follows `job`, or an empty text. The job's record can name others, which were
/// deleted while their definitions were corrupt.
std::string first_follower(book& with, const std::string& job);

/// Notes at the jobs that this one follows that it does, or no longer does. `follow` needs a
/// definition that has passed `check_follows`.
void follow(book& with, const job_definition& job);
void unfollow(book& with, const job_definition& job);

/// Hands the end of a run to the job's followers, which start their runs in later decisions. The
/// end stays undecided for a follower that is quarantined, or whose search exceeds this decision.
void tell_followers(book& with, const std::string& job, const std::string& run);

/// Handles the timer of such ends: decides the oldest ones.
void decide_undecided_ends(book& with, const std::string& job, const std::string& follower);

/// Returns the jobs that have followed this run already. A repair does not start them again.
std::vector<std::string> followers_of_run(book& with, const std::string& job,
                                          const std::string& run);

}  // namespace scheduler
