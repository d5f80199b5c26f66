/// Calls of the interface Locks (schemas/lock.capnp) as plain structs, and answers as bytes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/sdk/recipe.hpp>

#include "core/listing.hpp"
#include "core/losses.hpp"
#include "core/observers.hpp"
#include "core/semaphore.hpp"
#include "core/survey.hpp"

namespace locks {

/// The ordinals of the methods.
enum class method : std::uint16_t {
  acquire,
  release,
  acquire_permits,
  release_permits,
  resize,
  transfer,
  revoke,
  proclaim,
  claims,
  observe,
  await_revoke,
  await_loss,
  sign_token,
  list,
};
/// Cap'n Proto's id of the interface.
std::uint64_t locks_interface_id();

/// Each throws `bad_call` for bytes and numbers that make no sense.
template <class Ask>
struct timed {
  Ask ask;
  std::int64_t timeout_ms = 0;  ///< negative: for ever; zero: not at all
  bool takes_back = false;      ///< `CallOptions.takesBack`, or the call is a repetition.
};
timed<acquire_ask> read_acquire(const troupe::sdk::recipe_call& call);
timed<permits_ask> read_acquire_permits(const troupe::sdk::recipe_call& call);
release_ask read_release(const troupe::sdk::recipe_call& call);
release_ask read_release_permits(const troupe::sdk::recipe_call& call);
transfer_ask read_transfer(const troupe::sdk::recipe_call& call);

struct resize_call {
  std::string path;
  std::int32_t permits = 0;
};
resize_call read_resize(const troupe::sdk::recipe_call& call);
struct revoke_call {
  std::string path;
  troupe::zxid token;
  bool force = false;
  std::int64_t grace_ms = 0;  ///< before it is taken away; not positive: none
  troupe::identities rights;
};
revoke_call read_revoke(const troupe::sdk::recipe_call& call);
struct proclaim_call {
  release_ask by;
  std::string value;
};
proclaim_call read_proclaim(const troupe::sdk::recipe_call& call);
timed<observe_ask> read_observe(const troupe::sdk::recipe_call& call);
timed<release_ask> read_await_revoke(const troupe::sdk::recipe_call& call);
/// The newest loss that the caller knows.
timed<std::uint64_t> read_await_loss(const troupe::sdk::recipe_call& call);
std::string read_claims(const troupe::sdk::recipe_call& call);
struct list_request {
  std::string path, after;
};
list_request read_list(const troupe::sdk::recipe_call& call);
release_ask read_sign_token(const troupe::sdk::recipe_call& call);

/// Bytes, and the numbers of the capabilities in them.
struct encoded_answer {
  troupe::blob bytes;
  std::vector<std::uint64_t> capabilities;
};
/// The answer to `of`, one of the three methods that give a lock. `lease` is the number of the
/// capability.
encoded_answer write_granted(method of, const std::vector<taken>& locks, std::uint64_t lease);
encoded_answer write_granted(const std::string& path, const permits_taken& permits,
                             std::uint64_t lease);
/// The answer to any method: it was refused.
troupe::blob write_refused(method of, const refusal& why);
/// To release, release_permits and revoke.
troupe::blob write_released(method of, bool now);
/// To resize and proclaim.
troupe::blob write_done(method of);
/// @param left_ms until the lock is taken away; negative: it is not.
troupe::blob write_revoke_request(troupe::session_id by, std::int64_t left_ms);
troupe::blob write_losses(const std::vector<losses::loss>& lost);
troupe::blob write_term(const std::string& path, const election::news& news);
troupe::blob write_claims(const std::vector<listed_claim>& claims);
/// Writes the locks at and below `path`.
troupe::blob write_locks(const lock_page& page, const std::string& path);
troupe::blob write_signed_token(const std::string& token);

}  // namespace locks
