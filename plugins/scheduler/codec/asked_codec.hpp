/// Answers that are kept for calls that are made again, as bytes.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include <troupe/base/blob.hpp>

namespace scheduler {

/// The answer to a call, as it was sent.
struct kept_answer {
  std::uint64_t request = 0;
  troupe::blob answer;
};

/// Returns no answers if the bytes are not an `AskedRecord`.
std::vector<kept_answer> decode_answers(std::string_view bytes);

}  // namespace scheduler
