#include "actors/gateway/http/connection/http_connection.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <troupe/base/check.hpp>

#include "actors/gateway/http/api/api_record.hpp"
#include "actors/gateway/http/backup_record.hpp"
#include "actors/gateway/http/connection/responses.hpp"
#include "actors/gateway/http/page_record.hpp"

namespace troupe::http {
namespace {

/// A step reads at most once, and begins or ends at most one request.
constexpr int max_steps_per_turn = 64;
/// A page ignores the body of its request. A longer or slower body ends the connection.
constexpr std::size_t max_skipped_bytes = 64 << 10;
constexpr std::chrono::seconds skip_timeout{1};

using parser_stage = request_parser::stage;
/// A body or a response must advance by so much within each `request_timeout`.
constexpr std::size_t min_progress_bytes = 32 << 10;

}  // namespace

http_connection::http_connection(std::uint64_t number, gateway_context& gateway,
                                 sdk::accepted_connection incoming)
    : number_(number), gateway_(gateway), identity_(gateway.access, incoming),
      socket_(sdk::make_client_stream(gateway.ports, kj::mv(incoming.stream), *this),
              gateway.read_buffer),
      deadline_(gateway.ports.clock, gateway.ports.timers, [this] { on_deadline(); }),
      parts_{gateway, socket_, identity_, deadline_, [this] { advance(); }},
      silent_since_(gateway.ports.clock.now()) {
  deadline_.set(gateway_.request_timeout);
}

http_connection::~http_connection() { drop_request(); }

void http_connection::writable() {
  socket_.unblock();
  advance();
}

void http_connection::on_deadline() {
  if (is_writing()) {
    // The kernel reports room only after a third of its buffer has left, which can take longer.
    socket_.unblock();
    if (flush() && (deadline_.is_set() || !socket_.has_output())) return advance();
  }
  if (request_)
    request_->expire();
  else
    close();
  advance();
}

void http_connection::advance() {
  for (int steps = 1; step(); ++steps) {
    if (steps < max_steps_per_turn) continue;
    next_turn_ = gateway_.ports.timers.after(nanoseconds{0}, [this] { advance(); });
    break;
  }
  socket_.keep_input();
}

bool http_connection::step() {
  TROUPE_CHECK((phase_ == phase::serving) == (request_ != nullptr),
               "a connection has a record exactly while it serves a request");
  switch (phase_) {
  case phase::idle:
  case phase::reading_head:
    return read_head();
  case phase::serving:
    return serve();
  case phase::skipping_body:
    return skip_body();
  case phase::refusing:
    return flush() && socket_.has_output() ? false : close();
  case phase::closed:
    break;
  }
  return false;
}

bool http_connection::await_input() { return socket_.has_ended() ? close() : false; }

bool http_connection::read_head() {
  auto& input = socket_.input();
  if (input.empty()) return await_input();
  parser_.read_head(input);
  if (parser_.current() == parser_stage::failed) return refuse(parser_.error());
  if (parser_.current() != parser_stage::head) {
    begin_request();
  } else if (phase_ == phase::idle && parser_.has_partial_head()) {
    phase_ = phase::reading_head;
    deadline_.set(gateway_.request_timeout);
  }
  return true;
}

bool http_connection::refuse(const parse_error& error) {
  socket_.text() += closing_response(error, gateway_.date());
  phase_ = phase::refusing;
  deadline_.set(gateway_.request_timeout);
  return true;
}

void http_connection::begin_request() {
  TROUPE_CHECK(!socket_.has_output(), "a request begins after the previous response");
  auto& head = parser_.head();
  identity_.begin_request(gateway_.is_behind_proxy || head.is_proxied());
  auto requested = parse_target(head.target);
  if (requested && gateway_.api && is_api_path(requested->path))
    request_ = std::make_unique<api_record>(parts_, head, *std::move(requested));
  else if (requested && backup_record::serves(head.method, requested->path))
    request_ = std::make_unique<backup_record>(parts_, head, *std::move(requested));
  else
    request_ = std::make_unique<page_record>(parts_, head, std::move(requested));
  phase_ = phase::serving;
  request_->apply([&] { request_->start(head.target); });
}

bool http_connection::serve() {
  const auto state = request_->state();
  // An aborted request may have released the output that the socket borrows.
  if (state == request_state::aborted || !flush()) return close();
  if (state == request_state::receiving) return read_body();
  if (state == request_state::finishing) return !socket_.has_output() && end_request();
  if (state == request_state::writing && !socket_.has_output()) {
    request_->apply([this] { request_->on_written(); });
    return true;
  }
  const bool needs_client = request_->needs_client();
  if (!needs_client && !awaits_message(state)) return false;
  socket_.read_ahead();
  return socket_.is_lost() || (needs_client && socket_.has_ended()) ? close() : false;
}

bool http_connection::read_body() {
  auto& input = socket_.input();
  if (input.empty()) return await_input();
  while (!input.empty() && request_->state() == request_state::receiving) {
    const auto data = parser_.read_body(input);
    note_progress(data.size());
    request_->apply([&] {
      if (parser_.current() == parser_stage::failed)
        return request_->on_invalid_body(parser_.error());
      request_->on_body(data, parser_.current() == parser_stage::complete);
    });
  }
  return true;
}

bool http_connection::end_request() {
  const bool is_last = request_->is_last() || gateway_.is_stopping;
  drop_request();
  if (is_last) return close();
  if (parser_.current() == parser_stage::complete) return await_request();
  phase_ = phase::skipping_body;
  skipped_bytes_ = 0;
  deadline_.set(skip_timeout);
  return true;
}

bool http_connection::skip_body() {
  auto& input = socket_.input();
  if (input.empty()) return await_input();
  while (!input.empty() && parser_.current() == parser_stage::body)
    skipped_bytes_ += parser_.read_body(input).size();
  if (parser_.current() == parser_stage::failed || skipped_bytes_ > max_skipped_bytes)
    return close();
  return parser_.current() == parser_stage::body || await_request();
}

bool http_connection::await_request() {
  parser_.next();
  phase_ = phase::idle;
  deadline_.set(gateway_.idle_timeout);
  return true;
}

bool http_connection::flush() {
  if (!socket_.has_output()) return true;
  const bool is_overdue = is_writing() && !deadline_.is_set();
  const bool is_connected =
      socket_.flush(is_overdue || (gateway_.api && gateway_.api->output.is_tight()));
  if (const auto sent = socket_.take_sent(); sent > 0) {
    identity_.report(gateway_.traffic, gateway_.ports.clock.now(), socket_.take_received(), sent);
    if (is_writing()) note_progress(sent);
  }
  return is_connected;
}

bool http_connection::is_writing() const noexcept {
  return request_ && (request_->state() == request_state::writing ||
                      request_->state() == request_state::finishing);
}

void http_connection::note_progress(std::size_t bytes) {
  progress_bytes_ += bytes;
  if (progress_bytes_ < min_progress_bytes) return;
  progress_bytes_ = 0;
  deadline_.set(gateway_.request_timeout);
}

void http_connection::drop_request() {
  if (!request_) return;
  const auto status = request_->status();
  request_.reset();
  silent_since_ = gateway_.ports.clock.now();
  if (!identity_.is_reported()) identity_.report(gateway_.traffic, silent_since_, 0, 0);
  gateway_.answers[std::min<std::size_t>(status / 100, gateway_.answers.size() - 1)].add();
}

bool http_connection::close() {
  drop_request();
  phase_ = phase::closed;
  deadline_.clear();
  handle<client_gone>{gateway_.self}.send(client_gone{number_});
  return false;
}

}  // namespace troupe::http
