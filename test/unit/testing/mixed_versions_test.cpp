// Members that have two versions of one recipe, of which the newer has one more method.
#include "test/unit/testing/scripted_recipe.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

enum mixed_method : std::uint16_t { keeps, counts };

/// Makes the node that the parameters name. The same call again changes nothing.
recipe_script former_version() {
  recipe_script script;
  script.methods[keeps] = [](auto& self, const auto& call) {
    const auto path = self.mount() + "/" + std::string{call.params.view()};
    self.decide(call, [path](auto& tree) {
      create_op op;
      op.path = path;
      op.acl = {{permission_all, {"world", "anyone"}}};
      (void)tree.create(op, {});
      return path;
    });
  };
  return script;
}

recipe_script newer_version() {
  auto script = former_version();
  script.methods[counts] = [](auto& self, const auto& call) {
    self.decide(call, [mount = self.mount()](auto& tree) {
      return std::to_string(tree.children(mount).size());
    });
  };
  return script;
}

/// Makes one call after the other until `done` holds. Returns the number of the next one.
int keep_until(scripted_world& w, int next, const std::function<bool()>& done) {
  for (; !done(); ++next) {
    auto call = scripted_world::call_of(keeps);
    call.params = blob{std::to_string(next)};
    const auto answer = w.ensemble.call(call);
    REQUIRE(answer);
    REQUIRE(answer->error == error_code::ok);
  }
  return next;
}

}  // namespace

TEST_CASE("recipe: two versions serve side by side while members are restarted in turn",
          "[recipe]") {
  scripted_world w{former_version(), 3};
  REQUIRE(w.ensemble.client(1).create("/odd") == error_code::ok);
  int kept = 0;
  const auto first = *w.ensemble.leader();
  for (const auto member : {first, first % 3 + 1, (first + 1) % 3 + 1}) {
    w.others[member] = newer_version();
    w.ensemble.server(member).stop();
    kept = keep_until(w, kept, [&] { return !w.ensemble.server(member).running(); });
    w.ensemble.restart(member);
    kept = keep_until(w, kept, [&] { return w.ensemble.client(member).connected(); });
    const auto leader = w.ensemble.leader();
    REQUIRE(leader);
    const bool knows = w.others.contains(*leader);
    CHECK(w.ask(counts, *leader).error == (knows ? error_code::ok : error_code::unimplemented));
  }
  CHECK(w.ask(counts, *w.ensemble.leader()).results.view() == std::to_string(kept));
}
