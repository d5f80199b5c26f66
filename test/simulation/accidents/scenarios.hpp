/// Operators' accidents. In each, evidence of the newest history stays visible to the members.
#pragma once

#include <span>
#include <string_view>

#include "test/simulation/accidents/site.hpp"

namespace troupe::test::accidents {

struct scenario {
  std::string_view name;
  /// Begins with all members down and empty. Afterwards all members must be able to serve.
  void (*play)(site&);
};

std::span<const scenario> scenarios();

/// The founder is cut off just as the others claim its epoch. They continue without it, and then
/// each of them is stopped or emptied.
void cut_off_founder(site& place);

}  // namespace troupe::test::accidents
