/// ClickHouse Keeper's extensions of the protocol. A client asks for them by reading the flags.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "actors/gateway/zookeeper/codec/requests.hpp"

namespace troupe::zk {

/// The gateway answers a getData of this path itself. The tree has no such znode.
inline constexpr std::string_view keeper_flags_path = "/keeper/feature_flags";

/// The answer: FILTERED_LIST, MULTI_READ, CHECK_NOT_EXISTS, CREATE_IF_NOT_EXISTS, REMOVE_RECURSIVE,
/// CHECK_STAT and LIST_WITH_STAT_AND_DATA.
read_result keeper_flags();

/// Like `decode_operation`, with the extensions. A write that uses one becomes a script.
std::optional<operation> decode_keeper_operation(opcode op, jute_reader& in);

/// Turns the results of that script into one result for each operation, up to the first failed one.
std::vector<write_result> results_by_operation(const script_layout& layout,
                                               std::span<const write_result> results);

}  // namespace troupe::zk
