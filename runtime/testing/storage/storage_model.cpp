#include "runtime/testing/storage/storage_model.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

#include "runtime/testing/storage/storage_rig.hpp"

namespace troupe::testing {

std::string hex_text(std::uint64_t number) { return "0x" + hex_number(number); }

void expect(bool holds, const std::string& problem) {
  if (!holds) throw storage_violation{problem};
}

void expect_point(const std::string& subject, role::storage::history_point found,
                  role::storage::history_point wanted) {
  expect(found.zxid == wanted.zxid,
         formatted("{} is at {} instead of {}", subject, hex_text(found.zxid.value),
                   hex_text(wanted.zxid.value)));
  expect(found.hash == wanted.hash,
         formatted("{} has the hash {} instead of {} at {}; use sdk::extend_history", subject,
                   hex_text(found.hash), hex_text(wanted.hash), hex_text(found.zxid.value)));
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
           formatted("{} must not follow {}", name, hex_text(id(position).value)));
    const auto& body = log[++position].body;
    expect(txn.body.size() == body.size(), formatted("{} has a body of {} bytes instead of {}",
                                                     name, txn.body.size(), body.size()));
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
           formatted("epoch_ends lists {}, which ends no epoch", hex_text(end.zxid.value)));
  }
  expect(found.epoch_ends.empty() ? id(last()) == zxid{} : found.epoch_ends.back() == found.last,
         "epoch_ends does not end with the end of the history");
}

void storage_model::check(const role::storage::epochs& found) const {
  const auto text = [](const role::storage::epochs& of) {
    return formatted("accepted {}, current {}{}{}{}", of.accepted, of.current,
                     of.member ? ", member" : "", of.shared ? ", shared" : "",
                     of.offered ? ", offered" : "");
  };
  expect(text(found) == text(epochs),
         formatted("the epochs are ({}) instead of ({})", text(found), text(epochs)));
}

void storage_model::check(const role::storage::recovery::end& found) const {
  check(role::storage::described{
      0, {found.last, found.history_hash}, found.log_after, found.epoch_ends});
  check(found.epochs);
  expect(found.blank != found.epochs.member, "blank is not the opposite of epochs.member");
  // The level of an append that was not acknowledged may be stored or not.
  const auto wanted = std::clamp(found.required_level, durable_level, sent_level);
  expect(found.required_level == wanted,
         formatted("required_level is {} instead of {}; store the level of an append before its "
                   "transactions",
                   static_cast<int>(found.required_level), static_cast<int>(wanted)));
}

}  // namespace troupe::testing
