// Requests of an established connection, and the replies to them.
#include <algorithm>
#include <optional>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "actors/gateway/zookeeper/codec/keeper.hpp"
#include "actors/gateway/zookeeper/connection/connection.hpp"

namespace troupe::zk {
namespace {

/// On the wire for requests that no server knows.
constexpr std::int32_t no_zxid = -1;

const result_types no_items;

bool is_empty_multi(const operation& asked) {
  if (const auto* write = std::get_if<write_op>(&asked.op)) {
    const auto* multi = std::get_if<multi_op>(write);
    return multi && multi->items.empty();
  }
  const auto* multi = std::get_if<multi_read_op>(&std::get<read_op>(asked.op));
  return multi && multi->items.empty();
}

bool asks_for_keeper_flags(const read_op& op) {
  const auto* get = std::get_if<get_data_op>(&op);
  return get && get->path == keeper_flags_path;
}

}  // namespace

// ------------------------------------------------------------------ requests

void connection::process_request(std::string_view payload, monotonic_time now) {
  if (payload.size() < request_header_bytes)
    return close("the client sent a packet without a request header; check the client's library");
  jute_reader in{payload};
  slot reply;
  reply.xid = in.int32();
  reply.op = static_cast<opcode>(in.int32());
  reply.bytes = static_cast<std::uint32_t>(payload.size());
  reply.received = now;
  reply.keeper = uses_keeper_extensions_;
  past_.last_op = reply.op;
  if (reply.xid >= 0) past_.last_cxid = reply.xid;
  if (!admitted_ && reply.op != opcode::auth && reply.op != opcode::sasl)
    return reject_unauthenticated(std::move(reply), now);
  if (!is_known(reply.op) && !(reply.keeper && is_keeper_extension(reply.op))) {
    reply.refusal = error_code::unimplemented;
    reply.zxid = no_zxid;
    reply.closes = true;
    last_words_ = "the client sent an unknown request type; check the client's library";
    expect(std::move(reply));
    return answer_own(now);
  }
  counters_.requests.add(static_cast<std::int32_t>(reply.op));
  // These two do not always reach `write`, which refuses the other writes.
  if (read_only() && (reply.op == opcode::reconfig || reply.op == opcode::multi))
    return answer_read_only_write(std::move(reply));
  switch (reply.op) {
  case opcode::ping:
    return pong(now);
  case opcode::auth:
    authenticate(std::move(reply), in);
    return answer_own(now);
  case opcode::sasl:
    start_sasl_step(std::move(reply), in);
    return answer_own(now);
  case opcode::who_am_i:
    reply.more = std::make_unique<details>();
    reply.more->who = identities_.current();
    return probe(std::move(reply));
  case opcode::close_session:
    reply.closes = true;
    return write(std::move(reply), close_session_op{});
  default:
    break;
  }
  if (is_path_read(reply.op)) {
    auto asked = decode_path_read(reply.op, in);
    if (!in.ok())
      reply.refusal = error_code::marshalling_error;
    else if (limits_.offers_keeper_extensions && asks_for_keeper_flags(asked))
      uses_keeper_extensions_ = true;
    else
      return read(std::move(reply), std::move(asked));
    return probe(std::move(reply));
  }
  if (reply.op == opcode::sync) {
    auto copy = in;
    reply.null_path = !copy.buffer() && copy.ok();
  }
  auto asked =
      reply.keeper ? decode_keeper_operation(reply.op, in) : decode_operation(reply.op, in);
  if (!asked) {
    reply.refusal = error_code::marshalling_error;
    return probe(std::move(reply));
  }
  send_to_tree(std::move(reply), std::move(*asked));
}

void connection::pong(monotonic_time now) {
  if (watches_refused_) {
    if (slots_.empty()) close_for_refused_watches();
    return;
  }
  const auto applied = static_cast<std::int64_t>(host_.applied().value);
  if (const auto at = output_.waits_for()) {
    // Events of what came since wait behind that reply.
    std::string frame;
    encode_bare(frame, {ping_xid, opcode::ping, *at}, error_code::ok);
    output_.overtake(std::move(frame));
  } else {
    encode_bare(output_.end(), {ping_xid, opcode::ping, applied}, error_code::ok);
  }
  slot reply;
  reply.received = now;
  answered(reply, applied, now);
}

void connection::send_to_tree(slot&& reply, operation&& asked) {
  // Nothing to decide, so nothing for the log: only the state is asked for.
  if (is_empty_multi(asked)) return probe(std::move(reply));
  if (!asked.items.empty()) {
    reply.more = std::make_unique<details>();
    reply.more->items = std::move(asked.items);
    reply.more->layout = std::move(asked.layout);
  }
  if (auto* op = std::get_if<write_op>(&asked.op)) return write(std::move(reply), std::move(*op));
  // ClickHouse reads a whole block of rows at once, and does not retry with fewer.
  if (auto* reads = std::get_if<multi_read_op>(&std::get<read_op>(asked.op)); reads && reply.keeper)
    reads->max_bytes = limits_.held_bytes / 2;
  read(std::move(reply), std::move(std::get<read_op>(asked.op)));
}

void connection::read(slot&& reply, read_op&& op) {
  reply.sequence = host_.read(*this, std::move(op));
  ++outstanding_reads_;
  if (is_listing(reply)) ++outstanding_listings_;
  expect(std::move(reply));
}

void connection::write(slot&& reply, write_op&& op) {
  if (read_only()) return answer_read_only_write(std::move(reply));
  // The leader would answer `session_moved`. A client without a user has no grant anyway.
  if (claim_ == claim::awaits_login && reply.op != opcode::close_session) {
    reply.refusal = error_code::no_auth;
    return probe(std::move(reply));
  }
  reply.sequence = host_.write(*this, std::move(op));
  expect(std::move(reply));
}

/// Closing a session is the one write that succeeds. The session owns no znodes, so it can be left
/// to expire.
void connection::answer_read_only_write(slot&& reply) {
  if (reply.op != opcode::close_session) {
    reply.refusal = error_code::not_read_only;
    return probe(std::move(reply));
  }
  const auto now = reply.received;
  last_words_ = "session closed by the client";
  expect(std::move(reply));
  answer_own(now);
}

/// Asks the tree for nothing but the zxid that belongs to this place in the stream.
void connection::probe(slot&& reply) {
  reply.probe = true;
  read(std::move(reply), exists_op{"/", false});
}

/// Whether the reply is made for this request alone, and may be large.
bool connection::is_listing(const slot& reply) noexcept {
  if (reply.probe) return false;
  return reply.op == opcode::get_children || reply.op == opcode::get_children2 ||
         reply.op == opcode::get_ephemerals || reply.op == opcode::multi_read ||
         reply.op == opcode::get_acl || reply.op == opcode::filtered_list ||
         reply.op == opcode::detailed_list;
}

void connection::expect(slot&& reply) {
  if (reply.closes) takes_input_ = false;
  outstanding_bytes_ += reply.bytes;
  ++counters_.outstanding;
  slots_.push(std::move(reply));
}

// ------------------------------------------------------------------- replies

connection::slot connection::take_slot(std::uint64_t sequence) {
  TROUPE_CHECK(!slots_.empty() && slots_.front().sequence == sequence,
               "outcomes of one connection come in the order of its requests");
  auto reply = slots_.pop();
  outstanding_bytes_ -= reply.bytes;
  --counters_.outstanding;
  return reply;
}

void connection::write_done(std::uint64_t sequence, zxid at, std::span<const write_result> results,
                            monotonic_time now) {
  if (phase_ != phase::serving) return;
  const auto reply = take_slot(sequence);
  if (watches_refused_ && !reply.closes) return close_for_refused_watches();
  for (const auto& one : results) {
    // The client has a newer connection elsewhere; an answer here would only confuse it.
    if (one.error == error_code::session_moved) return close("session moved to another server");
  }
  const auto wire_zxid = static_cast<std::int64_t>(at.value);
  const reply_to to{reply.xid, reply.op, wire_zxid};
  if (reply.null_path && !results.empty() && results.front().error == error_code::ok) {
    encode_null_path(output_.end(), to);
  } else if (reply.more && !reply.more->layout.empty()) {
    encode_write(output_.end(), to, reply.more->items,
                 results_by_operation(reply.more->layout, results));
  } else {
    encode_write(output_.end(), to, reply.more ? reply.more->items : no_items, results);
  }
  answered(reply, wire_zxid, now);
  if (reply.closes) {
    said_goodbye_ = true;
    return close("session closed by the client");
  }
  answer_own(now);
}

void connection::read_done(std::uint64_t sequence, zxid at, const read_result& result,
                           monotonic_time now) {
  if (phase_ != phase::serving) return;
  const auto reply = take_slot(sequence);
  --outstanding_reads_;
  const bool listing = is_listing(reply);
  if (listing) --outstanding_listings_;
  const bool restores = reply.op == opcode::set_watches || reply.op == opcode::set_watches2;
  if (restores && result.error == error_code::quota_exceeded) watches_refused_ = true;
  if (watches_refused_) return restores ? answer_own(now) : close_for_refused_watches();
  const auto wire_zxid = static_cast<std::int64_t>(at.value);
  const reply_to to{reply.xid, reply.op, wire_zxid, reply.keeper};
  const auto output_before = output_.size() + output_.missing();
  if (reply.refusal != error_code::ok) {
    encode_bare(output_.end(), to, reply.refusal);
  } else if (reply.op == opcode::who_am_i) {
    encode_who_am_i(output_.end(), to, reply.more->who);
  } else if (reply.probe) {
    // Either an empty multi, or the only getData that the tree does not answer.
    encode_read(output_.end(), to, no_items,
                reply.op == opcode::get_data ? keeper_flags() : read_result{});
  } else if (listing && names_to_come(result) > 0) {
    add_parts(encode_read_parts(to, reply.more ? reply.more->items : no_items, result), at);
  } else {
    encode_read(output_.end(), to, reply.more ? reply.more->items : no_items, result);
  }
  if (reply.keeper && (reply.op == opcode::multi_read || reply.op == opcode::detailed_list))
    multi_read_bytes_ = output_.size();
  expected_reply_bytes_ =
      std::max(output_.size() + static_cast<std::size_t>(output_.missing()) - output_before,
               expected_reply_bytes_ - expected_reply_bytes_ / 8);
  answered(reply, wire_zxid, now);
  answer_own(now);
}

void connection::close_for_refused_watches() {
  close("setWatches exceeds the client's share of max_watch_bytes of tree.znode; make the client "
        "set fewer watches, or raise that option",
        true);
}

void connection::add_parts(reply_parts parts, zxid at) {
  std::optional<std::int64_t> begins{static_cast<std::int64_t>(at.value)};
  for (std::size_t i = 0; i < parts.gaps.size(); ++i) {
    output_.add_gap(std::move(parts.texts[i]), parts.gaps[i], begins);
    begins.reset();
  }
  output_.end().append(parts.texts.back());
}

void connection::names_arrived(name_list names) {
  // At the end of the conversation the replies before it still go out.
  if (phase_ != phase::serving && phase_ != phase::closing) return;
  output_.fill(std::move(names).take_bytes());
}

/// Lets go the replies made here that wait for nothing any more.
void connection::answer_own(monotonic_time now) {
  while (phase_ == phase::serving && !slots_.empty() && slots_.front().sequence == 0) {
    const auto reply = take_slot(0);
    const reply_to to{reply.xid, reply.op, reply.zxid};
    if (reply.op == opcode::sasl) {
      encode_sasl(output_.end(), to, reply.refusal, reply.more ? reply.more->token : std::nullopt);
    } else {
      encode_bare(output_.end(), to, reply.refusal);
    }
    answered(reply, reply.zxid, now);
    const bool warn =
        reply.op == opcode::sasl || reply.refusal == error_code::session_closed_require_auth;
    if (reply.closes) close(last_words_, warn);
  }
  if (phase_ == phase::serving && !takes_input_ && slots_.empty()) close("the server is stopping");
}

void connection::answered(const slot& reply, std::int64_t at, monotonic_time now) {
  const auto elapsed = now - reply.received;
  const auto elapsed_ms = whole_milliseconds(elapsed);
  past_.last_zxid = at;
  past_.last_reply = now;
  past_.last_latency_ms = elapsed_ms;
  for (auto* one : {&past_.packets, &counters_.all}) {
    ++one->packets_sent;
    one->latency.add(elapsed_ms);
  }
  counters_.latency.add(elapsed);
}

void connection::event(std::string_view frame) {
  if (phase_ != phase::serving) return;
  // A burst is not yet a client that does not read.
  if (output_.size() > limits_.unsent_event_bytes) host_.flush(*this);
  if (phase_ != phase::serving) return;
  if (output_.size() <= limits_.unsent_event_bytes) multi_read_bytes_ = 0;
  if (output_.size() > limits_.unsent_event_bytes + multi_read_bytes_) {
    return abort(
        formatted("the client does not read its events fast enough: the unsent output exceeds "
                  "max_unsent_event_bytes ({}); make the client read faster, or raise that option",
                  limits_.unsent_event_bytes),
        true);
  }
  output_.end().append(frame);
  ++past_.packets.packets_sent;
  ++counters_.all.packets_sent;
}

}  // namespace troupe::zk
