/// What the parts of a leader's term use of their actor.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/recipe.hpp>

#include "leader/leader_loop.hpp"
#include "leader/shared_settings.hpp"
#include "methods/waiter_sets.hpp"
#include "monitoring/numbers.hpp"

namespace scheduler {

using status_facts = std::vector<std::pair<std::string, std::string>>;

/// Makes these functions of a recipe available to the actor's parts.
class actor_port : public troupe::sdk::recipe_actor {
public:
  using recipe_actor::after, recipe_actor::context, recipe_actor::transact;
  using recipe_actor::answer, recipe_actor::go_on_with, recipe_actor::refuse;
  using recipe_actor::audit_as, recipe_actor::note_effect, recipe_actor::require_grants;
  using recipe_actor::recipe_actor;
  using recipe_actor::self;
};

struct term_context {
  actor_port& actor;
  shared_settings& shared;
  const numbers& metrics;
  const layout paths;
  std::shared_ptr<const void> lifetime = std::make_shared<char>();
  std::shared_ptr<waiter_sets> waiters = std::make_shared<waiter_sets>();

  [[nodiscard]] troupe::monotonic_time now() const { return actor.context().ports.clock.now(); }

  /// `then` does not run after the term has ended, so it may refer to the term's parts.
  template <class Decision, class Then>
  void transact(std::string name, Decision decision, Then then) const {
    const std::weak_ptr<const void> term = lifetime;
    actor.transact(std::move(name), std::move(decision),
                   [term, next = std::move(then)](const auto& outcome) {
                     if (!term.expired()) next(outcome);
                   });
  }

  /// As `transact`, for a function of a `book` that needs no random numbers.
  template <class Decision, class Then>
  void decide(const char* name, Decision decision, Then then) const {
    transact(
        name,
        [common = shared.snapshot(), decision](troupe::decision_tree& tree) {
          book with{tree, *common, 1};
          return decision(with);
        },
        std::move(then));
  }
};

template <class T>
decision_failure failure_in(const troupe::sdk::decided<T>& outcome) {
  return {outcome.error, outcome.why.empty() ? std::string{to_string(outcome.error)} : outcome.why,
          outcome.about};
}

inline std::vector<std::string> all_job_names(book& with) {
  return with.tree().children(with.paths().folder("jobs"));
}

}  // namespace scheduler
