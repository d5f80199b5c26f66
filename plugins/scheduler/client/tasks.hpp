/// How the commands about tasks call a recipe.scheduler.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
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
public:
  explicit call_refused(const std::string& message, client::fault cause = client::fault::refused,
                        std::string code = {})
      : std::runtime_error(message), kind(cause), recipe_code(std::move(code)) {}
  client::fault kind;
  std::string recipe_code;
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

  /// Passes each page of a list to `take`.
  template <recipe_request Request>
  void for_each_page(Request request, const auto& take) {
    do {
      const auto page = call(request);
      take(page);
      request.after = page.next;
    } while (!request.after.empty());
  }

  /// `send_all` has so many calls in flight.
  static constexpr std::size_t max_in_flight = 50;
  /// Returns the outcome of each call. The calls may take effect in any order.
  std::vector<call_result<blob>> send_all(std::span<const encoded_call> calls);
  [[noreturn]] static void throw_error(const call_error& error, const std::string& mount);

  // The definitions of these functions are encoded, as `read_job_file` makes them.

  static encoded_call define_call(const std::string& mount, const std::string& definition);
  /// The call fails if `define` would, after the jobs in `pending` are defined.
  static encoded_call check_call(const std::string& mount, const std::string& definition,
                                 const std::vector<std::string>& pending);
  /// Returns the revision that counts now.
  std::uint32_t define(const std::string& mount, const std::string& definition);
  void check(const std::string& mount, const std::string& definition,
             const std::vector<std::string>& pending);
  /// Returns each job's current definition, or no bytes if it is missing or closed to the caller.
  std::vector<std::string> definitions(const std::string& mount,
                                       const std::vector<std::string>& jobs);
  std::string definition(const std::string& mount, const std::string& job) {
    return definitions(mount, {job}).front();
  }

private:
  call_result<blob> send_encoded(const encoded_call& encoded);

  template <class T>
  static T value_of(call_result<T> result, const std::string& mount) {
    if (!result) throw_error(result.error(), mount);
    return *std::move(result);
  }

  const client::blocking_session& by_;
};

}  // namespace troupe::cli
