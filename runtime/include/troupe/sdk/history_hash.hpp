/// The hash by which servers compare their histories, for components with the role `storage`.
#pragma once

#include <troupe/base/txn.hpp>
#include <troupe/roles/storage.hpp>

namespace troupe::sdk {

/// Returns the end of a history that ended at `last` before `next` was appended. Start with `{}`
/// for the empty history, or with the zxid and the `history_hash` of a snapshot. The hash is a
/// stored format, so it is the same in every release.
[[nodiscard]] role::storage::history_point extend_history(role::storage::history_point last,
                                                          const encoded_txn& next) noexcept;

}  // namespace troupe::sdk
