#include "actors/gateway/rpc/codec/rpc_link.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <endian.h>

#include <capnp/rpc.capnp.h>

#include <troupe/base/text.hpp>
#include <troupe/sdk/leader_wait.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/gateway/rpc/codec/capabilities.hpp"
#include "actors/gateway/rpc/codec/message_copy.hpp"

namespace troupe::rpc::codec {
namespace {

using namespace std::chrono_literals;
using status = sdk::byte_stream::status;

/// A connection has this power of two as the part of its limits while all together hold too much.
constexpr unsigned shift_under_pressure = 4;
/// Input that is thrown away at the end of a conversation, at most.
constexpr std::size_t most_drained_bytes = 256 * 1024;
/// How long a client may take to take the end of the conversation.
constexpr auto farewell_time = 5s;
/// How long a connection that is turned away may take to call `hello`.
constexpr auto hello_time = 500ms;
/// The same for a connection whose `hello` waits for the members' reports.
constexpr auto diagnosis_time = 5s;

kj::Exception failure(const std::string& why) {
  return {kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::heapString(why.c_str())};
}

}  // namespace

rpc_link::rpc_link(const sdk::ports& ports, kj::Own<kj::AsyncIoStream> socket, link_peer peer,
                   desk& board, std::shared_ptr<call_router> recipes, const link_limits& limits,
                   link_owner& owner)
    : peer_(std::move(peer)), limits_(limits), board_(board), sums_(board.sums_of(peer_.number)),
      owner_(owner), clock_(ports.clock), input_(limits.message_bytes),
      direct_(
          context_,
          [this](capnp::MessageBuilder& message) { append(message.getSegmentsForOutput()); },
          [this](std::size_t bytes) { return room(bytes); }),
      idle_since_(ports.clock.now()) {
  context_->board = &board;
  context_->recipes = std::move(recipes);
  context_->limits = &limits_;
  context_->backups = owner.backups();
  context_->administration = owner.administration();
  context_->reloads = owner.reloads();
  context_->pacer = owner.result_pacer();
  context_->answer_buffer = owner.answer_buffer();
  context_->number = peer_.number;
  context_->dropped.on_lost = [this] { changed(); };
  context_->address = peer_.address;
  if (peer_.rights == local_rights::without_address) context_->address = gateways::unknown_address;
  context_->is_local_admin = peer_.rights == local_rights::admin;
  context_->certificate_subject = peer_.certificate_subject;
  context_->certificate_ids = peer_.certificate_ids;
  socket_ =
      sdk::make_client_stream(ports, kj::mv(socket), static_cast<sdk::byte_stream_events&>(*this));
  network_ = kj::heap<capnp::TwoPartyVatNetwork>(static_cast<capnp::MessageStream&>(*this),
                                                 capnp::rpc::twoparty::Side::SERVER);
  rpc_ = kj::heap(capnp::makeRpcServer(*network_, new_coordination(context_)));
}

rpc_link::~rpc_link() noexcept {
  context_->board = nullptr;
  context_->ending = true;
  context_->dropped.on_lost = nullptr;
  context_->waiting = {};
  board_.release_link(peer_.number);
  const auto failed = kj::runCatchingExceptions([this] {
    rpc_ = nullptr;
    network_ = nullptr;
  });
  KJ_IF_MAYBE (error, failed)
    sdk::log::debug("rpc_link_end", {{"reason", error->getDescription().cStr()}});
}

// ------------------------------------------------------------------- input

kj::Promise<rpc_link::read_result> rpc_link::tryReadMessage(kj::ArrayPtr<kj::AutoCloseFd>,
                                                            capnp::ReaderOptions,
                                                            kj::ArrayPtr<capnp::word>) {
  auto promise = kj::newPromiseAndFulfiller<read_result>();
  reader_ = kj::mv(promise.fulfiller);
  hand_over();
  if (reader_.get() != nullptr) changed();  // there may be room to read again
  return kj::mv(promise.promise);
}

inline bool rpc_link::takes_calls() const noexcept {
  return why_.empty() && !paused_ && !draining_ &&
         (admission_ == admission::normal ? board_.serving() : admission_ == admission::hello_only);
}

/// The next message that is not taken here; null if there is none.
kj::Own<capnp::MessageReader> rpc_link::take_message() {
  while (takes_calls() && !input_.empty()) {
    const auto message = input_.pop();
    // Every other message is one, and none brings the client nearer to a limit.
    if (direct_.take_end(message)) continue;
    auto left = take(message);
    if (open_calls_.size() + direct_.open() > limits_.open_calls) {
      end(formatted("the client has more than max_open_calls ({}) unanswered or unfinished calls; "
                    "send fewer at once, or raise that option",
                    limits_.open_calls),
          true);
    }
    if (over_limits(0)) paused_ = true;
    if (left.get() != nullptr && why_.empty()) return left;
  }
  return {};
}

/// Gives it back, for the RPC system, if it is not for this.
kj::Own<capnp::MessageReader> rpc_link::take(message_words message) {
  kj::Own<capnp::MessageReader> left;
  const auto failed = kj::runCatchingExceptions([&] {
    if (admission_ != admission::normal) [[unlikely]] {
      left = take_if_hello(message);
      return;
    }
    if (direct_.take_plain(message)) return;
    board_.at(clock_.uptime());  // what is not plain may ask how old an answer may be
    if (direct_.take(message)) return;
    left = kj::heap<kept_message>(message, context_);
    count_call(*left);
  });
  KJ_IF_MAYBE (error, failed) {
    end(formatted("{}; check the client's library", error->getDescription().cStr()), true);
  }
  return left;
}

kj::Own<capnp::MessageReader> rpc_link::take_if_hello(message_words message) {
  kj::Own<capnp::MessageReader> kept = kj::heap<kept_message>(message, context_);
  const auto root = kept->getRoot<capnp::rpc::Message>();
  // A client that awaits the bootstrap capability finishes that question before its first call.
  if (!root.isBootstrap() && !root.isFinish()) {
    admission_ = admission::over;
    changed();
    if (!needs_no_leader(root)) return {};
  }
  count_call(*kept);
  return kept;
}

/// Calls that are not answered, and those whose answers the client does not let go, stay in the
/// RPC system's tables, so they are counted.
void rpc_link::count_call(capnp::MessageReader& message) {
  const auto root = message.getRoot<capnp::rpc::Message>();
  switch (root.which()) {
  case capnp::rpc::Message::BOOTSTRAP:
    open_calls_[root.getBootstrap().getQuestionId()] = {};
    break;
  case capnp::rpc::Message::CALL:
    open_calls_[root.getCall().getQuestionId()] = {};
    break;
  case capnp::rpc::Message::FINISH:
    if (const auto one = open_calls_.find(root.getFinish().getQuestionId());
        one != open_calls_.end()) {
      one->second.finished = true;
      if (one->second.returned) open_calls_.erase(one);
    }
    break;
  default:
    break;
  }
}

/// What is finished before it was answered stays in the RPC system's tables as well.
void rpc_link::count_return(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) {
  capnp::SegmentArrayMessageReader message{segments};
  const auto root = message.getRoot<capnp::rpc::Message>();
  if (!root.isReturn()) return;
  direct_.returned(root.getReturn());
  const auto one = open_calls_.find(root.getReturn().getAnswerId());
  if (one == open_calls_.end()) return;
  one->second.returned = true;
  if (one->second.finished) open_calls_.erase(one);
}

void rpc_link::hand_over() {
  if (reader_.get() == nullptr) return;
  if (input_.empty() && input_.problem().empty() && !input_ended_ && why_.empty()) return;
  auto message = take_message();
  if (!input_.problem().empty()) end(input_.problem(), true);
  if (!why_.empty()) {
    auto to = kj::mv(reader_);
    return to->reject(failure(why_));
  }
  const bool ended = input_ended_ && input_.empty();
  if (message.get() == nullptr && !ended) return;
  auto to = kj::mv(reader_);
  if (message.get() == nullptr) {
    // Only now: the messages before the end have been looked at, and may have dropped something.
    context_->ending = true;
    return to->fulfill(nullptr);
  }
  to->fulfill(capnp::MessageReaderAndFds{kj::mv(message), nullptr});
}

bool rpc_link::over_limits(unsigned shift) const noexcept {
  if (owner_.under_pressure()) shift += shift_under_pressure;
  // However small the share, one may always be under way, or nobody would ever go on.
  const auto reached = [shift](std::size_t value, std::size_t limit) {
    return value >= std::max<std::size_t>(limit >> shift, 1);
  };
  return reached(context_->outstanding_operations, limits_.outstanding_operations) ||
         reached(context_->outstanding_bytes, limits_.outstanding_bytes) ||
         reached(context_->unsent_bytes + context_->paced_bytes, limits_.unsent_bytes) ||
         !context_->waiting.empty();
}

inline bool rpc_link::takes_input() const noexcept {
  if (input_ended_ || !socket_->may_read()) return false;
  if (!why_.empty()) return drained_bytes_ <= most_drained_bytes;
  return takes_calls() && input_.empty();
}

void rpc_link::read() {
  const auto buffer = owner_.read_buffer();
  if (buffer.empty()) return changed();
  const auto got = socket_->read(buffer);
  switch (got.what) {
  case status::done:
    owner_.received(got.bytes);
    context_->unreported.bytes_in += got.bytes;
    board_.at(clock_.uptime());  // the process may have stood still, and not serve any more
    if (why_.empty())
      input_.push({buffer.data(), got.bytes});
    else
      drained_bytes_ += got.bytes;
    return changed();
  case status::wait:
    return;
  case status::end:
    input_ended_ = true;
    return changed();
  case status::broken:
    return broken(socket_->error());
  }
}

void rpc_link::readable() {
  if (takes_input()) read();
}

// ------------------------------------------------------------------ output

kj::Promise<void>
rpc_link::writeMessage(kj::ArrayPtr<const int>,
                       kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) {
  count_return(segments);
  append(segments, true);
  return kj::READY_NOW;
}

/// The first segment has the ids of the call. The others are equal for all receivers of a payload.
void rpc_link::append(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments,
                      bool may_share) {
  const auto put_number = [this](std::size_t value) {
    const auto number = htole32(static_cast<std::uint32_t>(value));
    output_.append(std::string_view{reinterpret_cast<const char*>(&number), sizeof number});
  };
  put_number(segments.size() - 1);
  for (const auto& one : segments)
    put_number(one.size());
  if (segments.size() % 2 == 0) put_number(0);
  for (const auto& one : segments) {
    const std::string_view bytes{one.asChars().begin(), one.asChars().size()};
    if (may_share && &one != segments.begin() && bytes.size() >= sdk::large_payload_bytes)
      output_.append(owner_.unsent_chunks.share(bytes));
    else
      output_.append(bytes);
  }
  context_->unsent_bytes = output_.size();
  changed();
}

/// Where in the output a message of this size goes.
char* rpc_link::room(std::size_t bytes) {
  auto* const place = output_.extend(bytes);
  context_->unsent_bytes = output_.size();
  changed();
  return place;
}

kj::Promise<void> rpc_link::writeMessages(
    kj::ArrayPtr<kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>> messages) {
  for (const auto& one : messages) {
    // Done at once, so there is nothing to wait for.
    [[maybe_unused]] const auto written = writeMessage(nullptr, one);
  }
  return kj::READY_NOW;
}

kj::Promise<void> rpc_link::end() {
  output_ended_ = true;
  if (!input_ended_)
    end("the client sent an abort or violated the RPC protocol; check its library", true);
  end("closed by the client", false);
  changed();
  return kj::READY_NOW;
}

std::string_view rpc_link::sendable() const noexcept {
  return waits_to_write_ || done_ ? std::string_view{} : output_.front();
}

void rpc_link::wrote(const sdk::byte_stream::outcome& what) {
  if (what.what == status::wait) {
    waits_to_write_ = true;
  } else if (what.what == status::done) {
    context_->unreported.bytes_out += what.bytes;
    output_.consume(what.bytes);
    context_->unsent_bytes = output_.size();
  } else {
    broken(socket_->error());
  }
}

void rpc_link::finish_writes() {
  while (socket_->finish_write()) {
    writable();
    link::write();
  }
}

void rpc_link::writable() {
  waits_to_write_ = false;
  changed();
}

// -------------------------------------------------------------------- turns

void rpc_link::advance() {
  context_->promised_bytes = 0;
  if (done_) return;
  if (!context_->waiting.empty()) context_->answer_waiting();
  if (why_.empty()) end_if_due();
  if (paused_ && !over_limits(1)) paused_ = false;
  hand_over();
  input_.keep_rest();
  if (output_ended_ && output_.empty()) finish_sending();
  const bool ended = own_side_ended_ && (input_ended_ || drained_bytes_ > most_drained_bytes);
  if (ended) done_ = true;
  if (!done_ && takes_input()) read();
}

void rpc_link::end_if_due() {
  if (context_->event_bytes > limits_.unsent_event_bytes) {
    end(formatted("the client does not read its events: they exceed max_unsent_event_bytes ({}); "
                  "read faster, or raise that option",
                  limits_.unsent_event_bytes),
        true);
  } else if (context_->leases > 0 && context_->lease_era != context_->recipes->mounts().era()) {
    // The client comes back, and asks for its leases again by the calls that gave them.
    end("a recipe has restarted or moved to a new leader; the client must reconnect to renew its "
        "leases",
        false);
  } else if (context_->dropped.lost()) {
    end("the client's dropped leases may not have been released; the client must repeat the calls "
        "that granted them, and drop the results",
        false);
  } else if (draining_ && context_->outstanding_operations == 0 && context_->waiting.empty()) {
    end("the server is stopping", false);
  } else if (admission_ == admission::over &&
             std::ranges::all_of(open_calls_, [](auto& call) { return call.second.returned; })) {
    end(sdk::leader_wait::reason, false);
  }
}

void rpc_link::end(std::string why, bool warn) {
  if (!why_.empty()) return;
  why_ = std::move(why);
  context_->ending = true;
  warns_ = warn;
  changed();
}

void rpc_link::turn_away(const std::string& waiting_for) {
  if (admission_ != admission::normal) return;
  admission_ = admission::hello_only;
  turned_away_at_ = clock_.now();
  context_->waiting_for = waiting_for;
  changed();
}

void rpc_link::drain() {
  draining_ = true;
  changed();
}

void rpc_link::broken(std::string why) {
  if (why_.empty()) why_ = std::move(why);
  done_ = true;
  changed();
}

void rpc_link::finish_sending() {
  if (std::exchange(own_side_ended_, true)) return;
  if (!socket_->end_output()) done_ = true;  // the peer is gone already, and so is all else
}

void rpc_link::tick(monotonic_time now) {
  direct_.give_back();
  if (!output_.empty()) changed();  // Its share of a chunk grows as other links send theirs.
  if (admission_ != admission::normal && context_->open_reloads == 0 &&
      now - turned_away_at_ >= (admission_ == admission::over ? diagnosis_time : hello_time))
    end(sdk::leader_wait::reason, false);
  // Clients reconnect without a pause, so waiting for the tick bounds the rate of their attempts.
  if (sums_.watches_refused) {
    end("restoreWatches exceeds the client's share of max_watch_bytes of tree.znode; make the "
        "client set fewer watches, or raise that option",
        true);
  }
  if (sums_.has_late_session)
    end("the client was silent for its session timeout; it must resume the session", false);
  if (sums_.sessions > 0 || context_->open_reloads > 0) idle_since_ = now;
  if (why_.empty() && now - idle_since_ > limits_.handshake_timeout) {
    end(formatted("the client has had no session for handshake_timeout ({} ms); open a session "
                  "right after connecting, or raise that option",
                  limits_.handshake_timeout / milliseconds{1}),
        true);
  }
  if (why_.empty()) {
    ending_since_ = now;
  } else if (now - ending_since_ > farewell_time) {
    done_ = true;
    changed();
  }
}

void rpc_link::report_traffic(traffic_meter& meter, monotonic_time now) {
  const auto session = context_->newest_session;
  meter.add(now, std::exchange(context_->unreported, {}), session ? peer_.name : peer_.address,
            session, context_->newest_login);
}

std::size_t rpc_link::held() const noexcept {
  return context_->outstanding_bytes + output_.held() + context_->event_bytes +
         context_->recipe_bytes + context_->capability_bytes + context_->waiting_bytes +
         input_.held() + sums_.held + board_.following().held(peer_.number);
}

}  // namespace troupe::rpc::codec

namespace troupe::rpc {

std::unique_ptr<link> new_link(const sdk::ports& ports, kj::Own<kj::AsyncIoStream> socket,
                               link_peer peer, desk& board, std::shared_ptr<call_router> recipes,
                               const link_limits& limits, link_owner& owner) {
  return std::make_unique<codec::rpc_link>(ports, kj::mv(socket), std::move(peer), board, recipes,
                                           limits, owner);
}

}  // namespace troupe::rpc
