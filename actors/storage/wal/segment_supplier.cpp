#include "actors/storage/wal/segment_supplier.hpp"

namespace troupe::storage {

void segment_supplier::prepare(const preparation& wanted) {
  *is_urgent_ = directory_.log.needs_segment_soon();
  context_.jobs.run(
      lane::files,
      [keeper = directory_.keeper, wanted, is_urgent = is_urgent_] {
        return keeper->prepare(wanted, [&] { return is_urgent->load(); });
      },
      [this](sdk::io_result<prepared_segment>& segment) { on_prepared(segment); });
}

void segment_supplier::on_prepared(sdk::io_result<prepared_segment>& segment) {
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
