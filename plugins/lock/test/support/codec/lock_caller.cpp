#include "lock_caller.hpp"

#include <troupe/sdk/recipe_codec.hpp>

#include "codec/locks_codec.hpp"
#include "schemas/lock.capnp.h"

namespace locks::test {
namespace {

using lock_api = troupe::api::Locks;
using troupe::api::LockKind;

constexpr const char* lock_mount = "/locks";

template <class Params, class Fill>
troupe::testing::sim_call encode_call(method called, troupe::session_id session, Fill fill) {
  return {lock_mount,
          {locks_interface_id(), static_cast<std::uint16_t>(called), ""},
          troupe::sdk::write_params<Params>(fill),
          session};
}

troupe::testing::sim_call encode_acquire(troupe::session_id session, const std::string& owner,
                                         const std::vector<std::string>& paths, LockKind kind,
                                         std::int32_t priority, std::uint64_t request,
                                         std::int64_t timeout_ms, bool takes_back = false) {
  return encode_call<lock_api::AcquireParams>(method::acquire, session, [&](auto params) {
    params.initCall().setRequestId(request);
    params.getCall().setTakesBack(takes_back);
    params.getCall().setTimeoutMs(timeout_ms);
    params.initWho().setOwner(owner);
    auto wanted = params.initLocks(static_cast<unsigned>(paths.size()));
    for (unsigned i = 0; i < wanted.size(); ++i) {
      wanted[i].setPath(paths[i]);
      wanted[i].setKind(kind);
      wanted[i].setPriority(priority);
    }
  });
}

}  // namespace

std::uint64_t lock_caller::acquire(std::uint32_t server, troupe::session_id session,
                                   const std::string& owner, std::vector<std::string> paths,
                                   std::uint64_t request, std::int64_t timeout_ms) {
  return host_.begin(
      server, encode_acquire(session, owner, paths, LockKind::EXCLUSIVE, 0, request, timeout_ms));
}

std::uint64_t lock_caller::take_back(std::uint32_t server, troupe::session_id session,
                                     const std::string& owner,
                                     const std::vector<std::string>& paths, std::uint64_t request) {
  return host_.begin(
      server, encode_acquire(session, owner, paths, LockKind::EXCLUSIVE, 0, request, 1, true));
}

std::uint64_t lock_caller::read_or_write(std::uint32_t server, troupe::session_id session,
                                         const std::string& owner, const std::string& path,
                                         bool reads, std::uint64_t request) {
  const auto kind = reads ? LockKind::READ : LockKind::WRITE;
  return host_.begin(server, encode_acquire(session, owner, {path}, kind, 0, request, -1));
}

std::uint64_t lock_caller::stand(std::uint32_t server, troupe::session_id session,
                                 const std::string& owner, const std::string& path,
                                 std::int32_t priority, std::uint64_t request) {
  return host_.begin(
      server, encode_acquire(session, owner, {path}, LockKind::LEADER, priority, request, -1));
}

std::uint64_t lock_caller::release(std::uint32_t server, troupe::session_id session,
                                   const std::string& path, std::uint64_t token) {
  const auto fill = [&](auto params) {
    params.setPath(path);
    params.setToken(token);
  };
  return host_.begin(server, encode_call<lock_api::ReleaseParams>(method::release, session, fill));
}

std::uint64_t lock_caller::revoke(std::uint32_t server, troupe::session_id session,
                                  const std::string& path, std::uint64_t token,
                                  std::int64_t timeout_ms) {
  const auto fill = [&](auto params) {
    params.initCall().setTimeoutMs(timeout_ms);
    params.setPath(path);
    params.setToken(token);
    params.setForce(true);
  };
  return host_.begin(server, encode_call<lock_api::RevokeParams>(method::revoke, session, fill));
}

std::uint64_t lock_caller::observe(std::uint32_t server, troupe::session_id session,
                                   const std::string& path, std::uint64_t after,
                                   std::int32_t version) {
  const auto fill = [&](auto params) {
    params.initCall().setTimeoutMs(-1);
    params.setPath(path);
    params.setAfter(after);
    params.setVersion(version);
  };
  return host_.begin(server, encode_call<lock_api::ObserveParams>(method::observe, session, fill));
}

void lock_caller::drop(std::uint32_t server, std::uint64_t lease) {
  host_.release(server, lock_mount, lease);
}

bool lock_caller::succeeded(std::uint64_t call) const {
  const auto* const answer = host_.find(call);
  return answer != nullptr && answer->error == troupe::error_code::ok;
}

lock_caller::acquire_result lock_caller::acquired(std::uint64_t call) const {
  if (!succeeded(call)) return {};
  const auto& answer = *host_.find(call);
  return troupe::sdk::read_results<lock_api::AcquireResults>(answer.results, [&](auto root) {
    acquire_result result;
    const auto outcome = root.getOutcome();
    if (outcome.isRefused()) {
      result.refusal = outcome.getRefused().getWhy().cStr();
      return result;
    }
    result.granted = true;
    result.lease = answer.capabilities.at(0);
    for (const auto lock : outcome.getGranted().getLocks())
      result.locks.push_back({lock.getPath().cStr(), lock.getToken(), lock.getNodes()[0].cStr()});
    return result;
  });
}

std::optional<lock_caller::term> lock_caller::observed(std::uint64_t call) const {
  if (!succeeded(call)) return std::nullopt;
  return troupe::sdk::read_results<lock_api::ObserveResults>(
      host_.find(call)->results, [](auto root) -> std::optional<term> {
        if (root.getOutcome().isRefused()) return std::nullopt;
        const auto found = root.getOutcome().getTerm();
        const auto data = found.getData().asChars();
        return term{found.getToken(), {data.begin(), data.end()}, found.getOverrun()};
      });
}

}  // namespace locks::test
