/// The part of a member's actor that takes the stored messages of its partitions from the servers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "core/inbox.hpp"
#include "linked_member.hpp"

namespace troupe::groups {

/// A message is a request to its entity. The servers repeat it after any failure.
class receiving_member : public linked_member {
public:
  /// With `is_stateful`, the entities take a `stored_message`. Otherwise they get its content, and
  /// their answer removes it.
  receiving_member(caf::actor_config& config, endpoint servers, entities_options options,
                   bool is_host, bool is_stateful);

protected:
  /// Keeps `content`, which begins with the key, for the request `id`.
  virtual void hold_message(routing::request_id id, caf::message content) = 0;

  void deliver_messages(const std::vector<delivery>& deliveries);
  [[nodiscard]] bool is_message(routing::request_id id) const { return requests_.contains(id); }
  /// One of these two ends each request for which `is_message` holds. An empty `cause` is not
  /// logged.
  void on_message_answered(routing::request_id id, const caf::error& error);
  void on_message_failed(routing::request_id id, const std::string& cause);

private:
  struct message_request {
    std::string key;
    std::uint64_t message = 0;
    std::string sender;
    std::uint64_t token = 0;  ///< Of the key's partition, when the message was taken.
  };

  void on_partitions() override;
  void take_due_messages();
  void deliver_message(const delivery& taken);
  void remove_answered(const message_request& answered, std::optional<std::string> refusal);
  void warn_of_message(const std::string& key, const std::string& cause);

  const bool is_stateful_;
  routing::inbox inbox_;
  std::unordered_map<routing::request_id, message_request> requests_;
  std::vector<routing::partition_grant> grants_;  ///< In the order of their partitions.
  std::uint64_t inbox_incarnation_ = 0;
  std::uint64_t last_take_ = 0;  ///< Numbers the calls. An earlier one has outdated grants.
  bool is_taking_ = false;       ///< The last call is in flight.
  routing::duration next_due_{0}, paused_until_{0}, next_warning_{0};
};

}  // namespace troupe::groups
