#include "inspection.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "lease.hpp"
#include "queue_store.hpp"
#include "schemas/queue.capnp.h"

namespace queues {
namespace {

using troupe::api::queues::Queues;

queue_store open_for_reader(sdk::txn& txn, const settings& options, capnp::Text::Reader name) {
  queue_store queue{txn, options, sdk::view_of(name)};
  queue.require(troupe::permission_read);
  queue.require_exists();
  return queue;
}

void write_delivery(const sdk::txn& txn, const message& from,
                    troupe::api::queues::Delivery::Builder to) {
  to.setId(from.id);
  to.setData(sdk::data_of(from.data));
  to.setDataHidden(!from.delivery.shows_data);
  to.setDeliveries(from.deliveries);
  to.setGroup(from.group);
  to.setPutAtMs(from.put_at_ms);
  to.setReason(from.reason);
  to.setConsumer(from.delivery.consumer.name);
  to.setSession(from.delivery.consumer.session);
  to.setTakenAtMs(from.delivery.taken_at_ms);
  if (from.delivery.deadline_ms != 0)
    to.setDeadlineMs(txn.to_calendar({from.delivery.deadline_ms}).ms);
}

/// `in_flight` lists the leases in the order of their takes, and then the records by id. Its cursor
/// is `ID[/LEASE[/POSITION]]`.
struct delivery_cursor {
  std::string after_id;      ///< The list omits the ids up to this one.
  std::string lease_name;    ///< The first lease to read.
  std::size_t position = 0;  ///< The first message to read in that lease.
};

/// Sorts behind the names of all leases.
constexpr std::string_view behind_leases = "~";

delivery_cursor parse_cursor(std::string_view text) {
  const auto pop = [&text] {
    std::string part{text.substr(0, text.find('/'))};
    text.remove_prefix(std::min(part.size() + 1, text.size()));
    return part;
  };
  delivery_cursor cursor{pop(), pop()};
  cursor.position = troupe::take_number<std::size_t>(text).value_or(0);
  return cursor;
}

class delivery_page {
public:
  explicit delivery_page(std::size_t max) : max_(max) {}

  [[nodiscard]] std::size_t max() const noexcept { return max_; }
  [[nodiscard]] const std::vector<message>& messages() const noexcept { return messages_; }
  /// Returns false if the page is full.
  [[nodiscard]] bool add(message held) {
    bytes_ += held.data.size();
    if (messages_.size() == max_ || (!messages_.empty() && bytes_ > max_data_bytes)) return false;
    if (!held.delivery.shows_data) held.data.clear();
    messages_.push_back(std::move(held));
    return true;
  }

private:
  std::size_t max_, bytes_ = 0;
  std::vector<message> messages_;
};

/// Returns the next cursor, or an empty text if the page has room for the rest of the leases.
std::string add_leases(sdk::txn& txn, queue_store& queue, const delivery_cursor& from,
                       delivery_page& page) {
  constexpr std::size_t max_omitted = 2000;
  const auto cursor_at = [&](const std::string& name, std::size_t position) {
    return from.after_id + "/" + name + "/" + std::to_string(position);
  };
  auto names = txn.children(queue.leases(), page.max() + 1, from.lease_name);
  const bool has_more = names.size() > page.max();
  if (!from.lease_name.empty()) names.insert(names.begin(), from.lease_name);
  std::size_t omitted = 0;
  for (const auto& name : names) {
    const auto stored = lease::read(txn, existing_child(queue.leases(), name));
    for (auto at = name == from.lease_name ? from.position : 0; stored && at < stored->size();
         ++at) {
      if (!stored->term_at(at)) continue;
      const bool is_omitted = stored->message_at(at, false).id <= from.after_id;
      if (is_omitted ? ++omitted > max_omitted : !page.add(stored->message_at(at, true)))
        return cursor_at(name, at);
    }
  }
  return has_more ? cursor_at(names.back(), max_batch) : std::string{};
}

/// Returns the next cursor, or an empty text if the page has room for the rest of the records.
std::string add_records(sdk::txn& txn, queue_store& queue, std::string after_id,
                        delivery_page& page) {
  for (const auto& id : txn.children(queue.parent(state::in_flight), page.max() + 1, after_id)) {
    if (!page.add(queue.find(state::in_flight, id).value()))
      return txn.child_count(queue.leases()) == 0 ? after_id
                                                  : after_id + "/" + std::string{behind_leases};
    after_id = id;
  }
  return {};
}

void list_in_flight(sdk::txn& txn, const settings& options, Queues::InFlightParams::Reader params,
                    Queues::InFlightResults::Builder results) {
  auto queue = open_for_reader(txn, options, params.getQueue());
  delivery_page page{queue.checked_batch(params.getMax())};
  const auto from = parse_cursor(sdk::view_of(params.getAfter()));
  auto next = add_leases(txn, queue, from, page);
  if (next.empty()) next = add_records(txn, queue, from.after_id, page);
  results.setNext(next);
  auto list = results.initDeliveries(static_cast<unsigned>(page.messages().size()));
  for (unsigned i = 0; i < list.size(); ++i)
    write_delivery(txn, page.messages()[i], list[i]);
}

void show_activity(sdk::txn& txn, const settings& options, Queues::ActivityParams::Reader params,
                   Queues::ActivityResults::Builder results) {
  const auto report = open_for_reader(txn, options, params.getQueue()).activity();
  results.setIntervalMs(activity_log::interval_ms);
  auto traffic = results.initTraffic(static_cast<unsigned>(report.traffic.size()));
  for (unsigned i = 0; i < traffic.size(); ++i) {
    const auto& [start_ms, counts] = report.traffic[i];
    traffic[i].setStartMs(txn.to_calendar({start_ms}).ms);
    traffic[i].setPut(static_cast<std::uint32_t>(counts.put));
    traffic[i].setDelivered(static_cast<std::uint32_t>(counts.delivered));
    traffic[i].setAcked(static_cast<std::uint32_t>(counts.acked));
    traffic[i].setFailed(static_cast<std::uint32_t>(counts.failed));
  }
  auto consumers = results.initConsumers(static_cast<unsigned>(report.consumers.size()));
  unsigned position = 0;
  for (const auto& [id, known] : report.consumers) {
    auto consumer = consumers[position++];
    consumer.setConsumer(id.name);
    consumer.setSession(id.session);
    consumer.setDelivered(static_cast<std::int64_t>(known.counts.delivered));
    consumer.setAcked(static_cast<std::int64_t>(known.counts.acked));
    consumer.setFailed(static_cast<std::int64_t>(known.counts.failed));
    consumer.setLastCallMs(txn.to_calendar({known.last_call_ms}).ms);
  }
}

}  // namespace

void serve_inspection(sdk::recipe& recipe, const shared_settings& options) {
  recipe.serve(&Queues::Client::inFlightRequest, options, list_in_flight);
  recipe.serve(&Queues::Client::activityRequest, options, show_activity);
}

}  // namespace queues
