/// What a caller has to be allowed. Lists are not inherited, and the scheduler makes thousands of
/// nodes, so the lists of three folders stand for all.
#pragma once

#include <cstdint>

#include <troupe/base/decision.hpp>

#include "core/layout.hpp"

namespace scheduler {

enum class right : std::uint8_t {
  of_own_worker,  ///< none: who has registered may go on
  to_look,        ///< READ at jobs
  to_control,     ///< WRITE at jobs
  to_work,        ///< CREATE at workers
  to_run_once,    ///< CREATE at once
};

/// Refuses the decision with `no_auth` unless `who` has it.
void demand_right(troupe::tree_view& tree, const layout& paths, const troupe::identities& who,
                  right needed);

}  // namespace scheduler
