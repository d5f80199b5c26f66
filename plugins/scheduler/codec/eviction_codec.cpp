/// The record in the parent of a job's history.
#include <algorithm>
#include <optional>

#include <capnp/any.h>
#include <schemas/scheduler.capnp.h>

#include "codec/capnp_bytes.hpp"
#include "codec/record_codec.hpp"
#include "codec/record_sizes.hpp"

namespace scheduler {

troupe::blob encode(const eviction_record& record) {
  return encoded<capnp::AnyPointer>([&](capnp::AnyPointer::Builder pointer) {
    const bool is_extended = record.keys_until != 0 || record.listed_until != 0;
    const bool has_failures = record.failures != 0;
    auto root = init_record<wire::EvictionRecord>(pointer, has_failures, is_extended ? 6 : 3,
                                                  is_extended ? 1 : 0);
    root.setFireTime(record.fire_time);
    root.setKeyedEnd(record.keyed_end);
    root.setAt(record.at);
    if (has_failures) {
      root.setFailures(record.failures);
      root.setFailuresAt(record.failures_at);
    }
    if (!is_extended) return;
    root.setKeysUntil(record.keys_until);
    root.setListedAfter(record.listed_after);
    root.setListedUntil(record.listed_until);
    root.setListed(kj::arrayPtr(record.listed.data(), record.listed.size()));
  });
}

bool decode(std::string_view bytes, eviction_record& to) {
  const auto read = [&](wire::EvictionRecord::Reader root) -> std::optional<bool> {
    to = {root.getFireTime(), root.getKeyedEnd(), root.getAt(), root.getKeysUntil()};
    to.listed_after = root.getListedAfter();
    to.listed_until = root.getListedUntil();
    to.failures = root.getFailures();
    to.failures_at = root.getFailuresAt();
    for (const auto due : root.getListed())
      to.listed.push_back(due);
    if (!std::ranges::is_sorted(to.listed)) return std::nullopt;
    return true;
  };
  return decoded<wire::EvictionRecord>(bytes, read).has_value();
}

}  // namespace scheduler
