#include "actors/gateway/rpc/codec/stream_server.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/znode_path.hpp>

#include "actors/gateway/rpc/codec/values.hpp"

namespace troupe::rpc::codec {
namespace {

using role::tree::tree_change;

/// Lives as long as the client wants to be told.
class stream_server final : public api::Stream::Server {
public:
  stream_server(std::shared_ptr<link_context> link, std::uint64_t number)
      : link_(std::move(link)), number_(number) {}
  ~stream_server() noexcept {
    --link_->streams;
    if (link_->board) link_->board->close_stream(number_);
  }

private:
  const std::shared_ptr<link_context> link_;
  const std::uint64_t number_;
};

/// How a wish for a stream ended.
struct stream_opening {
  std::uint64_t number = 0;
  zxid at;
  std::optional<problem> refused;
};

api::ChangeKind to_wire(tree_change::kind what) {
  switch (what) {
  case tree_change::kind::created:
    return api::ChangeKind::CREATED;
  case tree_change::kind::deleted:
    return api::ChangeKind::DELETED;
  case tree_change::kind::data_changed:
    return api::ChangeKind::DATA_CHANGED;
  case tree_change::kind::acl_changed:
    return api::ChangeKind::ACL_CHANGED;
  case tree_change::kind::present:
    return api::ChangeKind::PRESENT;
  case tree_change::kind::skipped:
    return api::ChangeKind::SKIPPED;
  }
  return api::ChangeKind::UNKNOWN;
}

void put(api::Change::Builder into, const tree_change& from) {
  into.setKind(to_wire(from.what));
  put_text([&](unsigned n) { return into.initPath(n); }, from.path);
  into.setZxid(from.zxid.value);
  into.setTimeMs(from.time.ms);
  if (!from.data.is_null()) into.setData(bytes_of(from.data.view()));
  if (from.what != tree_change::kind::deleted && from.what != tree_change::kind::skipped)
    codec::put(into.initStat(), from.stat);
  into.setLast(from.last);
}

/// Tells the client what was committed.
class receiver_proxy final : public stream_sink {
public:
  receiver_proxy(std::shared_ptr<link_context> link, api::StreamReceiver::Client client,
                 kj::Own<kj::PromiseFulfiller<stream_opening>> opening)
      : link_(std::move(link)), client_(kj::mv(client)), opening_(kj::mv(opening)) {}
  ~receiver_proxy() noexcept override {}  // NOLINT: KJ's objects may throw, and must not here

  void opened(std::uint64_t number, zxid at) override {
    number_ = number;
    opening_->fulfill({number, at, {}});
  }
  void refused(problem&& why) override { opening_->fulfill({0, {}, std::move(why)}); }

  void happened(const std::vector<tree_change>& changes, zxid through, std::size_t bytes) override {
    // Large data gets segments of its own, which the links share.
    const auto first = std::min(bytes, sdk::large_payload_bytes);
    auto request = client_.happenedRequest(capnp::MessageSize{first / sizeof(capnp::word), 0});
    auto told = request.initTold();
    told.setThrough(through.value);
    auto list = told.initChanges(static_cast<unsigned>(changes.size()));
    for (unsigned i = 0; i < changes.size(); ++i)
      put(list[i], changes[i]);
    request.send()
        .ignoreResult()
        .then(
            [link = link_, number = number_, bytes] {
              if (link->board) link->board->stream_taken(number, bytes);
            },
            [link = link_, number = number_](kj::Exception&&) {
              // Whoever fails to take changes would have a hole in them.
              if (link->board) link->board->close_stream(number);
            })
        .detach([](kj::Exception&&) { /* these two throw nothing */ });
  }

  void ended(const stream_end& why) override {
    auto request = client_.endedRequest();
    auto end = request.initEnd();
    if (why.session) {
      end.setSession(codec::to_wire(*why.session));
    } else if (why.failed) {
      codec::put(end.initFailed(), *why.failed, {});
    } else {
      auto overrun = end.initOverrun();
      overrun.setThrough(why.through.value);
      overrun.setOldest(why.oldest.value);
    }
    request.send().ignoreResult().detach([](kj::Exception&&) { /* the client's affair */ });
  }

private:
  const std::shared_ptr<link_context> link_;
  api::StreamReceiver::Client client_;
  kj::Own<kj::PromiseFulfiller<stream_opening>> opening_;
  std::uint64_t number_ = 0;
};

problem bad_stream(std::string text) {
  problem why;
  why.what = problem::kind::bad_arguments;
  why.text = std::move(text);
  return why;
}

/// Why the client gets no stream, as far as it shows at once.
std::optional<problem> refusal(const link_context& link, api::Session::StreamParams::Reader asked) {
  if (link.streams >= link.limits->streams) {
    problem why;
    why.what = problem::kind::too_many;
    why.size = link.streams + 1;
    why.limit = link.limits->streams;
    why.text = "the connection has reached max_streams_per_connection; close a stream, or open "
               "another connection";
    return why;
  }
  if (!asked.hasReceiver()) return bad_stream("a stream needs a receiver");
  if (!is_valid_path(view_of(asked.getWish().getPath())))
    return bad_stream(
        "the path of the stream is invalid; write an absolute path such as /app/config");
  if (asked.getWish().getBegin().which() > api::StreamWish::Begin::AFTER)
    return bad_stream(
        "this server does not know the requested start of the stream; upgrade the server");
  return std::nullopt;
}

stream_wish wish_of(api::StreamWish::Reader from) {
  stream_wish wish;
  wish.path = text_of(from.getPath());
  wish.data = !from.getWithoutData();
  wish.reports_closed = from.getReportsClosed();
  const auto begin = from.getBegin();
  switch (begin.which()) {
  case api::StreamWish::Begin::NOW:
    wish.from = stream_wish::start::now;
    break;
  case api::StreamWish::Begin::CONTENTS:
    wish.from = stream_wish::start::contents;
    break;
  case api::StreamWish::Begin::AFTER:
    wish.from = stream_wish::start::after;
    wish.after = {begin.getAfter()};
    break;
  }
  return wish;
}

}  // namespace

kj::Promise<void> open_stream(std::shared_ptr<link_context> link, std::uint64_t session,
                              stream_context context) {
  auto& board = link->live();
  const auto params = context.getParams();
  if (const auto why = refusal(*link, params)) {
    put(context.getResults().initOpening().initRefused(), *why,
        text_of(params.getWish().getPath()));
    return kj::READY_NOW;
  }
  ++link->streams;
  auto promise = kj::newPromiseAndFulfiller<stream_opening>();
  auto sink =
      std::make_unique<receiver_proxy>(link, params.getReceiver(), kj::mv(promise.fulfiller));
  board.follow(session, wish_of(params.getWish()), std::move(sink));
  auto counted = kj::defer([link] { --link->streams; });
  return promise.promise.then(
      [link, context, counted = kj::mv(counted)](stream_opening&& result) mutable {
        auto opening = context.getResults().initOpening();
        if (result.refused)
          return put(opening.initRefused(), *result.refused,
                     text_of(context.getParams().getWish().getPath()));
        auto opened = opening.initOpened();
        ++link->streams;
        opened.setStream(kj::heap<stream_server>(link, result.number));
        opened.setZxid(result.at.value);
      });
}

}  // namespace troupe::rpc::codec
