#include "commands/lock_calls.hpp"

#include <sys/eventfd.h>

#include <type_traits>
#include <utility>

#include <troupe/commands/ending_signals.hpp>
#include <troupe/commands/session.hpp>

namespace troupe::cli {
namespace {

const client::lock_problem& problem_in(const client::lock_problem& problem) { return problem; }
template <class Response>
const client::lock_problem& problem_in(const Response& response) {
  return response.why;
}

}  // namespace

lock_hold::lock_hold(const client::blocking_session& by, client::lease what)
    : by_(by), lost_(or_throw(::eventfd(0, EFD_CLOEXEC), "eventfd")), lease_(std::move(what)),
      token_(lease_.token()) {
  by_.call([this](client::session&) {
    watch_ = lease_.lost()
                 .then([this](client::lock_problem&& why) {
                   why_ = std::move(why.text);
                   ::eventfd_write(lost_.get(), 1);
                 })
                 .eagerlyEvaluate(nullptr);
  });
}

lock_hold::~lock_hold() noexcept {
  by_.call([this](client::session&) {
    watch_ = nullptr;
    return lease_.release().ignoreResult();
  });
}

std::string lock_hold::why_lost() const {
  return by_.call([this](client::session&) { return why_; });
}

template <class Request>
auto lock_calls::call(Request request) {
  auto response = by_.call([&](client::session& one) {
    auto at = kj::heap<client::locks>(one, mount_);
    auto sent = request(*at);
    return sent.attach(kj::mv(at));
  });
  if (problem_in(response).what == client::lock_fault::session_lost)
    throw not_connected("the session is lost, or another client removed it from the lock's queue; "
                        "check the servers with `troupe doctor`, and retry");
  return response;
}

lock_calls::outcome lock_calls::acquire(const client::wanted_lock& wanted,
                                        const client::lock_terms& terms) {
  // Otherwise an interrupted waiter would keep its place until the session times out.
  const before_ending leave{[this] { by_.close(); }};
  auto got = call([&](client::locks& at) { return at.acquire({wanted}, terms); });
  if (!got.why.ok()) return {std::move(got.why), nullptr};
  return {{}, std::make_unique<lock_hold>(by_, std::move(got.got))};
}

client::locks::claim_list lock_calls::claims(const std::string& path) {
  return call([&](client::locks& at) { return at.claims(path); });
}

client::signed_token lock_calls::sign(const std::string& path, zxid token) {
  return call([&](client::locks& at) { return at.sign(path, token); });
}

client::lock_problem lock_calls::revoke(const std::string& path, zxid token, bool force,
                                        milliseconds grace) {
  return call([&](client::locks& at) { return at.revoke(path, token, force, grace); });
}

client::leadership lock_calls::observe(const std::string& path, const client::leadership& known) {
  // The session's thread owns these two.
  kj::PromiseFulfiller<client::leadership>* cancel = nullptr;
  bool signalled = false;
  client::leadership cancelled;
  cancelled.why.what = client::lock_fault::cancelled;
  // The signal takes effect when this function returns. The interactive shell survives SIGINT.
  const before_ending stop{[&] {
    by_.call([&](client::session&) {
      signalled = true;
      if (cancel != nullptr) cancel->fulfill(kj::cp(cancelled));
    });
  }};
  return call([&](client::locks& at) -> kj::Promise<client::leadership> {
    if (signalled) return kj::cp(cancelled);
    auto signal = kj::newPromiseAndFulfiller<client::leadership>();
    cancel = signal.fulfiller.get();
    return at.observe(path, known)
        .exclusiveJoin(kj::mv(signal.promise))
        .attach(kj::mv(signal.fulfiller), kj::defer([&cancel] { cancel = nullptr; }));
  });
}

}  // namespace troupe::cli
