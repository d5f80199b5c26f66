#include "actors/gateway/http/connection/deadline.hpp"

namespace troupe::http {

void deadline::set(nanoseconds delay) {
  due_ = clock_.now() + delay;
  if (!timer_ || *due_ < timer_due_) start_timer(delay);
}

void deadline::start_timer(nanoseconds delay) {
  timer_due_ = *due_;
  timer_ = timers_.after(delay, [this] { on_timer(); });
}

void deadline::on_timer() {
  timer_.reset();
  if (!due_) return;
  if (const auto left = *due_ - clock_.now(); left.count() > 0) return start_timer(left);
  due_.reset();
  on_expiry_();
}

}  // namespace troupe::http
