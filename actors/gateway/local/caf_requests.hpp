/// Messages that reach the coordinator through CAF's `request`.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <utility>

#include <caf/response_promise.hpp>
#include <caf/sec.hpp>

#include <troupe/adapter/messages.hpp>

namespace troupe::local {

/// Routes the answer to such a message to its response promise instead of its client. A requester
/// need not choose distinct tokens, so the message gets a token of this class while it is open.
class caf_requests {
public:
  /// Returns the token that replaces `token`.
  std::uint64_t add(std::uint64_t client, std::uint64_t token, caf::response_promise promise) {
    const auto replacement = next_token_--;
    open_.emplace(std::pair{client, replacement}, entry{token, std::move(promise)});
    return replacement;
  }

  [[nodiscard]] bool awaits(std::uint64_t client, std::uint64_t token) const {
    return open_.contains({client, token});
  }

  /// Returns false, and leaves `answer` unchanged, unless it belongs to a request.
  template <class Answer>
  bool respond(std::uint64_t client, Answer& answer) {
    if constexpr (requires { answer.token; }) {
      if (open_.empty()) return false;
      auto found = open_.extract({client, answer.token});
      if (!found) return false;
      answer.token = found.mapped().token;
      found.mapped().promise.deliver(std::move(answer));
      return true;
    } else {
      return false;
    }
  }

  /// Answers the open requests of a client that has ended.
  void fail(std::uint64_t client) {
    auto next = open_.lower_bound({client, 0});
    for (; next != open_.end() && next->first.first == client; next = open_.erase(next))
      next->second.promise.deliver(caf::make_error(caf::sec::request_receiver_down));
  }

  void fail_all() {
    while (!open_.empty())
      fail(open_.begin()->first.first);
  }

private:
  struct entry {
    std::uint64_t token = 0;  ///< The requester's token.
    caf::response_promise promise;
  };

  /// The key is the client's number and the replacement token.
  std::map<std::pair<std::uint64_t, std::uint64_t>, entry> open_;
  /// Descends, to stay clear of the tokens that the same client uses in plain messages.
  std::uint64_t next_token_ = std::numeric_limits<std::uint64_t>::max();
};

}  // namespace troupe::local
