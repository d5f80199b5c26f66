#include "actors/storage/wal/history_changer.hpp"

#include <troupe/sdk/log.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/log_cut.hpp"

namespace troupe::storage {

void history_changer::truncate(zxid after) {
  request([this, after] { begin_truncation(after); });
}

void history_changer::begin_truncation(zxid after) {
  auto& log = directory_.log;
  if (const auto error = log.check_cut(after)) return context_.fail(error->message);
  const auto done = [this, &log](const log_place& end) {
    sdk::log::info("history_cut",
                   {{"last_zxid", to_text(end.point.zxid)}, {"was", to_text(log.durable())}});
    log.cut(end.point, end.at);
    context_.history_client.send(messages::truncated{{end.point.zxid, end.point.hash}});
  };
  if (after >= log.durable()) {
    // No file changes, but the journal accepts an epoch again that it discarded for lack of space.
    return apply([end = log_place{log.durable_end(), log.history().last()}] { return end; }, done);
  }
  apply([&disk = context_.ports.disk, instance = directory_.instance, format = directory_.format,
         extent = directory_.extent_after(after),
         after] { return cut_log_after(disk, instance, format, extent, after); },
        done);
}

void history_changer::request(std::function<void()> begin) {
  if (is_pending())
    return context_.fail_on_bug(
        "storage was asked to change the history while it was being changed");
  if (context_.stopping) return;
  stage_ = stage::waiting;
  begin_ = std::move(begin);
  context_.drive(false);
}

bool history_changer::begin_if_at_rest() {
  if (!directory_.log.rests()) return false;
  stage_ = stage::running;
  ++generation_;
  begin_();
  return true;
}

void history_changer::apply(std::function<sdk::io_result<log_place>()> job,
                            std::function<void(const log_place&)> done) {
  TROUPE_CHECK(stage_ == stage::running && directory_.log.rests(),
               "the history changes only while the log is idle");
  // On this lane, no other job creates or removes a segment meanwhile.
  context_.jobs.run(lane::files, std::move(job),
                    [this, done = std::move(done)](const sdk::io_result<log_place>& new_end) {
                      if (!new_end) return on_error(new_end.error());
                      end();
                      appender_.continue_after(*new_end);
                      done(*new_end);
                      monitor_.refresh_usage();
                      context_.drive(false);
                    });
}

void history_changer::end() {
  TROUPE_CHECK(stage_ == stage::running, "only a running change of the history can end");
  stage_ = stage::idle;
  begin_ = nullptr;
}

void history_changer::on_error(const sdk::io_error& error) {
  if (!error.may_pass()) return context_.fail_on_disk_error("the history cannot be changed", error);
  sdk::log::warning("no_space_for_change",
                    {{"reason", error.message},
                     {"do", "follow the advice in the reason; the server retries by itself"}});
  stage_ = stage::stalled;
  if (context_.stopping) return abandon_if_stalled();
  retry_timer_ = context_.jobs.after(context_.settings.space_retry, [this] {
    if (stage_ != stage::stalled) return;
    stage_ = stage::waiting;
    context_.drive(false);
  });
}

void history_changer::cancel_if_waiting() {
  if (stage_ == stage::waiting) stage_ = stage::idle;
}

void history_changer::abandon_if_stalled() {
  if (stage_ != stage::stalled) return;
  // The change may be half done, so the end of the log is unknown and cannot be marked.
  sdk::log::warning("unclean_shutdown",
                    {{"reason", "the server stopped while a change of its history waited for disk "
                                "space or file descriptors; free them before the next start"}});
  appender_.abandon();
}

}  // namespace troupe::storage
