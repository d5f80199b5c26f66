#include "deregistrations.hpp"

#include <algorithm>
#include <string_view>

#include <troupe/base/text.hpp>

namespace services {
namespace {

// A record is a hash, a space, a sortable zxid and a newline. A bucket lists the oldest first.
constexpr std::size_t hash_digits = 16;
constexpr std::size_t zxid_digits = 20;
constexpr std::size_t record_bytes = hash_digits + zxid_digits + 2;
constexpr std::size_t bucket_count = 16;  ///< One for each first digit of a hash.
constexpr std::size_t max_bucket_bytes = 256 * record_bytes;
/// Applies when room is short, so that records do not crowd out registrations.
constexpr std::size_t small_bucket_bytes = 8 * record_bytes;
constexpr std::int64_t min_record_lifetime_ms = 10'000;  ///< Registrants look every second.
constexpr std::int64_t max_record_lifetime_ms = 600'000;

sdk::znode buckets_root(const sdk::txn& txn) { return txn.private_data() / "deregistered"; }

std::string instance_hash(const sdk::txn& txn, const sdk::znode& instance) {
  return sdk::hashed_name(instance.path().substr(txn.mount().path().size() + 1))
      .substr(0, hash_digits);
}

/// Returns the records whose zxid is above `zxid`, which is in its sortable form.
std::string records_after(sdk::txn& txn, const sdk::znode& bucket, std::string_view zxid) {
  const auto found = txn.find(bucket);
  auto records = found ? found->data.view() : std::string_view{};
  records.remove_suffix(records.size() % record_bytes);
  while (!records.empty() && records.substr(hash_digits + 1, zxid_digits) <= zxid)
    records.remove_prefix(record_bytes);
  return std::string{records};
}

void set_forget_timer(sdk::txn& txn, const settings& options) {
  const std::int64_t idle_ms = options.idle.period.count();
  const auto lifetime_ms =
      idle_ms == 0 ? max_record_lifetime_ms
                   : std::clamp(idle_ms, min_record_lifetime_ms, max_record_lifetime_ms);
  txn.set_timer(forget_deregistrations_timer, sdk::sortable_name(txn.id().value),
                {txn.now().ms + lifetime_ms});
}

}  // namespace

void record_deregistration(sdk::txn& txn, const settings& options, const sdk::znode& instance) {
  if (!txn.find(buckets_root(txn))) set_forget_timer(txn, options);
  const auto hash = instance_hash(txn, instance);
  const auto bucket = buckets_root(txn) / hash.substr(0, 1);
  auto records = records_after(txn, bucket, {});
  // A script that repeats its call must not displace the records of other ids.
  if (const auto earlier = records.find(hash + " "); earlier != std::string::npos)
    records.erase(earlier, record_bytes);
  records += troupe::formatted("{} {}\n", hash, sdk::sortable_name(txn.id().value));
  const auto capacity =
      txn.has_room(4 * bucket_count * max_bucket_bytes) ? max_bucket_bytes : small_bucket_bytes;
  txn.put(bucket, records.substr(records.size() - std::min(records.size(), capacity)));
}

bool is_deregistered(sdk::txn& txn, const sdk::znode& instance, std::uint64_t token) {
  const auto hash = instance_hash(txn, instance);
  return records_after(txn, buckets_root(txn) / hash.substr(0, 1), sdk::sortable_name(token))
             .find(hash + " ") != std::string::npos;
}

void forget_deregistrations(sdk::txn& txn, const settings& options, const std::string& timer_key) {
  const auto root = buckets_root(txn);
  for (const auto& name : txn.children(root, bucket_count)) {
    if (const auto records = records_after(txn, root / name, timer_key); records.empty())
      txn.remove_some(root / name);
    else
      txn.put(root / name, records);
  }
  if (txn.child_count(root) == 0)
    txn.remove(root);
  else
    set_forget_timer(txn, options);
}

}  // namespace services
