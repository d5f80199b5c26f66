/// Online backups. A request passes the native gateway, which syncs with the leader, and the tree,
/// which checks the permission. Storage then serves a snapshot file, or the files of its retained
/// history, one chunk per `read`.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/acl.hpp>
#include <troupe/base/blob.hpp>
#include <troupe/base/error_code.hpp>
#include <troupe/base/history_transfer.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/operation.hpp>
#include <troupe/roles/handle.hpp>

namespace troupe::role::backup {

/// The trait by which a storage or tree component declares that its actor is a `participant`.
inline constexpr const char* trait = "backup";

class file;

/// Answers `request`, `open` and `read`.
struct reply {
  std::uint64_t token = 0;
  /// `no_auth` or `auth_failed`: not permitted. `throttled`: another backup is in progress.
  /// `unimplemented`: the deployment stores no files. Any other error may pass.
  error_code error = error_code::ok;
  std::string reason = {};                        ///< Set with every error.
  std::shared_ptr<const backup::file> file = {};  ///< The answer to `request` and `open`.
  blob chunk = {};                                ///< The answer to `read`; never empty.
};
using client = handle<reply>;

/// Asks for the next chunk. The client waits for the reply before it asks again.
struct read {
  client from;
  std::uint64_t token = 0;
  std::uint64_t transfer = 0;
};
struct close {
  std::uint64_t transfer = 0;
};

/// The files that storage keeps for one client, until this object is destroyed.
class file {
public:
  file(handle<read, close> storage, std::uint64_t transfer, zxid last, std::uint64_t bytes,
       std::optional<history_manifest> files = {})
      : at(last), size(bytes), history(std::move(files)), storage_(std::move(storage)),
        transfer_(transfer) {}
  ~file() { storage_.send(close{transfer_}); }
  file(const file&) = delete;
  file& operator=(const file&) = delete;

  void read_next(client from, std::uint64_t token) const {
    storage_.send(read{std::move(from), token, transfer_});
  }

  const zxid at;                                  ///< The last transaction that the files contain.
  const std::uint64_t size;                       ///< The sum of all chunks.
  const std::optional<history_manifest> history;  ///< Set if `open::history` was.

private:
  const handle<read, close> storage_;
  const std::uint64_t transfer_;
};

using requirement = root_requirement;

/// From the native gateway to the tree, and from there to storage.
struct open {
  client from;
  std::uint64_t token = 0;
  identities caller;
  requirement required = requirement::exclusive_grant;
  zxid at_least = {};                           ///< Set by the tree.
  std::optional<history_request> history = {};  ///< Asks for this instead of a new snapshot.
};

/// From the HTTP gateway to the native gateway. The identities are as in `api::request`.
struct request {
  client from;
  std::uint64_t token = 0;
  std::string address;
  std::optional<std::string> digest;
  std::vector<identity> verified;
  bool is_local_admin = false;
};

/// The base of an actor that handles the backup messages of its role. They are optional, so a
/// component from a plugin need not know them.
class participant {
public:
  virtual ~participant() = default;
};

/// Returns the component as a receiver of `Message`, or an empty handle if it is no `participant`.
template <class Message>
handle<Message> receiver(const caf::strong_actor_ptr& component) {
  if (!component || dynamic_cast<participant*>(component->get()) == nullptr) return {};
  return handle<Message>{component};
}

}  // namespace troupe::role::backup

TROUPE_MESSAGE(troupe::role::backup::reply)
TROUPE_MESSAGE(troupe::role::backup::read)
TROUPE_MESSAGE(troupe::role::backup::close)
TROUPE_MESSAGE(troupe::role::backup::open)
TROUPE_MESSAGE(troupe::role::backup::request)
