#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <stop_token>
#include <tuple>
#include <utility>
#include <variant>

#include <caf/actor_system.hpp>
#include <caf/send.hpp>

#include <troupe/base/text.hpp>
#include <troupe/embed/worker_pool.hpp>
#include <troupe/patterns/task_pool.hpp>
#include <troupe/sdk/log.hpp>

#include "client/pool/conversions.hpp"
#include "client/pool/hung_log.hpp"
#include "client/pool/load_reader.hpp"
#include "client/pool/shared_outbox.hpp"
#include "client/worker/core/command_output.hpp"
#include "client/worker/core/secret_masker.hpp"
#include "client/worker/core/worker_session.hpp"
#include "client/worker/secret_files.hpp"
#include "client/worker/takeover_key.hpp"

namespace troupe::tasks {
namespace {

using namespace detail;

constexpr milliseconds load_interval{1'000};

/// Drives the same `worker_session` as `troupe worker`, with actors in the place of commands.
class task_pool final : public embed::worker_pool {
public:
  task_pool(caf::actor_config& config, endpoint servers, pool_options options,
            std::function<caf::actor()> spawn_worker)
      : worker_pool(config,
                    {std::move(servers), "task pool " + options.worker, options.session_timeout,
                     options.stop_timeout, /*reconnects_while_stopping=*/true},
                    std::move(spawn_worker)),
        pool_(std::move(options)),
        core_(record_of(pool_), {.kill_after = pool_.stop_timeout.count(), .needs_probe = true}) {
    keep_whole_errors();
  }

  void on_exit() override {
    if (load_reader_) caf::anon_send_exit(load_reader_, caf::exit_reason::user_shutdown);
    load_reader_ = nullptr;
    for (auto& running : stops_)
      running.second.request_stop();
    pool_.load_function = nullptr;  // It may hold handles that refer to this actor.
    worker_pool::on_exit();
  }

private:
  static ::scheduler::instant now_ms() {
    const auto elapsed = std::chrono::steady_clock::now().time_since_epoch();
    return std::chrono::duration_cast<milliseconds>(elapsed).count();
  }

  /// After a restart, the registration fails until the previous session of this name has expired.
  void on_session() override {
    if (pool_.load_function && !load_reader_) return start_reading_load();
    core_.open();
    advance();
  }

  /// Waits briefly for the first value, so that a busy pool does not register as idle.
  void start_reading_load() {
    load_reader_ =
        system().spawn<caf::detached>([worker = pool_.worker, function = pool_.load_function] {
          return load_reader(worker, function);
        });
    awaits_load_ = true;
    after(load_interval, [this] { stop_awaiting_load(); });
    read_load();
  }

  void stop_awaiting_load() {
    if (std::exchange(awaits_load_, false)) on_session();
  }

  void read_load() {
    this->request(load_reader_, caf::infinite, pool_.load).then([this](std::int64_t load) {
      pool_.load = load;
      core_.set_load(load);
      stop_awaiting_load();
      advance();
      after(load_interval, [this] { read_load(); });
    });
  }

  void on_session_end() override {
    awaits_load_ = false;
    core_.session_lost(now_ms());
    advance();
  }

  void on_stop() override {
    table_.drain();
    advance();
  }

  void advance() {
    const auto now = now_ms();
    for (auto& [id, text] : logs_->take_progress())
      table_.progressed(id, std::move(text), now);
    const auto next = table_.step(now);
    for (const auto id : next.prepare)
      prepare(id, table_.at(id).assignment.task);
    for (const auto id : next.start)
      start_attempt(id);
    for (const auto id : next.stop) {
      abort_job(id);
      if (auto stop = stops_.extract(id)) stop.mapped().request_stop();
    }
    for (const auto id : next.probe)
      probe(id);
    for (const auto id : next.hung)
      log_hung(pool_.worker, table_.at(id).assignment);
    for (const auto id : next.overlapping)
      log_overlap(pool_.worker, table_.at(id).assignment);
    const auto calls = logs_->locked([&](auto& outbox) { return core_.take_calls(outbox, now); });
    for (const auto& due : calls)
      std::visit([this, id = due.id](const auto& each) { this->send_call(id, each); }, due.request);
    set_alarm(now);
    const bool can_never_report = table_.running() == 0 && has_deployment_ended();
    if (is_stopping() && (core_.has_ended() || can_never_report)) finish();
  }

  void probe(attempts::attempt_id id) {
    when_interruptible(id, [this, id] {
      table_.interruptible(id);
      after(milliseconds{0}, [this] { advance(); });  // `advance` may be the caller.
    });
  }

  /// Timers cannot be cancelled, so a new one is set only for an earlier deadline. Writing a log
  /// does not wake the pool, but a busy poll ends before the round is due.
  void set_alarm(::scheduler::instant now) {
    const auto deadline =
        logs_->locked([&](auto& outbox) { return core_.next_deadline(outbox, now); });
    if (!deadline || (!alarms_.empty() && *alarms_.begin() <= *deadline)) return;
    alarms_.insert(*deadline);
    after(milliseconds{*deadline - now}, [this, due = *deadline] {
      alarms_.erase(due);
      advance();
    });
  }

  /// The attempt fails if its inputs are gone or forbidden.
  void prepare(attempts::attempt_id id, const ::scheduler::task_name& task) {
    call(describe_task{task.job, task.run, task.task, pool_.mount},
         [this, id, task](const call_result<describe_task_result>& answer) {
           if (answer) {
             table_.prepared(id, inputs_of(*answer));
           } else if (answer.error().is(client::fault::no_auth) ||
                      answer.error().is(client::fault::no_node)) {
             table_.unreadable(id, answer.error().message);
           } else {
             return retry(answer.error(), [this, id, task] { prepare(id, task); });
           }
           advance();
         });
  }

  /// Returns the report for an actor's answer, and a remark for the attempt's log.
  [[nodiscard]] std::pair<report_text, std::string>
  outcome_of(attempts::attempt_id id, const result<work_result>& answer,
             const ::scheduler::variables& values) const {
    auto outcome = report_of(without_secrets(answer, values));
    std::string remark;
    if (answer)
      remark = attempts::account_for_masking(outcome, table_.at(id).inputs->result,
                                             attempts::masked(answer->output, values).is_masked,
                                             outcome.items != answer->items);
    return {std::move(outcome), std::move(remark)};
  }

  /// Ends the attempt in a later turn, because the caller, `advance`, is not re-entrant.
  void fail_unstarted(attempts::attempt_id id, const report_text& outcome) {
    after(milliseconds{0}, [this, id, outcome] {
      table_.ended(id, outcome);
      advance();
    });
  }

  void start_attempt(attempts::attempt_id id) {
    const auto& entry = table_.at(id).assignment;
    if (!table_.at(id).inputs->command.empty())
      return fail_unstarted(id, attempts::no_shell_report());
    const auto secrets = attempts::read_secrets(pool_.secrets_dir, entry.secrets);
    if (!secrets)
      return fail_unstarted(id,
                            attempts::failure_report("missing_secret", secrets.error().message));
    logs_->locked([&](auto& outbox) { outbox.started(id, entry); });
    // The mutex of `logs_` also guards the masker.
    const auto masker = std::make_shared<attempts::secret_masker>(*secrets);
    const auto log = [logs = logs_, masker, id](std::string_view text) {
      logs->locked([&](auto& outbox) { outbox.printed(id, masker->add(text), now_ms()); });
    };
    const auto progress = [logs = logs_, id, values = *secrets](std::string_view text) {
      logs->set_progress(id, progress_of(text, values));
    };
    const auto ended = [this, id, masker, values = *secrets](const result<work_result>& answer) {
      stops_.erase(id);
      report_text outcome;
      std::string remark;
      std::tie(outcome, remark) = outcome_of(id, answer, values);
      if (answer && answer->error_class.empty() && outcome.error_class == "result-too-large" &&
          table_.at(id).inputs->result == attempts::result_use::discarded) {
        const work_result only_items{.items = answer->items};
        outcome = outcome_of(id, only_items, values).first;
      }
      if (table_.at(id).is_hung) log_return(pool_.worker, table_.at(id).assignment);
      logs_->locked([&](auto& outbox) {
        if (const auto rest = masker->finish() + remark; !rest.empty())
          outbox.printed(id, rest, now_ms());
        core_.ended(id, std::move(outcome), outbox);
      });
      advance();
    };
    // The handler has done its work, and another attempt would only repeat it.
    const auto on_wrong_type = [ended](std::string reason) {
      ended(work_result{.output = std::move(reason), .error_class = "actor", .retry = false});
    };
    const auto& inputs = table_.at(id).inputs.value();
    const task_context context{::scheduler::entry_of(entry.task), stops_[id].get_token()};
    start_job<work_result>(id,
                           work{entry.task.job, entry.task.run, entry.task.task, entry.attempt,
                                entry.fence, entry.payload, entry.item, inputs.parameters, log,
                                entry.env, *secrets, entry.fire_time, entry.date, inputs.key,
                                inputs.tenant, progress, context},
                           ended, on_wrong_type);
  }

  template <class Request, class Handler>
  void send_request(attempts::call_id id, Request message, Handler on_success) {
    call(std::move(message),
         [this, id, on_success](const call_result<result_for<Request>>& answer) {
           if (answer)
             on_success(*answer);
           else
             on_failure(id, answer.error());
           advance();
         });
  }

  void on_failure(attempts::call_id id, const call_error& error) {
    if (core_.failed(id, error.is(client::fault::limit_exceeded)))
      retry(error, [this] { on_session(); });
    else
      warn(error);
  }

  void send_call(attempts::call_id id, const attempts::register_call& due) {
    send_request(id, to_request(pool_, due, takeover_key_),
                 [this, id](const register_result&) { core_.registered(id); });
  }

  void send_call(attempts::call_id id, const attempts::poll_call& due) {
    send_request(id, tasks::poll{pool_.worker, due.known, milliseconds{due.timeout}, pool_.mount},
                 [this, id](const poll_result& polled) { core_.polled(id, inbox_of(polled)); });
  }

  void send_call(attempts::call_id id, const attempts::report_call& due) {
    send_request(id, to_request(pool_, due),
                 [this, id, count = due.reports.size()](const report_result& answer) {
                   core_.reported(id, reply_of(answer, count), now_ms());
                 });
  }

  void send_call(attempts::call_id id, const attempts::logs_call& due) {
    call(to_request(pool_, due), [this, id](const call_result<append_logs_result>& appended) {
      if (!appended) warn(appended.error());
      logs_->locked([&](auto& outbox) { core_.logs_sent(id, outbox); });
      advance();
    });
  }

  pool_options pool_;  ///< `load` is the last one that was read.
  caf::actor load_reader_;
  bool awaits_load_ = false;  ///< The first session has not registered yet.
  const std::string takeover_key_ = attempts::random_takeover_key();
  attempts::worker_session core_;
  attempts::attempt_table& table_ = core_.attempts();
  std::map<attempts::attempt_id, std::stop_source> stops_;  ///< Of the running attempts.
  const std::shared_ptr<shared_outbox> logs_ = std::make_shared<shared_outbox>();
  std::set<::scheduler::instant> alarms_;  ///< The deadlines of the pending timers.
};

}  // namespace

caf::actor spawn_pool(caf::actor_system& system, endpoint servers, pool_options options,
                      std::function<caf::actor()> spawn_worker) {
  if (options.size == 0)
    throw std::invalid_argument{
        formatted("troupe: the pool of worker \"{}\" needs a positive size", options.worker)};
  if (options.jobs.empty())
    throw std::invalid_argument{
        formatted("troupe: the pool of worker \"{}\" needs `jobs`; name the jobs that its actors "
                  "are written for, or \"*\" for all",
                  options.worker)};
  // Handlers that block may take all threads of CAF's scheduler, so the pool has its own.
  return system.spawn<task_pool, caf::detached>(std::move(servers), std::move(options),
                                                std::move(spawn_worker));
}

}  // namespace troupe::tasks
