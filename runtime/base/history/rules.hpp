/// The rules of `judge_history`, by the kind of evidence. In each, the first match decides.
#pragma once

#include <troupe/base/history_verdict.hpp>

namespace troupe::history_rules {

history_verdict judge(const evidence::migration& found);
history_verdict judge(const evidence::directory& found);
history_verdict judge(const evidence::single_server& found);
history_verdict judge(const evidence::trial& found);
history_verdict judge(const evidence::link& found);
history_verdict judge(const evidence::ensemble& found);
history_verdict judge(const evidence::election& found);

}  // namespace troupe::history_rules
