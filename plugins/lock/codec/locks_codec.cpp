#include "codec/locks_codec.hpp"

#include <limits>
#include <set>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/recipe_codec.hpp>

#include "schemas/lock.capnp.h"

namespace locks {

namespace api = troupe::api;
using troupe::sdk::bad_call;
using troupe::sdk::recipe_call;

namespace {

std::string text(capnp::Text::Reader from) { return {from.cStr(), from.size()}; }
std::string text(capnp::Data::Reader from) {
  const auto chars = from.asChars();
  return {chars.begin(), chars.size()};
}

claim_kind kind_of(api::LockKind kind) {
  switch (kind) {
  case api::LockKind::EXCLUSIVE:
    return claim_kind::mutex;
  case api::LockKind::WRITE:
    return claim_kind::write;
  case api::LockKind::READ:
    return claim_kind::read;
  case api::LockKind::LEADER:
    return claim_kind::leader;
  }
  throw bad_call("this server does not know the kind of lock; use another, or upgrade the server");
}

api::LockKind kind_of(claim_kind kind) {
  switch (kind) {
  case claim_kind::mutex:
    return api::LockKind::EXCLUSIVE;
  case claim_kind::write:
    return api::LockKind::WRITE;
  case claim_kind::read:
    return api::LockKind::READ;
  case claim_kind::leader:
    return api::LockKind::LEADER;
  }
  return api::LockKind::EXCLUSIVE;
}

api::RefusalKind kind_of(refusal_kind kind) {
  switch (kind) {
  case refusal_kind::busy:
    return api::RefusalKind::BUSY;
  case refusal_kind::timed_out:
    return api::RefusalKind::TIMED_OUT;
  case refusal_kind::cancelled:
    return api::RefusalKind::CANCELLED;
  case refusal_kind::session_lost:
    return api::RefusalKind::SESSION_LOST;
  case refusal_kind::not_held:
    return api::RefusalKind::NOT_HELD;
  case refusal_kind::wrong_kind:
    return api::RefusalKind::WRONG_KIND;
  case refusal_kind::foreign_node:
    return api::RefusalKind::FOREIGN_NODE;
  case refusal_kind::deadlock:
    return api::RefusalKind::DEADLOCK;
  case refusal_kind::wrong_permits:
    return api::RefusalKind::WRONG_PERMITS;
  case refusal_kind::over_limit:
    return api::RefusalKind::OVER_LIMIT;
  case refusal_kind::bad_path:
    return api::RefusalKind::BAD_PATH;
  case refusal_kind::bad_request:
    return api::RefusalKind::BAD_REQUEST;
  case refusal_kind::foreign_waits:
    return api::RefusalKind::FOREIGN_WAITS;
  case refusal_kind::no_auth:
  case refusal_kind::not_leader:
  case refusal_kind::failed:
    return api::RefusalKind::FAILED;
  }
  return api::RefusalKind::FAILED;
}

std::int32_t number_of(std::uint32_t permits) {
  if (permits > static_cast<std::uint32_t>(std::numeric_limits<std::int32_t>::max()))
    throw bad_call("the number of permits exceeds the server option max_permits; ask for fewer");
  return static_cast<std::int32_t>(permits);
}

/// A JSON call without an owner is a party of its own. All its attempts have the same request id.
party party_of(const recipe_call& call, api::CallOptions::Reader options,
               api::Claimant::Reader who) {
  if (options.getDetached() && who.getOwner().size() == 0)
    return {call.session, troupe::formatted("call {}", options.getRequestId())};
  return {call.session, text(who.getOwner())};
}

/// Keeps a bounded part, because the leader stores it while the call waits. A znode that is left
/// out can only hide a deadlock.
std::vector<std::string> holding_of(capnp::List<capnp::Text>::Reader nodes) {
  constexpr std::size_t max_bytes = 128 << 10;
  std::vector<std::string> kept;
  std::size_t bytes = 0;
  for (const auto node : nodes) {
    bytes += sizeof(std::string) + node.size();
    if (bytes > max_bytes) break;
    kept.push_back(text(node));
  }
  return kept;
}

release_ask release_of(const recipe_call& call, capnp::Text::Reader path, std::uint64_t token) {
  return {text(path), call.session, {token}};
}

void set(api::LockRefusal::Builder into, const refusal& why) {
  into.setKind(kind_of(why.kind));
  into.setWhy(why.why.empty() ? std::string{to_string(why.kind)} : why.why);
}

void set(api::HeldLock::Builder into, const std::string& path, troupe::zxid token,
         const std::vector<std::string>& nodes) {
  into.setPath(path);
  into.setToken(token.value);
  auto names = into.initNodes(static_cast<unsigned>(nodes.size()));
  for (unsigned i = 0; i < names.size(); ++i)
    names.set(i, nodes[i]);
}

template <class Results, class F>
encoded_answer encoded(F&& fill) {
  auto results = troupe::sdk::write_results<Results>(fill);
  return {std::move(results.bytes), std::move(results.capabilities)};
}

template <class Results>
encoded_answer granted(const std::vector<taken>& locks, std::uint64_t lease) {
  return encoded<Results>([&](auto root, auto& numbers) {
    auto into = root.initOutcome().initGranted();
    into.setLease(numbers.template make<api::Lease>(lease));
    auto list = into.initLocks(static_cast<unsigned>(locks.size()));
    for (unsigned i = 0; i < list.size(); ++i)
      set(list[i], locks[i].path, locks[i].token, {below(locks[i].path, locks[i].name)});
  });
}

template <class Results>
troupe::blob refused_outcome(const refusal& why) {
  return encoded<Results>([&](auto root, auto&) { set(root.initOutcome().initRefused(), why); })
      .bytes;
}
template <class Results>
troupe::blob refused_plainly(const refusal& why) {
  return encoded<Results>([&](auto root, auto&) { set(root.initRefused(), why); }).bytes;
}
template <class Results>
troupe::blob released(bool now) {
  return encoded<Results>([&](auto root, auto&) { root.initOutcome().setDone(now); }).bytes;
}

void set(api::Claim::Builder into, const listed_claim& claim) {
  into.setNode(claim.node);
  into.setKind(kind_of(claim.kind));
  into.setHolds(claim.holds);
  into.setToken(claim.token.value);
  into.setSession(claim.session.value);
  const auto data = claim.data.view();
  into.setData({reinterpret_cast<const kj::byte*>(data.data()), data.size()});
  into.setSinceMs(claim.since_ms);
  into.setNative(claim.native);
  into.setGhost(claim.ghost);
  into.setParty(claim.owner);
}

void set(api::LockStatus::Builder into, const std::string& path, const used_lock& lock,
         const std::set<std::string>& deadlocked) {
  into.setPath(path);
  into.setSemaphore(lock.is_semaphore);
  into.setPermits(static_cast<std::uint32_t>(lock.permits));
  into.setProblem(lock.problem);
  auto claims = into.initClaims(static_cast<unsigned>(lock.claims.size()));
  for (unsigned i = 0; i < claims.size(); ++i) {
    set(claims[i], lock.claims[i]);
    claims[i].setDeadlocked(deadlocked.contains(lock.claims[i].node));
  }
}

}  // namespace

std::uint64_t locks_interface_id() { return capnp::typeId<api::Locks>(); }

timed<acquire_ask> read_acquire(const recipe_call& call) {
  return troupe::sdk::read_params<api::Locks::AcquireParams>(call.params, [&](auto params) {
    timed<acquire_ask> read;
    for (const auto one : params.getLocks())
      read.ask.locks.push_back({text(one.getPath()),
                                kind_of(one.getKind()),
                                {one.getPriority(), one.getPreempt(), text(one.getEligibleIf())}});
    read.ask.who = party_of(call, params.getCall(), params.getWho());
    read.ask.data = text(params.getWho().getData());
    read.ask.holding = holding_of(params.getHolding());
    read.ask.request = params.getCall().getRequestId();
    read.timeout_ms = params.getCall().getTimeoutMs();
    read.takes_back = params.getCall().getTakesBack();
    read.ask.rights = call.who;
    read.ask.wait = read.timeout_ms != 0;
    read.ask.detached = params.getCall().getDetached();
    read.ask.takes_back = read.takes_back && !read.ask.detached;
    return read;
  });
}

timed<permits_ask> read_acquire_permits(const recipe_call& call) {
  return troupe::sdk::read_params<api::Locks::AcquirePermitsParams>(call.params, [&](auto params) {
    timed<permits_ask> read;
    read.ask.path = text(params.getPath());
    read.ask.count = number_of(params.getCount());
    read.ask.permits = number_of(params.getPermits());
    read.ask.rights = call.who;
    read.ask.who = party_of(call, params.getCall(), params.getWho());
    read.ask.data = text(params.getWho().getData());
    read.ask.holding = holding_of(params.getHolding());
    read.ask.request = params.getCall().getRequestId();
    read.timeout_ms = params.getCall().getTimeoutMs();
    read.takes_back = params.getCall().getTakesBack();
    read.ask.wait = read.timeout_ms != 0;
    read.ask.detached = params.getCall().getDetached();
    read.ask.takes_back = read.takes_back && !read.ask.detached;
    return read;
  });
}

release_ask read_release(const recipe_call& call) {
  return troupe::sdk::read_params<api::Locks::ReleaseParams>(call.params, [&](auto params) {
    return release_of(call, params.getPath(), params.getToken());
  });
}

release_ask read_release_permits(const recipe_call& call) {
  return troupe::sdk::read_params<api::Locks::ReleasePermitsParams>(call.params, [&](auto params) {
    return release_of(call, params.getPath(), params.getToken());
  });
}

transfer_ask read_transfer(const recipe_call& call) {
  return troupe::sdk::read_params<api::Locks::TransferParams>(call.params, [&](auto params) {
    if (params.getCall().getDetached() && !params.getWho().hasOwner())
      throw bad_call("transfer needs the field owner; pass the owner of the receiver's acquire");
    return transfer_ask{release_of(call, params.getPath(), params.getToken()),
                        {{params.getSession()}, text(params.getWho().getOwner())},
                        params.getCall().getRequestId(),
                        text(params.getWho().getData())};
  });
}

resize_call read_resize(const recipe_call& call) {
  return troupe::sdk::read_params<api::Locks::ResizeParams>(call.params, [&](auto params) {
    return resize_call{text(params.getPath()), number_of(params.getPermits())};
  });
}

revoke_call read_revoke(const recipe_call& call) {
  return troupe::sdk::read_params<api::Locks::RevokeParams>(call.params, [&](auto params) {
    return revoke_call{text(params.getPath()),
                       {params.getToken()},
                       params.getForce(),
                       params.getCall().getTimeoutMs(),
                       call.who};
  });
}

timed<release_ask> read_await_revoke(const recipe_call& call) {
  return troupe::sdk::read_params<api::Locks::AwaitRevokeParams>(call.params, [&](auto params) {
    return timed<release_ask>{release_of(call, params.getPath(), params.getToken()),
                              params.getCall().getTimeoutMs()};
  });
}

proclaim_call read_proclaim(const recipe_call& call) {
  return troupe::sdk::read_params<api::Locks::ProclaimParams>(call.params, [&](auto params) {
    return proclaim_call{release_of(call, params.getPath(), params.getToken()),
                         text(params.getValue())};
  });
}

timed<std::uint64_t> read_await_loss(const recipe_call& call) {
  return troupe::sdk::read_params<api::Locks::AwaitLossParams>(call.params, [&](auto params) {
    return timed<std::uint64_t>{params.getAfter(), params.getCall().getTimeoutMs()};
  });
}

timed<observe_ask> read_observe(const recipe_call& call) {
  return troupe::sdk::read_params<api::Locks::ObserveParams>(call.params, [&](auto params) {
    timed<observe_ask> read;
    read.timeout_ms = params.getCall().getTimeoutMs();
    read.ask = {
        text(params.getPath()), {params.getAfter()}, params.getVersion(), read.timeout_ms != 0};
    return read;
  });
}

std::string read_claims(const recipe_call& call) {
  return troupe::sdk::read_params<api::Locks::ClaimsParams>(
      call.params, [&](auto params) { return text(params.getPath()); });
}

list_request read_list(const recipe_call& call) {
  return troupe::sdk::read_params<api::Locks::ListParams>(call.params, [&](auto params) {
    return list_request{text(params.getPath()), text(params.getAfter())};
  });
}

release_ask read_sign_token(const recipe_call& call) {
  return troupe::sdk::read_params<api::Locks::SignTokenParams>(call.params, [&](auto params) {
    return release_of(call, params.getPath(), params.getToken());
  });
}

encoded_answer write_granted(method of, const std::vector<taken>& locks, std::uint64_t lease) {
  return of == method::transfer ? granted<api::Locks::TransferResults>(locks, lease)
                                : granted<api::Locks::AcquireResults>(locks, lease);
}

encoded_answer write_granted(const std::string& path, const permits_taken& permits,
                             std::uint64_t lease) {
  return encoded<api::Locks::AcquirePermitsResults>([&](auto root, auto& numbers) {
    auto into = root.initOutcome().initGranted();
    into.setLease(numbers.template make<api::Lease>(lease));
    set(into.initLocks(1)[0], path, permits.token, permits.leases);
  });
}

troupe::blob write_refused(method of, const refusal& why) {
  using api::Locks;
  switch (of) {
  case method::acquire:
    return refused_outcome<Locks::AcquireResults>(why);
  case method::release:
    return refused_outcome<Locks::ReleaseResults>(why);
  case method::acquire_permits:
    return refused_outcome<Locks::AcquirePermitsResults>(why);
  case method::release_permits:
    return refused_outcome<Locks::ReleasePermitsResults>(why);
  case method::transfer:
    return refused_outcome<Locks::TransferResults>(why);
  case method::revoke:
    return refused_outcome<Locks::RevokeResults>(why);
  case method::resize:
    return refused_plainly<Locks::ResizeResults>(why);
  case method::proclaim:
    return refused_plainly<Locks::ProclaimResults>(why);
  case method::claims:
    return refused_plainly<Locks::ClaimsResults>(why);
  case method::observe:
    return refused_outcome<Locks::ObserveResults>(why);
  case method::await_revoke:
    return refused_outcome<Locks::AwaitRevokeResults>(why);
  case method::await_loss:
    return refused_plainly<Locks::AwaitLossResults>(why);
  case method::sign_token:
    return refused_plainly<Locks::SignTokenResults>(why);
  case method::list:
    return refused_plainly<Locks::ListResults>(why);
  }
  return {};
}

troupe::blob write_released(method of, bool now) {
  if (of == method::release) return released<api::Locks::ReleaseResults>(now);
  if (of == method::revoke) return released<api::Locks::RevokeResults>(now);
  return released<api::Locks::ReleasePermitsResults>(now);
}

troupe::blob write_done(method of) {
  const auto nothing = [](auto, auto&) { /* a null refusal */ };
  if (of == method::resize) return encoded<api::Locks::ResizeResults>(nothing).bytes;
  return encoded<api::Locks::ProclaimResults>(nothing).bytes;
}

troupe::blob write_revoke_request(troupe::session_id by, std::int64_t left_ms) {
  return encoded<api::Locks::AwaitRevokeResults>([&](auto root, auto&) {
           auto into = root.initOutcome().initRequested();
           into.setBy(by.value);
           into.setLeftMs(left_ms);
         })
      .bytes;
}

troupe::blob write_losses(const std::vector<losses::loss>& lost) {
  return encoded<api::Locks::AwaitLossResults>([&](auto root, auto&) {
           auto list = root.initLost(static_cast<unsigned>(lost.size()));
           for (unsigned i = 0; i < list.size(); ++i) {
             auto into = list[i];
             into.setPath(lost[i].path);
             into.setToken(lost[i].token.value);
             into.setAt(lost[i].at);
           }
         })
      .bytes;
}

troupe::blob write_term(const std::string& path, const election::news& news) {
  return encoded<api::Locks::ObserveResults>([&](auto root, auto&) {
           const auto& what = news.what;
           auto into = root.initOutcome().initTerm();
           into.setToken(what.token.value);
           into.setNode(below(path, what.node));
           into.setSession(what.session.value);
           into.setData({reinterpret_cast<const kj::byte*>(what.data.data()), what.data.size()});
           into.setVersion(what.version);
           into.setOverrun(news.overrun);
         })
      .bytes;
}

troupe::blob write_claims(const std::vector<listed_claim>& claims) {
  return encoded<api::Locks::ClaimsResults>([&](auto root, auto&) {
           auto list = root.initClaims(static_cast<unsigned>(claims.size()));
           for (unsigned i = 0; i < list.size(); ++i)
             set(list[i], claims[i]);
         })
      .bytes;
}

troupe::blob write_locks(const lock_page& page, const std::string& path) {
  const auto& seen = page.listed;
  std::set<std::string> deadlocked;
  for (const auto& cycle : page.cycles)
    for (const auto& wait : cycle)
      deadlocked.insert(below(wait.path, wait.waiter));
  std::vector<const decltype(seen.locks)::value_type*> locks;
  for (const auto& entry : seen.locks)
    if (troupe::is_at_or_below(entry.first, path)) locks.push_back(&entry);
  return encoded<api::Locks::ListResults>([&](auto root, auto&) {
           root.setTruncated(!seen.complete);
           root.setNext(page.next);
           auto list = root.initLocks(static_cast<unsigned>(locks.size()));
           for (unsigned i = 0; i < list.size(); ++i)
             set(list[i], locks[i]->first, locks[i]->second, deadlocked);
         })
      .bytes;
}

troupe::blob write_signed_token(const std::string& token) {
  return encoded<api::Locks::SignTokenResults>(
             [&](auto root, auto&) { root.setSignedToken(token); })
      .bytes;
}

}  // namespace locks
