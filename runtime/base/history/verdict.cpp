#include <troupe/base/history_verdict.hpp>

#include "runtime/base/history/rules.hpp"

namespace troupe {

history_verdict judge_history(const history_evidence& found) {
  return std::visit([](const auto& stage) { return history_rules::judge(stage); }, found);
}

}  // namespace troupe
