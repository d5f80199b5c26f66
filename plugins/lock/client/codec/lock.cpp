#include <troupe/client/lock.hpp>

#include <memory>
#include <type_traits>
#include <utility>

#include <kj/debug.h>
#include <schemas/lock.capnp.h>

#include <troupe/client/recipe.hpp>

#include "client/codec/loss_listener.hpp"
#include <troupe/client/codec/recipe_calls.hpp>
#include <troupe/client/codec/recipe_grant.hpp>

namespace troupe::client {
namespace {

std::string text_of(capnp::Text::Reader text) { return {text.begin(), text.size()}; }
std::string text_of(capnp::Data::Reader data) {
  return {reinterpret_cast<const char*>(data.begin()), data.size()};
}
capnp::Data::Reader bytes_of(const std::string& text) {
  return {reinterpret_cast<const kj::byte*>(text.data()), text.size()};
}

lock_problem problem_of(api::LockRefusal::Reader from) {
  return {static_cast<lock_fault>(from.getKind()), text_of(from.getWhy())};
}
/// Of an answer that has a refusal or nothing.
template <class Response>
lock_problem problem_in(Response& response) {
  return response.hasRefused() && response.getRefused().getWhy().size() > 0
             ? problem_of(response.getRefused())
             : lock_problem{};
}
lock_problem failure_of(const kj::Exception& why) {
  const bool lost = client::problem_of(why).what == fault::session_lost;
  return {lost ? lock_fault::session_lost : lock_fault::failed, why.getDescription().cStr()};
}

void put(api::Claimant::Builder into, const lock_terms& terms) {
  into.setOwner(terms.owner.c_str());
  into.setData(bytes_of(terms.data));
}

template <class Params>
void put_holding(Params& params, const std::vector<std::string>& nodes) {
  if (nodes.empty()) return;
  auto list = params.initHolding(static_cast<unsigned>(nodes.size()));
  for (unsigned i = 0; i < list.size(); ++i)
    list.set(i, nodes[i].c_str());
}

std::vector<held_lock> locks_of(api::Granted::Reader from) {
  std::vector<held_lock> all;
  for (const auto one : from.getLocks()) {
    auto& made = all.emplace_back(held_lock{text_of(one.getPath()), {one.getToken()}, {}});
    for (const auto node : one.getNodes())
      made.nodes.push_back(text_of(node));
  }
  return all;
}

}  // namespace

std::string_view to_string(lock_fault what) noexcept {
  static constexpr std::string_view names[] = {
      "failed",     "busy",       "timed out",    "cancelled",    "session lost",
      "not held",   "wrong kind", "foreign node", "deadlock",     "wrong permits",
      "over limit", "bad path",   "bad request",  "foreign waits"};
  const auto index = static_cast<std::size_t>(what);
  return what == lock_fault::none ? "none" : index < std::size(names) ? names[index] : "failed";
}

// ---------------------------------------------------------------------- lease

struct lease::state {
  state(api::Locks::Client at, std::shared_ptr<codec::recipe_grant> by,
        std::shared_ptr<codec::loss_listener> told_by, bool are_permits,
        std::vector<held_lock> what)
      : locks(kj::mv(at)), grant(std::move(by)), losses(std::move(told_by)), permits(are_permits),
        held(std::move(what)) {}
  ~state() noexcept { given_back(); }

  kj::Promise<lock_problem> lost() {
    if (end_.get() == nullptr) {
      end_ = kj::heap<ending>(kj::newPromiseAndFulfiller<lock_problem>());
      end_->watch = grant->gone()
                        .exclusiveJoin(losses->taken_away(held))
                        .then([] { KJ_FAIL_ASSERT("a lease's monitor ends only by an error"); },
                              [this](kj::Exception&& why) {
                                auto made = failure_of(why);
                                if (made.what == lock_fault::failed)
                                  made.what = lock_fault::not_held;
                                // Nothing is left of it, and the next connection must not take it
                                // again. What is left of several locks stays held until their
                                // holder has stopped, or until the next connection.
                                if (held.size() == 1) grant->lose(why);
                                end_->tell->fulfill(std::move(made));
                              })
                        .eagerlyEvaluate([](kj::Exception&& why) {
                          KJ_LOG(ERROR,
                                 "monitoring a lease failed; this is a bug in Troupe, "
                                 "please report it",
                                 why);
                        });
    }
    return end_->told.addBranch();
  }
  /// Whoever asked is told that this object has given it back, unless it was lost before.
  void given_back() {
    if (end_.get() != nullptr)
      end_->tell->fulfill(lock_problem{lock_fault::not_held, "the lease was released"});
  }

  api::Locks::Client locks;
  const std::shared_ptr<codec::recipe_grant> grant;  ///< without it everything is given back
  const std::shared_ptr<codec::loss_listener> losses;
  const bool permits;
  const std::vector<held_lock> held;

private:
  /// For those who asked.
  struct ending {
    explicit ending(kj::PromiseFulfillerPair<lock_problem> made)
        : tell(kj::mv(made.fulfiller)), told(made.promise.fork()) {}
    kj::Own<kj::PromiseFulfiller<lock_problem>> tell;
    kj::ForkedPromise<lock_problem> told;
    kj::Promise<void> watch = nullptr;
  };
  kj::Own<ending> end_;  ///< null: nobody has asked
};

lease::lease() noexcept = default;
lease::lease(kj::Own<state> what) noexcept : state_(kj::mv(what)) {}
lease::~lease() noexcept = default;
lease::lease(lease&&) noexcept = default;
lease& lease::operator=(lease&&) noexcept = default;

const std::vector<held_lock>& lease::locks() const {
  static const std::vector<held_lock> none;
  return state_.get() == nullptr ? none : state_->held;
}

zxid lease::token() const { return locks().empty() ? zxid{} : locks().front().token; }

kj::Promise<lock_problem> lease::lost() {
  if (state_.get() == nullptr)
    return lock_problem{lock_fault::not_held,
                        "this lease is empty, released or moved from; acquire the lock first"};
  return state_->lost();
}

kj::Promise<lock_problem> lease::release() {
  if (state_.get() == nullptr) return lock_problem{};
  auto what = kj::mv(state_);
  what->given_back();
  const auto first = std::make_shared<lock_problem>();
  const auto note = [first](auto&& response) {
    const auto outcome = response.getOutcome();
    if (outcome.isRefused() && first->ok()) *first = problem_of(outcome.getRefused());
  };
  auto each = kj::heapArrayBuilder<kj::Promise<void>>(what->held.size());
  for (const auto& one : what->held) {
    if (what->permits) {
      auto request = what->locks.releasePermitsRequest();
      request.setPath(one.path.c_str());
      request.setToken(one.token.value);
      each.add(request.send().then(kj::cp(note)));
    } else {
      auto request = what->locks.releaseRequest();
      request.setPath(one.path.c_str());
      request.setToken(one.token.value);
      each.add(request.send().then(kj::cp(note)));
    }
  }
  // The grant is not dropped before: that would give back the same, and nobody would be told.
  return kj::joinPromises(each.finish())
      .then([first] { return *first; }, [](kj::Exception&& why) { return failure_of(why); })
      .attach(kj::mv(what));
}

// ---------------------------------------------------------------------- locks

namespace {

codec::recipe_method method_called(const char* name) {
  const auto schema = capnp::Schema::from<api::Locks>();
  return codec::method_of(schema, capnp::typeId<api::Locks>(),
                          schema.getMethodByName(name).getOrdinal());
}

std::string mount_or_alias(session& through, std::string mount) {
  if (!mount.empty()) return mount;
  return recipe_access::calls(through)->alias_for({"locks", "recipe.lock", "/locks"});
}

}  // namespace

struct locks::state {
  state(session& in_the_name_of, std::string where)
      : at(recipe<api::Locks>(in_the_name_of, where)), calls(recipe_access::calls(in_the_name_of)),
        losses(std::make_shared<codec::loss_listener>(calls, where)), mount(std::move(where)) {}

  /// Asks for something to hold, as `at` would, but without a capability in between: where clients
  /// take turns at a lock, all others wait while one of them is told that it has it.
  template <class Params, class Results, class Fill>
  kj::Promise<acquired> take(const codec::recipe_method& method, const lock_terms& terms,
                             Fill fill) {
    constexpr std::uint64_t words_of_most = 64;
    return kj::evalNow([&] {
             const auto one = std::make_shared<codec::recipe_calls::attempt>();
             one->call = calls->new_call(mount, method, words_of_most,
                                         [&](capnp::AnyPointer::Builder into) {
                                           auto params = into.initAs<Params>();
                                           params.initCall().setTimeoutMs(terms.timeout.count());
                                           put(params.initWho(), terms);
                                           put_holding(params, terms.holding);
                                           fill(params);
                                         });
             // A lease that goes at the end of the caller's callback is dropped first. Else who
             // asks again from there would be told that it has the lock, and never give it up.
             return kj::evalLater([this_at = at, by = calls, told_by = losses, one]() mutable {
               return by->ask(one, [at = kj::mv(this_at), by, told_by,
                                    one](codec::recipe_answer&& answer) mutable {
                 return taken<Results>(at, *by, told_by, *one, answer.getOutcome().getResults());
               });
             });
           })
        .catch_([](kj::Exception&& why) {
          return acquired{failure_of(why), {}};
        });
  }
  template <class Results>
  static acquired taken(api::Locks::Client& at, codec::recipe_calls& calls,
                        const std::shared_ptr<codec::loss_listener>& told_by,
                        const codec::recipe_calls::attempt& by, capnp::AnyPointer::Reader results) {
    constexpr bool permits = std::is_same_v<Results, api::Locks::AcquirePermitsResults>;
    const auto outcome = results.getAs<Results>().getOutcome();
    if (outcome.isRefused()) {
      // An earlier attempt may still arrive, and must not acquire.
      constexpr auto lost_connection = ~std::uint64_t{0};
      if (by.again) calls.given_up(by.call, lost_connection);
      return {problem_of(outcome.getRefused()), {}};
    }
    return {{},
            lease{kj::heap<lease::state>(at, calls.grant(by, results), told_by, permits,
                                         locks_of(outcome.getGranted()))}};
  }

  api::Locks::Client at;
  const std::shared_ptr<codec::recipe_calls> calls;
  const std::shared_ptr<codec::loss_listener> losses;
  const std::string mount;
  const codec::recipe_method acquire = method_called("acquire");
  const codec::recipe_method acquire_permits = method_called("acquirePermits");
};

locks::locks(session& in_the_name_of, std::string mount)
    : state_(kj::heap<state>(in_the_name_of, mount_or_alias(in_the_name_of, std::move(mount)))) {}
locks::~locks() noexcept = default;

kj::Promise<acquired> locks::acquire(std::vector<wanted_lock> wanted, lock_terms terms) {
  return state_->take<api::Locks::AcquireParams, api::Locks::AcquireResults>(
      state_->acquire, terms, [&](auto& params) {
        auto list = params.initLocks(static_cast<unsigned>(wanted.size()));
        for (unsigned i = 0; i < wanted.size(); ++i) {
          list[i].setPath(wanted[i].path.c_str());
          list[i].setKind(static_cast<api::LockKind>(wanted[i].kind));
          list[i].setPriority(wanted[i].priority);
          list[i].setPreempt(wanted[i].preempt);
          list[i].setEligibleIf(wanted[i].eligible_if.c_str());
        }
      });
}

kj::Promise<acquired> locks::acquire_permits(std::string path, std::uint32_t count,
                                             std::uint32_t permits, lock_terms terms) {
  return state_->take<api::Locks::AcquirePermitsParams, api::Locks::AcquirePermitsResults>(
      state_->acquire_permits, terms, [&](auto& params) {
        params.setPath(path.c_str());
        params.setCount(count);
        params.setPermits(permits);
      });
}

namespace {

/// What most calls come to.
template <class Promise>
kj::Promise<lock_problem> refusal_of(Promise&& sent) {
  return sent.then([](auto&& response) { return problem_in(response); },
                   [](kj::Exception&& why) { return failure_of(why); });
}
template <class Promise>
kj::Promise<lock_problem> outcome_of(Promise&& sent) {
  return sent.then(
      [](auto&& response) {
        const auto outcome = response.getOutcome();
        return outcome.isRefused() ? problem_of(outcome.getRefused()) : lock_problem{};
      },
      [](kj::Exception&& why) { return failure_of(why); });
}

}  // namespace

kj::Promise<lock_problem> locks::resize(std::string path, std::uint32_t permits) {
  auto request = state_->at.resizeRequest();
  request.setPath(path.c_str());
  request.setPermits(permits);
  return refusal_of(request.send());
}

kj::Promise<lock_problem> locks::release(std::string path, zxid token) {
  auto request = state_->at.releaseRequest();
  request.setPath(path.c_str());
  request.setToken(token.value);
  return outcome_of(request.send());
}

kj::Promise<lock_problem> locks::transfer(std::string path, zxid token, session_id to,
                                          std::string owner) {
  auto request = state_->at.transferRequest();
  request.setPath(path.c_str());
  request.setToken(token.value);
  request.setSession(to.value);
  request.initWho().setOwner(owner.c_str());
  return outcome_of(request.send());
}

kj::Promise<revocation> locks::await_revoke(std::string path, zxid token, milliseconds timeout) {
  auto request = state_->at.awaitRevokeRequest();
  request.initCall().setTimeoutMs(timeout.count());
  request.setPath(path.c_str());
  request.setToken(token.value);
  return request.send().then(
      [](auto&& response) {
        const auto outcome = response.getOutcome();
        if (outcome.isRefused()) return revocation{problem_of(outcome.getRefused()), {}};
        const auto from = outcome.getRequested();
        return revocation{{}, {from.getBy()}, milliseconds{from.getLeftMs()}};
      },
      [](kj::Exception&& why) {
        return revocation{failure_of(why), {}};
      });
}

kj::Promise<lock_problem> locks::revoke(std::string path, zxid token, bool force,
                                        milliseconds grace) {
  auto request = state_->at.revokeRequest();
  request.initCall().setTimeoutMs(grace.count());
  request.setPath(path.c_str());
  request.setToken(token.value);
  request.setForce(force);
  return outcome_of(request.send());
}

kj::Promise<lock_problem> locks::proclaim(std::string path, zxid token, std::string value) {
  auto request = state_->at.proclaimRequest();
  request.setPath(path.c_str());
  request.setToken(token.value);
  request.setValue(bytes_of(value));
  return refusal_of(request.send());
}

kj::Promise<signed_token> locks::sign(std::string path, zxid token) {
  auto request = state_->at.signTokenRequest();
  request.setPath(path.c_str());
  request.setToken(token.value);
  return request.send().then(
      [](auto&& response) {
        return signed_token{problem_in(response), text_of(response.getSignedToken())};
      },
      [](kj::Exception&& why) {
        return signed_token{failure_of(why), {}};
      });
}

kj::Promise<locks::claim_list> locks::claims(std::string path) {
  auto request = state_->at.claimsRequest();
  request.setPath(path.c_str());
  return request.send().then(
      [](auto&& response) {
        claim_list list{problem_in(response), {}};
        for (const auto one : response.getClaims())
          list.claims.push_back({text_of(one.getNode()),
                                 static_cast<lock_kind>(one.getKind()),
                                 one.getHolds(),
                                 {one.getToken()},
                                 {one.getSession()},
                                 text_of(one.getData()),
                                 one.getSinceMs(),
                                 one.getNative(),
                                 one.getGhost()});
        return list;
      },
      [](kj::Exception&& why) {
        return claim_list{failure_of(why), {}};
      });
}

kj::Promise<leadership> locks::observe(std::string path, const leadership& known,
                                       milliseconds timeout) {
  auto request = state_->at.observeRequest();
  request.initCall().setTimeoutMs(timeout.count());
  request.setPath(path.c_str());
  request.setAfter(known.token.value);
  request.setVersion(known.version);
  return request.send().then(
      [](auto&& response) {
        leadership now;
        const auto outcome = response.getOutcome();
        if (outcome.isRefused()) {
          now.why = problem_of(outcome.getRefused());
          return now;
        }
        const auto from = outcome.getTerm();
        now.token = {from.getToken()};
        now.node = text_of(from.getNode());
        now.session = {from.getSession()};
        now.data = text_of(from.getData());
        now.version = from.getVersion();
        now.overrun = from.getOverrun();
        return now;
      },
      [](kj::Exception&& why) {
        leadership none;
        none.why = failure_of(why);
        return none;
      });
}

}  // namespace troupe::client
