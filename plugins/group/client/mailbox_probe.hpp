/// Finds out when an actor has worked off its mailbox, without a message that its handlers see.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <caf/actor.hpp>
#include <caf/message_id.hpp>
#include <caf/scheduled_actor.hpp>
#include <caf/send.hpp>

#include <troupe/adapter/messages.hpp>
#include <troupe/embed/session.hpp>

#include "core/effects.hpp"

namespace troupe::groups {

/// The answer to a probe.
struct mailbox_probed {
  routing::operation_id operation = 0;
  std::string key;
};

struct mailbox_probe {
  std::shared_ptr<void> answer_when_dropped;
};

}  // namespace troupe::groups

TROUPE_SESSION_MESSAGE(troupe::groups::mailbox_probed);
TROUPE_SESSION_MESSAGE(troupe::groups::mailbox_probe);

namespace troupe::groups {

/// A blocking actor would keep a probe in its mailbox for ever.
inline bool answers_probes(const caf::actor& target) {
  return dynamic_cast<caf::scheduled_actor*>(caf::actor_cast<caf::abstract_actor*>(target)) !=
         nullptr;
}

/// `self` receives `answer` when `target` has handled its earlier messages and awaits nothing, or
/// has ended.
///
/// The probe is a response to a request that `target` has never made. CAF 0.17 and 1.1 both keep it
/// during an `await`, and otherwise drop it in turn. A system request such as `(sys, get, "info")`
/// would not do, because CAF 1.1 answers those during an `await`.
inline void send_probe(caf::scheduled_actor& self, const caf::actor& target,
                       mailbox_probed answer) {
  // CAF numbers an actor's requests from 1, in 60 bits.
  constexpr std::uint64_t unused_request = std::uint64_t{1} << 59U;
  const auto on_drop = [answer = std::move(answer), prober = self.address()](void* /*null*/) {
    if (const auto handle = caf::actor_cast<caf::actor>(prober)) caf::anon_send(handle, answer);
  };
  auto element = adapter::make_element(mailbox_probe{{nullptr, on_drop}});
  element->mid = caf::make_message_id(unused_request).response_id();
  target->enqueue(std::move(element), self.context());
}

}  // namespace troupe::groups
