/// The data of a znode in Curator's `DistributedQueue`: one or more items with their lengths.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace queues {

[[nodiscard]] std::string write_frame(std::span<const std::string_view> items);
/// Returns views into `frame`, or nothing if it is malformed.
[[nodiscard]] std::optional<std::vector<std::string_view>> read_frame(std::string_view frame);

}  // namespace queues
