#include "actors/storage/wal_actor.hpp"

#include <troupe/base/text.hpp>

namespace troupe::storage {

wal_actor::wal_actor(caf::actor_config& config, sdk::reactor_unit& home, std::uint32_t number,
                     role::component::supervisor supervisor, sdk::ports& ports,
                     wal_settings settings, server_id server, std::shared_ptr<sdk::metrics> metrics)
    : sdk::pinned_actor(config, home, number, std::move(supervisor)),
      metrics_(std::move(metrics)), context_{
                                        .ports = ports,
                                        .settings = std::move(settings),
                                        .metrics = wal_metrics{*metrics_},
                                        .jobs = {ports,
                                                 [this] { return self<handle<deferred_call>>(); }},
                                        .fail =
                                            [this](std::string reason) {
                                              failed_ = true;
                                              fail(std::move(reason));
                                            },
                                        .drive = [this](bool may_block) { drive(may_block); }},
      opener_(context_, server,
              [this](std::shared_ptr<recovery> source) { on_open(std::move(source)); }),
      replay_(context_, [this] { return recovery_end(); }), monitor_(context_),
      backups_(ports, backup_host()) {}

caf::behavior wal_actor::make_behavior() {
  return handlers<messages::actor, role::component::actor, handle<deferred_call>>(
      [this](messages::append& m) { append(m); },
      [this](deferred_call& m) {
        context_.jobs.deliver(m);
        finish_if_idle();
      },
      [this](messages::attach_log& m) { context_.log_client = std::move(m.client); },
      [this](messages::attach_snapshots& m) { context_.snapshot_client = std::move(m.client); },
      [this](messages::attach_history& m) { context_.history_client = std::move(m.client); },
      [this](messages::recover_next&) { replay_.request_next(); },
      [this](messages::write_epochs& m) {
        if (admit("write_epochs", parts_.has_value())) parts_->epochs.write(m.epochs);
      },
      [this](messages::read_range& m) {
        if (admit("read_range")) parts_->ranges.read(m);
      },
      [this](messages::locate& m) {
        if (admit("locate")) parts_->ranges.locate(m);
      },
      [this](messages::describe& m) {
        if (admit("describe")) parts_->ranges.describe(m.token);
      },
      [this](messages::truncate& m) {
        if (admit("truncate")) parts_->changes.truncate(m.after);
      },
      [this](messages::install_begin& m) {
        if (admit("install_begin")) parts_->installer.begin(m);
      },
      [this](messages::install_chunk& m) {
        if (parts_) parts_->installer.add(m.bytes);
      },
      [this](messages::install_end&) {
        if (parts_) parts_->installer.end();
      },
      [this](messages::install_abandon&) {
        if (parts_) parts_->installer.abandon();
      },
      [this](messages::read_snapshot& m) {
        if (admit("read_snapshot")) parts_->transfers.open(m.token, m.at_least);
      },
      [this](messages::next_snapshot_chunk& m) {
        if (admit("next_snapshot_chunk", parts_.has_value()))
          parts_->transfers.read_chunk(m.token, m.may_compress);
      },
      [this](messages::release_snapshot& m) {
        if (parts_) parts_->transfers.release(m.token);
      },
      [this](messages::snapshot_begin& m) {
        if (admit("snapshot_begin")) parts_->snapshots.begin(m);
      },
      [this](messages::snapshot_chunk& m) {
        if (parts_) parts_->snapshots.add(m.bytes);
      },
      [this](messages::snapshot_end&) {
        if (parts_) parts_->snapshots.end();
      },
      [this](role::backup::open& m) { open_backup(m); },
      [this](role::backup::read& m) { backups_.read(m); },
      [this](role::backup::close& m) { backups_.close(m); },
      [this](role::component::start&) { opener_.open(); },
      [this](role::component::stop&) { stop(); },
      [this](role::component::report_status& m) { report(m.token); });
}

void wal_actor::on_exit() {
  // Timers and handles would keep this actor and its clients alive.
  parts_.reset();
  context_.log_client.reset();
  context_.snapshot_client.reset();
  context_.history_client.reset();
  backups_.shut_down();
  opener_.release();
}

void wal_actor::on_open(std::shared_ptr<recovery> source) {
  parts_.emplace(context_, opener_.format(), source->facts(), monitor_, backups_);
  opener_.watch([this] {
    if (parts_->appender.is_closing() || parts_->changes.is_changing()) return position{};
    const auto& log = parts_->directory.log;
    return position{log.durable_end().segment, log.durable_segment_bytes()};
  });
  report_ready();
  replay_.begin(std::move(source));
  monitor_.refresh_usage();
  drive(false);
  parts_->trimmer.start();
}

messages::recovery::end wal_actor::recovery_end() const {
  const auto& epochs = parts_->epochs.stored();
  auto history = parts_->ranges.description(0);
  return {.epochs = {epochs.accepted, epochs.current, epochs.member, epochs.shared,
                     epochs.offered},
          .last = history.last.zxid,
          .start_number = epochs.start_number,
          .history_hash = history.last.hash,
          .log_after = history.log_after,
          .epoch_ends = std::move(history.epoch_ends),
          .blank = !epochs.member,
          .required_level = parts_->appender.releases()->required_level()};
}

bool wal_actor::admit(const char* message, bool ready) {
  if (!ready) context_.fail_on_bug(formatted("storage received {} during its recovery", message));
  return ready;
}

void wal_actor::append(messages::append& message) {
  if (!admit("append") || context_.stopping) return;
  if (parts_->changes.is_pending() && !message.txns.empty())
    return context_.fail_on_bug(
        "storage received transactions while the history was being changed");
  parts_->appender.append(message);
}

void wal_actor::drive(bool may_block) {
  if (!parts_ || parts_->appender.is_closing() || parts_->changes.is_changing()) return;
  auto& log = parts_->directory.log;
  parts_->appender.write_next(may_block);
  if (!context_.stopping || !log.drained()) parts_->segments.prepare_if_needed();
  parts_->segments.report_space();
  parts_->ranges.send_due_descriptions();
  backups_.log_advanced(log.durable());
  if (context_.stopping) {
    if (log.drained()) parts_->appender.close();
    return;
  }
  if (parts_->changes.begin_if_due()) return;
  if (replay_.has_ended() && log.take_snapshot_wanted()) context_.request_snapshot();
}

backup_sender::host wal_actor::backup_host() {
  return {.run =
              [this](std::function<void()> job, std::function<void()> done) {
                context_.jobs.run(lane::files, std::move(job), std::move(done));
              },
          .is_writing_snapshot = [this] { return parts_->snapshots.is_writing(); },
          .request_snapshot = [this] { context_.request_snapshot(); },
          .self = [this] { return self<handle<role::backup::read, role::backup::close>>(); },
          .durable = [this] { return parts_->directory.log.durable(); },
          .query = [this] { return log_query(); },
          .calendar_now = [this] { return context_.calendar_now(); }};
}

history_query wal_actor::log_query() const {
  const auto& directory = parts_->directory;
  const auto& format = directory.format;
  history_query query;
  query.durable_end = directory.log.durable_end();
  query.now = context_.read_clock();
  query.instance = directory.instance;
  query.keys = format.keys;
  if (format.keys) query.nonce = random_nonce(format.random(nonce_size));
  return query;
}

void wal_actor::open_backup(role::backup::open& message) {
  if (replay_.has_ended() && !context_.stopping && !parts_->changes.is_pending())
    return backups_.open(message, parts_->directory.keeper);
  message.from.send(role::backup::reply{
      message.token, error_code::not_leader,
      "this server is starting, stopping or synchronising; retry later"});
}

void wal_actor::report(std::uint64_t token) {
  status_fields fields;
  if (parts_) {
    const auto& log = parts_->directory.log;
    fields = {{"last_zxid", to_text(log.appended())},
              {"durable_zxid", to_text(log.durable())},
              {"committed_zxid", to_text(log.committed())},
              {"log_after_zxid", to_text(log.history().log_after())},
              {"waiting_transactions", std::to_string(log.waiting())}};
  }
  monitor_.report_usage(fields);
  const auto add = [&](const char* key, auto n) { fields.emplace_back(key, std::to_string(n)); };
  const auto statistics = parts_ ? parts_->appender.statistics() : sync_statistics{};
  add("syncs", statistics.syncs);
  add("reactor_syncs", statistics.reactor_syncs);
  add("slowest_sync_us", statistics.slowest / std::chrono::microseconds{1});
  // The jobs of a recovery take long on a healthy disk too.
  if (parts_ && replay_.has_ended()) {
    add("sync_pending_ms", parts_->appender.pending_time() / milliseconds{1});
    if (const auto slow = parts_->appender.recent_slow_sync())
      add("last_slow_sync_ms", *slow / milliseconds{1});
  }
  add("start_number", parts_ ? parts_->epochs.stored().start_number : 0);
  add("log_format", opener_.format().segment_version());
  monitor_.report_encryption(fields);
  context_.metrics.waiting.set(std::uint64_t{parts_ ? parts_->directory.log.waiting() : 0});
  monitor_.publish();
  supervisor_.send(role::component::status_report{token, number_, std::move(fields)});
}

void wal_actor::stop() {
  if (std::exchange(context_.stopping, true)) return;
  if (parts_) {
    parts_->changes.cancel_if_waiting();
    backups_.abort("the server is stopping; retry after its restart, or use another member");
    parts_->snapshots.abort("the server is stopping");
    parts_->installer.abandon();
    parts_->changes.abandon_if_stalled();
    drive(false);
  }
  finish_if_idle();
}

void wal_actor::finish_if_idle() {
  // Jobs touch the directory, which the next process may use once this component has stopped.
  if (!context_.stopping || failed_ || !context_.jobs.is_idle()) return;
  if (!parts_ || parts_->appender.is_closed()) finish();
}

}  // namespace troupe::storage
