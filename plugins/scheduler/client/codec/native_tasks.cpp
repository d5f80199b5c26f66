#include "client/codec/native_tasks.hpp"

#include <algorithm>

#include <schemas/scheduler.capnp.h>

#include <troupe/client/recipe.hpp>

#include "client/codec/message_bytes.hpp"
#include <troupe/commands/session.hpp>

namespace troupe::cli {
namespace {

using scheduler::wire::Scheduler;

/// Says in the words of the commands why a call failed.
[[noreturn]] void give_up(const std::string& mount, const kj::Exception& why) {
  constexpr std::string_view remote = "remote exception: ";
  std::string text = why.getDescription().cStr();
  if (text.starts_with(remote)) text.erase(0, remote.size());
  if (text.find("the session is lost") != std::string::npos) throw not_connected(text);
  if (client::problem_of(why).what == client::fault::connection_lost) throw not_connected(text);
  if (why.getType() == kj::Exception::Type::OVERLOADED ||
      why.getType() == kj::Exception::Type::DISCONNECTED)
    throw not_connected("the scheduler at " + mount + " is unavailable: " + text +
                        "; if this recurs, check the servers with `troupe doctor`");
  if (why.getType() == kj::Exception::Type::UNIMPLEMENTED)
    text += "; if " + mount + " is not a scheduler, name one with --mount";
  throw call_refused(text);
}

/// An error handler that returns `fallback` if the leader lacks the method.
template <class T>
auto if_unimplemented(T fallback) {
  return [fallback](kj::Exception&& error) -> T {
    if (error.getType() != kj::Exception::Type::UNIMPLEMENTED)
      kj::throwFatalException(kj::mv(error));
    return fallback;
  };
}

run_row run_row_of(scheduler::wire::RunFacts::Reader run) {
  return {text_of(run.getRun()), run.getState(), run.getDueMs(),   run.getBegunMs(),
          run.getEndedMs(),      run.getTasks(), run.getOverdue(), text_of(run.getJob())};
}

}  // namespace

template <class Ask>
auto native_tasks::asked(const std::string& mount, Ask ask) {
  try {
    return by_.call([&](client::session& one) {
      auto at = client::recipe<Scheduler>(one, mount);
      auto answer = ask(at);
      return answer.attach(kj::mv(at));
    });
  } catch (const kj::Exception& why) {
    give_up(mount, why);
  }
}

std::uint32_t native_tasks::define(const std::string& mount, const std::string& job) {
  return asked(mount, [&](Scheduler::Client& at) {
    auto request = at.defineJobRequest();
    bool has_commands = false, has_result_modes = false;
    read_message<scheduler::wire::Job>(job, [&](scheduler::wire::Job::Reader what) {
      request.setJob(what);
      for (const auto task : what.getTasks()) {
        has_commands = has_commands || task.getCommand().size() > 0;
        has_result_modes =
            has_result_modes || task.getResult() != scheduler::wire::ResultMode::KEEP;
      }
    });
    return request.send().then([has_commands, has_result_modes](auto&& response) {
      if (has_commands && !response.getKeepsCommands())
        kj::throwFatalException({kj::Exception::Type::FAILED, __FILE__, __LINE__,
                                 kj::str("the leader runs release 0.1.0 and stored the job without "
                                         "its commands; upgrade it, and define the job again")});
      if (has_result_modes && !response.getKeepsResultModes())
        kj::throwFatalException({kj::Exception::Type::FAILED, __FILE__, __LINE__,
                                 kj::str("the leader predates 0.3.0 and stored the job without "
                                         "`result: none`; upgrade it, and define the job again")});
      return response.getRevision();
    });
  });
}

task_door::started native_tasks::start(const std::string& mount, const std::string& job,
                                       const std::string& key, const std::string& parameters) {
  return asked(mount, [&](Scheduler::Client& at) {
    auto request = at.startRunRequest();
    request.setJob(job.c_str());
    request.setKey(key.c_str());
    request.setParameters(bytes_of(parameters));
    return request.send().then([](auto&& response) {
      return started{text_of(response.getRun()), response.getBegun()};
    });
  });
}

std::optional<backfill_reply> native_tasks::backfill(const std::string& mount,
                                                     const std::string& job, std::int64_t from_ms,
                                                     std::int64_t until_ms,
                                                     std::uint32_t at_a_time) {
  auto found = asked(mount, [&](Scheduler::Client& at) {
    auto request = at.checkBackfillRequest();
    request.setJob(job.c_str());
    request.setFromMs(from_ms);
    request.setUntilMs(until_ms);
    return request.send().then(
        [](auto&& response) -> std::optional<backfill_reply> {
          backfill_reply reply{response.getFireTimes(), {}, response.getMore()};
          for (const auto run : response.getExisting())
            reply.existing.push_back(run_row_of(run));
          return reply;
        },
        if_unimplemented(std::optional<backfill_reply>{}));
  });
  asked(mount, [&](Scheduler::Client& at) {
    auto request = at.backfillRequest();
    request.setJob(job.c_str());
    request.setFromMs(from_ms);
    request.setUntilMs(until_ms);
    request.setAtATime(at_a_time);
    return request.send().then([](auto&&) { return true; });
  });
  return found;
}

bool native_tasks::check(const std::string& mount, const std::string& job,
                         const std::vector<std::string>& pending) {
  return asked(mount, [&](Scheduler::Client& at) {
    auto request = at.checkJobRequest();
    read_message<scheduler::wire::Job>(
        job, [&](scheduler::wire::Job::Reader definition) { request.setJob(definition); });
    auto names = request.initPending(static_cast<unsigned>(pending.size()));
    for (unsigned i = 0; i < names.size(); ++i)
      names.set(i, pending[i].c_str());
    return request.send().then([](auto&&) { return true; }, if_unimplemented(false));
  });
}

std::optional<rerun_reply> native_tasks::rerun(const std::string& mount, const task_target& on,
                                               bool latest) {
  return asked(mount, [&](Scheduler::Client& at) {
    auto request = at.rerunRequest();
    request.setJob(on.job.c_str());
    request.setRun(on.run.c_str());
    request.setTask(on.task.c_str());
    request.setLatest(latest);
    return request.send().then(
        [](auto&& response) -> std::optional<rerun_reply> {
          return rerun_reply{response.getTasks(), response.getRevision(),
                             response.getNewestRevision()};
        },
        if_unimplemented(std::optional<rerun_reply>{}));
  });
}

job_rows native_tasks::jobs(const std::string& mount, const std::string& after) {
  return asked(mount, [&](Scheduler::Client& at) {
    auto request = at.listJobsRequest();
    request.setAfter(after.c_str());
    return request.send().then([](auto&& response) {
      job_rows page{{}, text_of(response.getNext())};
      for (const auto job : response.getJobs()) {
        job_row row{text_of(job.getJob()), text_of(job.getJobSet()), job.getFailing()};
        for (const auto run : job.getRuns())
          row.last_run_ms = std::max<std::int64_t>(row.last_run_ms, run.getDueMs());
        page.jobs.push_back(std::move(row));
      }
      return page;
    });
  });
}

std::uint32_t native_tasks::control(const std::string& mount, task_action what,
                                    const task_target& on, std::int32_t priority) {
  return asked(mount, [&](Scheduler::Client& at) {
    auto request = at.controlRequest();
    request.setAction(static_cast<scheduler::wire::Action>(what));
    request.setJob(on.job.c_str());
    request.setRun(on.run.c_str());
    request.setTask(on.task.c_str());
    request.setPriority(priority);
    return request.send().then([](auto&& response) { return response.getTasks(); });
  });
}

void native_tasks::set_pool(const std::string& mount, const std::string& pool, std::uint32_t limit,
                            bool paused) {
  asked(mount, [&](Scheduler::Client& at) {
    auto request = at.setPoolRequest();
    request.setPool(pool.c_str());
    request.setLimit(limit);
    request.setPaused(paused);
    return request.send().ignoreResult();
  });
}

void native_tasks::delete_pool(const std::string& mount, const std::string& pool) {
  asked(mount, [&](Scheduler::Client& at) {
    auto request = at.deletePoolRequest();
    request.setPool(pool.c_str());
    return request.send().ignoreResult();
  });
}

explained_run native_tasks::explain(const std::string& mount, const std::string& job,
                                    const std::string& run) {
  return asked(mount, [&](Scheduler::Client& at) {
    auto request = at.describeRunRequest();
    request.setJob(job.c_str());
    request.setRun(run.c_str());
    return request.send().then([](auto&& response) {
      explained_run explained{text_of(response.getText()), {}};
      for (const auto task : response.getTasks())
        for (const auto attempt : task.getAttempts())
          explained.attempts.push_back({text_of(attempt.getError()), text_of(attempt.getLog())});
      return explained;
    });
  });
}

run_rows native_tasks::runs(const std::string& mount, const run_wish& wish) {
  return asked(mount, [&](Scheduler::Client& at) {
    auto request = at.listRunsRequest();
    request.setJob(wish.job.c_str());
    if (wish.state) request.setState(*wish.state);
    request.setFromMs(wish.from_ms);
    request.setUntilMs(wish.until_ms);
    request.setLimit(wish.limit);
    request.setAfter(wish.after.c_str());
    return request.send().then([](auto&& response) {
      run_rows page{{}, text_of(response.getNext())};
      for (const auto one : response.getRuns())
        page.runs.push_back(run_row_of(one));
      return page;
    });
  });
}

scheduler::log_page native_tasks::read_log(const std::string& mount, const task_target& task,
                                           std::uint32_t attempt, std::uint64_t offset) {
  return asked(mount, [&](Scheduler::Client& at) {
    auto request = at.readLogRequest();
    request.setJob(task.job.c_str());
    request.setRun(task.run.c_str());
    request.setTask(task.task.c_str());
    request.setAttempt(attempt);
    request.setOffset(offset);
    return request.send().then(
        [](auto&& response) {
          const auto page = response.getPage();
          return scheduler::log_page{page.getAttempt(), page.getOffset(), text_of(page.getText()),
                                     page.getComplete()};
        },
        [](kj::Exception&& error) -> scheduler::log_page {
          if (error.getType() != kj::Exception::Type::UNIMPLEMENTED)
            kj::throwFatalException(kj::mv(error));
          kj::throwFatalException({kj::Exception::Type::FAILED, __FILE__, __LINE__,
                                   kj::str("this mount serves no task logs; check --mount, or "
                                           "upgrade the servers to release 0.3.0 or later")});
        });
  });
}

}  // namespace troupe::cli
