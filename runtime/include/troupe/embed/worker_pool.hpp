/// The base of the ready-made actor pools (docs/use/cpp-client.md).
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include <caf/sec.hpp>

#include <troupe/base/result.hpp>
#include <troupe/embed/supervisor.hpp>

namespace troupe::embed {

/// A supervisor whose children each handle one request at a time. It spawns a worker only when none
/// is idle, so the number of workers never exceeds the largest number of simultaneous jobs.
class worker_pool : public supervisor {
public:
  /// The subclass chooses the ids, and never reuses one.
  using job_id = std::uint64_t;

  worker_pool(caf::actor_config& config, settings options,
              std::function<caf::actor()> spawn_worker);

  void on_exit() override;

protected:
  /// Sends `message` to a worker as a request. `handler` is called once with a `result<Answer>`:
  /// the worker's answer, its error, or the reason for its end. A finishing pool drops the job.
  /// @param on_wrong_type if set, replaces `handler` for an answer that is no `Answer`.
  template <class Answer, class Message, class Handler>
  void start_job(job_id id, Message message, Handler handler,
                 const std::function<void(std::string reason)>& on_wrong_type = {}) {
    const auto worker = assign_worker(
        id, [handler](std::string reason) { handler(result<Answer>{failure{std::move(reason)}}); });
    if (!worker) return;
    this->request(worker, caf::infinite, std::move(message))
        .then(
            [this, id, handler](const Answer& answer) {
              if (release_worker(id)) handler(result<Answer>{answer});
            },
            [this, id, handler, on_wrong_type](const caf::error& error) {
              if (!release_worker(id)) return;
              if (on_wrong_type && error == caf::sec::unexpected_response)
                return on_wrong_type(reason_of(error));
              handler(result<Answer>{failure{reason_of(error)}});
            });
  }

  /// Stops the job's worker. The job fails when that worker has ended, whatever it answers.
  void abort_job(job_id id);
  /// Calls `action` when the job's worker could receive an exit message, which it cannot while one
  /// of its handlers runs. If that handler answers, the job ends first.
  void when_interruptible(job_id id, std::function<void()> action);

  /// By default, the text of a worker's error is cut at 500 bytes, and CAF prints that of an
  /// exception. This leaves both to the subclass, which may have to mask secrets first.
  void keep_whole_errors() { max_error_bytes_ = std::string::npos; }

private:
  struct running_job {
    caf::actor worker;
    std::function<void(std::string reason)> on_worker_end;
    bool is_aborted = false;
  };

  caf::actor assign_worker(job_id id, std::function<void(std::string)> on_worker_end);
  /// Ends a job whose worker has answered. Returns false if the answer no longer counts.
  bool release_worker(job_id id);
  [[nodiscard]] std::string reason_of(const caf::error& error) const;
  void on_child_end(const caf::actor_addr& child, const caf::error& reason) final;

  std::function<caf::actor()> spawn_worker_;
  std::deque<caf::actor> idle_;  ///< The worker that has been idle longest is first.
  std::map<job_id, running_job> jobs_;
  std::size_t max_error_bytes_ = 500;
};

}  // namespace troupe::embed
