#include "barrier.hpp"

#include <cstdint>
#include <sstream>
#include <string>
#include <vector>

#include <troupe/sdk/typed_recipe.hpp>

#include "schemas/barrier.capnp.h"

namespace barrier_recipe {
namespace {

namespace sdk = troupe::sdk;
using methods = api::Barrier::Client;
constexpr std::string_view cancelled = "/cancelled";  // No member's name has a slash.

/// Makes the caller a member of a group, and returns the group's znode.
sdk::znode join(sdk::txn& txn, capnp::Text::Reader group_name, capnp::Text::Reader member_name,
                std::uint64_t max_members) {
  auto group = txn.mount() / group_name;
  const auto member = group / member_name;
  txn.require(group, troupe::permission_create);
  if (const auto found = txn.find(member)) {
    if (found->stat.ephemeral_owner == txn.session()) return group;
    txn.refuse(troupe::error_code::node_exists,
               member.path() + " belongs to another session; use another member name");
  }
  txn.check_limit("max_members", txn.child_count(group) + 1, max_members, group);
  txn.require_room();
  txn.ensure(group);
  txn.create_ephemeral(member);
  return group;
}

/// Returns the members that have met, or none if the group has never had `size` of them.
std::vector<std::string> meeting(sdk::txn& txn, const sdk::znode& group, std::uint32_t size) {
  std::vector<std::string> members;
  std::istringstream stored{std::string{txn.find(group).value().data.view()}};
  for (std::string member; std::getline(stored, member);)
    members.push_back(member);
  if (!members.empty() || txn.child_count(group) < size) return members;
  members = txn.children(group, txn.child_count(group));
  std::string lines;
  for (const auto& member : members)
    lines += member + "\n";
  txn.put(group, lines);
  return members;
}

}  // namespace

void define(sdk::recipe& recipe) {
  const auto max_members = static_cast<std::uint64_t>(recipe.options().integer("max_members"));

  recipe.serve(&methods::joinRequest, [max_members](sdk::txn& txn, auto params, auto results) {
    const auto group = join(txn, params.getGroup(), params.getMember(), max_members);
    if (params.hasRole()) {
      txn.require_room();
      // An update keeps the record's other fields, also those that a later release adds.
      sdk::update_record<api::StoredMember>(txn, group / params.getMember(),
                                            [&](auto member) { member.setRole(params.getRole()); });
    }
    results.setSize(static_cast<std::uint32_t>(txn.child_count(group)));
  });

  recipe.serve(&methods::meetRequest, [max_members](sdk::txn& txn, auto params, auto results) {
    const auto group = join(txn, params.getGroup(), params.getMember(), max_members);
    txn.require(group, troupe::permission_read);
    txn.check_limit("max_members", params.getSize(), max_members, group);
    if (txn.find(group).value().data.view() == cancelled)
      txn.refuse(api::Problem::CANCELLED,
                 "the meeting at " + group.path() + " is cancelled; use another group");
    const auto members = meeting(txn, group, params.getSize());
    if (members.empty()) return txn.wait_for(group);
    auto list = results.initMembers(static_cast<unsigned>(members.size()));
    for (unsigned i = 0; i < list.size(); ++i)
      list.set(i, members[i]);
  });

  recipe.serve(&methods::cancelRequest, [](sdk::txn& txn, auto params, auto) {
    const auto group = txn.mount() / params.getGroup();
    txn.require(group, troupe::permission_write);
    txn.require_room();
    txn.set_timer("cancel", group.name(), txn.now() + troupe::milliseconds{params.getDelayMs()});
  });
  recipe.on_timer("cancel", [](sdk::txn& txn, const std::string& name) {
    const auto group = txn.find(txn.mount() / name);
    if (!group || group->data.size() == 0) txn.put(txn.mount() / name, cancelled);
  });
}

}  // namespace barrier_recipe
