/// Finds the request that a message from another component answers.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include <troupe/base/check.hpp>

namespace troupe::http {

class request_record;

/// A request has at most one token at a time, and a token is never used again. A late answer
/// therefore finds nothing.
class request_table {
public:
  /// `first` must be higher than every token of an earlier instance of the component.
  explicit request_table(std::uint64_t first) : last_(first) {}

  /// Returns a token, never zero, that belongs to no request.
  std::uint64_t new_token() noexcept { return ++last_; }
  /// Returns the record's new token.
  std::uint64_t add(request_record& record) {
    return records_.emplace_hint(records_.end(), new_token(), &record)->first;
  }
  void remove(std::uint64_t token) {
    const auto removed = records_.erase(token);
    TROUPE_CHECK(removed == 1, "a request removes its token once");
  }

  [[nodiscard]] request_record* find(std::uint64_t token) const {
    const auto found = records_.find(token);
    return found == records_.end() ? nullptr : found->second;
  }
  /// A copy, because an event for one request can change the table.
  template <class Predicate>
  [[nodiscard]] std::vector<std::uint64_t> tokens_if(Predicate matches) const {
    std::vector<std::uint64_t> tokens;
    for (const auto& [token, record] : records_)
      if (matches(*record)) tokens.push_back(token);
    return tokens;
  }

private:
  std::uint64_t last_;
  std::map<std::uint64_t, request_record*> records_;
};

}  // namespace troupe::http
