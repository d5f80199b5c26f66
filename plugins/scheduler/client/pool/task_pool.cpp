#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <tuple>
#include <utility>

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
#include "client/worker/core/attempt_table.hpp"
#include "client/worker/core/command_output.hpp"
#include "client/worker/core/secret_masker.hpp"
#include "client/worker/secret_files.hpp"
#include "client/worker/takeover_key.hpp"
#include "core/znodes/layout.hpp"

namespace troupe::tasks {
namespace {

using namespace detail;

/// The leader ends only one poll early for a cancellation, and that reply can be lost.
constexpr milliseconds busy_poll{1'000};
constexpr milliseconds idle_poll{30'000};
constexpr milliseconds load_interval{1'000};

/// Drives the same `attempt_table` as `troupe worker`, with actors in the place of commands.
class task_pool final : public embed::worker_pool {
public:
  task_pool(caf::actor_config& config, endpoint servers, pool_options options,
            std::function<caf::actor()> spawn_worker)
      : worker_pool(config,
                    {std::move(servers), "task pool " + options.worker, options.session_timeout,
                     options.stop_timeout, /*reconnects_while_stopping=*/true},
                    std::move(spawn_worker)),
        pool_(std::move(options)),
        table_(pool_.size, {.kill_after = pool_.stop_timeout.count(), .needs_probe = true}) {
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

  [[nodiscard]] register_ registration() const {
    return registration_of(pool_, offer_, takeover_key_);
  }

  /// After a restart, the registration fails until the previous session of this name has expired.
  void on_session() override {
    if (pool_.load_function && !load_reader_) return start_reading_load();
    table_.update_record(offer_);
    sent_load_ = pool_.load;
    send_registration();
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
      stop_awaiting_load();
      is_load_due_ = sent_load_ != load;
      send_next(now_ms());
      after(load_interval, [this] { read_load(); });
    });
  }

  /// A refused update holds up no report, and is repeated after the next reading.
  void send_load() {
    is_sending_ = true;
    sent_load_ = pool_.load;
    call(registration(), [this](const call_result<register_result>& registered) {
      if (!registered) {
        warn(registered.error());
        sent_load_.reset();
      }
      is_sending_ = is_load_due_ = false;
      advance();
    });
  }

  void send_registration() {
    call(registration(), [this](const call_result<register_result>& registered) {
      if (!registered) return retry(registered.error(), [this] { on_session(); });
      is_registered_ = true;
      table_.registered();
      table_.begin_poll();  // Without names, the first poll returns any assignment at once.
      poll_inbox({});
      advance();
    });
  }

  void on_session_end() override {
    is_registered_ = is_sending_ = awaits_load_ = false;
    table_.session_lost(now_ms());
    advance();
  }

  void on_stop() override {
    table_.drain();
    advance();
  }

  void poll_inbox(std::vector<std::string> known) {
    const bool is_idle = known.empty() && table_.running() + table_.unreported() == 0;
    call(tasks::poll{pool_.worker, std::move(known), is_idle ? idle_poll : busy_poll, pool_.mount},
         [this](const call_result<poll_result>& polled) {
           // The registration may be the cause, for example if its znode was deleted.
           if (!polled) return retry(polled.error(), [this] { on_session(); });
           std::vector<assignment_text> inbox;
           for (const auto& received : polled->assignments)
             inbox.push_back(to_entry(received));
           table_.assigned(inbox);
           for (const auto& received : polled->assignments)
             keep_details(received, received.details);
           advance();
           poll_inbox(table_.begin_poll());
         });
  }

  void advance() {
    const auto now = now_ms();
    for (auto& [id, text] : logs_->take_progress())
      table_.progressed(id, std::move(text), now);
    const auto next = table_.step(now);
    for (const auto id : next.prepare)
      prepare(id);
    given_details_.clear();
    for (const auto id : next.start)
      start_attempt(id);
    for (const auto id : next.stop) {
      abort_job(id);
      if (auto stop = stops_.extract(id)) stop.mapped().request_stop();
    }
    for (const auto id : next.probe)
      probe(id);
    for (const auto id : next.hung)
      log_hung(pool_.worker, table_.assignment(id));
    for (const auto id : next.overlapping)
      log_overlap(pool_.worker, table_.assignment(id));
    send_next(now);
    set_alarm(now);
    const bool can_never_report = table_.running() == 0 && has_deployment_ended();
    if (is_stopping() && (table_.is_drained(!is_registered_) || can_never_report)) finish();
  }

  void probe(attempts::attempt_id id) {
    when_interruptible(id, [this, id] {
      table_.interruptible(id);
      after(milliseconds{0}, [this] { advance(); });  // `advance` may be the caller.
    });
  }

  /// Timers cannot be cancelled, so a new one is set only for an earlier deadline.
  void set_alarm(::scheduler::instant now) {
    auto deadline = table_.next_deadline(now);
    // Writing a log does not wake the pool, but a busy poll ends before the round is due.
    const auto round = logs_->locked([](auto& outbox) { return outbox.next_round(); });
    if (round && *round > now) deadline = std::min(*round, deadline.value_or(*round));
    if (!deadline || (alarm_ && *alarm_ <= *deadline)) return;
    alarm_ = deadline;
    after(milliseconds{*deadline - now}, [this, deadline] {
      if (alarm_ == deadline) alarm_.reset();
      advance();
    });
  }

  /// Makes a call for the inputs of an attempt, which fails if they are gone or forbidden.
  template <class Request>
  void read_input(attempts::attempt_id id, const Request& message,
                  const std::function<void(const result_for<Request>&)>& on_success) {
    call(message, [=, this](const call_result<result_for<Request>>& answer) {
      if (answer) {
        on_success(*answer);
      } else if (answer.error().is(client::fault::no_auth) ||
                 answer.error().is(client::fault::no_node)) {
        table_.unreadable(id, answer.error().message);
      } else {
        return retry(answer.error(), [=, this] { read_input(id, message, on_success); });
      }
      advance();
    });
  }

  void keep_details(const assignment& received, const std::optional<task_details>& details) {
    if (details) given_details_[{received.name, received.fence}] = *details;
  }

  void prepare(attempts::attempt_id id) {
    const auto name = table_.assignment(id).task;
    const auto given =
        given_details_.find({::scheduler::entry_of(name), table_.assignment(id).fence});
    if (given != given_details_.end()) return table_.prepared(id, inputs_of(given->second));
    read_input(id, describe_task{name.job, name.run, name.task, pool_.mount},
               [=, this](const describe_task_result& details) {
                 table_.prepared(id, inputs_of(details));
               });
  }

  /// Returns the report for an actor's answer, and a remark for the attempt's log.
  [[nodiscard]] std::pair<report_text, std::string>
  outcome_of(attempts::attempt_id id, const result<work_result>& answer,
             const ::scheduler::variables& values) const {
    auto outcome = report_of(without_secrets(answer, values));
    std::string remark;
    if (answer)
      remark = attempts::account_for_masking(outcome, table_.inputs(id).result,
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
    const auto& entry = table_.assignment(id);
    if (!table_.inputs(id).command.empty()) return fail_unstarted(id, attempts::no_shell_report());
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
          table_.inputs(id).result == attempts::result_use::discarded) {
        const work_result only_items{.items = answer->items};
        outcome = outcome_of(id, only_items, values).first;
      }
      logs_->locked([&](auto& outbox) {
        if (const auto rest = masker->finish() + remark; !rest.empty())
          outbox.printed(id, rest, now_ms());
        outbox.ended(id);
      });
      if (table_.is_hung(id)) log_return(pool_.worker, table_.assignment(id));
      table_.ended(id, std::move(outcome));
      advance();
    };
    // The handler has done its work, and another attempt would only repeat it.
    const auto on_wrong_type = [ended](std::string reason) {
      ended(work_result{.output = std::move(reason), .error_class = "actor", .retry = false});
    };
    const auto& inputs = table_.inputs(id);
    const task_context context{::scheduler::entry_of(entry.task), stops_[id].get_token()};
    start_job<work_result>(id,
                           work{entry.task.job, entry.task.run, entry.task.task, entry.attempt,
                                entry.fence, entry.payload, entry.item, inputs.parameters, log,
                                entry.env, *secrets, entry.fire_time, entry.date, inputs.key,
                                inputs.tenant, progress, context},
                           ended, on_wrong_type);
  }

  /// Returns true if it has sent the registration, which must precede further reports.
  bool send_offer() {
    if (table_.update_record(offer_)) is_offer_due_ = true;
    // A drained pool only closes its session, which does not wait for a quorum.
    if (!is_offer_due_ || table_.is_drained(false)) return false;
    send_in_turn(registration(), [this](const register_result&) { is_offer_due_ = false; });
    return true;
  }

  void send_next(::scheduler::instant now) {
    if (!is_registered_ || is_sending_ || send_offer()) return;
    if (is_load_due_ && !table_.is_draining()) return send_load();
    auto output = logs_->locked([&](auto& outbox) { return outbox.take(now); });
    if (output.empty()) return send_reports(now);
    send_output(std::move(output));
  }

  /// Refused output is dropped, because logging must not fail a task. Reports get the next turn, so
  /// that a flood of output cannot hold back heartbeats.
  void send_output(std::vector<attempts::outgoing_log> batch) {
    append_logs request{.worker = pool_.worker, .mount = pool_.mount};
    for (const auto& [id, chunk] : batch)
      request.chunks.push_back({.name = ::scheduler::entry_of(chunk.task),
                                .attempt = chunk.attempt,
                                .fence = chunk.fence,
                                .offset = chunk.offset,
                                .data = chunk.data});
    is_sending_ = true;
    call(std::move(request),
         [this, batch = std::move(batch)](const call_result<append_logs_result>& appended) {
           if (!appended) warn(appended.error());
           logs_->locked([&](auto& outbox) { outbox.sent(batch); });
           is_sending_ = false;
           if (!send_offer()) send_reports(now_ms());
           advance();
         });
  }

  void send_reports(::scheduler::instant now) {
    auto batch = table_.take_reports(now);
    // A reader takes the log of an ended attempt for complete.
    logs_->locked([&](auto& outbox) {
      std::erase_if(batch, [&](const auto& outgoing) { return outbox.delays_report(outgoing.id); });
    });
    if (batch.empty()) return;
    tasks::report reports{.worker = pool_.worker, .mount = pool_.mount};
    for (const auto& outgoing : batch)
      reports.reports.push_back(to_request(outgoing));
    send_in_turn(std::move(reports), [this, batch](const report_result& answer) {
      for (std::size_t i = 0; i < batch.size(); ++i) {
        const auto reply = std::min(answer.replies.at(i), hearing::invalid);
        table_.responded(batch[i], static_cast<attempts::report_response>(reply), now_ms());
      }
      std::vector<assignment_text> next;
      for (const auto& returned : answer.next) {
        next.push_back(to_entry(returned.assignment.value()));
        keep_details(returned.assignment.value(), returned.details);
      }
      table_.continued(batch, next);
    });
  }

  /// The table allows one batch of reports in flight, and returns a failed batch again.
  template <class Request, class Handler>
  void send_in_turn(Request message, Handler on_success) {
    is_sending_ = true;
    call(std::move(message), [this, on_success](const call_result<result_for<Request>>& answer) {
      const auto end_turn = [this] {
        is_sending_ = false;
        advance();
      };
      if (!answer) return retry(answer.error(), end_turn);
      on_success(*answer);
      end_turn();
    });
  }

  pool_options pool_;  ///< `load` is the last one that was read.
  caf::actor load_reader_;
  std::optional<std::int64_t> sent_load_;  ///< Empty after a failed update.
  bool is_load_due_ = false;
  bool awaits_load_ = false;  ///< The first session has not registered yet.
  const std::string takeover_key_ = attempts::random_takeover_key();
  attempts::attempt_table table_;
  std::map<attempts::attempt_id, std::stop_source> stops_;  ///< Of the running attempts.
  /// By name and fence. A task's state can change, so these serve only the next `advance`.
  std::map<std::pair<std::string, std::uint64_t>, task_details> given_details_;
  const std::shared_ptr<shared_outbox> logs_ = std::make_shared<shared_outbox>();
  std::optional<::scheduler::instant> alarm_;  ///< The deadline of the earliest pending timer.
  bool is_registered_ = false;                 ///< In the current session.
  bool is_sending_ = false;  ///< A call other than a poll or a read, or its retry, is pending.
  ::scheduler::worker_record offer_;  ///< The table's part of the newest registration.
  bool is_offer_due_ = false;         ///< The scheduler has not acknowledged `offer_`.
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
