#pragma once

// The headers that most modules include. A source must still include all that it uses:
// TROUPE_PCH=OFF compiles without this file.
//
// GCC instantiates the templates that these headers' inline functions use again in every module.
// nlohmann/json.hpp is left out for that reason: one of its functions uses the whole parser.

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <charconv>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <deque>
#include <filesystem>
#include <format>
#include <fstream>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <numeric>
#include <optional>
#include <random>
#include <ranges>
#include <set>
#include <span>
#include <sstream>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <variant>
#include <vector>

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/behavior.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_actor.hpp>
#include <caf/typed_behavior.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <capnp/capability.h>
#include <capnp/dynamic.h>
#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/async-io.h>
#include <kj/debug.h>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/check.hpp>
#include <troupe/base/decision.hpp>
#include <troupe/base/operation.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/txn.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/client/blocking_session.hpp>
#include <troupe/client/session.hpp>
#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/coordinator.hpp>
#include <troupe/roles/peer.hpp>
#include <troupe/roles/session.hpp>
#include <troupe/roles/storage.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/actor.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/component_type.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/metrics.hpp>
#include <troupe/sdk/ports.hpp>
#include <troupe/sdk/recipe.hpp>
#include <troupe/sdk/txn.hpp>

// <chrono> and <ostream> include <format>, whose inline functions use the whole formatter. These
// declarations select the instances in libstdc++, as <format> itself does only for C++20. They lack
// the specifier `?`, so a source that needs it must be compiled without this file.
#if _GLIBCXX_RELEASE == 16
namespace std::__format {
extern template _Sink_iter<char> __do_vformat_to<char, 1>(_Sink_iter<char>, string_view,
                                                          format_context&);
extern template _Sink_iter<wchar_t> __do_vformat_to<wchar_t, 1>(_Sink_iter<wchar_t>, wstring_view,
                                                                wformat_context&);
}  // namespace std::__format
#endif
