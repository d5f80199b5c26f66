/// The errors of a client that gets no session, or none that it can use.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <kj/async.h>

#include <troupe/base/text.hpp>
#include <troupe/client/session.hpp>
#include <troupe/client/settings.hpp>

#include "runtime/client/cpp/wrong_address.hpp"

namespace troupe::client {

/// @param last_failure why the last attempt to connect has failed; may be empty.
inline std::string no_session_text(const settings& options, std::string_view last_failure) {
  if (last_failure.starts_with(wrong_address_prefix)) return std::string{last_failure};
  const auto servers = (options.servers.empty() ? "" : " at ") + joined(options.servers, ", ");
  const bool has_advice = last_failure.find("; ") != std::string_view::npos;
  return formatted(
      "no session was opened{} within {} ms{}{}", servers, options.session_timeout.count(),
      last_failure.empty() ? "" : formatted(" ({})", last_failure),
      has_advice ? "" : "; check that the servers run, and that these are their native ports");
}

/// Returns why a program cannot use a session whose timeout the server has shortened, if it has.
/// The default timeout adapts to the server.
inline std::optional<std::string> timeout_objection(milliseconds requested, milliseconds granted) {
  if (granted >= requested || requested == settings{}.session_timeout) return std::nullopt;
  return formatted("the session timeout is {} ms, but the server allows at most {} ms; lower it, "
                   "or raise the server's sessions.timeout.max",
                   requested.count(), granted.count());
}

/// Resolves when all addresses have proved wrong, and never once `opening` has connected.
kj::Promise<void> when_addresses_are_wrong(const session& opening, kj::Timer& timer);

}  // namespace troupe::client
