#include <troupe/sdk/history_hash.hpp>

#include "actors/storage/core/history.hpp"

namespace troupe::sdk {

role::storage::history_point extend_history(role::storage::history_point last,
                                            const encoded_txn& next) noexcept {
  return {next.zxid, storage::extend({last.zxid, last.hash}, next.zxid, next.body.view()).hash};
}

}  // namespace troupe::sdk
