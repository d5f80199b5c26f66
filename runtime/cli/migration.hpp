/// `troupe import`, `troupe export`, and the import at a server's first start.
#pragma once

#include <optional>

#include <troupe/base/result.hpp>
#include <troupe/commands/command_spec.hpp>
#include <troupe/commands/workplace.hpp>

namespace troupe::compose {
struct plan;
}

namespace troupe::cli {

/// `run` gets the name of the selected command, and its work.
void declare_migration_commands(
    command_spec& program,
    const std::function<void(const std::string& name, const standalone_job&)>& run);

/// Does nothing without `node.zookeeper_data_dir`. After a failure the server must not start.
std::optional<failure> import_from_zookeeper(const compose::plan& deployment);

}  // namespace troupe::cli
