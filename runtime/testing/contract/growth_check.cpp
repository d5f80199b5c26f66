#include "runtime/testing/contract/growth_check.hpp"

#include <stdexcept>
#include <utility>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>

namespace troupe::testing {
namespace {

/// A consumer may add a znode for each item that the samples have stored, but not this many.
constexpr int growth_repetitions = 20;

}  // namespace

void require_bounded_growth(contract_world& world, const std::string& subject,
                            const std::function<void(const std::string& number)>& action) {
  world.admin().fill(full_mount_bytes);
  auto znodes = world.admin().settle().size();
  for (int repetition = 0; repetition < growth_repetitions; ++repetition) {
    action(std::to_string(repetition));
    const auto before = std::exchange(znodes, world.admin().settle().size());
    if (znodes <= before) return;
  }
  throw std::runtime_error{subject + " adds znodes to the full mount; call txn.require_room()"};
}

void check_call_growth(contract_world& world, const sample_call& sample, bool tries_new_names) {
  const auto params = nlohmann::json::parse(world.resolve(sample).params);
  const auto leaves = params.flatten();
  for (const auto& leaf : leaves.items()) {
    if (!tries_new_names || !leaf.value().is_string()) continue;
    const auto send_renamed = [&](const std::string& number) {
      auto renamed = params;
      renamed.at(nlohmann::json::json_pointer{leaf.key()}) =
          leaf.value().get<std::string>() + number;
      auto call = world.resolve(sample);
      call.params = renamed.dump();
      // The name of an enumerator has no variants.
      if (world.schema().encode(*call.method, call.params, call.request_id)) world.send(call);
    };
    require_bounded_growth(world, formatted("each call with a new `{}`", leaf.key().substr(1)),
                           send_renamed);
  }
  require_bounded_growth(world, "each repetition",
                         [&](const std::string&) { world.send(world.resolve(sample)); });
}

}  // namespace troupe::testing
