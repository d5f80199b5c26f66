/// The messages that wait for one group's entities (docs/internals/formats.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "state_store.hpp"

namespace groups {

struct waiting_message {
  std::string key;
  std::uint64_t id = 0;
  std::string name;                       ///< Of its znode.
  std::string sender = {}, content = {};  ///< Both are empty if the record is corrupt.
};

struct due_messages {
  std::vector<waiting_message> messages;
  std::int64_t next_ms = -1;  ///< As in `fired_alarms`.
};

/// Valid for one transaction. A key has a mailbox exactly while it has messages. The mailbox's
/// version is the id of its last message, and its alarm delivers and repeats the first one.
///
/// A key's ids grow even across mailboxes. An id is the sender's zxid, or else follows the previous
/// id. Each removal takes a transaction, so the zxid has passed all ids when a mailbox goes.
class mailbox_store {
public:
  mailbox_store(sdk::txn& txn, std::string_view group, std::size_t partitions);

  /// Changes whenever a message becomes due, other than by a repetition.
  [[nodiscard]] sdk::znode bell() const;
  [[nodiscard]] std::optional<waiting_message> first(std::string_view key) const;
  /// Whether a host has taken the key's first message exactly once.
  [[nodiscard]] bool is_in_first_delivery(std::string_view key) const {
    return mailbox_of(key).firings == 1;
  }

  /// Appends a message. It may precede the end of `reindex_some`.
  void post(std::string_view key, std::string_view sender, std::string_view content);
  /// Removes the result of `first`. The key's next message is due at once.
  void remove(const waiting_message& removed);
  /// The same, but it returns the next message, and defers it as `take` does.
  [[nodiscard]] std::optional<waiting_message> remove_and_take(const waiting_message& removed);
  /// Returns the first message of each due mailbox, and defers it.
  [[nodiscard]] due_messages take(const std::vector<std::uint32_t>& partitions, std::size_t limit);

  /// As in `state_store`.
  [[nodiscard]] bool reindex_some() { return mailboxes_.reindex_some(); }
  [[nodiscard]] bool purge_some();

private:
  /// A missing or corrupt record reads as one with the version zero.
  [[nodiscard]] key_state mailbox_of(std::string_view key) const;
  [[nodiscard]] std::optional<waiting_message> first_in(const key_state& mailbox) const;
  std::optional<waiting_message> advance(const waiting_message& removed, bool takes_next);

  sdk::txn& txn_;
  const std::string_view group_;
  state_store mailboxes_;
};

}  // namespace groups
