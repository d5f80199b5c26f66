#include <ranges>

#include <troupe/base/restore_info.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/foreign_znodes.hpp>

#include "core/counter_value.hpp"
#include "methods.hpp"

namespace synchronization {
namespace {

encoding encoding_of(api::Encoding given) {
  switch (given) {
  case api::Encoding::STORED:
  case api::Encoding::ASCII:
    return encoding::ascii;
  case api::Encoding::I32BE:
    return encoding::i32be;
  case api::Encoding::I64BE:
    return encoding::i64be;
  }
  sdk::txn::refuse(error_code::bad_arguments, "encoding must be ascii, i32be or i64be");
}

std::string name_of(api::Encoding given) {
  if (given == api::Encoding::I32BE) return "i32be";
  return given == api::Encoding::I64BE ? "i64be" : "ascii";
}

overflow overflow_of(api::Overflow given) {
  switch (given) {
  case api::Overflow::ERROR:
    return overflow::error;
  case api::Overflow::SATURATE:
    return overflow::saturate;
  case api::Overflow::WRAP:
    return overflow::wrap;
  }
  sdk::txn::refuse(error_code::bad_arguments, "overflow must be error, saturate or wrap");
}

sdk::znode encoding_record(sdk::txn& txn, std::string_view name) {
  return listed_child(txn.private_data() / counters_znode, name);
}

/// Holds the epoch of the newest restore whose hold `release_counters` has ended.
sdk::znode release_record(sdk::txn& txn) { return txn.private_data() / "counters-released"; }

/// One counter within one transaction. Each change is an ordinary write of its znode, so that the
/// version check of a ZooKeeper client detects it.
class counter_store {
public:
  template <class Params>
  counter_store(sdk::txn& txn, const settings& options, Params params, troupe::permission wanted)
      : txn_(txn), options_(options), node_(txn.mount() / counters_znode / params.getName()),
        format_(params.getEncoding()) {
    txn.require(node_, troupe::permission_read);
    txn.require(node_, wanted);
    load();
  }

  /// For a counter that `may_list` has allowed.
  counter_store(sdk::txn& txn, const settings& options, std::string_view name)
      : txn_(txn), options_(options), node_(txn.mount() / counters_znode / name),
        format_(api::Encoding::STORED) {
    load();
  }

  [[nodiscard]] std::int64_t value() const noexcept { return value_; }
  [[nodiscard]] api::Encoding format() const noexcept { return format_; }

  /// `restore` is the result of `restore_holding_counters`.
  [[nodiscard]] bool is_held(std::uint32_t restore) const noexcept {
    return restore > set_after_restore_;
  }

  /// Sets the value, and so ends a restore's hold.
  void replace(std::int64_t value) {
    if (const auto restore = restore_holding_counters(txn_); is_held(restore)) {
      set_after_restore_ = restore;
      is_record_current_ = false;
    }
    set(value);
  }

  void require_no_hold() {
    if (is_held(restore_holding_counters(txn_))) refuse_as_held();
  }

  void add(std::int64_t delta, bounds allowed, overflow policy) {
    require_no_hold();
    const auto range = range_of(encoding_of(format_));
    allowed = {std::max(allowed.min, range.min), std::min(allowed.max, range.max)};
    if (allowed.min > allowed.max)
      sdk::txn::refuse(
          error_code::bad_arguments,
          troupe::formatted(
              "no value of the encoding {} lies between min and max; correct those bounds",
              name_of(format_)));
    const auto sum = add_within(value_, delta, allowed, policy);
    if (!sum) refuse_outside(troupe::formatted("{} + {}", value_, delta), allowed);
    set(*sum);
  }

  void set(std::int64_t value) {
    const auto range = range_of(encoding_of(format_));
    if (value < range.min || value > range.max) refuse_outside(std::to_string(value), range);
    if (!czxid_) {
      txn_.require(node_, troupe::permission_create);
      require_room_in(txn_, options_, txn_.mount() / counters_znode);
    }
    txn_.put(node_, encode(value, encoding_of(format_)));
    value_ = value;
    txn_.count(options_.counter_changed);
    if (is_record_current_) return;
    sdk::write_record<api::StoredCounter>(txn_, encoding_record(txn_, node_.name()),
                                          [&](auto stored) {
                                            stored.setCzxid(czxid_.value_or(txn_.id().value));
                                            stored.setEncoding(format_);
                                            stored.setSetAfterRestore(set_after_restore_);
                                          });
  }

private:
  void load() {
    const auto found = txn_.find(node_);
    if (found) czxid_ = found->stat.czxid.value;
    const auto stored =
        sdk::read_record<api::StoredCounter>(txn_, encoding_record(txn_, node_.name()));
    if (stored && (*stored)->getCzxid() == czxid_) {
      if (format_ != api::Encoding::STORED && format_ != (*stored)->getEncoding())
        sdk::txn::refuse(
            error_code::bad_arguments,
            troupe::formatted("the counter {} has the encoding {}; pass that one, or none",
                              node_.name(), name_of((*stored)->getEncoding())));
      format_ = (*stored)->getEncoding();
      set_after_restore_ = (*stored)->getSetAfterRestore();
      is_record_current_ = true;
    }
    if (format_ == api::Encoding::STORED) format_ = api::Encoding::ASCII;
    const auto value = decode(found ? found->data.view() : "", encoding_of(format_));
    if (!value)
      sdk::txn::refuse(
          error_code::bad_arguments,
          troupe::formatted(
              "{} holds no {}-bit integer in the encoding {}; all its clients must use one "
              "encoding (ascii, i32be or i64be); if the data is corrupt, delete the counter",
              node_.path(), format_ == api::Encoding::I32BE ? "32" : "64", name_of(format_)));
    value_ = *value;
  }

  [[noreturn]] void refuse_as_held() const {
    throw troupe::decision_refused{
        error_code::fenced,
        troupe::formatted("a restore has set the counter {} back to {}, so it could repeat values; "
                          "set it above those in use with `troupe counter set {} VALUE`, or let "
                          "all counters go on with `troupe counter release`",
                          node_.name(), value_, node_.name()),
        {.path = std::string{troupe::restores_path}}};
  }

  [[noreturn]] void refuse_outside(const std::string& result, bounds allowed) const {
    sdk::txn::refuse(error_code::limit_exceeded,
                     troupe::formatted("{}: {} is outside the range from {} to {}; use an amount "
                                       "that keeps the counter in this range",
                                       node_.path(), result, allowed.min, allowed.max));
  }

  sdk::txn& txn_;
  const settings& options_;
  const sdk::znode node_;
  api::Encoding format_;
  bool is_record_current_ = false;
  std::uint32_t set_after_restore_ = 0;
  std::optional<std::uint64_t> czxid_;  ///< Empty if the znode did not exist.
  std::int64_t value_ = 0;
};

void get_counter(sdk::txn& txn, const settings& options, Sync::GetCounterParams::Reader params,
                 Sync::GetCounterResults::Builder results) {
  const counter_store counter{txn, options, params, troupe::permission_read};
  results.setValue(counter.value());
  results.setEncoding(counter.format());
  results.setHeld(counter.is_held(restore_holding_counters(txn)));
}

void add(sdk::txn& txn, const settings& options, Sync::AddParams::Reader params,
         Sync::AddResults::Builder results) {
  counter_store counter{txn, options, params, troupe::permission_write};
  results.setPrevious(counter.value());
  counter.add(params.getDelta(), {params.getMin(), params.getMax()},
              overflow_of(params.getOverflow()));
  results.setValue(counter.value());
}

void set_counter(sdk::txn& txn, const settings& options, Sync::SetCounterParams::Reader params,
                 Sync::SetCounterResults::Builder results) {
  txn.require_grant(txn.mount() / counters_znode / params.getName(), troupe::grant_admin);
  counter_store counter{txn, options, params, troupe::permission_write};
  results.setPrevious(counter.value());
  counter.replace(params.getValue());
}

void compare_and_set(sdk::txn& txn, const settings& options,
                     Sync::CompareAndSetParams::Reader params,
                     Sync::CompareAndSetResults::Builder results) {
  counter_store counter{txn, options, params, troupe::permission_write};
  counter.require_no_hold();
  results.setPrevious(counter.value());
  results.setSwapped(counter.value() == params.getExpected());
  txn.keep_results();  // A delayed attempt must not swap after the caller has been told `false`.
  if (results.getSwapped()) counter.set(params.getValue());
}

void reserve(sdk::txn& txn, const settings& options, Sync::ReserveParams::Reader params,
             Sync::ReserveResults::Builder results) {
  counter_store counter{txn, options, params, troupe::permission_write};
  if (params.getCount() < 1)
    sdk::txn::refuse(error_code::bad_arguments, "count must be at least 1");
  const auto previous = counter.value();
  counter.add(params.getCount(), {}, overflow::error);
  results.setFirst(previous + 1);
  results.setLast(counter.value());
}

void delete_counter(sdk::txn& txn, Sync::DeleteCounterParams::Reader params,
                    Sync::DeleteCounterResults::Builder /*results*/) {
  const auto node = txn.mount() / counters_znode / params.getName();
  txn.require_grant(node, troupe::grant_admin);
  require_delete(txn, node);
  sdk::require_no_children(txn, node);
  const auto record = encoding_record(txn, node.name());
  const bool had_record = txn.find(record).has_value();
  if (!txn.remove_some(record)) return txn.run_again();
  if (!txn.remove(node) && !had_record)
    sdk::txn::refuse(
        error_code::no_node,
        troupe::formatted("there is no counter {}; `troupe counter list` lists them", node.name()));
}

void list_counters(sdk::txn& txn, const settings& options, Sync::ListCountersParams::Reader params,
                   Sync::ListCountersResults::Builder results) {
  const auto names = list_names(txn, counters_znode, params, results);
  const auto restore = restore_holding_counters(txn);
  results.setHolding(restore != 0);
  describe_each(names, results.initCounters(static_cast<unsigned>(names.size())),
                [&](const std::string& name, api::CounterStatus::Builder entry) {
                  const counter_store counter{txn, options, name};
                  entry.setValue(counter.value());
                  entry.setEncoding(counter.format());
                  entry.setHeld(counter.is_held(restore));
                });
}

void release_counters(sdk::txn& txn, Sync::ReleaseCountersParams::Reader /*params*/,
                      Sync::ReleaseCountersResults::Builder results) {
  const auto parent = txn.mount() / counters_znode;
  txn.require_grant(parent, troupe::grant_admin);
  txn.require(parent, troupe::permission_write);
  const auto restore = restore_holding_counters(txn);
  results.setReleased(restore != 0);
  if (restore != 0) txn.put(release_record(txn), std::to_string(restore));
}

/// A ZooKeeper client changes a counter with a compare-and-set, as `compare_and_set` does.
void authorize_counter_write(sdk::txn& txn, const troupe::mount_guard::write& write) {
  if (write.what == troupe::mount_guard::write::kind::create ||
      troupe::parent_path(write.path) != (txn.mount() / counters_znode).path())
    return;
  txn.require_grant(sdk::znode{std::string{write.path}},
                    write.compares_version ? troupe::grant_read : troupe::grant_admin);
}

/// A restore's hold also stops the clients that write a counter's znode themselves.
void guard_counter_data(sdk::txn& txn, const settings& options, const sdk::znode& node) {
  if (troupe::parent_path(node.path()) == (txn.mount() / counters_znode).path() &&
      restore_holding_counters(txn) != 0)
    counter_store{txn, options, node.name()}.require_no_hold();
}

}  // namespace

std::uint32_t restore_holding_counters(sdk::txn& txn) {
  const auto listed = txn.find(sdk::znode{std::string{troupe::restores_path}});
  if (!listed) return 0;
  const auto restores = troupe::decode_restores(listed->data.view());
  const auto record = txn.find(release_record(txn));
  const auto released =
      troupe::parse_number<std::uint32_t>(record ? record->data.view() : "").value_or(0);
  for (const auto& restore : restores | std::views::reverse)
    if (restore.holds_ids && restore.epoch > released) return restore.epoch;
  return 0;
}

void forget_deleted_counter(sdk::txn& txn, std::string_view name) {
  if (!txn.find(listed_child(txn.mount() / counters_znode, name)))
    txn.remove_some(encoding_record(txn, name));
}

void serve_counters(sdk::recipe& recipe, const shared_settings& options) {
  using methods = Sync::Client;
  recipe.serve(&methods::getCounterRequest, options, get_counter);
  recipe.serve(&methods::addRequest, options, add);
  recipe.serve(&methods::setCounterRequest, options, set_counter);
  recipe.serve(&methods::compareAndSetRequest, options, compare_and_set);
  recipe.serve(&methods::reserveRequest, options, reserve);
  recipe.serve(&methods::deleteCounterRequest, delete_counter);
  recipe.serve(&methods::listCountersRequest, options, list_counters);
  recipe.serve(&methods::releaseCountersRequest, release_counters);
  recipe.authorize_writes(authorize_counter_write);
  recipe.guard_data([options](sdk::txn& txn, const sdk::znode& node, std::string_view /*data*/) {
    guard_counter_data(txn, *options, node);
  });
}

}  // namespace synchronization
