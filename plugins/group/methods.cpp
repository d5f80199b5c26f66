#include "methods.hpp"

#include <algorithm>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/foreign_znodes.hpp>
#include <troupe/sdk/idle_objects.hpp>

#include "member_reports.hpp"
#include "state_store.hpp"
#include "view_history.hpp"

namespace groups {
namespace {

using api::Groups;
using sdk::view_of;
using troupe::error_code;

constexpr std::size_t max_data_bytes = 1024;
constexpr std::uint32_t max_weight = 1000;
constexpr std::int64_t max_settle_ms = 600'000;
constexpr std::size_t page_groups = 20;

group_store open_group(sdk::txn& txn, const settings& options, capnp::Text::Reader name,
                       troupe::permission wanted) {
  group_store group{txn, options, view_of(name)};
  txn.require(group.root(), wanted);
  group.require_valid();
  return group;
}

// ---------------------------------------------------------------- members

void require_own(sdk::txn& txn, const troupe::stat& znode, std::string_view member) {
  if (txn.session() && znode.ephemeral_owner == txn.session()) return;
  sdk::txn::refuse(error_code::no_auth,
                   troupe::formatted("the member {} belongs to another session; call this method "
                                     "in the session that has joined",
                                     member));
}

template <class Params>
troupe::stat require_member(const group_reader& group, Params params) {
  const auto member = view_of(params.getMember());
  if (const auto znode = group.znode_of(member, params.getIncarnation())) return znode->stat;
  sdk::txn::refuse(error_code::fenced,
                   troupe::formatted("this incarnation of {} is not a member of the group {}; stop "
                                     "the work on its partitions, and join again",
                                     member, group.name()));
}

std::string guard_prefix(const group_reader& group) { return group.root().path() + "/partitions/"; }

/// Members that hash keys to partitions must agree on their number, and own all of them.
void check_fixed_partitions(sdk::txn& txn, const settings& options, const group_store& group,
                            Groups::JoinParams::Reader params) {
  const auto wanted = params.getFixedPartitions();
  const auto current = group.partitions().size();
  const auto refuse = [&](const std::string& reason) {
    sdk::txn::refuse(error_code::bad_arguments,
                     troupe::formatted("the group {} {}", group.name(), reason));
  };
  if (wanted == 0) {
    if (group.is_fixed() && params.getWeight() > 0)
      refuse("has fixed partitions for entities; join with the weight 0, or join another group");
    return;
  }
  if (current != 0 && current != wanted)
    refuse(
        troupe::formatted("has {} partitions, not {}; `configure` or its first member, which may "
                          "be a caller without entities, has set that number. Use it, or stop all "
                          "members and callers and run `troupe group configure {} --partitions {}`",
                          current, wanted, group.name(), wanted));
  if (group.is_fixed()) return;
  txn.require(group.root(), troupe::permission_admin);
  sdk::txn::check_limit("max_partitions", wanted, options.max_partitions, group.root());
  if (txn.child_count(group.root()) > 0)
    refuse("has members that run no entities; stop them, or choose another group");
}

/// Members with a weight host entities. One without `durable` would ignore the stored states.
void check_durable(sdk::txn& txn, const group_store& group, Groups::JoinParams::Reader params) {
  const auto refuse = [&](const std::string& reason) {
    sdk::txn::refuse(error_code::bad_arguments,
                     troupe::formatted("the group {} {}", group.name(), reason));
  };
  if (params.getDurable() && params.getFixedPartitions() == 0)
    refuse("needs fixed_partitions to be durable");
  if (params.getWeight() == 0) return;
  if (!params.getDurable() && has_entity_data(txn, group.name()))
    refuse("stores the states of entities; set `durable`, or delete the group with "
           "--with-states, which destroys all its states and alarms");
  if (params.getDurable() == group.is_durable()) return;
  for (const auto& other : group.present_members()) {
    if (other.weight == 0 || other.name == view_of(params.getMember())) continue;
    refuse(troupe::formatted("{} while its member {} runs; give all members the same `durable`, or "
                             "stop the others first",
                             group.is_durable() ? "is durable" : "is not durable", other.name));
  }
}

/// Whether the member's znode belongs to an earlier session of the caller's process.
bool may_take_over(const group_store& group, const group_member& caller) {
  if (caller.takeover_hash.empty()) return false;
  return std::ranges::any_of(group.present_members(), [&](const group_member& member) {
    return member.name == caller.name && member.takeover_hash == caller.takeover_hash;
  });
}

void join(sdk::txn& txn, const settings& options, Groups::JoinParams::Reader params,
          Groups::JoinResults::Builder results) {
  auto group = open_group(txn, options, params.getGroup(), troupe::permission_create);
  const auto node = group.root() / params.getMember();
  sdk::txn::check_limit("the maximum size of a member's data", params.getData().size(),
                        max_data_bytes, node);
  sdk::txn::check_limit("the maximum weight", params.getWeight(), max_weight, node);
  check_fixed_partitions(txn, options, group, params);
  if (params.getFixedPartitions() > 0 && !group.is_fixed())
    group.fix_partitions(params.getFixedPartitions());
  if (!group.prepare_states()) return txn.run_again();
  check_durable(txn, group, params);
  group_member member{.name = node.name(), .weight = params.getWeight()};
  if (params.getTakeoverKey().size() > 0)
    member.takeover_hash = sdk::hashed_name(view_of(params.getTakeoverKey()));
  if (txn.find(node)) {
    if (!may_take_over(group, member)) return txn.wait_for(node);
    // One view replaces the old incarnation, so the member keeps its partitions.
    sdk::remove_leaf(txn, node);
  }
  if (member.weight > 0) group.set_durable(params.getDurable());
  group.join(std::move(member), view_of(params.getData()));
  results.setJoined(true);
  results.setDurable(group.is_durable());
  results.setIncarnation(txn.id().value);
  results.setGuardPrefix(guard_prefix(group));
}

void leave(sdk::txn& txn, const settings& options, Groups::LeaveParams::Reader params,
           Groups::LeaveResults::Builder /*results*/) {
  group_store group{txn, options, view_of(params.getGroup())};
  txn.require_grant(group.root(), troupe::grant_write);
  const auto member = view_of(params.getMember());
  const auto znode = group.znode_of(member, params.getIncarnation());
  if (!znode) return;
  require_own(txn, znode->stat, member);
  group.depart(member, api::State::LEFT);
}

/// For a call of a member about itself.
template <class Params>
void require_own_member(sdk::txn& txn, const group_reader& group, Params params) {
  txn.require_grant(group.root(), troupe::grant_write);
  require_own(txn, require_member(group, params), view_of(params.getMember()));
}

void mark_leaving(sdk::txn& txn, const settings& options, Groups::MarkLeavingParams::Reader params,
                  Groups::MarkLeavingResults::Builder /*results*/) {
  group_store group{txn, options, view_of(params.getGroup())};
  require_own_member(txn, group, params);
  group.require_valid();
  group.mark_leaving(params.getIncarnation());
}

void report(sdk::txn& txn, Groups::ReportParams::Reader params,
            Groups::ReportResults::Builder /*results*/) {
  const group_reader group{txn, view_of(params.getGroup())};
  require_own_member(txn, group, params);
  store_report(txn, group, params);
}

void remove_member(sdk::txn& txn, const settings& options, Groups::RemoveParams::Reader params,
                   Groups::RemoveResults::Builder /*results*/) {
  auto group = open_group(txn, options, params.getGroup(), troupe::permission_delete);
  const std::string member{view_of(params.getMember())};
  if (!txn.find(group.root() / member))
    sdk::txn::refuse(error_code::no_node,
                     troupe::formatted("the group {} has no member {}; see `troupe group show {}`",
                                       group.name(), member, group.name()));
  group.depart(member, api::State::REMOVED);
}

void read_views(sdk::txn& txn, const settings& options, Groups::ViewsParams::Reader params,
                Groups::ViewsResults::Builder results) {
  const group_reader group{txn, view_of(params.getGroup())};
  txn.require(group.root(), troupe::permission_read);
  auto current = group.stored_view();
  if (current == 0) {
    const group_store missing{txn, options, group.name()};
    missing.require_slot();
    current = missing.view();  // That of an expired group.
  } else {
    options.watched->add(txn, group.name());
  }
  const auto after =
      params.getAfter() == -1 ? std::max<std::int64_t>(current - 1, 0) : params.getAfter();
  if (after < 0 || (after > current && after > restored_view_floor(txn))) {
    sdk::txn::refuse(
        error_code::bad_arguments,
        troupe::formatted("the group {} has no view {}; its current view is {}. If the group was "
                          "deleted, start again without the parameter `after`",
                          group.name(), after, current));
  }
  if (!write_view_page(txn, group, after, current, results)) txn.wait_for(group.views());
}

// ---------------------------------------------------------------- partitions

/// Returns a text that differs for different assignments.
std::string write_assignment(const std::vector<owned_partition>& partitions,
                             api::Assignment::Builder out) {
  std::string text;
  for (const bool revoked : {false, true}) {
    const auto count = static_cast<unsigned>(
        std::ranges::count(partitions, revoked, &owned_partition::is_revoked));
    auto grants = revoked ? out.initRevoked(count) : out.initOwned(count);
    unsigned written = 0;
    for (const auto& partition : partitions) {
      if (partition.is_revoked != revoked) continue;
      grants[written].setPartition(partition.number);
      grants[written++].setToken(partition.token);
      text += troupe::formatted("{}:{} ", partition.number, partition.token);
    }
    text += "/";
  }
  return text;
}

template <class Results>
void write_statuses(sdk::txn& txn, const group_store& group, Results results) {
  auto members = group.members();
  for (const auto& newcomer : group.newcomers())
    members.emplace_back(newcomer).state = api::State::JOINING;
  auto all = results.initMembers(static_cast<unsigned>(members.size()));
  for (unsigned i = 0; i < all.size(); ++i) {
    const auto& member = members[i];
    write_member(member, all[i].initMember());
    all[i].setState(member.state);
    all[i].setLeaving(member.is_leaving);
    write_assignment(group.owned_by(static_cast<member_index>(i)), all[i].initAssignment());
    const auto znode = group.znode_of(member.name, member.incarnation);
    if (!znode) continue;
    all[i].setDataBytes(static_cast<std::uint32_t>(znode->data.size()));
    if (znode->data.size() <= max_data_bytes &&
        txn.allows(group.root() / member.name, troupe::permission_read, txn.caller()))
      all[i].setData(sdk::data_of(znode->data.view()));
  }
}

void read_assignment(sdk::txn& txn, const settings& options,
                     Groups::AssignmentParams::Reader params,
                     Groups::AssignmentResults::Builder results) {
  const group_reader group{txn, view_of(params.getGroup())};
  txn.require(group.root(), troupe::permission_read);
  require_member(group, params);
  const auto owned = group.stored_partitions(view_of(params.getMember()), params.getIncarnation());
  auto state = write_assignment(owned, results.initAssignment());
  if (params.getWithMembers()) {
    write_statuses(txn, {txn, options, group.name()}, results);
    if (const auto header = txn.find(group.header()))
      state += std::to_string(header->stat.mzxid.value);
  }
  const auto etag = sdk::hashed_name(state);
  results.setEtag(etag);
  if (etag == view_of(params.getEtag())) txn.wait_for(group.header());
}

void check_partition(const group_store& group, std::uint32_t number) {
  if (number < group.partitions().size()) return;
  sdk::txn::refuse(
      error_code::bad_arguments,
      troupe::formatted(
          "the group {} has no partition {}; partitions are numbered from 0, and the group has {}",
          group.name(), number, group.partitions().size()));
}

void release(sdk::txn& txn, const settings& options, Groups::ReleaseParams::Reader params,
             Groups::ReleaseResults::Builder /*results*/) {
  group_store group{txn, options, view_of(params.getGroup())};
  txn.require_grant(group.root(), troupe::grant_write);
  const auto name = view_of(params.getMember());
  require_own(txn, require_member(group, params), name);
  group.require_valid();
  for (const auto grant : params.getGrants())
    check_partition(group, grant.getPartition());
  const auto member = group.index_of(name, params.getIncarnation());
  if (member != no_member) group.release(member, params.getGrants());
}

void verify(sdk::txn& txn, const settings& options, Groups::VerifyParams::Reader params,
            Groups::VerifyResults::Builder /*results*/) {
  const auto group = open_group(txn, options, params.getGroup(), troupe::permission_read);
  require_exists(txn, group);
  check_partition(group, params.getPartition());
  if (group.is_owner(params.getPartition(), params.getToken())) return;
  sdk::txn::refuse(
      error_code::fenced,
      troupe::formatted(
          "the token {} does not own the partition {} of the group {}; stop the work on it",
          params.getToken(), params.getPartition(), group.name()));
}

// ---------------------------------------------------------------- administration

void check_fixed_resize(sdk::txn& txn, const group_store& group, std::size_t partitions) {
  if (!group.is_fixed() || partitions == group.partitions().size()) return;
  if (txn.child_count(group.root()) > 0)
    sdk::txn::refuse(error_code::bad_arguments,
                     troupe::formatted("the {} partitions of the group {} are fixed, because a "
                                       "change would give a key two owners; stop its members first",
                                       group.partitions().size(), group.name()));
  if (partitions == 0)
    sdk::txn::refuse(error_code::bad_arguments,
                     troupe::formatted("the group {} needs at least one partition for its entities",
                                       group.name()));
}

void configure(sdk::txn& txn, const settings& options, Groups::ConfigureParams::Reader params,
               Groups::ConfigureResults::Builder /*results*/) {
  auto group = open_group(txn, options, params.getGroup(), troupe::permission_admin);
  if (!txn.find(group.root())) txn.require(group.root(), troupe::permission_create);
  const auto chosen = [&](const char* limit_name, std::int64_t given, std::uint64_t limit,
                          std::uint64_t current) {
    if (given == -1) return current;
    if (given < 0)
      sdk::txn::refuse(error_code::bad_arguments, "partitions and settle_ms cannot be negative");
    sdk::txn::check_limit(limit_name, static_cast<std::uint64_t>(given), limit, group.root());
    return static_cast<std::uint64_t>(given);
  };
  const auto partitions = chosen("max_partitions", params.getPartitions(), options.max_partitions,
                                 group.partitions().size());
  const auto settle_ms = chosen("the maximum settle_ms", params.getSettleMs(), max_settle_ms,
                                static_cast<std::uint64_t>(group.settle_ms()));
  check_fixed_resize(txn, group, partitions);
  group.configure(partitions, static_cast<std::int64_t>(settle_ms));
  if (!group.prepare_states()) txn.run_again();
}

void write_summary(sdk::txn& txn, const group_store& group, api::Summary::Builder summary) {
  const auto& partitions = group.partitions();
  summary.setGroup(group.name());
  summary.setView(group.view());
  summary.setSize(static_cast<std::uint32_t>(group.members().size()));
  summary.setExcluded(static_cast<std::uint32_t>(group.excluded()));
  summary.setPartitions(static_cast<std::uint32_t>(partitions.size()));
  summary.setRevoked(
      static_cast<std::uint32_t>(std::ranges::count_if(partitions, &group_partition::is_revoked)));
  summary.setUnowned(static_cast<std::uint32_t>(
      std::ranges::count(partitions, no_member, &group_partition::owner)));
  summary.setSettleMs(group.settle_ms());
  summary.setDurable(group.is_durable());
  summary.setStates(static_cast<std::uint32_t>(count_states(txn, group.name())));
}

void describe(sdk::txn& txn, const settings& options, Groups::DescribeParams::Reader params,
              Groups::DescribeResults::Builder results) {
  const auto group = open_group(txn, options, params.getGroup(), troupe::permission_read);
  require_exists(txn, group);
  group.require_slot();
  write_summary(txn, group, results.initSummary());
  write_statuses(txn, group, results);
  for (auto status : results.getMembers())
    write_report(txn, group, status.getMember().getIncarnation(), status);
}

void list(sdk::txn& txn, const settings& options, Groups::ListParams::Reader params,
          Groups::ListResults::Builder results) {
  std::vector<std::string> names;
  bool has_more = true;
  for (std::string last{view_of(params.getAfter())}; names.empty() && has_more;) {
    names = group_names(txn, page_groups + 1, last);
    has_more = names.size() > page_groups;
    if (has_more) {
      names.pop_back();
      last = names.back();
    }
    std::erase_if(names, [&](const std::string& name) {
      return !is_usable_name(name) || !txn.may_list(txn.mount(), txn.mount() / name);
    });
  }
  if (names.empty()) txn.require_list(txn.mount(), view_of(params.getAfter()));
  if (has_more) results.setNext(names.back());
  auto all = results.initGroups(static_cast<unsigned>(names.size()));
  for (unsigned i = 0; i < all.size(); ++i)
    write_summary(txn, group_store{txn, options, names[i]}, all[i]);
}

void erase(sdk::txn& txn, const settings& options, Groups::DeleteParams::Reader params,
           Groups::DeleteResults::Builder /*results*/) {
  group_store group{txn, options, view_of(params.getGroup())};
  if (params.getWithStates() && has_entity_data(txn, group.name()))
    txn.require_grant(group.root(), troupe::grant_admin);
  txn.require(group.root(), troupe::permission_delete);
  txn.require_at_parent(group.root(), troupe::permission_delete);
  require_exists(txn, group);
  if (!group.erase(params.getWithStates())) return txn.run_again();
  sdk::forget_expired(txn, group.root());
}

}  // namespace

void require_exists(sdk::txn& txn, const group_reader& group) {
  if (!txn.find(group.header()) && !txn.find(group.root()) && !has_entity_data(txn, group.name()) &&
      !sdk::has_expired(txn, group.root()))
    sdk::txn::refuse(
        error_code::no_node,
        troupe::formatted("there is no group {}; list the groups, or join this one", group.name()));
}

bool is_holder(sdk::txn& txn, std::string_view path, std::uint64_t token) {
  const auto below = path.substr(std::min(path.size(), txn.mount().path().size() + 1));
  const auto name = below.substr(0, below.find('/'));
  if (name.empty() || !is_usable_name(name)) return false;
  const group_reader group{txn, name};
  const auto partition = troupe::parse_number<std::uint32_t>(troupe::base_name(path)).value_or(0);
  return path == guard_prefix(group) + std::to_string(partition) &&
         group.is_owner(partition, token);
}

void serve_methods(sdk::recipe& recipe, const shared_settings& options) {
  using methods = Groups::Client;
  recipe.serve(&methods::joinRequest, options, join);
  recipe.serve(&methods::leaveRequest, options, leave);
  recipe.serve(&methods::viewsRequest, options, read_views);
  recipe.serve(&methods::assignmentRequest, options, read_assignment);
  recipe.serve(&methods::releaseRequest, options, release);
  recipe.serve(&methods::verifyRequest, options, verify);
  recipe.serve(&methods::configureRequest, options, configure);
  recipe.serve(&methods::describeRequest, options, describe);
  recipe.serve(&methods::listRequest, options, list);
  recipe.serve(&methods::removeRequest, options, remove_member);
  recipe.serve(&methods::deleteRequest, options, erase);
  recipe.serve(&methods::markLeavingRequest, options, mark_leaving);
  recipe.serve(&methods::reportRequest, report);
}

}  // namespace groups
