#include "client/codec/task_records.hpp"

#include <schemas/scheduler.capnp.h>

#include "client/codec/message_bytes.hpp"

namespace troupe::cli {
namespace {

namespace wire = scheduler::wire;

template <class Root, class Made, class Fill>
std::optional<Made> made_of(std::string_view bytes, Fill fill) {
  Made made;
  if (!read_message<Root>(bytes, [&](typename Root::Reader from) { fill(from, made); }))
    return std::nullopt;
  return made;
}

}  // namespace

std::optional<job_state> job_state_in(std::string_view bytes) {
  return made_of<wire::JobRecord, job_state>(bytes, [](auto from, job_state& to) {
    to = {from.getRevision(), from.getPaused(), from.getDeleted()};
  });
}

std::optional<trigger_state> trigger_state_in(std::string_view bytes) {
  return made_of<wire::TriggerRecord, trigger_state>(bytes, [](auto from, trigger_state& to) {
    const auto indexed = from.getIndexedExecuting() + from.getIndexedWaiting();
    to = {from.getLast(), from.getNext(), from.getActive().size() + indexed + from.getPostponed(),
          from.getQueued().size()};
  });
}

std::optional<pool_state> pool_state_in(std::string_view bytes) {
  return made_of<wire::PoolRecord, pool_state>(bytes, [](auto from, pool_state& to) {
    to = {from.getLimit(), from.getUsed(), from.getPaused()};
  });
}

std::optional<holding_state> holding_state_in(std::string_view bytes) {
  return made_of<wire::HoldingRecord, holding_state>(bytes, [](auto from, holding_state& to) {
    to.load = from.getLoad();
    to.is_stalled = from.getStalledAt() != 0;
    for (const auto one : from.getUsed())
      to.used[text_of(one.getName())] = one.getAmount();
  });
}

std::optional<waiting_kind> waiting_kind_in(std::string_view bytes) {
  return made_of<wire::ClassRecord, waiting_kind>(bytes, [](auto from, waiting_kind& to) {
    to = {text_of(from.getDemand().getPool()), text_of(from.getObstacle())};
  });
}

}  // namespace troupe::cli
