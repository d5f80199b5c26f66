#include "client/worker/input_reader.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>

#include "codec/job_codec.hpp"
#include "codec/record_codec.hpp"
#include "core/runs/masked_result.hpp"

namespace scheduler::worker {
namespace {

using troupe::client::fault;

/// A round has about 2 MiB at most, so it does not hold up the heartbeats of other attempts.
constexpr std::size_t results_per_round = 32;
/// Every reply answers some reads, unless a single znode exceeds the server's limit.
constexpr int max_input_repeats = 1'000;

[[noreturn]] void cannot_read(const std::string& path, std::string_view reason) {
  const auto text = troupe::formatted("the worker cannot read {}: {}", path, reason);
  kj::throwFatalException(
      {kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::heapString(text.c_str())});
}

template <class Record>
Record record_from(const std::string& path, std::string_view bytes) {
  Record record;
  if (!decode(bytes, record))
    cannot_read(path, "it is missing or corrupt; start a new run of the job");
  return record;
}

result_use result_use_of(const task_definition& task, const job_definition& job) {
  if (task.discards_result) return result_use::discarded;
  const bool has_dependents = std::ranges::any_of(job.tasks, [&](const auto& other) {
    return std::ranges::find(other.upstream, task.name) != other.upstream.end();
  });
  return has_dependents ? result_use::whole : result_use::may_be_cut;
}

class input_reader {
public:
  input_reader(std::shared_ptr<troupe::client::session> session, layout paths, task_name task)
      : session_(std::move(session)), paths_(std::move(paths)), task_(std::move(task)) {}

  kj::Promise<task_inputs> complete(described_task described) {
    inputs_ = std::move(described.inputs);
    unread_ = std::move(described.depends_on);
    return read_results().then([this] { return std::move(inputs_); });
  }

  kj::Promise<task_inputs> read() {
    const auto run = paths_.run(task_.job, task_.run);
    return get(paths_.task(task_))
        .then([this, run](const std::string& bytes) {
          const auto record = record_from<task_record>(paths_.task(task_), bytes);
          inputs_.state = record.state;
          inputs_.was_started = !record.attempts.empty() && record.attempts.back().started != 0;
          return get(run + "/~params");
        })
        .then([this, run](std::string&& parameters) {
          inputs_.parameters = std::move(parameters);
          return get(run);
        })
        .then([this, run](const std::string& bytes) {
          const auto record = record_from<run_record>(run, bytes);
          inputs_.key = key_of_run(task_.run, record.key);
          inputs_.tenant = record.tenant;
          return read_definition(record.revision);
        })
        .then([this] { return std::move(inputs_); });
  }

private:
  /// A missing znode reads as empty. The session combines the reads of all attempts, and the server
  /// refuses those that do not fit into its reply, so they are repeated.
  kj::Promise<std::string> get(const std::string& path, int repeats = 0) {
    return session_->submit(troupe::read_op{troupe::get_data_op{path}})
        .then([this, path, repeats](troupe::client::answer&& got) -> kj::Promise<std::string> {
          if (got.ok() || got.why.what == fault::no_node) return std::string{got.read.data.view()};
          if (got.why.what != fault::too_large)
            cannot_read(path,
                        troupe::formatted("{}; check the worker's permissions and its connection",
                                          to_string(troupe::client::to_error_code(got.why.what))));
          if (repeats == max_input_repeats)
            cannot_read(path, "it does not fit into a reply; raise native.max_reply_bytes");
          return get(path, repeats + 1);
        });
  }

  kj::Promise<void> read_definition(std::uint32_t revision) {
    const auto path = paths_.definition(task_.job, revision);
    return get(path).then([this, path](const std::string& bytes) {
      const auto job = decode_job(bytes).value_or(job_definition{});
      const auto name = task_.task.substr(0, task_.task.find('~'));
      const auto task = std::find_if(job.tasks.begin(), job.tasks.end(),
                                     [&](const auto& each) { return each.name == name; });
      if (task == job.tasks.end())
        cannot_read(path, "it is missing or corrupt; if this worker is older than the servers, "
                          "upgrade it; otherwise, delete the job and define it again");
      inputs_.command = task->command;
      inputs_.grace = job.grace;
      inputs_.result = result_use_of(*task, job);
      inputs_.cron_environment = task->cron_environment;
      unread_ = task->upstream;
      return read_results();
    });
  }

  kj::Promise<void> read_results() {
    if (unread_.empty()) return kj::READY_NOW;
    const auto count = std::min(unread_.size(), results_per_round);
    auto reads = kj::heapArrayBuilder<kj::Promise<void>>(count);
    for (; reads.size() < count; unread_.pop_back())
      reads.add(read_result(unread_.back()));
    return kj::joinPromises(reads.finish()).then([this] { return read_results(); });
  }

  /// A fanned-out task has no result of its own, so its items are read in its place.
  kj::Promise<void> read_result(const std::string& name) {
    const auto path = paths_.task({task_.job, task_.run, name});
    return get(path).then([this, name, path](const std::string& bytes) {
      auto record = record_from<task_record>(path, bytes);
      for (std::uint32_t i = 0; record.expanded && i < record.items; ++i)
        unread_.push_back(name + "~" + std::to_string(i));
      if (record.expanded || record.state != task_state::succeeded) return;
      if (const auto reason = incomplete_reason(record); !reason.empty())
        inputs_.incomplete_upstream = troupe::formatted(
            "the result of the upstream task {} is incomplete: {}; then rerun that task", name,
            reason);
      inputs_.upstream[name] = std::move(record.result);
    });
  }

  const std::shared_ptr<troupe::client::session> session_;
  const layout paths_;
  const task_name task_;
  task_inputs inputs_;
  std::vector<std::string> unread_;  ///< Upstream tasks and items.
};

}  // namespace

kj::Promise<task_inputs> read_inputs(std::shared_ptr<troupe::client::session> session, layout paths,
                                     task_name task, std::optional<described_task> described) {
  auto reader = kj::heap<input_reader>(std::move(session), std::move(paths), std::move(task));
  auto inputs = described ? reader->complete(std::move(*described)) : reader->read();
  return inputs.attach(kj::mv(reader));
}

}  // namespace scheduler::worker
