// How sessions hear that something was taken away from them.
#include <algorithm>
#include <vector>

#include "lock_actor.hpp"

namespace locks {

void lock_actor::await_loss(const troupe::sdk::recipe_call& call) {
  const auto read = read_await_loss(call);
  const auto known = losses_.after(call.session, read.ask);
  if (!known.empty()) return answer(call.number, write_losses(known));
  const auto give_up = [this, number = call.number] {
    const auto limit = revoking_.extract(number);  // it lasts until this has run
    losses_.drop(number);
    answer(number, write_refused(method::await_loss,
                                 {refusal_kind::timed_out,
                                  "no new loss of a lock was reported before the wait timed out; "
                                  "call again to keep waiting"}));
  };
  if (read.timeout_ms == 0) return give_up();
  losses_.listen(call.number, call.session);
  auto& limit = revoking_[call.number];
  if (read.timeout_ms > 0)
    limit = after(troupe::milliseconds{std::min(read.timeout_ms, longest_wait_ms)}, give_up);
}

/// Who releases a lock by its token need not hear that it is gone. But if its session got the lock
/// by another call, too, whoever asked for that does not know.
void lock_actor::tell_loss(const lease_book::lost_token& gone, troupe::zxid at) {
  // A detached caller uses awaitRevoke, and would never drop the lease that the loss waits for.
  if (gone.detached) return;
  if (gone.leases.size() == 1 && releasing_now_.contains({gone.session, gone.path, gone.token}))
    return;
  const auto& what = losses_.add(gone.session, gone.path, gone.token, at, gone.leases);
  look_for_ends_later();
  for (const auto call : losses_.take_listeners(gone.session)) {
    const auto limit = revoking_.extract(call);  // it lasts until this has run
    answer(call, write_losses({what}));
  }
}

/// Nobody tells a recipe that a session has ended, and what goes with one looks like a loss.
void lock_actor::look_for_ends_later() {
  if (!session_ends_) session_ends_ = after(std::chrono::seconds{2}, [this] { look_for_ends(); });
}

/// As long as losses are remembered, the next look follows.
void lock_actor::look_for_ends() {
  constexpr std::size_t most_at_once = 1000;    // for the budget of a decision
  const auto timer = std::move(session_ends_);  // it lasts until this has run
  const auto all = losses_.losers();
  for (std::size_t i = 0; i < all.size(); i += most_at_once)
    forget_ended({all.data() + i, all.data() + std::min(all.size(), i + most_at_once)});
  if (!all.empty()) look_for_ends_later();
}

void lock_actor::forget_ended(std::vector<troupe::session_id> sessions) {
  using outcome = std::vector<troupe::session_id>;
  transact(
      "session_ends",
      [sessions = std::move(sessions)](troupe::decision_tree& tree) {
        auto ended = sessions;
        std::erase_if(ended, [&](troupe::session_id one) { return tree.is_open(one); });
        return ended;
      },
      [this](const troupe::sdk::decided<outcome>& reply) {
        if (reply.value == nullptr) return;
        for (const auto one : *reply.value)
          losses_.forget_session(one);
      });
}

}  // namespace locks
