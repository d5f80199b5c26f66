/// JSON calls from an embedding application's threads to the recipes of its deployment.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/client/request.hpp>
#include <troupe/roles/recipe.hpp>
#include <troupe/sdk/recipe_schema.hpp>

namespace troupe::embed {

class client_core;
class engine;

/// Makes the calls of one client, and caches the schemas. Thread-safe.
class recipe_caller {
public:
  explicit recipe_caller(std::weak_ptr<engine> deployment) : engine_(std::move(deployment)) {}

  /// Waits for the results. Must not run on the deployment's thread.
  call_result<std::string> call(client_core& session, const std::string& component,
                                const std::string& method, std::string_view json);

private:
  struct known_recipe {
    std::string mount;
    sdk::recipe_schema schema;
  };

  call_result<std::string> invoke(client_core& session, const std::string& component,
                                  const std::string& method, std::string_view json);
  call_result<known_recipe> find(engine& deployment, const role::recipe::local_host& host,
                                 const std::string& component);

  const std::weak_ptr<engine> engine_;
  std::mutex mutex_;
  /// By component. A deployment never changes a recipe's mount or schema while it runs.
  std::map<std::string, known_recipe> known_;
  std::uint64_t plan_version_ = 0;  ///< Of the engine, for which `known_` is valid.
};

}  // namespace troupe::embed
