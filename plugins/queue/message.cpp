#include "message.hpp"

#include <utility>

namespace queues {

using troupe::api::queues::StoredMessage;

std::optional<message> decode_message(const troupe::blob& record) {
  if (record.size() == 0) return std::nullopt;
  try {
    return sdk::read_params<StoredMessage>(record, [](StoredMessage::Reader stored) {
      return message{stored.getId(),
                     std::string{sdk::view_of(stored.getData())},
                     std::string{sdk::view_of(stored.getGroup())},
                     stored.getReason(),
                     stored.getTimer(),
                     stored.getDeliveries(),
                     stored.getPutAtMs(),
                     stored.getDueAtMs(),
                     stored.getExpiresAtMs(),
                     stored.getToken(),
                     troupe::session_id{stored.getSession()},
                     false,
                     decode_delivery(stored.getDelivery()),
                     stored.getLosses()};
    });
  } catch (const sdk::bad_call&) {
    return std::nullopt;
  }
}

message corrupt_message(std::string id, std::string_view record, std::int64_t put_at_ms) {
  return {.id = std::move(id),
          .data = std::string{record.substr(0, max_data_bytes)},
          .reason = "the message's znode held no valid record",
          .put_at_ms = put_at_ms,
          .is_corrupt = true};
}

void write_message(sdk::txn& txn, const sdk::znode& node, const message& stored, bool with_data) {
  sdk::write_record<StoredMessage>(txn, node, [&](auto record) {
    record.setId(stored.id);
    if (with_data) record.setData(sdk::data_of(stored.data));
    if (!stored.group.empty()) record.setGroup(stored.group);
    if (!stored.reason.empty()) record.setReason(stored.reason);
    if (!stored.timer.empty()) record.setTimer(stored.timer);
    record.setDeliveries(stored.deliveries);
    record.setLosses(stored.losses);
    record.setPutAtMs(stored.put_at_ms);
    record.setDueAtMs(stored.due_at_ms);
    record.setExpiresAtMs(stored.expires_at_ms);
    record.setToken(stored.token);
    record.setSession(stored.session.value);
    if (stored.delivery.deadline_ms != 0) encode_delivery(stored.delivery, record.initDelivery());
  });
}

delivery_info decode_delivery(troupe::api::queues::StoredDelivery::Reader stored) {
  return {{std::string{sdk::view_of(stored.getConsumer())}, stored.getSession()},
          stored.getTakenAtMs(),
          stored.getDeadlineMs(),
          stored.getShowsData()};
}

void encode_delivery(const delivery_info& from, troupe::api::queues::StoredDelivery::Builder to) {
  to.setConsumer(from.consumer.name);
  to.setSession(from.consumer.session);
  to.setTakenAtMs(from.taken_at_ms);
  to.setDeadlineMs(from.deadline_ms);
  to.setShowsData(from.shows_data);
}

}  // namespace queues
