#include "actors/gateway/http/connection/client_socket.hpp"

#include <troupe/base/check.hpp>

namespace troupe::http {
namespace {

/// Copying a smaller part is cheaper than a write of its own.
constexpr std::size_t max_joined_bytes = 16 << 10;
/// A socket without output keeps a buffer of up to this size.
constexpr std::size_t max_idle_capacity = 2048;

}  // namespace

std::string_view client_socket::receive() {
  if (has_ended_ || !stream_->may_read()) return {};
  const auto [what, bytes] = stream_->read(shared_);
  if (what == sdk::byte_stream::status::done) {
    received_ += bytes;
    return {shared_.data(), bytes};
  }
  has_ended_ = what != sdk::byte_stream::status::wait;
  is_lost_ = what == sdk::byte_stream::status::broken;
  return {};
}

std::string_view& client_socket::input() {
  if (input_.empty()) {
    keep_input();
    input_ = receive();
  }
  return input_;
}

void client_socket::keep_input() {
  if (input_.empty()) {
    if (!kept_.empty()) std::string{}.swap(kept_);
  } else if (kept_.empty()) {
    input_ = kept_.assign(input_);
  }
}

void client_socket::read_ahead() {
  keep_input();
  while (input_.size() < shared_.size()) {
    const auto more = receive();
    if (more.empty()) return;
    input_ = kept_.erase(0, kept_.size() - input_.size()).append(more);
  }
}

std::string& client_socket::text() {
  TROUPE_CHECK(borrowed_.empty(), "text does not overtake borrowed output");
  return text_;
}

void client_socket::borrow(std::string_view bytes) {
  if (!bytes.empty()) borrowed_.push(std::string_view{bytes});
}

std::string_view client_socket::next_output() {
  while (!borrowed_.empty() && borrowed_.front().size() < max_joined_bytes &&
         text_.size() < max_joined_bytes)
    text_ += borrowed_.pop();
  return text_.empty() ? borrowed_.front() : std::string_view{text_}.substr(text_written_);
}

void client_socket::consume_output(std::size_t bytes) {
  sent_ += bytes;
  if (text_.empty()) {
    borrowed_.front().remove_prefix(bytes);
    if (borrowed_.front().empty()) borrowed_.pop();
    return;
  }
  text_written_ += bytes;
  if (text_written_ < text_.size()) return;
  text_written_ = 0;
  text_.clear();
  if (borrowed_.empty() && text_.capacity() > max_idle_capacity) text_.shrink_to_fit();
}

bool client_socket::flush(bool is_urgent) {
  if (is_urgent && stream_->finish_write()) unblock();
  while (!is_blocked_ && has_output()) {
    const auto [what, bytes] = stream_->write(next_output());
    if (what == sdk::byte_stream::status::done)
      consume_output(bytes);
    else if (what == sdk::byte_stream::status::wait)
      is_blocked_ = !is_urgent || !stream_->finish_write();
    else
      return false;
  }
  return true;
}

}  // namespace troupe::http
