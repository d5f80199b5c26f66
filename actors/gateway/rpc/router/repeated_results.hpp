/// Sends equal results of recipe calls over a link between members only once.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include <troupe/sdk/pacer.hpp>

#include "actors/gateway/rpc/router/recipe_messages.hpp"

namespace troupe::rpc {

/// One end of one link. Both ends keep the latest large results in numbered slots. A link delivers
/// every message once and in order, so the sender knows what the receiver's slots hold.
class repeated_results {
public:
  /// Removes results that the other end already has. The answer must then be sent.
  void compress(remote_answer& answer) {
    auto& results = answer.what.results;
    if (results.size() < sdk::large_payload_bytes) return;
    auto index = static_cast<std::size_t>(std::ranges::find(sent_, results) - sent_.begin());
    if (index < slots) {
      results = {};
    } else {
      index = stored_++ % slots;
      sent_[index] = results;
    }
    answer.slot = static_cast<std::uint8_t>(index + 1);
  }

  /// Restores the results. It must see every received answer, also that of a forgotten call.
  void expand(remote_answer& answer) {
    if (answer.slot == 0) return;
    auto& results = answer.what.results;
    if (answer.slot <= slots) {
      auto& kept = received_[answer.slot - 1U];
      if (results.size() > 0) kept = results;
      results = kept;
    }
    if (results.size() > 0) return;
    answer.what.error = error_code::system_error;
    answer.what.why = "the leader's answer refers to results that this member has not received; "
                      "this is a bug in Troupe, please report it";
  }

private:
  static constexpr std::size_t slots = 4;  ///< Fixed by recipe_link.capnp.

  std::array<blob, slots> sent_, received_;
  std::size_t stored_ = 0;  ///< The number of results that were put into `sent_`.
};

}  // namespace troupe::rpc
