/// How the commands about tasks call a recipe.scheduler.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <troupe/client/blocking_session.hpp>
#include <troupe/commands/requests.hpp>
#include <troupe/recipes/scheduler.hpp>

namespace troupe::cli {

/// The scheduler refused a call; the text says why.
class call_refused : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// What a call is about; what it does not need is empty.
struct task_target {
  std::string job, run, task;
};

/// Converts milliseconds since the Unix epoch. Saturates at the range of the clock.
std::chrono::system_clock::time_point time_at(std::int64_t ms);
/// Returns zero for a time that is not set.
std::int64_t epoch_ms(const std::optional<std::chrono::system_clock::time_point>& time);

/// Calls to a scheduler. Each waits for its answer.
/// @throws call_refused
/// @throws not_connected if there will be no answer
class task_door {
public:
  /// @param by outlives this
  explicit task_door(const client::blocking_session& by) : by_(by) {}

  template <recipe_request Request>
  result_for<Request> call(const Request& request) {
    return value_of(
        by_.call([&](client::session& session) { return send_request(session, request); }),
        request.mount);
  }

  // These two take a definition that is encoded already, as `read_job_file` makes it.

  /// Returns the revision that counts now.
  std::uint32_t define(const std::string& mount, const std::string& definition);
  /// Throws if `define` would, after the jobs in `pending` are defined.
  void check(const std::string& mount, const std::string& definition,
             const std::vector<std::string>& pending);

private:
  call_result<blob> send_encoded(const encoded_call& encoded);

  template <class T>
  static T value_of(call_result<T> result, const std::string& mount) {
    if (!result) throw_error(result.error(), mount);
    return *std::move(result);
  }
  [[noreturn]] static void throw_error(const call_error& error, const std::string& mount);

  const client::blocking_session& by_;
};

}  // namespace troupe::cli
