#include <algorithm>
#include <stdexcept>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/testing/recipe_contract.hpp>

#include "runtime/testing/contract/contract_world.hpp"

namespace troupe::testing {
namespace {

constexpr std::string_view unique_placeholder = "${unique}";

sample_call with_unique_name(sample_call sample, const std::string& name) {
  for (auto at = sample.params.find(unique_placeholder); at != std::string::npos;
       at = sample.params.find(unique_placeholder, at))
    sample.params.replace(at, unique_placeholder.size(), name);
  return sample;
}

/// Returns the mount as it is `retention` after the end of the life's session.
mount_image live_once(contract_world& world, const std::vector<sample_call>& life,
                      const std::string& name, nanoseconds retention) {
  auto& client = world.ensemble().client(1);
  for (const auto& sample : life) {
    if (sample.prepare) sample.prepare(world.admin().client());
    world.admin().settle();
    const auto call = world.resolve(with_unique_name(sample, name));
    const auto reply = world.send(call);
    if (sample.effect == call_effect::waits) continue;
    if (!reply.succeeded)
      throw std::runtime_error{formatted("{} fails with {}", sample.method, reply.text)};
    world.keep_results(call, reply);
  }
  if (!client.close() || !client.open()) throw std::runtime_error{"cannot replace the session"};
  world.use_session(client.session());
  world.ensemble().run_for(retention);
  world.require_healthy();
  return world.admin().settle();
}

}  // namespace

std::vector<std::string> leftover_violations(const recipe_contract& contract,
                                             const std::vector<sample_call>& life,
                                             std::chrono::seconds retention, std::uint64_t seed) {
  const auto has_name = [](const sample_call& sample) {
    return sample.params.find(unique_placeholder) != std::string::npos;
  };
  if (std::ranges::none_of(life, has_name))
    return {"leftovers: no call uses ${unique}; put it into the object's name"};
  std::vector<std::string> violations;
  sdk::log::set_level(sdk::log::level::none);
  try {
    contract_world world{contract, seed};
    const auto first = live_once(world, life, "first", retention);
    const auto second = live_once(world, life, "second", retention);
    // A periodic timer changes its name, but adds no znode.
    for (const auto& [path, node] : second)
      if (second.size() > first.size() && !first.contains(path))
        violations.push_back(formatted("leftovers: {} stays after its object's last use", path));
  } catch (const std::exception& error) {
    violations.push_back(formatted("leftovers: {}", error.what()));
  }
  sdk::log::set_level(sdk::log::level::info);
  return violations;
}

}  // namespace troupe::testing
