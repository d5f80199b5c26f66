#include "runtime/sdk/typed/session_watcher.hpp"

#include <memory>
#include <optional>

#include "runtime/sdk/typed/session_marks.hpp"

namespace troupe::sdk::typed {

void session_watcher::ended(const std::string& name) {
  actor_.decide(
      "session end", [name](txn& in) { check_session(in, name); },
      [this](error_code error, const std::string&) {
        if (error != error_code::ok) scan_later();
      });
}

void session_watcher::scan(const std::string& after) {
  const auto next = std::make_shared<std::optional<std::string>>();
  actor_.decide(
      "session scan", [next, after](txn& in) { *next = check_sessions(in, after); },
      [this, next](error_code error, const std::string&) {
        if (error != error_code::ok) return scan_later();
        if (const auto& from = *next) scan(*from);
      });
}

void session_watcher::scan_later() {
  retry_ = actor_.start_timer(retry_pause, [this] { scan({}); });
}

}  // namespace troupe::sdk::typed
