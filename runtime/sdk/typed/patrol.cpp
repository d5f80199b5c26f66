#include "runtime/sdk/typed/patrol.hpp"

#include <memory>
#include <utility>

namespace troupe::sdk::typed {
namespace {

constexpr milliseconds step_pause{10};

}  // namespace

patrol::patrol(leader_context& context, nanoseconds pause, step_function step,
               std::vector<gauge> gauges)
    : context_(context), pause_(pause), step_(std::move(step)), gauges_(std::move(gauges)) {
  run({{}, std::vector<double>(gauges_.size())});
}

patrol::~patrol() {
  for (const auto& series : gauges_)
    series.set(0.0);
}

void patrol::begin_pass_later() {
  next_ = context_.start_timer(pause_, [this] { run({{}, std::vector<double>(gauges_.size())}); });
}

void patrol::run(pass state) {
  const auto after = std::make_shared<pass>();
  context_.decide(
      "patrol",
      [step = step_, before = std::move(state), after](txn& in) { step(in, *after = before); },
      [this, after](error_code error, const std::string&) {
        if (error != error_code::ok) return begin_pass_later();
        if (!after->position.empty()) {
          next_ = context_.start_timer(step_pause, [this, after] { run(*after); });
          return;
        }
        for (std::size_t i = 0; i < gauges_.size(); ++i)
          gauges_[i].set(after->values[i]);
        begin_pass_later();
      });
}

}  // namespace troupe::sdk::typed
