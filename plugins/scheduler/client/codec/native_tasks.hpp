/// Calls to a scheduler over the native protocol.
#pragma once

#include <troupe/client/blocking_session.hpp>

#include "client/tasks.hpp"

namespace troupe::cli {

class native_tasks final : public task_door {
public:
  /// @param by outlives this
  explicit native_tasks(const client::blocking_session& by) : by_(by) {}

  std::uint32_t define(const std::string& mount, const std::string& job) override;
  started start(const std::string& mount, const std::string& job, const std::string& key,
                const std::string& parameters) override;
  std::optional<backfill_reply> backfill(const std::string& mount, const std::string& job,
                                         std::int64_t from_ms, std::int64_t until_ms,
                                         std::uint32_t at_a_time) override;
  bool check(const std::string& mount, const std::string& job,
             const std::vector<std::string>& pending) override;
  std::optional<rerun_reply> rerun(const std::string& mount, const task_target& on,
                                   bool latest) override;
  job_rows jobs(const std::string& mount, const std::string& after) override;
  std::uint32_t control(const std::string& mount, task_action what, const task_target& on,
                        std::int32_t priority) override;
  void set_pool(const std::string& mount, const std::string& pool, std::uint32_t limit,
                bool paused) override;
  void delete_pool(const std::string& mount, const std::string& pool) override;
  explained_run explain(const std::string& mount, const std::string& job,
                        const std::string& run) override;
  run_rows runs(const std::string& mount, const run_wish& wish) override;
  scheduler::log_page read_log(const std::string& mount, const task_target& task,
                               std::uint32_t attempt, std::uint64_t offset) override;

private:
  /// What the promise comes to that `ask`, on the session's thread, makes with the scheduler there.
  template <class Ask>
  auto asked(const std::string& mount, Ask ask);

  const client::blocking_session& by_;
};

}  // namespace troupe::cli
