/// Calls of recipes in simulated servers, for the tests of their authors.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/blob.hpp>
#include <troupe/roles/recipe.hpp>
#include <troupe/sdk/component_type.hpp>
#include <troupe/sdk/recipe.hpp>
#include <troupe/sdk/recipe_schema.hpp>

namespace troupe::testing {

/// A call of what is mounted, as a gateway makes it for a client.
struct sim_call {
  std::string mount;
  sdk::recipe_method method;  ///< by the interface's ids; the name is for people
  blob params;
  session_id session;  ///< of the client
  identities who = {};
  std::uint64_t capability = 0;  ///< of an answer, instead of what is mounted
  std::uint64_t request_id = 0;  ///< Identifies a retry, also of a method without CallOptions.
  bool is_repeated = false;      ///< An earlier attempt with that id may still arrive.
};

/// The host of recipes in all servers of a simulation, in place of a gateway. A call goes to the
/// recipe of one server, which answers `not_leader` where it does not lead. Single-threaded.
class sim_host {
public:
  using answer = role::recipe::answered;

  /// The type of its part in each server, for their deployments.
  [[nodiscard]] sdk::component_type type(std::string name = "testing.host");

  /// Makes a call, and gives its number; zero if nothing is mounted there in this server now.
  std::uint64_t begin(std::uint32_t server, const sim_call& what);
  /// Null as long as there is none.
  [[nodiscard]] const answer* find(std::uint64_t call) const;
  /// Whether there is an answer, or there will be none.
  [[nodiscard]] bool ended(std::uint64_t call) const;
  /// There will be none, because the server's process, or the recipe in it, ended first. Nobody
  /// knows what was done.
  [[nodiscard]] bool lost(std::uint64_t call) const { return ended(call) && find(call) == nullptr; }

  /// The client wants the outcome no more.
  void cancel(std::uint64_t call);
  /// The client's connection is gone.
  void forget(std::uint64_t call);
  /// The client drops a capability of an answer.
  void release(std::uint32_t server, const std::string& mount, std::uint64_t capability);
  /// How often a recipe was mounted there, in this and former processes of the server.
  [[nodiscard]] int times_mounted(std::uint32_t server, const std::string& mount) const;
  /// The mount of the recipe with this component name in a server, or an empty string.
  [[nodiscard]] std::string mount_of(std::uint32_t server, const std::string& component) const;
  /// Loads the JSON form of the recipe that is mounted there now.
  [[nodiscard]] result<sdk::recipe_schema> schema(std::uint32_t server,
                                                  const std::string& mount) const;

private:
  class desk;
  struct mounted_recipe {
    role::recipe::actor recipe;
    role::recipe::caller self;
    blob schema;
    std::vector<std::uint64_t> interfaces;
    std::string component;
  };
  struct open_call {
    std::uint32_t server = 0;
    std::string mount;
  };
  using place = std::pair<std::uint32_t, std::string>;

  [[nodiscard]] const mounted_recipe* recipe_of(std::uint64_t call) const;
  void mounted(const place& where, mounted_recipe what);
  void answered(const answer& message);
  void process_ended(std::uint32_t server);

  std::map<place, mounted_recipe> mounts_;
  std::map<place, int> times_mounted_;
  std::map<std::uint64_t, open_call> open_;
  std::map<std::uint64_t, answer> answers_;
  std::uint64_t last_ = 0;
};

}  // namespace troupe::testing
