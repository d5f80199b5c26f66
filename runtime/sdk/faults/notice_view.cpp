#include "runtime/sdk/faults/notice_view.hpp"

#include <string>

namespace troupe::sdk::faults {

notice_view view_of(const handler_scope::description& handler, fault_outcome outcome) noexcept {
  return {.outcome = outcome,
          .plugin = handler.owner->plugin,
          .version = handler.owner->version,
          .mount = handler.owner->mount,
          .kind = handler.kind,
          .name = handler.name,
          .timer = handler.timer,
          .call = handler.call};
}

fault_notice copy_of(const notice_view& notice) {
  const auto cut = [](std::string_view text) {
    return std::string{text.substr(0, max_text_bytes)};
  };
  return {notice.id,          notice.server,       notice.outcome,    notice.time,
          cut(notice.plugin), cut(notice.version), cut(notice.mount), notice.kind,
          cut(notice.name),   cut(notice.timer),   notice.call,       cut(notice.cause)};
}

}  // namespace troupe::sdk::faults
