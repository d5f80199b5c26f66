/// Shows the mailbox of a blocking actor to ThreadSanitizer. Debian's CAF is not instrumented, so
/// data that a caller uses after `receive` has returned would be reported as a race. These
/// definitions take precedence over CAF's, and order the sending of a message before its handler.
#if defined(__SANITIZE_THREAD__)

#include <sanitizer/tsan_interface.h>

#include <utility>

#include <caf/blocking_actor.hpp>

#include "tsan_original.hpp"

namespace caf {

using troupe::test::original;

void blocking_actor::enqueue(mailbox_element_ptr element, execution_unit* unit) {
  static const auto next = original<void, blocking_actor*, mailbox_element_ptr, execution_unit*>();
  __tsan_release(element.get());
  next(this, std::move(element), unit);
}

intrusive::task_result blocking_actor::mailbox_visitor::operator()(mailbox_element& element) {
  static const auto next = original<intrusive::task_result, mailbox_visitor*, mailbox_element&>();
  __tsan_acquire(&element);
  return next(this, element);
}

}  // namespace caf

#endif
