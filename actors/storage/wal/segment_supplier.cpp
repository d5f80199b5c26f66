#include "actors/storage/wal/segment_supplier.hpp"

#include <chrono>

namespace troupe::storage {
namespace {

/// Snapshots and transfers wait for a preparation, and a slow disk takes long for many syncs.
constexpr std::chrono::seconds max_gentle_time{2};

}  // namespace

void segment_supplier::prepare(const preparation& wanted) {
  using enum housekeeper::haste;
  haste_ = std::make_shared<std::atomic<housekeeper::haste>>(
      directory_.log.needs_segment_soon() ? urgent : gentle);
  gentle_timer_ = context_.jobs.after(max_gentle_time, [haste = haste_] {
    if (*haste == gentle) *haste = quick;
  });
  context_.jobs.run(
      lane::files,
      [keeper = directory_.keeper, wanted, haste = haste_] {
        return keeper->prepare(wanted, [&] { return haste->load(); });
      },
      [this](sdk::io_result<prepared_segment>& segment) { on_prepared(segment); });
}

void segment_supplier::on_prepared(sdk::io_result<prepared_segment>& segment) {
  gentle_timer_ = {};
  if (segment) {
    directory_.log.prepared(std::move(*segment));
    error_.clear();
    monitor_.refresh_usage();
  } else if (const auto& error = segment.error(); error.may_pass()) {
    directory_.log.not_prepared();
    // One warning is enough until there was space again.
    if (error_.empty())
      sdk::log::warning("no_space_for_segment",
                        {{"reason", error.message},
                         {"do", "follow the advice in the reason, or this server will soon be "
                                "unable to store writes"}});
    // A smaller segment may still fit.
    if (error.no_space()) monitor_.refresh_usage();
    wait_for_space(error.message);
  } else {
    return context_.fail_on_disk_error("a log segment cannot be prepared", error);
  }
  context_.drive(false);
}

void segment_supplier::wait_for_space(const std::string& error) {
  error_ = error;
  retry_timer_ = context_.jobs.after(context_.settings.space_retry, [this] {
    directory_.log.retry();
    context_.drive(false);
  });
}

}  // namespace troupe::storage
