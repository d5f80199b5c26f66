#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/client/batch_limit.hpp>
#include <troupe/client/jobs.hpp>

#include "client/pool/jobs/start_calls.hpp"

namespace troupe::tasks {
namespace {

/// Says what is wrong with one run of a list, if anything is. The limits are the server's.
std::optional<std::string> invalid_input(const start_options& input) {
  constexpr std::size_t max_key_bytes = 256, max_tenant_bytes = 64, max_parameter_bytes = 65'536;
  const auto excess = [](const std::string& subject, std::size_t size, std::size_t limit) {
    return formatted("{} {} bytes; use at most {}", subject, size, limit);
  };
  if (input.key.size() > max_key_bytes)
    return excess("the key has", input.key.size(), max_key_bytes);
  if (input.tenant.size() > max_tenant_bytes)
    return excess("the tenant has", input.tenant.size(), max_tenant_bytes);
  if (input.parameters && input.parameters->size() > max_parameter_bytes)
    return excess("the parameters have", input.parameters->size(), max_parameter_bytes);
  return detail::invalid_option(input);
}

/// One call of `start_many`. The first `are_new().size()` runs have started. The others before
/// `doubt_end()` may have.
class bulk_start {
public:
  bulk_start(detail::job_client_state& state, const std::vector<start_options>& inputs,
             const std::vector<run_handle>& runs, std::stop_token stop)
      : state_(state), inputs_(inputs), runs_(runs), stop_(std::move(stop)) {}

  std::optional<call_error> send() {
    while (next() < inputs_.size()) {
      if (auto error = start_list(next_request())) return error;
    }
    return std::nullopt;
  }

  [[nodiscard]] const std::vector<bool>& are_new() const noexcept { return are_new_; }
  [[nodiscard]] std::size_t doubt_end() const noexcept { return std::max(doubt_end_, next()); }

private:
  static constexpr std::size_t max_call_runs = 1000, max_call_bytes = 1'000'000;
  static constexpr std::size_t unit_bytes = 2000;     ///< The unit in which `call_size_` counts.
  static constexpr std::size_t max_field_bytes = 96;  ///< The numbers and pointers of one run.
  static constexpr std::size_t max_label_bytes = 88;  ///< One label or cost.

  [[nodiscard]] std::size_t next() const noexcept { return are_new_.size(); }

  static std::size_t bytes_of(const run_inputs& run) {
    return max_field_bytes + run.key.size() + run.tenant.size() + run.parameters.size() +
           max_label_bytes * (run.labels.size() + run.costs.size());
  }

  [[nodiscard]] start_runs next_request() const {
    start_runs request;
    request.job = runs_[next()].job();
    request.now = inputs_[next()].now;
    const auto end = std::min(inputs_.size(), next() + call_runs_);
    const auto max_bytes = call_size_.clamp(max_call_bytes / unit_bytes) * unit_bytes;
    std::size_t bytes = 0;
    for (auto index = next(); index < end; ++index) {
      auto run = detail::request_of<run_inputs>(inputs_[index], runs_[index].key());
      bytes += bytes_of(run);
      if ((index > next() && bytes > max_bytes) || inputs_[index].now != request.now) break;
      request.runs.push_back(std::move(run));
    }
    return request;
  }

  /// If the server refuses the call, a single start tries the next run, and explains an error.
  std::optional<call_error> start_list(const start_runs& request) {
    const auto timeout = inputs_[next()].timeout.value_or(wait_forever);
    const auto sent_at = detail::wait_clock::now();
    const auto outcome =
        detail::send_start(state_, request, {stop_, detail::deadline_after(timeout)});
    const auto sent = request.runs.size();
    if (outcome.is_in_doubt) doubt_end_ = next() + sent;
    if (outcome.is_in_doubt || !outcome.is_sent) return outcome.reply.error();
    if (!outcome.reply) {
      call_runs_ = (sent + 1) / 2;
      return start_next();
    }
    std::size_t bytes = 0;
    for (const auto& run : request.runs)
      bytes += bytes_of(run);
    call_size_.arrived(bytes / unit_bytes + 1, bytes, detail::wait_clock::now() - sent_at);
    const auto& started = outcome.reply->started;
    TROUPE_CHECK(started.size() <= sent, "the server accepts a prefix of the list");
    are_new_.insert(are_new_.end(), started.begin(), started.end());
    // The server reads a whole call, even if it has time for only a part of it.
    if (started.size() < sent) call_runs_ = started.size();
    call_runs_ = std::min(call_runs_ + call_runs_ / 4 + 1, max_call_runs);
    return std::nullopt;
  }

  std::optional<call_error> start_next() {
    const auto outcome = detail::start_one(state_, runs_[next()], inputs_[next()], stop_);
    if (outcome.is_in_doubt) doubt_end_ = next() + 1;
    if (!outcome.is_new) return outcome.is_new.error();
    are_new_.push_back(*outcome.is_new);
    return std::nullopt;
  }

  detail::job_client_state& state_;
  const std::vector<start_options>& inputs_;
  const std::vector<run_handle>& runs_;
  const std::stop_token stop_;
  std::vector<bool> are_new_;
  std::size_t doubt_end_ = 0;
  std::size_t call_runs_ = max_call_runs;  ///< The size of the next call.
  /// On a thin link, a large call would delay the session's pings until the connection is dropped.
  client::batch_limit call_size_{milliseconds{1000}};
};

}  // namespace

troupe::result<run_list, start_many_error>
job_handle::start_many(const std::vector<start_options>& inputs,
                       const std::stop_token& stop) const {
  const auto random_prefix = detail::random_name() + "-";  // A random number is slow to draw.
  run_list runs;
  runs.reserve(inputs.size());
  for (const auto& input : inputs) {
    const auto index = std::to_string(runs.size());
    if (const auto reason = invalid_input(input)) {
      const auto text =
          formatted("no run of job {} has started; input {} is invalid: ", name_, index);
      return start_many_error{detail::error_of(client::fault::bad_arguments, text + *reason)};
    }
    runs.push_back(run(input.key.empty() ? random_prefix + index : input.key));
  }
  bulk_start bulk{*client_, inputs, runs, stop};
  auto cause = bulk.send();
  const auto started = bulk.are_new().size();
  for (std::size_t index = 0; index < started; ++index)
    runs[index].is_new_ = bulk.are_new()[index] || inputs[index].key.empty();
  if (!cause) return runs;
  const auto position = [&](std::size_t index) {
    return runs.begin() + static_cast<std::ptrdiff_t>(index);
  };
  start_many_error error{*std::move(cause),
                         {position(0), position(started)},
                         {position(started), position(bulk.doubt_end())}};
  auto progress = formatted("{} of {} runs of job {} have started", started, runs.size(), name_);
  if (!error.in_doubt.empty())
    progress += formatted(", and the next {} may have", error.in_doubt.size());
  error.message = formatted("{}: {}", progress, error.message);
  return error;
}

}  // namespace troupe::tasks
