#include "runtime/testing/storage/storage_model.hpp"

#include <algorithm>

#include "runtime/base/internal/classic_stream.hpp"
#include "runtime/testing/storage/storage_rig.hpp"

namespace troupe::testing {

std::string hex_text(std::uint64_t number) {
  internal::text_output out;
  out << "0x" << std::hex << number;
  return out.str();
}

void expect(bool holds, const std::string& problem) {
  if (!holds) throw storage_violation{problem};
}

void expect_point(const std::string& subject, role::storage::history_point found,
                  role::storage::history_point wanted) {
  expect(found.zxid == wanted.zxid, subject + " is at " + hex_text(found.zxid.value) +
                                        " instead of " + hex_text(wanted.zxid.value));
  expect(found.hash == wanted.hash, subject + " has the hash " + hex_text(found.hash) +
                                        " instead of " + hex_text(wanted.hash) + " at " +
                                        hex_text(found.zxid.value) + "; use sdk::extend_history");
}

std::size_t storage_model::position_of(zxid wanted) const {
  for (std::size_t i = 0; i < log.size(); ++i)
    if (id(i) == wanted) return i;
  throw storage_violation{hex_text(wanted.value) + " was truncated, replaced or never appended"};
}

zxid storage_model::newest_snapshot() const {
  return snapshots.empty() ? zxid{} : snapshots.rbegin()->first;
}

void storage_model::acknowledge(std::size_t position) {
  acknowledged = position;
  durable_level = std::max(durable_level, log.at(position).required_level);
}

std::size_t storage_model::follow(std::size_t position, std::span<const encoded_txn> txns) const {
  for (const auto& txn : txns) {
    const auto name = hex_text(txn.zxid.value);
    expect(position_of(txn.zxid) == position + 1,
           name + " must not follow " + hex_text(id(position).value));
    const auto& body = log[++position].body;
    expect(txn.body.size() == body.size(), name + " has a body of " +
                                               std::to_string(txn.body.size()) +
                                               " bytes instead of " + std::to_string(body.size()));
    expect(txn.body.view() == body.view(), name + " has another body");
  }
  return position;
}

void storage_model::check(const model_snapshot& found) const {
  const auto name = "the snapshot " + hex_text(found.header.zxid.value);
  const auto known = snapshots.find(found.header.zxid);
  expect(known != snapshots.end(), name + " was replaced or never finished");
  const auto& [header, bytes] = known->second;
  expect_point("the snapshot", {header.zxid, found.header.history_hash},
               {header.zxid, header.history_hash});
  expect(found.header.tree_digest == header.tree_digest, name + " has another tree_digest");
  expect(found.bytes == bytes, name + " has other bytes");
}

void storage_model::check(const role::storage::described& found) const {
  expect_point("the end of the history", found.last, log.back().point);
  expect(found.log_after <= newest_snapshot(), "log_after is beyond the newest snapshot");
  for (const auto& end : found.epoch_ends) {
    const auto position = position_of(end.zxid);
    expect_point("an entry of epoch_ends", end, log[position].point);
    expect(position == last() || id(position + 1).epoch() != end.zxid.epoch(),
           "epoch_ends lists " + hex_text(end.zxid.value) + ", which ends no epoch");
  }
  expect(found.epoch_ends.empty() ? id(last()) == zxid{} : found.epoch_ends.back() == found.last,
         "epoch_ends does not end with the end of the history");
}

void storage_model::check(const role::storage::epochs& found) const {
  const auto text = [](const role::storage::epochs& of) {
    return "accepted " + std::to_string(of.accepted) + ", current " + std::to_string(of.current) +
           (of.member ? ", member" : "") + (of.shared ? ", shared" : "") +
           (of.offered ? ", offered" : "");
  };
  expect(text(found) == text(epochs),
         "the epochs are (" + text(found) + ") instead of (" + text(epochs) + ")");
}

void storage_model::check(const role::storage::recovery::end& found) const {
  check(role::storage::described{
      0, {found.last, found.history_hash}, found.log_after, found.epoch_ends});
  check(found.epochs);
  expect(found.blank != found.epochs.member, "blank is not the opposite of epochs.member");
  // The level of an append that was not acknowledged may be stored or not.
  const auto wanted = std::clamp(found.required_level, durable_level, sent_level);
  expect(found.required_level == wanted,
         "required_level is " + std::to_string(static_cast<int>(found.required_level)) +
             " instead of " + std::to_string(static_cast<int>(wanted)) +
             "; store the level of an append before its transactions");
}

}  // namespace troupe::testing
