#include "runtime/testing/safety/lock_contest.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include <troupe/base/text.hpp>

namespace troupe::test::inline safety {

struct lock_contest::contender {
  sim_client::settings settings;
  std::string lock;  ///< Empty for the rival.
  std::unique_ptr<sim_client> client;
  std::optional<monotonic_time> session_until;  ///< Nothing before the session has begun.
  bool has_lock = false;
  bool has_lost_lock = false;  ///< And the rival has not taken the lock since.

  [[nodiscard]] bool trusts_session(monotonic_time now) const {
    return session_until && now < *session_until;
  }
  [[nodiscard]] bool is_idle() const { return client->usable() && client->pending() == 0; }
};

lock_contest::lock_contest(testing::simulation& world, history& report,
                           const std::vector<std::string>& servers, int first_number)
    : world_(world), report_(report) {
  auto& random = world.random();
  const auto add = [&](std::vector<std::string> known, milliseconds timeout, bool pings_late) {
    auto added = std::make_unique<contender>();
    added->settings.number = first_number++;
    added->settings.servers = std::move(known);
    added->settings.timeout = timeout;
    added->settings.pings_late = pings_late;
    added->settings.reads_may_be_old = true;
    begin_session(*added);
    return added;
  };
  for (const auto& server : servers) {
    const bool may_move = random.chance(1, 4);
    const milliseconds timeout{random.chance(1, 2) ? 1000 : 2500};
    holders_.push_back(add(may_move ? servers : std::vector{server}, timeout, random.chance(1, 3)));
    holders_.back()->lock = "/lock-" + server;
  }
  // With the shortest timeout, the rival soon leaves a member that does not answer.
  rival_ = add(servers, milliseconds{600}, false);
  take_turn();
}

lock_contest::~lock_contest() = default;

std::string lock_contest::holder_host(std::size_t server) const {
  return "client" + std::to_string(holders_.at(server)->settings.number);
}

void lock_contest::abandon() {
  timer_.reset();
  for (const auto& holder : holders_)
    holder->client->abandon();
  rival_->client->abandon();
}

void lock_contest::begin_session(contender& client) {
  if (client.client) {
    client.client->abandon();
    abandoned_.push_back(std::move(client.client));
  }
  client.session_until.reset();
  client.has_lost_lock = client.has_lost_lock || client.has_lock;
  client.has_lock = false;
  auto settings = client.settings;
  settings.on_answered = [this, &client](monotonic_time sent, milliseconds timeout) {
    if (client.session_until && !client.trusts_session(world_.now())) return;
    client.session_until = std::max(client.session_until.value_or(sent), sent + timeout);
  };
  settings.on_expired = [this, &client](session_id, monotonic_time, milliseconds) {
    client.session_until = world_.now();
  };
  client.client = std::make_unique<sim_client>(world_, unchecked_, std::move(settings));
  client.client->start();
}

void lock_contest::take_turn() {
  timer_ = world_.timers().after(milliseconds{40}, [this] { take_turn(); });
  const auto is_lost = [this](const contender& client) {
    return client.session_until && !client.trusts_session(world_.now());
  };
  for (const auto& holder : holders_) {
    if (is_lost(*holder)) begin_session(*holder);
    if (holder->is_idle() && !(holder->has_lock && holder->settings.pings_late)) hold(*holder);
  }
  if (is_lost(*rival_) || rival_->has_lock) begin_session(*rival_);
  if (rival_->is_idle()) challenge(*rival_);
}

/// The read also finds a lock whose `create` has lost its answer, and renews the session.
void lock_contest::hold(contender& holder) {
  holder.client->exists(holder.lock, false, [&holder](const answer& found) {
    if (found.error != 0 && !holder.has_lost_lock)
      holder.client->create(holder.lock, {}, sim_client::ephemeral);
    if (found.error == 0 && found.stat.ephemeral_owner == holder.client->session())
      holder.has_lock = true;
  });
}

/// The rival leaves its locks to expire with its session, because a late delete could hit a lock
/// of another session.
void lock_contest::challenge(contender& rival) {
  for (const auto& holder : holders_) {
    if (!holder->has_lock && !holder->has_lost_lock) continue;
    const auto check = [this, &rival, &holder = *holder](const answer& created) {
      const auto now = world_.now();
      if (created.error != 0 || !rival.trusts_session(now)) return;
      rival.has_lock = true;
      if (std::exchange(holder.has_lost_lock, false)) ++takeovers_;
      if (!holder.has_lock || !holder.trusts_session(now)) return;
      const auto overlap = std::chrono::duration_cast<milliseconds>(*holder.session_until - now);
      report_.violation(
          troupe::formatted("two clients hold {}; the first trusts its session for {} ms more",
                            holder.lock, overlap.count()));
    };
    rival.client->create(holder->lock, {}, sim_client::ephemeral, check);
  }
}

}  // namespace troupe::test::inline safety
