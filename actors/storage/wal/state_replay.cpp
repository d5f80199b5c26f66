#include "actors/storage/wal/state_replay.hpp"

#include <variant>

namespace troupe::storage {
namespace {

struct to_recovered {
  messages::recovered operator()(const snapshot_header& header) const {
    return {
        messages::recovery::snapshot_begin{header.zxid, header.tree_digest, header.history_hash}};
  }
  messages::recovered operator()(blob& bytes) const {
    return {messages::recovery::snapshot_chunk{std::move(bytes)}};
  }
  messages::recovered operator()(recovered_transactions& all) const {
    if (all.committed) return {messages::recovery::committed{std::move(all.txns)}};
    return {messages::recovery::uncommitted{std::move(all.txns)}};
  }
};

}  // namespace

void state_replay::begin(std::shared_ptr<recovery> source) {
  TROUPE_CHECK(!source_ && !ended_, "the recovery of the state begins only once");
  source_ = std::move(source);
  read_ahead();
}

void state_replay::request_next() {
  if (ended_)
    return context_.fail_on_bug("storage received recover_next after the end of the recovery");
  requested_ = true;
  send_if_requested();
}

void state_replay::read_ahead() {
  if (context_.stopping) return;
  context_.jobs.run(
      lane::log, [source = source_] { return source->next(); },
      [this](result<chunk>& read) {
        if (!read) return context_.fail(read.error().message);
        TROUPE_CHECK(!unsent_, "no recovered chunk is skipped");
        unsent_.emplace(std::move(*read));
        send_if_requested();
      });
}

void state_replay::send_if_requested() {
  if (!requested_ || !unsent_) return;
  requested_ = false;
  if (auto next = *std::exchange(unsent_, std::nullopt)) {
    context_.log_client.send(std::visit(to_recovered{}, *next));
    return read_ahead();
  }
  ended_ = true;
  source_.reset();
  context_.log_client.send(messages::recovered{make_end_()});
}

}  // namespace troupe::storage
