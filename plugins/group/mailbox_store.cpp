#include "mailbox_store.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace groups {
namespace {

/// The tree has listed `name`, so it need not be one that a caller may choose.
sdk::znode message_znode(const sdk::znode& mailbox, const std::string& name) {
  return sdk::znode{mailbox.path() + "/" + name};
}

}  // namespace

mailbox_store::mailbox_store(sdk::txn& txn, std::string_view group, std::size_t partitions)
    : txn_(txn), group_(group), mailboxes_(txn, group, partitions, entity_mailboxes) {}

sdk::znode mailbox_store::bell() const { return txn_.private_data() / "bells" / group_; }

key_state mailbox_store::mailbox_of(std::string_view key) const {
  auto name = sdk::hashed_name(key);
  if (auto stored = mailboxes_.find(name); stored && stored->key == key) return *std::move(stored);
  return {.name = std::move(name), .key = key};
}

std::optional<waiting_message> mailbox_store::first_in(const key_state& mailbox) const {
  const auto parent = mailboxes_.znode_of(mailbox.name);
  const auto names = txn_.children(parent, 1);
  if (names.empty()) return std::nullopt;
  waiting_message found{.key = std::string{mailbox.key},
                        .id = troupe::parse_number<std::uint64_t>(names.front()).value_or(0),
                        .name = names.front()};
  const auto node = message_znode(parent, found.name);
  if (const auto record = sdk::read_valid_record<api::StoredMessage>(txn_, node)) {
    found.sender = sdk::view_of((*record)->getSender());
    found.content = sdk::view_of((*record)->getContent());
  }
  return found;
}

std::optional<waiting_message> mailbox_store::first(std::string_view key) const {
  return first_in({.name = sdk::hashed_name(key), .key = key});
}

void mailbox_store::post(std::string_view key, std::string_view sender, std::string_view content) {
  const auto stored = mailbox_of(key);
  auto next = stored;
  next.version = std::max<std::uint64_t>(txn_.id().value, stored.version + 1);
  if (stored.alarm == 0) {
    next.alarm = next.version;
    next.due_ms = txn_.elapsed().ms;
    txn_.put(bell(), {});
  }
  mailboxes_.replace(stored, next);
  const auto record = sdk::write_params<api::StoredMessage>([&](api::StoredMessage::Builder out) {
    out.setSender(std::string{sender});
    out.setContent(sdk::data_of(content));
  });
  txn_.create(mailboxes_.znode_of(next.name) / sdk::sortable_name(next.version), record.view());
}

std::optional<waiting_message> mailbox_store::advance(const waiting_message& removed,
                                                      bool takes_next) {
  const auto stored = mailbox_of(removed.key);
  const bool existed = txn_.remove(message_znode(mailboxes_.znode_of(stored.name), removed.name));
  TROUPE_CHECK(existed, "a message is removed twice");
  auto following = first_in(stored);
  key_state next{.name = stored.name, .key = stored.key};
  if (following) {
    next.version = next.alarm = stored.version != 0 ? stored.version : txn_.id().value;
    next.due_ms = txn_.elapsed().ms;
    if (takes_next)
      mailboxes_.defer(next);
    else
      txn_.put(bell(), {});
  }
  mailboxes_.replace(stored, next);
  return following;
}

void mailbox_store::remove(const waiting_message& removed) { advance(removed, false); }

std::optional<waiting_message> mailbox_store::remove_and_take(const waiting_message& removed) {
  return advance(removed, true);
}

due_messages mailbox_store::take(const std::vector<std::uint32_t>& partitions, std::size_t limit) {
  due_messages due;
  const auto add_first = [&](const key_state& mailbox) -> std::size_t {
    auto found = first_in(mailbox);
    return found ? due.messages.emplace_back(*std::move(found)).content.size() : 0;
  };
  due.next_ms = mailboxes_.fire(partitions, limit, add_first).next_ms;
  return due;
}

bool mailbox_store::purge_some() {
  if (!mailboxes_.purge_some()) return false;
  txn_.remove(bell());
  return true;
}

}  // namespace groups
