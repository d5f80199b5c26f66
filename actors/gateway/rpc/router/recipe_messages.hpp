/// What native gateways tell each other about calls of recipes, free of any encoding.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include <troupe/roles/recipe.hpp>

namespace troupe::rpc {

/// A capability of a recipe's answer. Recipes number them as they like; a recipe that is made anew,
/// or comes to lead again, begins another generation, in which the numbers mean something else.
struct recipe_capability {
  std::uint64_t number = 0;  ///< zero: what is mounted
  std::uint64_t generation = 0;
};

/// Of parameters or results: half of what a link between servers takes by default.
inline constexpr std::size_t most_recipe_bytes = std::size_t{8} << 20;

/// To the leader's gateway: a client's call. Each number is answered once, unless it is forgotten.
struct remote_call {
  std::uint64_t number = 0;
  std::string mount;
  recipe_capability target;
  std::uint64_t interface_id = 0;
  std::uint16_t method = 0;
  blob params;
  session_id session;
  identities who;
  std::uint64_t request_id = 0;
  std::optional<retry_scope> scope = {};
  /// Unless it is empty, the call accompanies a resume, and the leader must check the session.
  std::string session_password = {};
  std::uint64_t arrival = 0;  ///< These four are as in `role::recipe::call`.
  bool is_cancelled = false;
  bool is_privileged = false;
  bool is_repeated = false;
};
struct remote_cancel {
  std::uint64_t number = 0;
};
struct remote_forget {
  std::uint64_t number = 0;
};
/// The client dropped a capability; answered when what it held is given back. With an error it may
/// not be.
struct remote_release {
  std::uint64_t number = 0;
  std::string mount;
  recipe_capability target;
};
/// To the gateway of the client.
struct remote_answer {
  role::recipe::answered what;  ///< `call` is the number
  std::uint64_t generation = 0;
  std::uint8_t slot = 0;  ///< Set by `repeated_results`; zero for none.
};

using recipe_message =
    std::variant<remote_call, remote_cancel, remote_forget, remote_release, remote_answer>;

}  // namespace troupe::rpc
