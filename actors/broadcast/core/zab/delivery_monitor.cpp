#include "actors/broadcast/core/zab/delivery_monitor.hpp"

#include <troupe/base/check.hpp>

namespace troupe::broadcast::zab {

void delivery_monitor::observe(const any_effect& next, const history& log) {
  if (const auto* delivery = std::get_if<effect::deliver>(&next)) {
    for (const auto& item : delivery->committed) {
      const auto* txn = std::get_if<encoded_txn>(&item);
      if (txn == nullptr) continue;
      TROUPE_CHECK(follows(applied_, txn->zxid),
                   "ZAB 6: the tree receives each transaction once, in zxid order");
      applied_ = txn->zxid;
    }
    TROUPE_CHECK(applied_ <= log.committed(),
                 "ZAB 6: the tree receives only committed transactions");
  } else if (const auto* truncation = std::get_if<effect::truncate>(&next)) {
    TROUPE_CHECK(truncation->after >= applied_ && truncation->after >= log.committed(),
                 "ZAB 8: a truncation removes no committed transaction");
  } else if (std::holds_alternative<effect::lead>(next)) {
    TROUPE_CHECK(applied_ == log.last(),
                 "ZAB 7: a new leader's tree has received the whole history");
  }
}

}  // namespace troupe::broadcast::zab
