#include <troupe/sdk/pacer.hpp>

namespace troupe::sdk {

kj::Promise<void> pacer::admit(std::size_t bytes) {
  if (bytes < large_payload_bytes) return kj::READY_NOW;
  if (!next_slice_) {
    spend(bytes);
    return kj::READY_NOW;
  }
  auto pair = kj::newPromiseAndFulfiller<void>();
  waiting_.push(bytes, {bytes, kj::mv(pair.fulfiller)});
  return kj::mv(pair.promise);
}

void pacer::spend(std::size_t bytes) {
  spent_ += bytes;
  // Unlike a message or a promise, a timer waits until the loop has polled its sockets.
  if (spent_ >= slice_bytes) next_slice_ = timers_.after(nanoseconds{0}, [this] { begin_slice(); });
}

void pacer::begin_slice() {
  next_slice_.reset();
  spent_ = 0;
  while (!next_slice_ && !waiting_.empty()) {
    auto next = waiting_.pop();
    if (!next.admitted->isWaiting()) continue;
    next.admitted->fulfill();
    spend(next.bytes);
  }
}

}  // namespace troupe::sdk
