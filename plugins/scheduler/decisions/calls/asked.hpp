/// Reads the retry records of releases before 0.3.0.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/base/blob.hpp>
#include <troupe/base/decision.hpp>
#include <troupe/base/ids.hpp>

#include "core/znodes/layout.hpp"

namespace scheduler {

/// asked/<session>, ephemeral: the newest answers to the changing calls of a session, by the ids
/// that the client gave them. Written by the decision that a call is, so an answer is there if and
/// only if the call was done, on every server; and a call that is made again, after a lost
/// connection or a change of leader, finds it.

/// A call as its session named it.
struct asked_call {
  troupe::session_id session;
  std::uint64_t request = 0;  ///< 0: it has no name, and is never remembered
};

/// The answer to this call, if it was done before.
std::optional<troupe::blob> answered_before(troupe::decision_tree& tree, const layout& paths,
                                            const asked_call& call);

}  // namespace scheduler
