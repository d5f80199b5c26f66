/// How long the look for rings may take.
#pragma once

#include <algorithm>
#include <cstddef>
#include <exception>

namespace locks {

/// Nobody is to make that look use up the time of those who have nothing to do with it. A step is
/// one look at a party, a wait, a holder or a lease.
class step_budget {
public:
  static constexpr std::size_t most = 100'000;
  struct used_up : std::exception {};

  /// Throws `used_up` if there are not so many left.
  void spend(std::size_t steps) {
    const bool enough = steps <= most - spent_;
    spent_ = std::min(spent_ + steps, most);
    if (!enough) throw used_up{};
  }
  [[nodiscard]] std::size_t spent() const noexcept { return spent_; }

private:
  std::size_t spent_ = 0;
};

}  // namespace locks
