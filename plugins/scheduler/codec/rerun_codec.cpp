#include "codec/rerun_codec.hpp"

#include <optional>
#include <utility>

#include <schemas/scheduler.capnp.h>

#include "codec/capnp_bytes.hpp"

namespace scheduler {

troupe::blob encode(const rerun_record& record) {
  return encoded<wire::RerunRecord>([&](wire::RerunRecord::Builder root) {
    root.setAfter(text_of(record.after));
    root.setRequested(record.requested);
    root.setLatest(record.latest);
    root.setUser(text_of(record.user));
  });
}

bool decode(std::string_view bytes, rerun_record& to) {
  auto record = decoded<wire::RerunRecord>(bytes, [](wire::RerunRecord::Reader root) {
    return std::optional{rerun_record{string_of(root.getAfter()), root.getRequested(),
                                      root.getLatest(), string_of(root.getUser())}};
  });
  if (record) to = std::move(*record);
  return record.has_value();
}

}  // namespace scheduler
