#include "client/codec/loss_listener.hpp"

#include <algorithm>

#include <kj/debug.h>
#include <schemas/lock.capnp.h>

namespace troupe::client::codec {
namespace {

constexpr milliseconds for_ever{-1};
constexpr std::uint64_t words_of_question = 8;
/// The server remembers the losses of all leases that are not dropped, and tells them again.
constexpr std::size_t most_remembered = 1000;

}  // namespace

/// Of one lease.
class loss_listener::waiting {
public:
  waiting(kj::PromiseFulfiller<void>& to, loss_listener& by, const std::vector<held_lock>& held)
      : to_(to), by_(by), held_(held) {
    by_.waiting_.insert(this);
    look();  // it may be long ago
  }
  ~waiting() { by_.waiting_.erase(this); }
  waiting(const waiting&) = delete;
  waiting& operator=(const waiting&) = delete;

  void look() {
    if (std::any_of(held_.begin(), held_.end(), [this](const held_lock& one) {
          return by_.lost_.contains({one.path, one.token});
        }))
      to_.reject(KJ_EXCEPTION(
          FAILED, "the lease was revoked, transferred or released, or its znode was deleted"));
  }

private:
  kj::PromiseFulfiller<void>& to_;
  loss_listener& by_;
  const std::vector<held_lock>& held_;
};

/// A loss is newer than its token, so what was taken later makes nobody ask again.
bool loss_listener::may_have_forgotten(const std::vector<held_lock>& held) const {
  return std::any_of(held.begin(), held.end(),
                     [this](const held_lock& one) { return one.token.value < forgotten_; });
}

kj::Promise<void> loss_listener::taken_away(const std::vector<held_lock>& held) {
  if (may_have_forgotten(held)) {  // another call takes the place of the one that waits
    heard_ = forgotten_ = 0;
    listens_ = false;
  }
  if (!std::exchange(listens_, true))
    listening_ = kj::evalNow([this] { return listen(); })
                     .catch_([](kj::Exception&&) {
                       // The session is over, or the call has failed:
                       // leases hear of that by themselves, now or in the next connection.
                     })
                     .then([this] { listens_ = false; })  // another one may lead by the next time
                     .eagerlyEvaluate(nullptr);
  return kj::newAdaptedPromise<void, waiting>(*this, held);
}

kj::Promise<void> loss_listener::listen() {
  const auto schema = capnp::Schema::from<api::Locks>();
  const auto method = method_of(schema, capnp::typeId<api::Locks>(),
                                schema.getMethodByName("awaitLoss").getOrdinal());
  const auto one = std::make_shared<recipe_calls::attempt>();
  one->wait = for_ever;  // said here, it is asked again if the server is too busy
  one->call =
      calls_->new_call(mount_, method, words_of_question, [this](capnp::AnyPointer::Builder into) {
        auto params = into.initAs<api::Locks::AwaitLossParams>();
        params.initCall().setTimeoutMs(for_ever.count());
        params.setAfter(heard_);
      });
  return calls_->ask(one, [this](recipe_answer&& answer) -> kj::Promise<void> {
    const auto results = answer.getOutcome().getResults().getAs<api::Locks::AwaitLossResults>();
    if (results.getLost().size() == 0) return kj::READY_NOW;  // refused, as the next would be
    for (const auto loss : results.getLost()) {
      const auto path = loss.getPath();
      const auto [found, is_new] =
          lost_.emplace(std::string{path.begin(), path.size()}, zxid{loss.getToken()});
      if (is_new) in_order_.push_back(found);
      heard_ = std::max(heard_, loss.getAt());
    }
    for (auto* const who : waiting_)
      who->look();
    if (in_order_.size() > most_remembered) forgotten_ = heard_;
    for (; in_order_.size() > most_remembered; in_order_.pop_front())
      lost_.erase(in_order_.front());
    return listen();
  });
}

}  // namespace troupe::client::codec
