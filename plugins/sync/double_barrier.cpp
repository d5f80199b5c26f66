#include "double_barrier.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/findings.hpp>
#include <troupe/sdk/foreign_znodes.hpp>
#include <troupe/sdk/idle_objects.hpp>

#include "methods.hpp"

namespace synchronization {
namespace {

/// Sorts behind the UUIDs of Curator and kazoo. Their lowest member leaves last, and the others
/// wait only for it, so a native member, which leaves at once, must never be the lowest.
constexpr std::string_view native_prefix = "native-";
constexpr std::size_t max_member_bytes = 200;
constexpr std::int64_t remembered_generations = 64;

}  // namespace

double_barrier::double_barrier(sdk::txn& txn, const settings& options, sdk::znode root)
    : txn_(txn), options_(options), root_(std::move(root)), ready_(root_ / ready_name),
      record_(listed_child(txn.private_data() / double_barriers_znode, root_.name())),
      roster_(listed_child(txn.private_data() / "rosters", root_.name())) {
  corrupt_ = !load_record<api::StoredDoubleBarrier>(txn_, record_, [&](auto stored) {
    stored_ = true;
    generation_ = stored.getGeneration();
    parties_ = stored.getParties();
    running_ = stored.getRunning();
    broken_ = stored.getBroken();
    return true;
  });
  if (!stored_ && !corrupt_) generation_ = sdk::next_number(txn_, root_) - 1;
}

void double_barrier::require_valid() const {
  if (!corrupt_) return;
  sdk::txn::refuse(error_code::marshalling_error,
                   record_.path() + " holds no valid record; delete the double barrier");
}

std::size_t double_barrier::member_count() {
  return txn_.child_count(root_) - (txn_.find(ready_) ? 1 : 0);
}

bool double_barrier::is_running() {
  return std::ranges::any_of(txn_.children(roster_, max_members), [&](const std::string& name) {
    return txn_.find(listed_child(root_, name)).has_value();
  });
}

bool double_barrier::is_broken() {
  return (broken_ & 1U) != 0 ||
         std::ranges::any_of(txn_.children(roster_, max_members), [&](const std::string& name) {
           return name.starts_with(native_prefix) && !txn_.find(listed_child(root_, name));
         });
}

void double_barrier::settle() {
  while (running_) {
    const auto first = txn_.children(roster_, 1);
    if (first.empty()) {
      running_ = false;
      // Otherwise the next `enter` names the znode that is in the way.
      if (txn_.child_count(ready_) == 0) txn_.remove(ready_);
      return save();
    }
    if (txn_.find(listed_child(root_, first.front()))) return;
    txn_.remove_some(listed_child(roster_, first.front()));
    if (first.front().starts_with(native_prefix)) mark_broken();
  }
}

void double_barrier::follow_ready(troupe::zxid at) {
  if (!stored_ || running_ || member_count() > max_members) return;
  const auto waiting = first_native_member();
  if (waiting && txn_.find(*waiting).value().stat.czxid < at) start_generation();
}

bool double_barrier::enter(std::string_view member, std::uint32_t parties) {
  const auto own = own_znode(member);
  sdk::txn::check_limit("the maximum number of members of a double barrier", member_count(),
                        max_members, root_);
  settle();
  if (const auto ready = txn_.find(ready_); ready && !running_) {
    follow_ready(ready->stat.czxid);
    // ZooKeeper clients leave `ready` behind when all of them fail.
    if (!running_ && !has_member_older_than(ready->stat.czxid)) sdk::remove_leaf(txn_, ready_);
  }
  if (!running_ && !txn_.find(own) && !txn_.find(ready_)) join(own, parties);
  if (is_on_roster(own)) return true;
  txn_.wait_for(root_);
  return false;
}

std::optional<bool> double_barrier::leave(std::string_view member, std::int64_t generation) {
  if (!stored_) {
    sdk::txn::refuse(
        error_code::no_node,
        troupe::formatted("there is no double barrier {}; `troupe barrier list` lists them",
                          root_.name()));
  }
  if (generation < 1 || generation > generation_)
    sdk::txn::refuse(error_code::bad_arguments,
                     "the generation is unknown; pass the one that `enter` returned");
  const auto age = generation_ - generation;
  if (age >= remembered_generations)
    sdk::txn::refuse(error_code::fenced,
                     troupe::formatted("the generation {} has ended, and its outcome is no longer "
                                       "stored; enter the barrier again",
                                       generation));
  const auto own = own_znode(member);
  if (age == 0 && is_on_roster(own)) {
    txn_.remove(own);
    txn_.remove(roster_ / own.name());
  }
  settle();
  if (age > 0 || !running_) return ((broken_ >> static_cast<unsigned>(age)) & 1U) != 0;
  txn_.wait_for(listed_child(root_, txn_.children(roster_, 1).front()));
  return std::nullopt;
}

void double_barrier::withdraw(std::string_view member) {
  const auto own = own_znode(member);
  if (txn_.remove(own) && txn_.remove(roster_ / own.name())) mark_broken();
  settle();
}

void double_barrier::erase() {
  sdk::remove_leaf(txn_, ready_);
  for (const auto& name : txn_.children(root_, max_members)) {
    const auto member = listed_child(root_, name);
    if (txn_.find(member).value().kind != troupe::node_kind::ephemeral) break;
    if (!corrupt_)
      sdk::txn::refuse(
          error_code::not_empty,
          troupe::formatted("the double barrier {} has members; delete it after they have left",
                            root_.name()));
    txn_.remove(member);
  }
  sdk::require_no_children(txn_, root_);
  settle();
  if (!txn_.remove_some(roster_) || !txn_.remove_some(record_)) return txn_.run_again();
  if (!txn_.remove(root_) && !stored_ && !corrupt_ && !sdk::has_expired(txn_, root_))
    sdk::txn::refuse(
        error_code::no_node,
        troupe::formatted("there is no double barrier {}; `troupe barrier list` lists them",
                          root_.name()));
}

void double_barrier::erase_if_orphaned(troupe::milliseconds keep_broken) {
  if (txn_.find(root_) || !txn_.find(record_)) return;
  settle();
  if ((broken_ & 1U) != 0 &&
      sdk::time_since_change(txn_, txn_.find(record_).value().stat) < keep_broken)
    return;
  if (txn_.remove_some(roster_)) txn_.remove_some(record_);
}

std::optional<troupe::reclaimable> double_barrier::measure_unused() {
  if (!stored_ || corrupt_) return std::nullopt;
  const auto root = txn_.find(root_).value().stat;
  const auto roster = txn_.find(roster_);
  if (root.czxid != txn_.find(record_).value().stat.czxid || (roster && roster->stat.version != 0))
    return std::nullopt;
  // A generation whose members have all failed leaves `ready` behind.
  if (member_count() != 0 || (txn_.find(ready_) && (!running_ || txn_.child_count(ready_) != 0)))
    return std::nullopt;
  return sdk::measure_object(txn_, {root_, record_, roster_});
}

sdk::znode double_barrier::own_znode(std::string_view member) const {
  sdk::txn::check_limit("the maximum length of a member's name", member.size(), max_member_bytes,
                        root_);
  return root_ / (std::string{native_prefix} + troupe::to_string(txn_.session()) + "-" +
                  std::string{member});
}

bool double_barrier::is_on_roster(const sdk::znode& member) {
  return running_ && txn_.find(member) && txn_.find(roster_ / member.name());
}

std::optional<sdk::znode> double_barrier::first_native_member() {
  const auto names = txn_.children(root_, 1, native_prefix);
  if (names.empty() || !names.front().starts_with(native_prefix)) return std::nullopt;
  return listed_child(root_, names.front());
}

bool double_barrier::has_member_older_than(troupe::zxid limit) {
  return std::ranges::any_of(txn_.children(root_, max_members + 1), [&](const std::string& name) {
    return txn_.find(listed_child(root_, name)).value().stat.czxid < limit;
  });
}

void double_barrier::join(const sdk::znode& member, std::uint32_t parties) {
  if (stored_ && parties != parties_ && first_native_member())
    sdk::txn::refuse(
        error_code::bad_arguments,
        troupe::formatted("the members of {} wait for {} parties; pass the same number",
                          root_.name(), parties_));
  // The last member was a ZooKeeper client, which is about to create `ready`.
  if (member_count() >= parties) return;
  if (!stored_) require_room_in(txn_, options_, txn_.private_data() / double_barriers_znode);
  // A full quota admits only the member that starts a generation. A full tree or mount admits all.
  if (member_count() + 1 < parties && !txn_.has_room(root_, 1) && txn_.has_room(1))
    txn_.require_room();
  txn_.ensure(root_);
  txn_.create_ephemeral(member);
  if (!stored_ || parties != parties_) {
    parties_ = parties;
    save();
  }
  if (member_count() < parties) return;
  txn_.create(ready_);
  start_generation();
}

void double_barrier::start_generation() {
  txn_.ensure(roster_);
  bool is_shared = false;
  for (const auto& name : txn_.children(root_, max_members + 1)) {
    if (name == ready_name) continue;
    txn_.ensure(listed_child(roster_, name));
    is_shared = is_shared || !name.starts_with(native_prefix);
  }
  // kazoo creates the barrier's znode only once, so the roster's version keeps it from expiring.
  if (is_shared) txn_.put(roster_, {});
  ++generation_;
  running_ = true;
  broken_ <<= 1U;
  save();
  txn_.count(options_.generation_started);
}

void double_barrier::mark_broken() {
  if ((broken_ & 1U) != 0) return;
  broken_ |= 1U;
  save();
  txn_.count(options_.generation_broken);
}

void double_barrier::save() {
  if (corrupt_) txn_.put(record_, {});
  sdk::update_record<api::StoredDoubleBarrier>(txn_, record_, [&](auto stored) {
    stored.setGeneration(generation_);
    stored.setParties(parties_);
    stored.setRunning(running_);
    stored.setBroken(broken_);
  });
  stored_ = true;
  // This also wakes the calls of `enter`.
  if (txn_.find(root_)) txn_.put(root_, std::to_string(generation_));
}

}  // namespace synchronization
