/// Who notices that code of a plugin hangs.
#pragma once

#include <chrono>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/decision.hpp>
#include <troupe/sdk/handler_scope.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::sdk {

/// A `handler_scope` with a limit and a reaction of its own, for plugins that watch other code than
/// a recipe's handlers. The server does not use it. One thing at a time.
class watchdog {
public:
  /// Gets what `watched` was given.
  using barker = std::function<void(const std::string& name, const call_identity& asked_by)>;

  /// `bark` is called on the watchdog's thread, once for each thing that takes longer than `limit`;
  /// it may end the process. Zero: nobody watches.
  watchdog(std::chrono::nanoseconds limit, barker bark);
  watchdog(const watchdog&) = delete;
  watchdog& operator=(const watchdog&) = delete;

  /// While it lives, what has this name runs, for this call.
  class watched {
  public:
    watched(watchdog& by, std::string_view name, const call_identity& asked_by = {})
        : name_(name), scope_(by.owner_, handler_kind::message, name_) {
      by.is_for(asked_by);
    }

  private:
    const std::string name_;
    const handler_scope scope_;
  };

  /// What runs is for this call from now on.
  void is_for(const call_identity& asked_by);

  /// For a `barker`: nothing else can stop what hangs, and as long as it does, this server answers
  /// nobody. Logs `event` with what it is `about`, and what to do.
  /// @param limit what people call the option that sets the limit.
  [[noreturn]] static void end_process(std::string_view event, std::vector<log::field> about,
                                       std::string_view limit);

private:
  std::mutex mutex_;
  call_identity asked_by_;
  handler_owner owner_;
};

}  // namespace troupe::sdk
