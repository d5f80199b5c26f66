/// Answers `role::recipe::released`.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include <troupe/roles/recipe.hpp>

#include "runtime/sdk/leader/leadership.hpp"

namespace troupe::sdk::leader {

/// All work that releases a capability shares one ticket, whose end sends the answer.
class release_ticket {
public:
  release_ticket(const role::recipe::released& message,
                 std::shared_ptr<const leadership::term> term)
      : from_(message.from), number_(message.number), term_(std::move(term)) {}
  ~release_ticket() {
    const auto error = term_->lasts ? error_code::ok : error_code::not_leader;
    from_.send(role::recipe::answered{number_, error, {}, {}, {}, term_->seen});
  }
  release_ticket(const release_ticket&) = delete;
  release_ticket& operator=(const release_ticket&) = delete;

private:
  const role::recipe::caller from_;
  const std::uint64_t number_;
  const std::shared_ptr<const leadership::term> term_;
};

}  // namespace troupe::sdk::leader
