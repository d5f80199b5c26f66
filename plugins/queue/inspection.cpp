#include "inspection.hpp"

#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/typed_recipe.hpp>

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

void list_in_flight(sdk::txn& txn, const settings& options, Queues::InFlightParams::Reader params,
                    Queues::InFlightResults::Builder results) {
  auto queue = open_for_reader(txn, options, params.getQueue());
  const auto max = queue.checked_batch(params.getMax());
  const auto ids =
      txn.children(queue.parent(state::in_flight), max + 1, sdk::view_of(params.getAfter()));
  std::vector<message> page;
  std::size_t bytes = 0;
  for (const auto& id : ids) {
    if (page.size() == max) break;
    auto held = queue.find(state::in_flight, id).value();
    bytes += held.data.size();
    if (!page.empty() && bytes > max_data_bytes) break;
    if (!held.delivery.shows_data) held.data.clear();
    page.push_back(std::move(held));
  }
  if (page.size() < ids.size()) results.setNext(page.back().id);
  auto deliveries = results.initDeliveries(static_cast<unsigned>(page.size()));
  for (unsigned i = 0; i < deliveries.size(); ++i)
    write_delivery(txn, page[i], deliveries[i]);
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
