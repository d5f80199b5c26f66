#include <troupe/commands/waiting.hpp>

#include <signal.h>

#include <ostream>
#include <utility>

#include <kj/exception.h>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>

#include "runtime/program/commands/invocation.hpp"

namespace troupe::cli {

wait_notice::wait_notice(std::ostream& err, const std::string& subject)
    : wait_notice(err, [subject] { return subject; }) {}

wait_notice::wait_notice(std::ostream& err, std::function<std::string()> find_subject) {
  this_invocation().needs_wait_notice = false;
  this_invocation().refuse_shortened_timeout();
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
