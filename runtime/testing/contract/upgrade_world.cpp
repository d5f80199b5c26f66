#include "runtime/testing/contract/upgrade_world.hpp"

#include <troupe/base/text.hpp>

#include "runtime/sdk/versions/stored_version.hpp"

namespace troupe::testing {
namespace {

/// The owner's session outlives the crash of its client, because each new leader renews it.
constexpr milliseconds orphan_session_timeout{40'000};
constexpr milliseconds restart_fault_period{600};
constexpr std::uint64_t max_interrupt_delay_ns = 2'000'000;
constexpr int max_elections = 20, max_conversion_seconds = 20;

std::string hold_option(const examined_release& older, const examined_release& newer) {
  if (newer.data_version < older.data_version)
    throw std::runtime_error{"the new release lacks a data version of the previous one"};
  if (newer.data_version == older.data_version) return {};
  return formatted(", max_data_version: {}", older.data_version);
}

}  // namespace

examined_release examined_release::of(const recipe_contract& release) {
  contract_world world{release, 1};
  return {release, world.schema(),
          world.ensemble().client(1).mounts()->own().at(release.mount).supported};
}

upgrade_world::upgrade_world(const examined_release& older, const examined_release& newer,
                             std::uint64_t seed)
    : older_(older), newer_(newer), world_(newer.contract, seed, hold_option(older, newer)),
      ensemble_(world_.ensemble()) {
  // Consecutive seeds must give different session ids.
  auto& owner = ensemble_.client(seed % 2 == 0 ? 1 : 2);
  if (!owner.close() || !owner.open(orphan_session_timeout))
    throw std::runtime_error{"the simulated ensemble gives no session"};
  world_.use_session(owner.session());
}

void upgrade_world::heal() {
  if (!ensemble_.heal()) throw std::runtime_error{"the ensemble does not recover from a fault"};
}

void upgrade_world::restart_with(const recipe_contract& release,
                                 const std::set<std::uint32_t>& members) {
  const auto components = formatted("  recipe: {{ {}, mount: {} }}\n{}", release.component,
                                    release.mount, release.others);
  for (const auto member : members) {
    ensemble_.install(
        member, {.components = components, .add = release.add_types, .plugins = release.plugins});
    ensemble_.crash(member);
    heal();
  }
  ensemble_.disturb(restart_fault_period, restart_fault_period);
  ensemble_.run_for(restart_fault_period);
  heal();
  ensemble_.run_for(restart_fault_period);  // A member can notice a fault after its end.
  heal();
}

void upgrade_world::roll_back(const std::set<std::uint32_t>& members) {
  restart_with(older_.contract, members);
  old_members_.insert(members.begin(), members.end());
}

void upgrade_world::upgrade() {
  namespace versions = sdk::versions;
  restart_with(newer_.contract, {1, 2, 3});
  old_members_.clear();
  for (int second = 0; second < max_conversion_seconds; ++second) {
    const auto stored = world_.admin().client().get(versions::version_path(world_.mount()));
    if (versions::decode_version(stored.value_or("")) ==
        versions::stored_version{newer_.data_version})
      return;
    ensemble_.run_for(std::chrono::seconds{1});
  }
  throw std::runtime_error{formatted("the upgrade to data version {} does not finish; a step "
                                     "fails, or never returns the empty position",
                                     newer_.data_version)};
}

void upgrade_world::begin_conversion() {
  world_.admin().put(sdk::versions::version_path(world_.mount()),
                     sdk::versions::encode_version({older_.data_version + 1, std::string{}}));
}

bool upgrade_world::old_release_takes(const contract_call& call) const {
  const auto method = older_.schema.find(call.method->name);
  return !old_members_.empty() && method &&
         older_.schema.encode(**method, call.params, call.request_id);
}

void upgrade_world::replace_leader() {
  ensemble_.crash(ensemble_.leader().value());
  ensemble_.run_until([this] { return ensemble_.leader().has_value(); });
  heal();
}

void upgrade_world::elect(bool old_release) {
  for (int election = 0; election < max_elections; ++election) {
    if (old_members_.contains(ensemble_.leader().value()) == old_release) return;
    replace_leader();
  }
  throw std::runtime_error{"no member with the wanted release becomes the leader"};
}

contract_reply upgrade_world::send(const contract_call& call, bool to_old_release, bool interrupt) {
  const auto encoded = world_.encode(call);
  elect(to_old_release);
  if (interrupt) {
    ensemble_.host().begin(ensemble_.leader().value(), encoded);
    ensemble_.run_for(nanoseconds{ensemble_.world().random().below(max_interrupt_delay_ns)});
    replace_leader();
    elect(to_old_release);
  }
  const auto answer = ensemble_.call(encoded);
  if (!answer) throw std::runtime_error{"the call gets no answer"};
  auto reply = world_.decode(call, *answer);
  if (!to_old_release || !reply.succeeded) return reply;
  // The new schema would show defaults for the results that the old release lacks.
  const auto results =
      older_.schema.decode(**older_.schema.find(call.method->name), answer->results);
  if (!results) throw std::runtime_error{results.error().message};
  reply.text = *results;
  return reply;
}

}  // namespace troupe::testing
