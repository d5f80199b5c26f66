#include <troupe/commands/waiting.hpp>

#include <signal.h>

#include <ostream>
#include <utility>

#include <kj/exception.h>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>

#include "runtime/program/commands/invocation.hpp"

namespace troupe::cli {
namespace {

/// Users of flock(1) and curl take `--timeout` for the limit of the wait.
void warn_of_changed_timeout(std::ostream& err) {
  if (!this_invocation().has_timeout_option) return;
  const auto ms = this_invocation().changed_timeout_ms.exchange(0);
  if (ms == 0) return;
  err << "troupe: warning: --timeout sets the session timeout, for which the server has granted "
      << (ms % 1000 == 0 ? std::to_string(ms / 1000) + "s" : std::to_string(ms) + "ms")
      << " instead; to limit the wait, use --max-wait\n";
}

}  // namespace

wait_notice::wait_notice(std::ostream& err, const std::string& subject)
    : wait_notice(err, [subject] { return subject; }) {}

wait_notice::wait_notice(std::ostream& err, std::function<std::string()> find_subject) {
  this_invocation().needs_wait_notice = false;
  warn_of_changed_timeout(err);
  if (!this_invocation().explains_waits()) return;
  // The thread inherits this mask. It must not take a signal that the command handles.
  sigset_t all, previous;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, &previous);
  const auto restore = kj::defer([&] { ::pthread_sigmask(SIG_SETMASK, &previous, nullptr); });
  thread_ = std::thread{[&err, find = std::move(find_subject), ended = ended_.get_future()] {
    if (ended.wait_for(wait_notice_delay) == std::future_status::ready) return;
    std::string subject;
    if (kj::runCatchingExceptions([&] { subject = find(); }) != nullptr) return;
    err << formatted("troupe: waiting for {}; --max-wait DURATION limits the wait{}",
                     harmless(subject),
                     this_invocation().has_timeout_option ? ", and --timeout does not\n" : "\n");
  }};
}

wait_notice::~wait_notice() {
  ended_.set_value();
  if (thread_.joinable()) thread_.join();
}

}  // namespace troupe::cli
