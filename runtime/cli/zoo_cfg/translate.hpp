/// Translates ZooKeeper's configuration into a deployment.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/config/located.hpp>

#include "runtime/cli/zoo_cfg/diagnostics.hpp"
#include "runtime/cli/zoo_cfg/machine.hpp"

namespace troupe::cli::zoo_cfg {

/// Returns the deployment, or nothing if `report` has errors. The place of each value is the
/// setting that it comes from, so the checks of a deployment point into ZooKeeper's files.
/// @param bytes the contents of the zoo.cfg at `path`.
/// @param id replaces the file `myid`.
std::optional<config::located_value> translate(const std::string& path, std::string_view bytes,
                                               std::optional<std::int64_t> id, machine& host,
                                               diagnostics& report);

}  // namespace troupe::cli::zoo_cfg
