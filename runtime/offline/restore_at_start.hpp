/// Maps the options `supersede`, `leave_ensemble` and `min_epoch` of a single server to a restore.
#pragma once

#include <optional>

#include <troupe/base/result.hpp>

namespace troupe::compose {
struct plan;
}

namespace troupe::offline {

struct restore_options;

/// Takes the directory, the id and the format from the deployment, as its server will.
[[nodiscard]] std::optional<failure> adopt_deployment(const compose::plan& deployment,
                                                      restore_options& options);

/// Restores the data directory from itself, if those options ask for it. After a failure the server
/// must not start, because its recipes and streams would not learn of the lost writes.
[[nodiscard]] std::optional<failure> restore_at_start(const compose::plan& deployment);

}  // namespace troupe::offline
