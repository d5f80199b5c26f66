#pragma once

// What most sources include anyway. A source must still include all that it uses: TROUPE_PCH=OFF
// compiles without this file.

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <deque>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iomanip>
#include <map>
#include <memory>
#include <mutex>
#include <numeric>
#include <optional>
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

#include <capnp/capability.h>
#include <capnp/message.h>
#include <kj/async-io.h>
#include <nlohmann/json.hpp>

#include <troupe/base/decision.hpp>
#include <troupe/base/operation.hpp>
#include <troupe/base/txn.hpp>
