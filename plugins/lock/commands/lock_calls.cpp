#include "commands/lock_calls.hpp"

#include <sys/eventfd.h>

#include <utility>

#include <troupe/commands/ending_signals.hpp>
#include <troupe/commands/session.hpp>

namespace troupe::cli {
namespace {

[[noreturn]] void throw_session_lost() {
  throw not_connected("the session is lost, or another client removed it from the lock's queue; "
                      "check the servers with `troupe doctor`, and retry");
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

void lock_calls::require_session(const call_error& error) {
  if (error.is(client::fault::session_lost) || error.is(locks::refusal_kind::session_lost))
    throw_session_lost();
}

lock_calls::outcome lock_calls::acquire(const client::wanted_lock& wanted,
                                        const client::lock_terms& terms) {
  // Otherwise an interrupted waiter would keep its place until the session times out.
  const before_ending leave{[this] { by_.close(); }};
  auto got = by_.call([&](client::session& one) {
    auto at = kj::heap<client::locks>(one, mount_);
    auto sent = at->acquire({wanted}, terms);
    return sent.attach(kj::mv(at));
  });
  if (got.why.what == client::lock_fault::session_lost) throw_session_lost();
  if (!got.why.ok()) return {std::move(got.why), nullptr};
  return {{}, std::make_unique<lock_hold>(by_, std::move(got.got))};
}

call_result<locks::observe_result> lock_calls::observe(const std::string& path,
                                                       const locks::observe_result& known) {
  using term = call_result<locks::observe_result>;
  const locks::observe request{path, known.token, known.version, wait_forever, mount_};
  // The session's thread owns these two.
  kj::PromiseFulfiller<term>* cancel = nullptr;
  bool signalled = false;
  const term cancelled{call_error{client::fault::refused, "cancelled"}};
  // The signal takes effect when this function returns. The interactive shell survives SIGINT.
  const before_ending stop{[&] {
    by_.call([&](client::session&) {
      signalled = true;
      if (cancel != nullptr) cancel->fulfill(kj::cp(cancelled));
    });
  }};
  auto result = by_.call([&](client::session& one) -> kj::Promise<term> {
    if (signalled) return kj::cp(cancelled);
    auto signal = kj::newPromiseAndFulfiller<term>();
    cancel = signal.fulfiller.get();
    return send_request(one, request)
        .exclusiveJoin(kj::mv(signal.promise))
        .attach(kj::mv(signal.fulfiller), kj::defer([&cancel] { cancel = nullptr; }));
  });
  if (!result) require_session(result.error());
  return result;
}

}  // namespace troupe::cli
