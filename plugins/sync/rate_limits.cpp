#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/foreign_znodes.hpp>

#include "core/token_bucket.hpp"
#include "methods.hpp"

namespace synchronization {
namespace {

constexpr const char* refill_timer = "refill";

/// One rate limit within one transaction. The public znode only carries the ACL.
class bucket_store {
public:
  bucket_store(sdk::txn& txn, std::string_view name)
      : bucket_store(txn, txn.mount() / rate_limits_znode / name) {}
  bucket_store(sdk::txn& txn, sdk::znode public_znode)
      : root(std::move(public_znode)),
        record(listed_child(txn.private_data() / rate_limits_znode, root.name())), txn_(txn) {
    is_corrupt =
        !load_record<api::StoredBucket>(txn, record, [&](api::StoredBucket::Reader stored) {
          const auto limit = stored.getLimit();
          const token_bucket loaded{limit.getRate(), limit.getPeriodMs(), limit.getBurst(),
                                    stored.getCredit(), stored.getUpdatedMs()};
          if (!loaded.is_valid()) return false;
          timer_ = view_of(stored.getTimer());
          timer_at_ms_ = stored.getTimerAtMs();
          exists = true;
          bucket = loaded;
          bucket.refill(txn.elapsed().ms);
          return true;
        });
  }

  void require_exists(troupe::permission wanted) {
    txn_.require(root, wanted);
    require_valid();
  }

  void require_valid() const {
    if (is_corrupt)
      sdk::txn::refuse(error_code::marshalling_error,
                       record.path() + " holds no valid record; set or delete the rate limit");
    if (!exists)
      sdk::txn::refuse(
          error_code::no_node,
          troupe::formatted("there is no rate limit {}; create it with `troupe ratelimit set`",
                            root.name()));
  }

  /// Has the record written again at `at_ms` or earlier, which wakes the oldest waiting call.
  void wake_by(std::int64_t at_ms) {
    if (!timer_.empty() && timer_at_ms_ <= at_ms) return;
    cancel_timer();
    timer_ = txn_.set_elapsed_timer(refill_timer, root.name(), {at_ms});
    timer_at_ms_ = at_ms;
    save();
  }

  void cancel_timer() {
    if (!timer_.empty()) txn_.cancel_timer(timer_);
    timer_.clear();
  }

  void timer_fired() {
    cancel_timer();
    save();
  }

  void write_limit(api::Rate::Builder limit) const {
    limit.setRate(bucket.rate);
    limit.setPeriodMs(bucket.period_ms);
    limit.setBurst(bucket.burst);
  }

  void save() {
    if (is_corrupt) txn_.put(record, {});
    sdk::update_record<api::StoredBucket>(txn_, record, [&](auto stored) {
      write_limit(stored.getLimit());
      stored.setCredit(bucket.credit);
      stored.setUpdatedMs(bucket.updated_ms);
      stored.setTimer(timer_);
      stored.setTimerAtMs(timer_at_ms_);
    });
  }

  const sdk::znode root, record;
  bool exists = false;
  bool is_corrupt = false;  ///< The record is not valid, and counts as missing.
  token_bucket bucket;      ///< Refilled up to the time of the transaction.

private:
  sdk::txn& txn_;
  std::string timer_;  ///< The id of the bucket's only timer; empty if there is none.
  std::int64_t timer_at_ms_ = 0;
};

std::int64_t checked(const std::string& name, std::int64_t value, const std::string& limit_name,
                     std::int64_t limit, const sdk::znode& at) {
  if (value < 1) sdk::txn::refuse(error_code::bad_arguments, name + " must be at least 1");
  sdk::txn::check_limit(limit_name, static_cast<std::uint64_t>(value),
                        static_cast<std::uint64_t>(limit), at);
  return value;
}

void set_rate_limit(sdk::txn& txn, const settings& options, Sync::SetRateLimitParams::Reader params,
                    Sync::SetRateLimitResults::Builder /*results*/) {
  bucket_store store{txn, view_of(params.getName())};
  txn.require(store.root, troupe::permission_admin);
  const auto given = params.getLimit();
  const auto field = [&](const std::string& name, std::int64_t value, std::int64_t limit) {
    return checked(name, value, "the maximum allowed " + name, limit, store.root);
  };
  token_bucket next{
      .rate = field("rate", given.getRate(), token_bucket::max_tokens),
      .period_ms = field("period_ms", given.getPeriodMs(), token_bucket::max_period_ms),
      .burst = field("burst", given.getBurst() == 0 ? given.getRate() : given.getBurst(),
                     token_bucket::max_tokens),
      .updated_ms = std::max(store.bucket.updated_ms, txn.elapsed().ms)};
  next.credit = next.burst * next.period_ms;
  if (!store.exists) {
    txn.require(store.root, troupe::permission_create);
    require_room_in(txn, options, txn.private_data() / rate_limits_znode);
  } else if (next.period_ms == store.bucket.period_ms) {
    // Programs that set the same limit again and again must not lose fractions of tokens.
    next.credit = std::min(next.credit, store.bucket.credit);
  } else {
    next.credit = std::min(next.credit, store.bucket.available() * next.period_ms);
  }
  txn.ensure(store.root);
  store.bucket = next;
  store.save();
}

void acquire(sdk::txn& txn, const settings& options, Sync::AcquireParams::Reader params,
             Sync::AcquireResults::Builder results) {
  bucket_store store{txn, view_of(params.getName())};
  store.require_exists(troupe::permission_write);
  const auto tokens = checked("tokens", params.getTokens(), "the rate limit's burst",
                              store.bucket.burst, store.root);
  const auto needed = static_cast<std::int64_t>(txn.amount_ahead(store.record)) + tokens;
  results.setGranted(store.bucket.available() >= needed && store.bucket.take(tokens));
  results.setAvailable(store.bucket.available());
  if (results.getGranted()) {
    txn.count(options.rate_granted);
    return store.save();
  }
  const auto due_ms = store.bucket.time_of(std::min(needed, token_bucket::max_tokens));
  results.setRetryAfterMs(due_ms - txn.elapsed().ms);
  if (params.getCall().getTimeoutMs() == 0) return txn.count(options.rate_denied);
  if (needed == tokens) store.wake_by(due_ms);
  txn.wait_for(store.record, sdk::wake::one, static_cast<std::uint64_t>(tokens));
}

void get_rate_limit(sdk::txn& txn, Sync::GetRateLimitParams::Reader params,
                    Sync::GetRateLimitResults::Builder results) {
  bucket_store store{txn, view_of(params.getName())};
  store.require_exists(troupe::permission_read);
  store.write_limit(results.initLimit());
  results.setAvailable(store.bucket.available());
}

/// Returns false if the record has more stray children than one transaction removes.
bool remove_bucket(sdk::txn& txn, bucket_store& store) {
  store.cancel_timer();
  return txn.remove_some(store.record);
}

void delete_rate_limit(sdk::txn& txn, Sync::DeleteRateLimitParams::Reader params,
                       Sync::DeleteRateLimitResults::Builder /*results*/) {
  bucket_store store{txn, view_of(params.getName())};
  require_delete(txn, store.root);
  if (!store.is_corrupt) store.require_exists(troupe::permission_delete);
  sdk::require_no_children(txn, store.root);
  if (!remove_bucket(txn, store)) return txn.run_again();
  txn.remove(store.root);
}

void list_rate_limits(sdk::txn& txn, Sync::ListRateLimitsParams::Reader params,
                      Sync::ListRateLimitsResults::Builder results) {
  const auto names = list_names(txn, rate_limits_znode, params, results);
  describe_each(names, results.initLimits(static_cast<unsigned>(names.size())),
                [&](const std::string& name, api::RateLimitStatus::Builder entry) {
                  auto limit = entry.initLimit();
                  const bucket_store store{txn, name};
                  store.require_valid();
                  store.write_limit(limit);
                  entry.setAvailable(store.bucket.available());
                });
}

}  // namespace

orphan_remover serve_rate_limits(sdk::recipe& recipe, const shared_settings& options) {
  using methods = Sync::Client;
  recipe.serve(&methods::setRateLimitRequest, options, set_rate_limit);
  recipe.serve(&methods::acquireRequest, options, acquire);
  recipe.serve(&methods::getRateLimitRequest, get_rate_limit);
  recipe.serve(&methods::listRateLimitsRequest, list_rate_limits);
  recipe.serve(&methods::deleteRateLimitRequest, delete_rate_limit);
  recipe.on_timer(refill_timer, [](sdk::txn& txn, const std::string& name) {
    if (bucket_store store{txn, name}; store.exists) store.timer_fired();
  });
  return [](sdk::txn& txn, std::string_view name) {
    const auto root = listed_child(txn.mount() / rate_limits_znode, name);
    if (txn.find(root)) return;
    bucket_store store{txn, root};
    remove_bucket(txn, store);
  };
}

}  // namespace synchronization
