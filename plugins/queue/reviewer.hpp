/// The leader's task that drops expired messages, and cleans up after ZooKeeper clients.
#pragma once

#include <memory>
#include <string>

#include <troupe/sdk/leader_task.hpp>

#include "settings.hpp"

namespace queues {

/// Reviews the details of all ready messages once, and then only those that change or expire.
[[nodiscard]] std::unique_ptr<sdk::leader_task>
start_reviewer(sdk::leader_context& context, shared_settings options, const std::string& mount);

}  // namespace queues
