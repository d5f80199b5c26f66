/// Recipes that do what a test says, in simulated ensembles.
#pragma once

#include <catch2/catch.hpp>

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/log.hpp>
#include <troupe/sdk/recipe.hpp>
#include <troupe/testing/sim_ensemble.hpp>

namespace troupe::test {

class scripted_recipe;

/// What all recipes of a test do, and what they noted. Outlives the servers.
struct recipe_script {
  static constexpr std::uint64_t interface_id = 0x1234567890abcdef;

  std::map<std::uint16_t, std::function<void(scripted_recipe&, const sdk::recipe_call&)>> methods;
  std::function<void(scripted_recipe&, const sdk::recipe_call&)> page = {};
  std::function<void(const sdk::recipe_change&)> on_change = {};
  std::function<void(bool)> on_leader = {};
  std::function<void(scripted_recipe&)> on_made = {};  ///< in the constructor
  std::vector<std::string> heard = {};                 ///< by whoever leads, in order
};

class scripted_recipe final : public sdk::recipe_actor {
public:
  using sdk::recipe_actor::after;
  using sdk::recipe_actor::answer;
  using sdk::recipe_actor::go_on_with;
  using sdk::recipe_actor::guard;
  using sdk::recipe_actor::mount;
  using sdk::recipe_actor::refuse;
  using sdk::recipe_actor::transact;

  scripted_recipe(caf::actor_config& config, sdk::reactor_unit& home,
                  sdk::component_context& context, recipe_script& script)
      : recipe_actor(config, home, context), script_(script) {
    for (const auto& [number, what] : script.methods)
      serve({recipe_script::interface_id, number, "method" + std::to_string(number)},
            [this, how = what](const sdk::recipe_call& call) { how(*this, call); });
    if (script.page)
      serve_page([this](const sdk::recipe_call& call) { script_.page(*this, call); });
    if (script.on_made) script.on_made(*this);
  }

  /// Runs `f`, which returns a text, as a decision, and answers the call with it.
  template <class F>
  void decide(const sdk::recipe_call& call, F f) {
    const auto number = call.number;
    transact("decide", std::move(f), [this, number](const sdk::decided<std::string>& outcome) {
      if (outcome.value == nullptr) return refuse(number, outcome.error, outcome.why);
      script_.heard.push_back("decided " + *outcome.value);
      answer(number, blob{*outcome.value});
    });
  }
  sdk::timer kept;  ///< of a test

  void on_exit() override {
    kept.reset();
    recipe_actor::on_exit();
  }

protected:
  void on_change(const sdk::recipe_change& change) override {
    if (script_.on_change) script_.on_change(change);
    script_.heard.push_back("changed " + change.path);
  }
  void on_leader(bool leading) override {
    if (script_.on_leader) script_.on_leader(leading);
    script_.heard.push_back(leading ? "leads" : "leads no more");
  }
  void on_cancel(std::uint64_t call) override { refuse(call, error_code::ok, {}); }

private:
  recipe_script& script_;
};

/// Makes a node below the mount, which it makes too if it is missing; gives its path.
inline std::string grow(decision_tree& tree, const std::string& mount) {
  create_op op;
  op.acl = {{permission_all, {"world", "anyone"}}};
  op.path = mount;
  if (!tree.node(mount)) (void)tree.create(op, {});
  op.path += "/n";
  op.sequential = true;
  return tree.create(op, {}).path;
}

/// Servers with a scripted recipe at /odd.
struct scripted_world {
  explicit scripted_world(recipe_script how, std::uint32_t members = 1,
                          const std::string& options = {})
      : script(std::move(how)),
        ensemble(7, {.members = members,
                     .components = "  odd: { type: recipe.odd, mount: /odd" + options + " }\n",
                     .add = [this](sdk::catalog& types) { types.add(type()); },
                     .host = true}) {
    sdk::log::set_level(sdk::log::level::none);
    REQUIRE(ensemble.start());
  }
  ~scripted_world() { sdk::log::set_level(sdk::log::level::info); }
  scripted_world(const scripted_world&) = delete;
  scripted_world& operator=(const scripted_world&) = delete;

  sdk::component_type type() {
    return {.name = "recipe.odd",
            .summary = "Of a test.",
            .gives = {role::recipe::name, role::recipe::version},
            .needs = sdk::recipe_needs(),
            .options = sdk::recipe_options(),
            .on_failure = sdk::failure_policy::dispensable,
            .factory =
                [this](sdk::component_context& context) {
                  const auto other = others.find(context.deployment.server.value);
                  auto& mine = other == others.end() ? script : other->second;
                  return sdk::component_instance{
                      sdk::spawn_pinned<scripted_recipe>(context.unit, context, mine)};
                },
            .check = sdk::check_recipe_options};
  }

  static testing::sim_call call_of(std::uint16_t method, session_id session = {1}) {
    return {"/odd", {recipe_script::interface_id, method, {}}, {}, session};
  }
  std::uint64_t begin(std::uint16_t method, std::uint32_t server = 1, session_id session = {1}) {
    return ensemble.host().begin(server, call_of(method, session));
  }
  testing::sim_host::answer ask(std::uint16_t method, std::uint32_t server = 1) {
    const auto call = begin(method, server);
    REQUIRE(ensemble.run_until([&] { return ensemble.host().find(call) != nullptr; }));
    return *ensemble.host().find(call);
  }

  recipe_script script;
  /// Of members that have another version of the recipe, from their next start on.
  std::map<std::uint32_t, recipe_script> others = {};
  testing::sim_ensemble ensemble;
};

}  // namespace troupe::test
