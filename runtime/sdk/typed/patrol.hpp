/// Repeated passes over a recipe's znodes, for `recipe::patrol` and `recipe::measure`.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <troupe/sdk/leader_task.hpp>

namespace troupe::sdk::typed {

/// Runs one step at a time, with pauses, so that a long pass does not slow down the calls.
class patrol final : public leader_task {
public:
  struct pass {
    std::string position;        ///< Empty before the first step and after the last.
    std::vector<double> values;  ///< One for each gauge.
  };
  using step_function = std::function<void(txn&, pass&)>;

  patrol(leader_context& context, nanoseconds pause, step_function step, std::vector<gauge> gauges);
  ~patrol() override;

private:
  void begin_pass_later();
  void run(pass state);

  leader_context& context_;
  const nanoseconds pause_;
  const step_function step_;
  const std::vector<gauge> gauges_;
  timer next_;
};

}  // namespace troupe::sdk::typed
