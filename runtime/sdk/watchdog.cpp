#include <troupe/sdk/watchdog.hpp>

#include <cstdlib>
#include <utility>

#include "runtime/sdk/faults/watchdog_thread.hpp"

namespace troupe::sdk {

watchdog::watchdog(std::chrono::nanoseconds limit, barker bark) {
  owner_.limit = limit;
  owner_.watchdog = faults::watchdog_thread::shared();
  owner_.on_hang = [this, bark = std::move(bark)](const std::string& name) {
    std::unique_lock lock{mutex_};
    const auto asked_by = asked_by_;
    lock.unlock();
    bark(name, asked_by);
  };
}

void watchdog::is_for(const call_identity& asked_by) {
  const std::lock_guard lock{mutex_};
  asked_by_ = asked_by;
}

void watchdog::end_process(std::string_view event, std::vector<log::field> about,
                           std::string_view limit) {
  about.emplace_back("effect", "the process exits, so that another server can lead");
  about.emplace_back("do", "repair or remove the plugin; if it was only slow, raise " +
                               std::string{limit});
  log::write(log::level::error, event, about);
  log::flush();
  std::abort();
}

}  // namespace troupe::sdk
