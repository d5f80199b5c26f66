// Streams of changes, seen from sessions.
#include <utility>
#include <variant>

#include "actors/gateway/rpc/desk.hpp"

namespace troupe::rpc {

/// A read at the end of which every earlier write of the session is applied here.
class desk::before_stream final : public pending_batch {
public:
  before_stream(desk& board, std::uint64_t session, stream_wish&& wish,
                std::unique_ptr<stream_sink> sink)
      : board_(board), session_(session), wish_(std::move(wish)), sink_(std::move(sink)) {}

  void done(std::unique_ptr<pending_batch>) override {
    auto* const why = std::get_if<problem>(&result.outcomes.front().what);
    const bool absent =
        why && why->what == problem::kind::of_tree && why->error == error_code::no_node;
    if (why && !absent) return sink_->refused(std::move(*why));
    board_.begin_stream(session_, std::move(wish_), std::move(sink_));
  }

private:
  desk& board_;
  const std::uint64_t session_;
  stream_wish wish_;
  std::unique_ptr<stream_sink> sink_;
};

void desk::follow(std::uint64_t session, stream_wish wish, std::unique_ptr<stream_sink> sink) {
  std::vector<operation> look(1);
  look.front().what = read_op{exists_op{.path = wish.path, .needs_read_grant = true}};
  // What the client was told elsewhere may still be on its way to this server.
  if (wish.from == stream_wish::start::after)
    look.front().how_new = {freshness::kind::at_least, wish.after, {}};
  else if (wish.linearizable)
    look.front().how_new = {freshness::kind::max_lag, {}, {}};
  submit(session, std::move(look),
         std::make_unique<before_stream>(*this, session, std::move(wish), std::move(sink)));
}

void desk::begin_stream(std::uint64_t session, stream_wish&& wish,
                        std::unique_ptr<stream_sink> sink) {
  const auto* const by = find(session);
  if (!by || by->ended) return sink->refused(ended_as(by ? *by->ended : session_end::expired));
  streams_.open(core_.next_number(), session, by->link, by->who, std::move(wish), std::move(sink));
  work();
}

void desk::stream_taken(std::uint64_t stream, std::size_t bytes) {
  streams_.taken(stream, bytes);
  streams_changed();
}

void desk::close_stream(std::uint64_t stream) {
  streams_.close(stream);
  streams_changed();
}

void desk::begin_stream_slice() {
  streams_.begin_slice();
  streams_changed();
}

void desk::tick(bool modest) {
  streams_.be_modest(modest);
  streams_.tick(core_.delivered());
  expire_listings(modest);
  for (const auto& [number, one] : members_)
    one->slots.release();
  streams_changed();
}

void desk::on(role::tree::changes& message) {
  streams_.on(message);
  streams_changed();
}

void desk::streams_changed() {
  if (streams_.has_turn()) work();
}

}  // namespace troupe::rpc
