#include "core/token_bucket.hpp"
#include "methods.hpp"

namespace synchronization {
namespace {

constexpr const char* refill_timer = "refill";

/// One rate limit within one transaction. The public znode only carries the ACL.
class bucket_store {
public:
  bucket_store(sdk::txn& txn, std::string_view name)
      : root(txn.mount() / rate_limits_znode / name),
        record(txn.private_data() / rate_limits_znode / name), txn_(txn) {
    const auto stored = sdk::read_record<api::StoredBucket>(txn, record);
    if (!stored) return;
    const auto limit = (*stored)->getLimit();
    exists = true;
    bucket = {limit.getRate(), limit.getPeriodMs(), limit.getBurst(), (*stored)->getCredit(),
              (*stored)->getUpdatedMs()};
    bucket.refill(txn.now().ms);
    timer_ = view_of((*stored)->getTimer());
    timer_at_ms_ = (*stored)->getTimerAtMs();
  }

  void require_exists(troupe::permission wanted) {
    txn_.require(root, wanted);
    if (!exists)
      sdk::txn::refuse(error_code::no_node, "there is no rate limit " + root.name() + "; set it");
  }

  /// Has the record written again at `at_ms` or earlier, which wakes the oldest waiting call.
  void wake_by(std::int64_t at_ms) {
    if (!timer_.empty() && timer_at_ms_ <= at_ms) return;
    cancel_timer();
    timer_ = txn_.set_timer(refill_timer, root.name(), {at_ms});
    timer_at_ms_ = at_ms;
    save();
  }

  void cancel_timer() {
    if (!timer_.empty()) txn_.cancel_timer(timer_);
    timer_.clear();
  }

  void timer_fired() {
    timer_.clear();
    if (exists) save();
  }

  void write_limit(api::Rate::Builder limit) const {
    limit.setRate(bucket.rate);
    limit.setPeriodMs(bucket.period_ms);
    limit.setBurst(bucket.burst);
  }

  void save() {
    sdk::write_record<api::StoredBucket>(txn_, record, [&](auto stored) {
      write_limit(stored.initLimit());
      stored.setCredit(bucket.credit);
      stored.setUpdatedMs(bucket.updated_ms);
      stored.setTimer(timer_);
      stored.setTimerAtMs(timer_at_ms_);
    });
  }

  const sdk::znode root, record;
  bool exists = false;
  token_bucket bucket;  ///< Refilled up to the time of the transaction.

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
    return checked(name, value, "the maximum of " + name, limit, store.root);
  };
  token_bucket next{
      .rate = field("rate", given.getRate(), token_bucket::max_tokens),
      .period_ms = field("period_ms", given.getPeriodMs(), token_bucket::max_period_ms),
      .burst = field("burst", given.getBurst() == 0 ? given.getRate() : given.getBurst(),
                     token_bucket::max_tokens),
      .updated_ms = std::max(store.bucket.updated_ms, txn.now().ms)};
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
  const auto tokens =
      checked("tokens", params.getTokens(), "the burst", store.bucket.burst, store.root);
  results.setGranted(store.bucket.take(tokens));
  results.setAvailable(store.bucket.available());
  if (results.getGranted()) {
    txn.count(options.rate_granted);
    return store.save();
  }
  const auto due_ms = store.bucket.time_of(tokens);
  results.setRetryAfterMs(due_ms - txn.now().ms);
  if (params.getCall().getTimeoutMs() == 0) return txn.count(options.rate_denied);
  store.wake_by(due_ms);
  txn.wait_for(store.record, sdk::wake::one);
}

void get_rate_limit(sdk::txn& txn, Sync::GetRateLimitParams::Reader params,
                    Sync::GetRateLimitResults::Builder results) {
  bucket_store store{txn, view_of(params.getName())};
  store.require_exists(troupe::permission_read);
  store.write_limit(results.initLimit());
  results.setAvailable(store.bucket.available());
}

void delete_rate_limit(sdk::txn& txn, Sync::DeleteRateLimitParams::Reader params,
                       Sync::DeleteRateLimitResults::Builder /*results*/) {
  bucket_store store{txn, view_of(params.getName())};
  txn.require(txn.mount() / rate_limits_znode, troupe::permission_delete);
  store.require_exists(troupe::permission_delete);
  store.cancel_timer();
  txn.remove(store.record);
  txn.remove(store.root);
}

}  // namespace

void serve_rate_limits(sdk::recipe& recipe, const shared_settings& options) {
  using methods = Sync::Client;
  recipe.serve(&methods::setRateLimitRequest, options, set_rate_limit);
  recipe.serve(&methods::acquireRequest, options, acquire);
  recipe.serve(&methods::getRateLimitRequest, get_rate_limit);
  recipe.serve(&methods::deleteRateLimitRequest, delete_rate_limit);
  recipe.on_timer(refill_timer, [](sdk::txn& txn, const std::string& name) {
    bucket_store{txn, name}.timer_fired();
  });
}

}  // namespace synchronization
