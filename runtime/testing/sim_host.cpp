#include <troupe/testing/sim_host.hpp>

#include <troupe/sdk/actor.hpp>
#include <troupe/sdk/component_context.hpp>

namespace troupe::testing {

/// The host's part in one process.
class sim_host::desk final : public sdk::pinned_actor {
public:
  desk(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context,
       sim_host& owner)
      : pinned_actor(config, home, context.number, context.supervisor), owner_(owner),
        server_(context.deployment.server.value) {}

  caf::behavior make_behavior() override {
    return handlers<role::component::actor, role::recipe::host, role::recipe::caller>(
        [this](const role::recipe::mounted& m) {
          owner_.mounted({server_, m.mount}, {m.recipe, self<role::recipe::caller>(), m.schema,
                                              m.interfaces, m.component});
        },
        [](const role::recipe::show&) { /* nobody looks */ },
        [this](const role::recipe::answered& m) { owner_.answered(m); },
        [this](const role::component::start&) { report_ready(); },
        [this](const role::component::stop&) { finish(); },
        [this](const role::component::report_status& m) {
          supervisor_.send(role::component::status_report{m.token, number_, {}});
        });
  }
  void on_exit() override { owner_.process_ended(server_); }
  const char* name() const override { return "testing.host"; }

private:
  sim_host& owner_;
  const std::uint32_t server_;
};

sdk::component_type sim_host::type(std::string name) {
  return {.name = std::move(name),
          .summary = "Calls recipes for tests.",
          .gives = {role::recipe::host_name, role::recipe::host_version},
          .on_failure = sdk::failure_policy::restart,
          .factory = [this](sdk::component_context& context) {
            return sdk::component_instance{sdk::spawn_pinned<desk>(context.unit, context, *this)};
          }};
}

std::uint64_t sim_host::begin(std::uint32_t server, const sim_call& what) {
  const auto found = mounts_.find({server, what.mount});
  if (found == mounts_.end()) return 0;
  open_[++last_] = {server, what.mount};
  std::optional<retry_scope> scope;
  if (what.request_id != 0) scope = what.session ? retry_scope::session : retry_scope::caller;
  found->second.recipe.send(role::recipe::call{found->second.self, last_, what.capability,
                                               what.method.interface_id, what.method.ordinal,
                                               what.params, what.session, what.who, what.request_id,
                                               scope, 0, false, false, what.is_repeated});
  return last_;
}

const sim_host::answer* sim_host::find(std::uint64_t call) const {
  const auto found = answers_.find(call);
  return found == answers_.end() ? nullptr : &found->second;
}

bool sim_host::ended(std::uint64_t call) const { return !open_.contains(call); }

const sim_host::mounted_recipe* sim_host::recipe_of(std::uint64_t call) const {
  const auto found = open_.find(call);
  if (found == open_.end()) return nullptr;
  return &mounts_.at({found->second.server, found->second.mount});
}

void sim_host::cancel(std::uint64_t call) {
  if (const auto* at = recipe_of(call)) at->recipe.send(role::recipe::cancel{at->self, call});
}

void sim_host::forget(std::uint64_t call) {
  if (const auto* at = recipe_of(call)) at->recipe.send(role::recipe::forget{at->self, call});
  open_.erase(call);
}

void sim_host::release(std::uint32_t server, const std::string& mount, std::uint64_t capability) {
  const auto found = mounts_.find({server, mount});
  if (found != mounts_.end()) found->second.recipe.send(role::recipe::released{capability});
}

int sim_host::times_mounted(std::uint32_t server, const std::string& mount) const {
  const auto found = times_mounted_.find({server, mount});
  return found == times_mounted_.end() ? 0 : found->second;
}

std::string sim_host::mount_of(std::uint32_t server, const std::string& component) const {
  for (const auto& [where, recipe] : mounts_)
    if (where.first == server && recipe.component == component) return where.second;
  return {};
}

result<sdk::recipe_schema> sim_host::schema(std::uint32_t server, const std::string& mount) const {
  const auto found = mounts_.find({server, mount});
  if (found == mounts_.end()) return failure{"no recipe is mounted at " + mount};
  return sdk::recipe_schema::load(found->second.schema, found->second.interfaces);
}

/// One that was made anew knows nothing of the calls before.
void sim_host::mounted(const place& where, mounted_recipe what) {
  std::erase_if(open_, [&](const auto& one) {
    return one.second.server == where.first && one.second.mount == where.second;
  });
  mounts_[where] = std::move(what);
  ++times_mounted_[where];
}

void sim_host::answered(const answer& message) {
  if (open_.erase(message.call) > 0) answers_[message.call] = message;
}

void sim_host::process_ended(std::uint32_t server) {
  std::erase_if(mounts_, [&](const auto& one) { return one.first.first == server; });
  std::erase_if(open_, [&](const auto& one) { return one.second.server == server; });
}

}  // namespace troupe::testing
