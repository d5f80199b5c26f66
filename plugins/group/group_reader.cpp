#include "group_store.hpp"

#include <set>

#include <troupe/base/text.hpp>

#include "core/key_hash.hpp"

namespace groups {
namespace {

/// A binary search, which reads only a few of the members.
member_index stored_index(capnp::List<api::StoredMember>::Reader sorted, std::string_view name,
                          std::uint64_t incarnation) {
  for (unsigned low = 0, high = sorted.size(); low < high;) {
    const auto middle = low + (high - low) / 2;
    const auto member = sorted[middle].getMember();
    const auto order = sdk::view_of(member.getMember()).compare(name);
    if (order == 0)
      return member.getIncarnation() == incarnation ? static_cast<member_index>(middle) : no_member;
    if (order < 0)
      low = middle + 1;
    else
      high = middle;
  }
  return no_member;
}

/// Returns `no_member` unless `token` is that of the partition's last grant.
member_index stored_owner(capnp::List<api::StoredPartition>::Reader partitions,
                          std::uint32_t number, std::uint64_t token) {
  if (number >= partitions.size() || partitions[number].getToken() != token) return no_member;
  return partitions[number].getOwner();
}

/// The header may not have followed the end of a member's session yet.
bool is_present(const group_reader& group, capnp::List<api::StoredMember>::Reader members,
                member_index index) {
  if (index < 0 || static_cast<unsigned>(index) >= members.size()) return false;
  const auto member = members[static_cast<unsigned>(index)].getMember();
  return group.znode_of(sdk::view_of(member.getMember()), member.getIncarnation()).has_value();
}

}  // namespace

group_reader::group_reader(sdk::txn& txn, std::string_view name)
    : txn_(txn), name_(name), root_(txn.mount() / name), header_(group_headers(txn) / name),
      views_(txn.private_data() / "views" / name) {}

void group_reader::refuse_corrupt() const {
  sdk::txn::refuse(
      troupe::error_code::marshalling_error,
      troupe::formatted("{} holds no valid record; delete the group {}", header_.path(), name_));
}

std::optional<troupe::tree_view::node_facts>
group_reader::znode_of(std::string_view member, std::uint64_t incarnation) const {
  auto found = txn_.find(root_ / member);
  if (found && found->stat.czxid.value != incarnation) found.reset();
  return found;
}

group_layout group_reader::stored_layout() const {
  group_layout layout;
  const auto read = [&](api::StoredGroup::Reader stored) {
    layout = {stored.getPartitions().size(), stored.getIsDurable(), stored.getIsPurging()};
    return true;
  };
  if (!read_header(read)) refuse_corrupt();
  return layout;
}

key_ownership group_reader::ownership_of(std::string_view key, std::uint64_t token) const {
  key_ownership found;
  const auto read = [&](api::StoredGroup::Reader stored) {
    const auto partitions = stored.getPartitions();
    found.layout = {partitions.size(), stored.getIsDurable()};
    if (partitions.size() == 0) return true;
    const auto number =
        static_cast<std::uint32_t>(troupe::groups::key_hash(key) % partitions.size());
    found.is_owner =
        is_present(*this, stored.getMembers(), stored_owner(partitions, number, token));
    return true;
  };
  if (!read_header(read)) refuse_corrupt();
  return found;
}

std::int64_t group_reader::stored_view() const {
  std::int64_t view = 0;
  const auto read = [&](api::StoredGroup::Reader stored) {
    view = stored.getView();
    return view >= 0;
  };
  if (!read_header(read)) refuse_corrupt();
  return view;
}

std::vector<owned_partition> group_reader::stored_partitions(std::string_view member,
                                                             std::uint64_t incarnation) const {
  std::vector<owned_partition> owned;
  const auto read = [&](api::StoredGroup::Reader stored) {
    const auto index = stored_index(stored.getMembers(), member, incarnation);
    if (index == no_member) return true;
    std::uint32_t number = 0;
    for (const auto partition : stored.getPartitions()) {
      if (partition.getOwner() == index)
        owned.push_back({number, partition.getToken(), partition.getAssignee() != index});
      ++number;
    }
    return true;
  };
  if (!read_header(read)) refuse_corrupt();
  return owned;
}

std::vector<std::uint32_t> group_reader::owned_among(capnp::List<api::Grant>::Reader grants) const {
  std::set<std::uint32_t> owned;
  const auto read = [&](api::StoredGroup::Reader stored) {
    const auto partitions = stored.getPartitions();
    const auto members = stored.getMembers();
    std::map<member_index, bool> presence;
    for (const auto grant : grants) {
      const auto owner = stored_owner(partitions, grant.getPartition(), grant.getToken());
      if (!presence.contains(owner)) presence[owner] = is_present(*this, members, owner);
      if (presence[owner]) owned.insert(grant.getPartition());
    }
    return true;
  };
  if (!read_header(read)) refuse_corrupt();
  return {owned.begin(), owned.end()};
}

bool group_reader::is_owner(std::uint32_t partition, std::uint64_t token) const {
  bool owns = false;
  const auto read = [&](api::StoredGroup::Reader stored) {
    owns = is_present(*this, stored.getMembers(),
                      stored_owner(stored.getPartitions(), partition, token));
    return true;
  };
  return read_header(read) && owns;
}

bool group_reader::read_header(const std::function<bool(api::StoredGroup::Reader)>& read) const {
  const auto found = txn_.find(header_);
  if (!found) return true;
  try {
    return found->data.size() > 0 && sdk::read_params<api::StoredGroup>(found->data, read);
  } catch (const sdk::bad_call&) {
    return false;
  }
}

}  // namespace groups
