#include "actors/gateway/http/api/body_reader.hpp"

#include <algorithm>

namespace troupe::http {
namespace {

/// The server reads and discards this much of a refused body. Many clients read the response only
/// after they have sent the whole request.
constexpr std::size_t max_discarded_bytes = 64 << 20;

}  // namespace

kj::Promise<void> body_reader::read(bool expects_continue) {
  const auto length = input_.tryGetLength();
  std::uint64_t max_size = context_.settings.limits.body_bytes;
  KJ_IF_MAYBE (declared, length) max_size = *declared;
  check_size(max_size);
  if (error && expects_continue) return kj::READY_NOW;
  // One more byte, so that a single read also finds the end of a small body.
  chunk_.resize(std::min<std::uint64_t>(max_size, sdk::large_payload_bytes) + 1);
  auto first = expects_continue ? connection_.send_continue().then([this] { return read_chunk(); })
                                : read_chunk();
  return within_timeout(kj::mv(first)).then([this, max_size]() -> kj::Promise<void> {
    if (finished_) return kj::READY_NOW;
    return reserve(max_size).then([this] { return within_timeout(read_rest()); }).then([this] {
      return context_.pacer.admit(error ? 0 : request_.body.size());
    });
  });
}

kj::Promise<void> body_reader::read_chunk() {
  return input_.tryRead(chunk_.data(), chunk_.size(), chunk_.size()).then([this](std::size_t size) {
    received_bytes_ += size;
    check_size(received_bytes_);
    if (!error) request_.body.append(chunk_.data(), size);
    finished_ = size < chunk_.size() || (error && received_bytes_ > max_discarded_bytes);
  });
}

kj::Promise<void> body_reader::read_rest() {
  if (finished_) return kj::READY_NOW;
  return read_chunk().then([this] { return read_rest(); });
}

/// The socket is not read meanwhile, so TCP slows the client down.
kj::Promise<void> body_reader::reserve(std::size_t bytes) {
  if (error) return kj::READY_NOW;
  auto granted = kj::newPromiseAndFulfiller<void>();
  // The path tells apart clients that share a host or a proxy.
  reservation_.emplace(context_.input, connection_.peer_address() + request_.target.path, bytes,
                       kj::mv(granted.fulfiller));
  return granted.promise.then([] { return true; })
      .exclusiveJoin(timeout().then([] { return false; }))
      .then([this, bytes](bool has_room) {
        if (has_room) return request_.body.reserve(bytes);
        reservation_.reset();
        error = {429, "throttled",
                 "the bodies of the requests in progress fill their share of max_held_bytes; "
                 "send fewer large requests at a time"};
        error->limit = context_.settings.max_held_bytes;
        error->size = bytes;
      });
}

kj::Promise<void> body_reader::timeout() {
  return context_.ports.kj_timer.afterDelay(context_.settings.io_timeout.count() * kj::NANOSECONDS);
}

kj::Promise<void> body_reader::within_timeout(kj::Promise<void> reading) {
  return reading.exclusiveJoin(timeout().then([this] {
    finished_ = true;
    if (!error)
      error = {408, "request_timeout",
               "the body did not arrive within request_timeout; retry, or raise that option of "
               "gateway.http"};
  }));
}

void body_reader::check_size(std::uint64_t size) {
  const auto limit = context_.settings.limits.body_bytes;
  if (size > limit && !error)
    error = {413,
             "limit_exceeded",
             "the body exceeds max_body_bytes; send less, or raise that option of gateway.http",
             {},
             limit,
             size};
}

}  // namespace troupe::http
