/// An operator inside each simulated member, who keeps changing the members and the leader.
#pragma once

#include <troupe/base/membership.hpp>
#include <troupe/base/prng.hpp>
#include <troupe/sdk/component_type.hpp>

namespace troupe::test::inline safety {

/// Returns a request for any three or more voters out of `all`, with some others as observers.
member_request random_members(const member_list& all, prng& random);

/// The shared state of one run's operators.
struct operator_orders {
  member_list all;      ///< Every machine.
  member_list current;  ///< The newest list that any member has applied.
  /// Every machine has had the ensemble id. One that is removed earlier would be a foreigner.
  bool begun = false;
  bool done = false;  ///< From now on they only add the missing machines as observers.
};

/// The component type `test.operator`. `orders` outlives the components.
sdk::component_type operator_type(const operator_orders& orders);

}  // namespace troupe::test::inline safety
