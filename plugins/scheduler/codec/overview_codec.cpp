#include "codec/overview_codec.hpp"

#include <troupe/sdk/recipe_codec.hpp>

#include "codec/amounts.hpp"
#include "codec/capnp_bytes.hpp"
#include "codec/job_reader.hpp"
#include "codec/structured_fields.hpp"

namespace scheduler {

namespace {

void put_job_status(const job_status& job, wire::JobFacts::Builder to) {
  to.setJob(text_of(job.job));
  to.setRevision(job.revision);
  to.setPaused(job.paused);
  to.setQuarantined(job.quarantined);
  to.setSchedule(text_of(job.schedule));
  to.setTimezone(text_of(job.zone));
  to.setTasks(job.tasks);
  to.setNextMs(job.next);
  to.setActiveRuns(job.active_runs);
  auto runs = to.initRuns(static_cast<unsigned>(job.runs.size()));
  for (unsigned i = 0; i < runs.size(); ++i)
    put_run(job.runs[i], runs[i]);
}

void put_worker_status(const worker_status& worker, wire::WorkerFacts::Builder to) {
  to.setWorker(text_of(worker.worker));
  to.setSession(worker.session.value);
  to.setSinceMs(worker.since);
  to.setTasks(worker.tasks);
  put_texts(to.initAssignments(static_cast<unsigned>(worker.assignments.size())),
            worker.assignments);
  const auto& from = worker.settings;
  auto settings = to.initSettings();
  settings.setSlots(from.slots);
  settings.setLoad(from.load);
  settings.setDraining(from.draining);
  put_texts(settings.initLabels(static_cast<unsigned>(from.labels.size())), from.labels);
  put_amounts(from.capacity, settings.initResources(static_cast<unsigned>(from.capacity.size())));
}

}  // namespace

std::string read_list_jobs(const troupe::sdk::recipe_call& call) {
  return troupe::sdk::read_params<wire::Scheduler::ListJobsParams>(
      call.params, [](auto from) { return string_of(from.getAfter()); });
}

std::string read_list_workers(const troupe::sdk::recipe_call& call) {
  return troupe::sdk::read_params<wire::Scheduler::ListWorkersParams>(
      call.params, [](auto from) { return string_of(from.getAfter()); });
}

describe_job_call read_describe_job(const troupe::sdk::recipe_call& call) {
  return troupe::sdk::read_params<wire::Scheduler::DescribeJobParams>(call.params, [](auto from) {
    return describe_job_call{string_of(from.getJob()), from.getRevision()};
  });
}

troupe::blob write_jobs(const job_page& page) {
  return troupe::sdk::write_results<wire::Scheduler::ListJobsResults>([&](auto to, auto&) {
           auto jobs = to.initJobs(static_cast<unsigned>(page.jobs.size()));
           for (unsigned i = 0; i < jobs.size(); ++i)
             put_job_status(page.jobs[i], jobs[i]);
           to.setNext(text_of(page.next));
           to.setAllPaused(page.all_paused);
         })
      .bytes;
}

troupe::blob write_job(const job_details& details) {
  return troupe::sdk::write_results<wire::Scheduler::DescribeJobResults>([&](auto to, auto&) {
           put_job_status(details.status, to.initSummary());
           put(details.definition, to.initDefinition());
         })
      .bytes;
}

troupe::blob write_workers(const worker_page& page) {
  return troupe::sdk::write_results<wire::Scheduler::ListWorkersResults>([&](auto to, auto&) {
           auto workers = to.initWorkers(static_cast<unsigned>(page.workers.size()));
           for (unsigned i = 0; i < workers.size(); ++i)
             put_worker_status(page.workers[i], workers[i]);
           to.setNext(text_of(page.next));
         })
      .bytes;
}

}  // namespace scheduler
