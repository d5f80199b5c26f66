/// The calls that list jobs and workers.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/sdk/recipe.hpp>

#include "decisions/calls/overview.hpp"

namespace scheduler {

struct describe_job_call {
  std::string job;
  std::uint32_t revision = 0;
};

/// The readers throw `bad_call` for invalid parameters. Those of the lists return `after`.
std::string read_list_jobs(const troupe::sdk::recipe_call& call);
std::string read_list_workers(const troupe::sdk::recipe_call& call);
describe_job_call read_describe_job(const troupe::sdk::recipe_call& call);

troupe::blob write_jobs(const job_page& page);
troupe::blob write_job(const job_details& details);
troupe::blob write_workers(const worker_page& page);

}  // namespace scheduler
