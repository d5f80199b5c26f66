/// The record of a worker's inbox.
#include <capnp/any.h>
#include <schemas/scheduler.capnp.h>

#include "codec/amounts.hpp"
#include "codec/capnp_bytes.hpp"
#include "codec/record_codec.hpp"
#include "codec/record_sizes.hpp"

namespace scheduler {

troupe::blob encode(const holding_record& record) {
  return encoded<capnp::AnyPointer>([&](capnp::AnyPointer::Builder pointer) {
    const bool is_stalled = record.stalled_at != 0;
    auto root =
        init_record<wire::HoldingRecord>(pointer, record.drain.until != 0, is_stalled ? 5 : 3,
                                         is_stalled || !record.users.empty() ? 4 : 3);
    root.setSession(record.session);
    root.setGone(record.gone);
    root.setTasks(record.tasks);
    root.setLoad(record.load);
    put_amounts(record.used, root.initUsed(static_cast<unsigned>(record.used.size())));
    put_texts(root.initApart(static_cast<unsigned>(record.apart.size())), record.apart);
    root.setBegins(record.begins);
    put_amounts(record.spread, root.initSpread(static_cast<unsigned>(record.spread.size())));
    if (!record.users.empty())
      put_texts(root.initUsers(static_cast<unsigned>(record.users.size())), record.users);
    root.setUnrestricted(record.is_unrestricted);
    if (record.drain.until != 0) root.setDrainedUntil(record.drain.until);
    if (!is_stalled) return;
    root.setStalledAt(record.stalled_at);
    root.setWorkingSlots(record.working_slots);
  });
}

bool decode(std::string_view bytes, holding_record& to) {
  const auto read = [&](wire::HoldingRecord::Reader root) -> std::optional<bool> {
    to = {root.getSession(),
          root.getGone(),
          root.getTasks(),
          root.getLoad(),
          amounts_of(root.getUsed()),
          {},
          root.getBegins(),
          amounts_of(root.getSpread())};
    for (const auto group : root.getApart())
      to.apart.push_back(string_of(group));
    for (const auto user : root.getUsers())
      to.users.push_back(string_of(user));
    to.is_unrestricted = root.getUnrestricted();
    to.stalled_at = root.getStalledAt();
    to.working_slots = root.getWorkingSlots();
    to.drain = {root.getDrainedUntil()};
    return true;
  };
  return decoded<wire::HoldingRecord>(bytes, read).has_value();
}

}  // namespace scheduler
