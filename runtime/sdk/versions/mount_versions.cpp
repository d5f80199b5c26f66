#include "runtime/sdk/versions/mount_versions.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::sdk::versions {
namespace {

stored_version version_in(txn& in) {
  const auto found = in.find(znode{version_path(in.mount().path())});
  return found ? decode_version(found->data.view()) : stored_version{};
}

void store_version(txn& in, const stored_version& version) {
  in.put(znode{version_path(in.mount().path())}, encode_version(version));
}

std::uint32_t offer_within(const option_values& options, std::uint32_t supported) {
  if (!options.has("max_data_version")) return supported;
  return std::min(supported, static_cast<std::uint32_t>(options.integer("max_data_version")));
}

std::string holding_member(server_id member) {
  return formatted("member {} sets max_data_version", member.value);
}

}  // namespace

progress continue_upgrade(txn& in, const std::vector<upgrade_step>& steps) {
  auto stored = version_in(in);
  if (!stored.position) return progress::done;
  const auto& step = steps.at(stored.number - 2);
  const auto writes = in.writes();
  auto next = step ? step(in, *stored.position) : std::string{};
  if (!next.empty() && next == *stored.position && in.writes() == writes) {
    txn::refuse(error_code::bad_arguments,
                "the upgrade step changes nothing and returns its own position, so it would never "
                "end; report this to the plugin's author");
  }
  stored.position = std::move(next);
  if (stored.position->empty()) stored.position.reset();
  store_version(in, stored);
  if (stored.position) return progress::more;
  in.after_commit([mount = in.mount().path(), number = stored.number] {
    log::info("recipe_upgrade_finished", {{"mount", mount}, {"data_version", number}});
  });
  return progress::done;
}

std::string member_obstacle(const mount_board::members& others, const std::string& mount,
                            std::uint32_t version) {
  for (const auto& [id, member] : others) {
    const auto name = formatted("member {}", id.value);
    if (!member.is_current) return name + " is not connected, or has not reported its recipes";
    const auto found = member.mounts.find(mount);
    if (found == member.mounts.end()) continue;
    if (!found->second.ready) return name + " has not started the recipe";
    if (found->second.supported < version) return name + " has an older plugin";
    if (found->second.offered < version) return holding_member(id);
  }
  return {};
}

mount_versions::mount_versions(const component_context& context, std::vector<upgrade_step> steps)
    : mount_(context.options.text("mount")), path_(version_path(mount_)),
      server_(context.deployment.server),
      board_(context.deployment.mounts ? context.deployment.mounts
                                       : std::make_shared<mount_board>()),
      steps_(std::move(steps)), supported_(static_cast<std::uint32_t>(steps_.size() + 1)),
      offered_(offer_within(context.options, supported_)) {
  publish(1);
}

void mount_versions::admit(tree_view& tree) const {
  const auto stored = read_version(tree, path_).number;
  if (stored > supported_) refuse_outdated(error_code::throttled, stored);
}

void mount_versions::admit_call(tree_view& tree, bool awaits_handover) const {
  const auto stored = read_version(tree, path_).number;
  if (stored <= supported_) return;
  const bool can_wait = awaits_handover && !board_->others().empty();
  refuse_outdated(can_wait ? error_code::not_leader : error_code::unimplemented, stored);
}

void mount_versions::refuse_outdated(error_code error, std::uint32_t stored) const {
  throw decision_refused{
      error,
      formatted("{} has data version {}, but the plugin on member {} supports only version {}; "
                "install the newer plugin, and restart that member",
                mount_, stored, server_.value, supported_),
      {.path = mount_}};
}

std::string mount_versions::obstacle(std::uint32_t stored) const {
  if (offered_ <= stored) return holding_member(server_);
  return member_obstacle(board_->others(), mount_, stored + 1);
}

std::vector<server_id> mount_versions::outdated_members(std::uint32_t stored) const {
  std::vector<server_id> outdated;
  if (supported_ < stored) outdated.push_back(server_);
  for (const auto& [id, member] : board_->others()) {
    const auto found = member.mounts.find(mount_);
    if (member.is_current && found != member.mounts.end() && found->second.ready &&
        found->second.supported < stored)
      outdated.push_back(id);
  }
  std::ranges::sort(outdated, {}, &server_id::value);
  return outdated;
}

void mount_versions::upgrade(txn& in, std::uint32_t target) const {
  TROUPE_CHECK(target > 1 && target <= supported_, "a recipe upgrades to a version that it has");
  if (version_in(in) == stored_version{target - 1}) {
    store_version(in, {target, std::string{}});
    in.after_commit([mount = mount_, target] {
      log::info("recipe_upgrade_started", {{"mount", mount}, {"data_version", target}});
    });
  }
  if (continue_upgrade(in, steps_) == progress::more) in.start_batch(upgrade_batch, "");
}

void mount_versions::add_facts(recipe::status_facts& facts) const {
  if (supported_ == 1) return;
  facts.emplace_back("data_version_supported", std::to_string(supported_));
  facts.emplace_back("data_version_offered", std::to_string(offered_));
}

}  // namespace troupe::sdk::versions
