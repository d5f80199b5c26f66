#include "group_store.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/ensemble_finding.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/foreign_znodes.hpp>
#include <troupe/sdk/idle_objects.hpp>

#include "mailbox_store.hpp"
#include "state_store.hpp"
#include "view_history.hpp"

namespace groups {
namespace {

bool is_alive(const group_member& member) { return member.state == api::State::ALIVE; }

/// `sorted` is in the order of the names.
member_index position_in(const std::vector<group_member>& sorted, std::string_view name) {
  const auto found = std::ranges::lower_bound(sorted, name, std::less{}, &group_member::name);
  if (found == sorted.end() || found->name != name) return no_member;
  return static_cast<member_index>(found - sorted.begin());
}

/// The process of a member that departs with stuck keys cannot end, so the finding stays.
void keep_stuck_keys(sdk::txn& txn, const group_reader& group, const group_member& departed) {
  const auto node = group.report_of(departed.incarnation);
  const auto report = find_report(txn, node);
  if (!report || (*report)->getStuckKeys().size() == 0) return;
  const std::string data{txn.find(node).value().data.view()};
  if (txn.remove_some(group.departed_reports()))
    txn.put(group.departed_reports() / departed.name, data);
}

}  // namespace

std::optional<sdk::record<api::StoredReport>> find_report(sdk::txn& txn, const sdk::znode& node) {
  // The member's next report replaces a corrupt one.
  return sdk::read_valid_record<api::StoredReport>(txn, node);
}

sdk::znode group_headers(sdk::txn& txn) { return txn.private_data() / "groups"; }

bool is_usable_name(std::string_view name) {
  return name.size() <= sdk::znode::max_name_bytes && name != troupe::private_znodes::root_name;
}

std::vector<std::string> group_names(sdk::txn& txn, std::size_t limit, std::string_view after) {
  std::vector<std::string> names;
  std::ranges::set_union(txn.children(txn.mount(), limit, after),
                         txn.children(group_headers(txn), limit, after), std::back_inserter(names));
  names.resize(std::min(names.size(), limit));
  return names;
}

// ---------------------------------------------------------------- reading

group_store::group_store(sdk::txn& txn, const settings& options, std::string_view name)
    : group_reader(txn, name), options_(options) {
  corrupt_ = !read_header([this](api::StoredGroup::Reader stored) { return load(stored); });
  if (!exists_ && !corrupt_) view_ = sdk::next_number(txn, root_) - 1;
}

bool group_store::load(api::StoredGroup::Reader stored) {
  auto members = read_members(stored.getMembers());
  auto joins = read_members(stored.getJoins());
  if (!members || !joins) return false;
  const auto is_index = [&](member_index index) {
    return index >= no_member && index < std::ssize(*members);
  };
  std::vector<group_partition> partitions;
  for (const auto partition : stored.getPartitions()) {
    if (!is_index(partition.getAssignee()) || !is_index(partition.getOwner())) return false;
    partitions.push_back({partition.getAssignee(), partition.getOwner(), partition.getToken()});
  }
  if (stored.getView() < 0 || std::ranges::adjacent_find(*members, std::greater_equal{},
                                                         &group_member::name) != members->end())
    return false;
  timer_ = stored.getTimer();
  exists_ = true;
  is_fixed_ = stored.getIsFixed();
  is_durable_ = stored.getIsDurable();
  is_purging_ = stored.getIsPurging();
  view_ = stored.getView();
  settle_ms_ = stored.getSettleMs();
  members_ = *std::move(members);
  joins_ = *std::move(joins);
  partitions_ = std::move(partitions);
  return true;
}

std::size_t group_store::alive_count() const {
  return static_cast<std::size_t>(std::ranges::count_if(members_, is_alive));
}

std::vector<group_member> group_store::present_members() const {
  std::vector<group_member> present;
  for (const auto* known : {&members_, &joins_})
    for (const auto& member : *known)
      if (znode_of(member.name, member.incarnation)) present.push_back(member);
  return present;
}

std::vector<group_member> group_store::newcomers() const {
  const auto alive = alive_count();
  // Native members come first, because `join` has admitted them.
  auto found = joins_;
  for (auto& name : txn_.children(root_, 2 * options_.max_members)) {
    if (alive + found.size() >= options_.max_members) break;
    const auto index = position_in(members_, name);
    if (index != no_member && is_alive(members_[static_cast<std::size_t>(index)])) continue;
    if (!is_usable_name(name) || std::ranges::count(joins_, name, &group_member::name) != 0)
      continue;
    const auto incarnation = txn_.find(root_ / name).value().stat.czxid.value;
    found.push_back({std::move(name), incarnation});
  }
  std::ranges::sort(found, {}, &group_member::name);
  return found;
}

std::size_t group_store::excluded() const {
  const auto znodes = txn_.child_count(root_);
  if (znodes <= alive_count()) return 0;
  return znodes - std::min(znodes, alive_count() + (exists_ ? newcomers().size() : 0));
}

member_index group_store::index_of(std::string_view member, std::uint64_t incarnation) const {
  const auto index = position_in(members_, member);
  if (index == no_member) return no_member;
  return members_[static_cast<std::size_t>(index)].incarnation == incarnation ? index : no_member;
}

std::vector<owned_partition> group_store::owned_by(member_index member) const {
  std::vector<owned_partition> owned;
  for (std::uint32_t i = 0; i < partitions_.size(); ++i)
    if (partitions_[i].owner == member)
      owned.push_back({i, partitions_[i].token, partitions_[i].is_revoked()});
  return owned;
}

void group_store::require_valid() const {
  if (corrupt_) refuse_corrupt();
}

void group_store::require_slot() const {
  if (exists_) return;
  txn_.require_trimmed_name(root_);
  sdk::require_share(txn_, group_limit(txn_, options_));
}

// ---------------------------------------------------------------- changes

/// States may fill a quota or the mount, and the members that could shrink them must still join.
/// Another group's states count only against the quotas that it shares with this one.
bool group_store::join_needs_room() const {
  if (is_durable_) return !exists_;
  if (!exists_ || txn_.child_count(all_states(txn_)) == 0) return true;
  const auto quota = txn_.quota_at(root_);
  return quota.bytes || quota.znodes;
}

void group_store::join(group_member member, std::string_view data) {
  require_slot();
  if (join_needs_room()) txn_.require_room();
  sdk::txn::check_limit("max_members", txn_.child_count(root_) + 1, options_.max_members, root_);
  txn_.create_ephemeral(txn_.ensure(root_) / member.name, data);
  txn_.remove(departed_reports() / member.name);
  member.incarnation = txn_.id().value;
  member.native = true;
  joins_.push_back(std::move(member));
  dirty_ = true;
  refresh();
}

void group_store::mark_leaving(std::uint64_t incarnation) {
  for (auto* known : {&members_, &joins_})
    for (auto& member : *known)
      if (member.native && member.incarnation == incarnation)
        dirty_ = !std::exchange(member.is_leaving, true);
  if (!dirty_) return;
  mark_departures();
  cancel_timer();
  if (needs_view())
    publish_view();
  else
    reassign(members_);
  save();
}

void group_store::depart(std::string_view member, api::State reason) {
  const auto node = root_ / member;
  const auto index = index_of(member, txn_.find(node).value().stat.czxid.value);
  sdk::remove_leaf(txn_, node);
  if (index != no_member) mark_departed(index, reason);
  refresh();
}

void group_store::release(member_index owner, capnp::List<api::Grant>::Reader grants) {
  for (const auto grant : grants) {
    auto& partition = partitions_.at(grant.getPartition());
    if (partition.owner != owner || partition.token != grant.getToken()) continue;
    partition.owner = no_member;
    dirty_ = true;
  }
  save();
}

void group_store::configure(std::size_t partitions, std::int64_t settle_ms) {
  require_slot();
  if (!exists_ || partitions > partitions_.size()) txn_.require_room();
  txn_.ensure(root_);
  mark_departures();
  for (auto number = partitions; number < partitions_.size(); ++number) {
    if (partitions_[number].owner == no_member) continue;
    sdk::txn::refuse(troupe::error_code::bad_arguments,
                     troupe::formatted("the partition {} of the group {} has an owner; stop the "
                                       "members before you lower the number of partitions",
                                       number, name_));
  }
  const bool resized = partitions != partitions_.size();
  partitions_.resize(partitions);
  settle_ms_ = settle_ms;
  cancel_timer();
  if (resized || needs_view()) publish_view();
  dirty_ = true;
  save();
}

void group_store::refresh() {
  if (corrupt_) return;
  if (!exists_ && !sdk::has_share(txn_, group_limit(txn_, options_))) return;
  mark_departures();
  if (timer_.empty() && needs_view()) {
    if (settle_ms_ == 0)
      publish_view();
    else
      timer_ = txn_.set_timer(settle_timer, name_, {txn_.now().ms + settle_ms_});
    dirty_ = true;
  }
  save();
}

void group_store::end_settle_period() {
  timer_.clear();
  mark_departures();
  const auto awaited = awaited_members();
  if (alive_count() + awaited.size() < members_.size() || !newcomers().empty())
    publish_view(awaited);
  if (!awaited.empty()) {
    const auto first = std::ranges::min_element(awaited, {}, &group_member::departed_ms);
    timer_ = txn_.set_elapsed_timer(settle_timer, name_, {first->departed_ms + settle_ms_});
  }
  dirty_ = true;
  save();
}

void group_store::renew_tokens() {
  // A write would restart an empty group's idle time. Readers of its lost views get an empty view.
  if (!exists_ || (members_.empty() && partitions_.empty() && settle_ms() == 0)) return;
  for (auto& partition : partitions_)
    if (partition.owner != no_member) partition.token = txn_.id().value;
  store_view(members_, {});
  dirty_ = true;
  save();
}

bool group_store::prepare_states() {
  state_store states{txn_, name_, partitions_.size()};
  mailbox_store messages{txn_, name_, partitions_.size()};
  if (!is_purging_) return states.reindex_some() && messages.reindex_some();
  if (!states.purge_some() || !messages.purge_some()) return false;
  is_purging_ = false;
  dirty_ = true;
  save();
  return true;
}

bool group_store::erase(bool with_states) {
  for (const auto& name : txn_.children(root_, options_.max_members)) {
    const sdk::znode member{root_.path() + "/" + name};
    if (txn_.find(member).value().kind != troupe::node_kind::ephemeral) break;
    if (!corrupt_ && !is_usable_name(name)) break;
    if (!corrupt_)
      sdk::txn::refuse(
          troupe::error_code::not_empty,
          troupe::formatted("the group {} has members; stop or remove them first", name_));
    txn_.remove(member);
  }
  sdk::require_no_children(txn_, root_);
  if (const auto count = count_states(txn_, name_); count > 0 && !with_states)
    sdk::txn::refuse(
        troupe::error_code::not_empty,
        troupe::formatted("the group {} stores {}; pass --with-states to delete them too", name_,
                          troupe::health::quantity(count, "state")));
  if (const auto count = count_mailboxes(txn_, name_); count > 0 && !with_states)
    sdk::txn::refuse(
        troupe::error_code::not_empty,
        troupe::formatted("the group {} has messages for {}; pass --with-states to delete them too",
                          name_, troupe::health::quantity(count, "key")));
  if (!state_store{txn_, name_, partitions_.size()}.purge_some() ||
      !mailbox_store{txn_, name_, partitions_.size()}.purge_some()) {
    dirty_ = exists_ && !std::exchange(is_purging_, true);
    save();
    return false;
  }
  cancel_timer();
  options_.watched->remove(name_);
  if (!txn_.remove_some(reports())) return false;
  if (!txn_.remove_some(views_) || !txn_.remove_some(header_)) return false;
  txn_.remove(root_);
  return true;
}

// ---------------------------------------------------------------- views and owners

bool group_store::needs_view() const {
  return alive_count() < members_.size() || !newcomers().empty();
}

void group_store::mark_departures() {
  const auto is_absent = [&](const group_member& member) {
    return !znode_of(member.name, member.incarnation);
  };
  for (const auto& member : joins_)
    if (is_absent(member)) txn_.remove(report_of(member.incarnation));
  if (std::erase_if(joins_, is_absent) != 0) dirty_ = true;
  for (std::size_t i = 0; i < members_.size(); ++i) {
    if (!is_alive(members_[i]) || !is_absent(members_[i])) continue;
    mark_departed(static_cast<member_index>(i),
                  members_[i].native ? api::State::FAILED : api::State::GONE);
  }
}

void group_store::mark_departed(member_index member, api::State reason) {
  auto& departed = members_.at(static_cast<std::size_t>(member));
  departed.state = reason;
  departed.departed_ms = txn_.elapsed().ms;
  if (departed.is_leaving) keep_stuck_keys(txn_, *this, departed);
  txn_.remove(report_of(departed.incarnation));
  for (auto& partition : partitions_)
    if (partition.owner == member) partition.owner = no_member;
  dirty_ = true;
}

std::vector<group_member> group_store::awaited_members() const {
  const auto joined = newcomers();
  std::vector<bool> has_partitions(members_.size());
  for (const auto& partition : partitions_)
    if (partition.assignee != no_member)
      has_partitions.at(static_cast<std::size_t>(partition.assignee)) = true;
  const auto present = alive_count() + joined.size();
  std::vector<group_member> awaited;
  for (std::size_t i = 0; i < members_.size(); ++i) {
    const auto& member = members_[i];
    if (present + awaited.size() >= options_.max_members) break;
    if (is_alive(member) || !has_partitions[i] || position_in(joined, member.name) != no_member)
      continue;
    if (txn_.elapsed().ms - settle_ms_ < member.departed_ms) awaited.push_back(member);
  }
  return awaited;
}

void group_store::publish_view(const std::vector<group_member>& awaited) {
  const auto joined = newcomers();
  auto next = joined;
  next.insert(next.end(), awaited.begin(), awaited.end());
  std::ranges::copy_if(members_, std::back_inserter(next), is_alive);
  std::ranges::sort(next, {}, &group_member::name);
  TROUPE_CHECK(std::ranges::adjacent_find(next, {}, &group_member::name) == next.end(),
               "two members of a view have the same name");
  // kazoo creates the group's znode only once, so such a group must not expire.
  if (!std::ranges::all_of(joined, &group_member::native)) txn_.put(views_, "keep");
  reassign(next);
  store_view(next, joined);
  members_ = std::move(next);
  joins_.clear();
}

/// Members are matched by name, so a member that restarts within a view keeps its partitions.
void group_store::reassign(const std::vector<group_member>& next) {
  const auto in_next = [&](member_index member) {
    if (member == no_member) return no_member;
    return position_in(next, members_.at(static_cast<std::size_t>(member)).name);
  };
  std::vector<member_index> previous;
  for (auto& partition : partitions_) {
    partition.owner = in_next(partition.owner);
    previous.push_back(partition.owner != no_member ? partition.owner
                                                    : in_next(partition.assignee));
  }
  std::vector<std::uint32_t> weights;
  std::ranges::transform(next, std::back_inserter(weights), [](const group_member& member) {
    return member.is_leaving ? 0 : member.weight;
  });
  const auto assignees = assign(previous, weights);
  for (std::size_t i = 0; i < partitions_.size(); ++i)
    partitions_[i].assignee = assignees[i];
}

void group_store::store_view(const std::vector<group_member>& next,
                             const std::vector<group_member>& joined) {
  const auto gap = std::max<std::int64_t>(restored_view_floor(txn_) - view_, 0);
  view_ += gap;
  const auto node = views_ / sdk::sortable_name(static_cast<std::uint64_t>(++view_));
  sdk::write_record<api::View>(txn_, node, [&](api::View::Builder view) {
    view.setNumber(view_);
    view.setGap(gap);
    view.setTimeMs(txn_.now().ms);
    view.setPartitions(static_cast<std::uint32_t>(partitions_.size()));
    auto members = view.initMembers(static_cast<unsigned>(next.size()));
    for (unsigned i = 0; i < members.size(); ++i)
      write_member(next[i], members[i]);
    auto names = view.initJoined(static_cast<unsigned>(joined.size()));
    for (unsigned i = 0; i < names.size(); ++i)
      names.set(i, joined[i].name);
    const auto is_dropped = [&](const group_member& member) {
      return position_in(next, member.name) == no_member ||
             position_in(joined, member.name) != no_member;
    };
    auto departed =
        view.initDeparted(static_cast<unsigned>(std::ranges::count_if(members_, is_dropped)));
    unsigned count = 0;
    for (const auto& member : members_) {
      if (!is_dropped(member)) continue;
      departed[count].setMember(member.name);
      departed[count++].setReason(member.state);
      txn_.count(options_.departed.at(member.state));
    }
  });
  txn_.count(options_.views);
  txn_.count(options_.joined, joined.size());
  trim_views(txn_, views_, view_, options_.max_views);
}

void group_store::grant_unowned() {
  std::uint64_t granted = 0;
  for (auto& partition : partitions_) {
    if (partition.owner != no_member || partition.assignee == no_member) continue;
    if (!is_alive(members_.at(static_cast<std::size_t>(partition.assignee)))) continue;
    partition.owner = partition.assignee;
    partition.token = txn_.id().value;
    ++granted;
  }
  txn_.count(options_.granted, granted);
}

void group_store::cancel_timer() {
  if (!timer_.empty()) txn_.cancel_timer(std::exchange(timer_, {}));
}

void group_store::save() {
  if (!std::exchange(dirty_, false)) return;
  TROUPE_CHECK(!corrupt_, "a corrupt group is being saved");
  grant_unowned();
  sdk::update_record<api::StoredGroup>(txn_, header_, [&](api::StoredGroup::Builder record) {
    record.setView(view_);
    record.setSettleMs(settle_ms_);
    record.setTimer(timer_);
    record.setIsFixed(is_fixed_);
    record.setIsDurable(is_durable_);
    record.setIsPurging(is_purging_);
    write_members(members_, record.initMembers(static_cast<unsigned>(members_.size())));
    write_members(joins_, record.initJoins(static_cast<unsigned>(joins_.size())));
    auto partitions = record.initPartitions(static_cast<unsigned>(partitions_.size()));
    for (unsigned i = 0; i < partitions.size(); ++i) {
      partitions[i].setAssignee(partitions_[i].assignee);
      partitions[i].setOwner(partitions_[i].owner);
      partitions[i].setToken(partitions_[i].token);
    }
  });
  exists_ = true;
}

}  // namespace groups
