/// Asks one server for the state of its ensemble.
#pragma once

#include <vector>

#include <troupe/client/session.hpp>

#include "runtime/program/cli/doctor/core/ensemble_state.hpp"

namespace troupe::cli::doctor {

struct examination {
  ensemble_state state;
  std::vector<client::mount> mounts;  ///< Of the asked server, which tells them to every caller.
};

/// Tries each server once, in order, until one gives a session. If none does, the result comes from
/// the server that has said the most. A failure becomes a `gap` of the state.
/// Once it has any reports, it asks for no more after `session_timeout`.
examination examine(client::settings connection);

}  // namespace troupe::cli::doctor
