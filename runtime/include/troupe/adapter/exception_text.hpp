/// Keeps the text of an exception that ends an application's actor.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <caf/actor.hpp>

namespace troupe::adapter {

/// Makes the exit reason of `actor` carry the text of an exception from any later message. CAF 1.1
/// does that itself, and both versions print the text. An error from the actor's own exception
/// handler stays as it is. Any thread may call this, while the actor runs.
/// @param may_print whether CAF's default handler may print the text.
void keep_exception_text(const caf::actor& actor, bool may_print);

}  // namespace troupe::adapter
