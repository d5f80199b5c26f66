#include "runtime/program/cli/call/json_caller.hpp"

#include <optional>
#include <random>

#include <troupe/commands/ending_signals.hpp>
#include <troupe/commands/session.hpp>

#include "runtime/program/cli/call/codec/remote_recipe.hpp"

namespace troupe::cli {

/// The session numbers its own requests from 1, so these ids have the top bit set.
std::uint64_t random_request_id() {
  std::random_device device;
  return std::uniform_int_distribution<std::uint64_t>{std::uint64_t{1} << 63}(device);
}

std::string json_caller::call(client::blocking_session& session, const std::string& mount,
                              const std::string& method_name, const std::string& params) {
  const remote_recipe recipe{session, mount};
  if (!schemas_.contains(mount)) {
    const auto fetched = recipe.schema();
    if (!fetched) throw recipe_refusal{error_code::unimplemented, fetched.error().message};
    schemas_.emplace(mount, *fetched);
  }
  const auto& schema = schemas_.at(mount);
  const auto method = schema.find(method_name);
  if (!method) throw recipe_refusal{error_code::unimplemented, method.error().message};
  const auto encoded = schema.encode(**method, params, random_request_id());
  if (!encoded) throw recipe_refusal{error_code::bad_arguments, encoded.error().message};

  // Otherwise an interrupted call would go on waiting until the session times out.
  std::optional<before_ending> leave;
  if (encoded->wait_ms != 0) leave.emplace([&session] { session.close(); });
  const auto answer = recipe.invoke(**method, *encoded);
  leave.reset();
  if (!answer)
    throw recipe_refusal{client::to_error_code(answer.error().what), answer.error().text,
                         answer.error().recipe_code};
  const auto results = schema.decode(**method, *answer);
  if (!results) throw recipe_refusal{error_code::system_error, results.error().message};
  return *results;
}

}  // namespace troupe::cli
