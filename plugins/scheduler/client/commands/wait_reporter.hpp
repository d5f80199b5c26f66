/// Explains to the user of `tasks run --wait` why READY tasks are not assigned.
#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <thread>

#include <troupe/client/blocking_session.hpp>

#include "core/znodes/layout.hpp"
#include "core/znodes/records.hpp"

namespace troupe::cli {

/// Reports pauses and full pools while the run has READY tasks. Neither changes the run's znodes,
/// on whose stream the command blocks, so a thread of this class polls for them.
class wait_reporter {
public:
  /// `report` is called on that thread, once for each reason that appears.
  wait_reporter(client::blocking_session& session, scheduler::layout paths, std::string job,
                std::function<void(const std::string& reason)> report);
  ~wait_reporter();
  wait_reporter(const wait_reporter&) = delete;
  wait_reporter& operator=(const wait_reporter&) = delete;

  /// Records the newest state of a task of the run.
  void update(const std::string& task, const scheduler::task_record& record);

private:
  void poll();
  [[nodiscard]] std::set<std::string> find_reasons(const std::set<std::string>& queues) const;
  /// Returns empty data for a znode that is missing or unreadable.
  [[nodiscard]] blob read(const std::string& path) const;

  client::blocking_session& session_;
  const scheduler::layout paths_;
  const std::string job_;
  const std::function<void(const std::string&)> report_;

  std::mutex mutex_;  ///< Guards `ready_`, `polls_since_update_` and `stopping_`.
  std::condition_variable stop_requested_;
  std::map<std::string, std::string> ready_;  ///< The path of each READY task's queue, or "".
  int polls_since_update_ = 0;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace troupe::cli
