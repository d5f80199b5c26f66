#include "member_reports.hpp"

#include <algorithm>
#include <chrono>
#include <string>

#include <troupe/base/text.hpp>

namespace groups {
namespace {

constexpr unsigned max_report_entries = 8;
/// A host that has just failed stays a member until its session expires.
constexpr std::chrono::seconds unreachable_grace{5};
/// The servers never learn when the process of a departed member ends.
constexpr std::chrono::minutes departed_report_lifetime{15};

void copy_entries(capnp::List<capnp::Text>::Reader from, capnp::List<capnp::Text>::Builder to) {
  for (unsigned i = 0; i < to.size(); ++i)
    to.set(i, printable_prefix(sdk::view_of(from[i])));
}

/// Returns the first trouble that `check(member, report)` finds.
template <class Check>
std::optional<sdk::object_trouble> first_trouble(sdk::txn& txn, const group_store& group,
                                                 Check check) {
  if (txn.child_count(group.reports()) == 0) return std::nullopt;
  for (const auto& member : group.members()) {
    const auto report = find_report(txn, group.report_of(member.incarnation));
    if (!report) continue;
    if (auto trouble = check(member.name, **report)) return trouble;
  }
  return std::nullopt;
}

std::optional<sdk::object_trouble> stuck_key_of_departed(sdk::txn& txn, const group_reader& group) {
  for (const auto& member : txn.children(group.departed_reports(), 1)) {
    if (!is_usable_name(member)) continue;
    const auto node = group.departed_reports() / member;
    const auto report = find_report(txn, node);
    if (!report || (*report)->getStuckKeys().size() == 0 ||
        sdk::time_since_change(txn, txn.find(node).value().stat) >= departed_report_lifetime)
      continue;
    const std::string key{sdk::view_of((*report)->getStuckKeys()[0])};
    return sdk::object_trouble{
        .note = troupe::formatted("{} on {}", key, member),
        .sentence = troupe::formatted("The key {} of the group {} had not stopped when the member "
                                      "{} left, so that process may still be running.",
                                      key, group.name(), member)};
  }
  return std::nullopt;
}

}  // namespace

std::string printable_prefix(std::string_view bytes) {
  std::string text;
  for (auto rest = bytes.substr(0, sdk::znode::max_name_bytes); !rest.empty();) {
    const auto [code_point, size] = troupe::decode_utf8(rest);
    const bool is_control = code_point < 0x20 || (code_point >= 0x7f && code_point < 0xa0);
    text += size == 0 || is_control ? std::string_view{"?"} : rest.substr(0, size);
    rest.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return text;
}

void store_report(sdk::txn& txn, const group_reader& group,
                  api::Groups::ReportParams::Reader report) {
  const auto unreachable = report.getUnreachable();
  const auto stuck = report.getStuckKeys();
  const auto data = sdk::write_params<api::StoredReport>([&](api::StoredReport::Builder record) {
    record.setEntities(report.getEntities());
    copy_entries(unreachable,
                 record.initUnreachable(std::min(unreachable.size(), max_report_entries)));
    copy_entries(stuck, record.initStuckKeys(std::min(stuck.size(), max_report_entries)));
  });
  const auto node = group.report_of(report.getIncarnation());
  if (const auto found = txn.find(node); !found || found->data != data) txn.put(node, data.view());
}

void write_report(sdk::txn& txn, const group_reader& group, std::uint64_t incarnation,
                  api::MemberStatus::Builder status) {
  const auto report = find_report(txn, group.report_of(incarnation));
  if (!report) return;
  status.setEntities((*report)->getEntities());
  status.setUnreachable((*report)->getUnreachable());
  status.setStuckKeys((*report)->getStuckKeys());
}

std::optional<sdk::object_trouble> unreachable_member(sdk::txn& txn, const group_store& group) {
  const auto check = [&](const std::string& reporter,
                         api::StoredReport::Reader report) -> std::optional<sdk::object_trouble> {
    for (const auto entry : report.getUnreachable()) {
      const std::string name{sdk::view_of(entry)};
      const auto member = std::ranges::find(group.members(), name, &group_member::name);
      if (member == group.members().end() || member->state != api::State::ALIVE) continue;
      return sdk::object_trouble{
          .note = troupe::formatted("{} cannot reach {}", reporter, name),
          .grace = unreachable_grace,
          .sentence = troupe::formatted("The member {} of the group {} cannot be reached by {}.",
                                        name, group.name(), reporter)};
    }
    return std::nullopt;
  };
  return first_trouble(txn, group, check);
}

std::optional<sdk::object_trouble> stuck_key(sdk::txn& txn, const group_store& group) {
  const auto check = [&](const std::string& reporter,
                         api::StoredReport::Reader report) -> std::optional<sdk::object_trouble> {
    if (report.getStuckKeys().size() == 0) return std::nullopt;
    const std::string key{sdk::view_of(report.getStuckKeys()[0])};
    return sdk::object_trouble{
        .note = troupe::formatted("{} on {}", key, reporter),
        .sentence = troupe::formatted("The key {} of the group {} does not stop on the member {}.",
                                      key, group.name(), reporter)};
  };
  if (auto trouble = first_trouble(txn, group, check)) return trouble;
  return stuck_key_of_departed(txn, group);
}

}  // namespace groups
