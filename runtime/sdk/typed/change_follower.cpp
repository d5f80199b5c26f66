#include "runtime/sdk/typed/change_follower.hpp"

#include <utility>

namespace troupe::sdk::typed {

change_follower::change_follower(decider& actor, std::shared_ptr<const recipe::handlers> handlers,
                                 reader read)
    : actor_(actor), handlers_(std::move(handlers)), read_(std::move(read)) {
  pull();
}

void change_follower::changed() {
  more_ = true;
  if (!busy_) pull();
}

void change_follower::pull() {
  busy_ = true;
  more_ = false;
  read_(position_);
}

void change_follower::received(const role::tree::changes& page) {
  if (page.overrun) {
    position_.reset();
    return pull();
  }
  more_ = more_ || page.more;
  if (!std::exchange(position_, page.through)) submit(handlers_->catch_up);
  for (const auto& one : page.changes)
    submit([handlers = handlers_, one](txn& in) { handlers->change_handler(in, one); });
  busy_ = in_flight_ > 0;
  if (!busy_ && more_) pull();
}

void change_follower::submit(decider::work what) {
  ++in_flight_;
  actor_.decide("change", std::move(what), [this](error_code error, const std::string&) {
    if (error != error_code::ok) position_.reset();
    if (--in_flight_ > 0) return;
    if (!position_)
      retry_ = actor_.start_timer(retry_pause, [this] { pull(); });
    else if (more_)
      pull();
    else
      busy_ = false;
  });
}

}  // namespace troupe::sdk::typed
