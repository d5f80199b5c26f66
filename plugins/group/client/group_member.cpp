#include "group_member.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <random>

#include <troupe/base/text.hpp>

#include "failures.hpp"

namespace troupe::groups {

/// The outcome of `network::listen`.
struct listen_event {
  std::string value = {};  ///< The address.
  std::string error = {};
};

}  // namespace troupe::groups

TROUPE_SESSION_MESSAGE(troupe::groups::listen_event);

namespace troupe::groups {
namespace {

constexpr milliseconds tick_period{100};
constexpr milliseconds join_patience{2'000};
constexpr milliseconds listen_pause{1'000};
constexpr milliseconds report_period{2'000};
/// The pause after a failed report.
constexpr milliseconds report_pause{30'000};
/// The time to leave the group after the entities have had their `stop_timeout`.
constexpr milliseconds leave_time{2'000};
constexpr std::size_t max_reported = 8, max_reported_key_bytes = 100;
constexpr std::string_view not_joined =
    "this member has not joined the group; check that it reaches the servers";

/// The time after which a stopping member kills its children.
milliseconds stop_limit(const entities_options& options) {
  return options.stop_timeout + leave_time;
}

std::string random_name() {
  std::random_device source;
  std::uniform_int_distribution<std::uint64_t> numbers;
  return hex_number(numbers(source), 16) + hex_number(numbers(source), 16);
}

/// A key may have any bytes, and a report has text.
std::string printable(std::string key) {
  key.resize(std::min(key.size(), max_reported_key_bytes));
  std::ranges::replace_if(key, [](char byte) { return byte < ' ' || byte > '~'; }, '?');
  return key;
}

}  // namespace

/// Closes the network after a successful `listen`, even if that returns after the member's end.
class group_member::listener {
public:
  explicit listener(std::shared_ptr<network> target) : network_(std::move(target)) {}

  caf::expected<std::string> listen(const caf::actor& self) {
    auto listening = network_->listen(self);
    const std::lock_guard guard{mutex_};
    is_open_ = static_cast<bool>(listening);
    if (is_open_ && has_ended_) network_->close();
    return listening;
  }
  void end() {
    const std::lock_guard guard{mutex_};
    has_ended_ = true;
    if (is_open_) network_->close();
  }

private:
  const std::shared_ptr<network> network_;
  std::mutex mutex_;
  bool is_open_ = false, has_ended_ = false;
};

group_member::group_member(caf::actor_config& config, endpoint servers, entities_options options,
                           bool is_host)
    : relaying(config, settings{std::move(servers), "entities " + options.group,
                                options.session_timeout, stop_limit(options)}),
      setup_(std::move(options)), is_host_(is_host), takeover_key_(random_name()),
      router_({setup_.partitions, setup_.max_buffered, setup_.idle_timeout, setup_.request_timeout,
               setup_.stop_timeout, setup_.durable && is_host, setup_.max_unanswered},
              *this),
      is_reachable_(!is_host || !setup_.network), join_obstacle_(not_joined) {
  if (!is_host && setup_.address.empty()) setup_.address = "client-" + random_name().substr(0, 12);
}

void group_member::on_exit() {
  if (listener_) std::exchange(listener_, nullptr)->end();
  // These may hold handles that refer to this actor.
  setup_.connect = nullptr;
  setup_.network = nullptr;
  supervisor::on_exit();
}

routing::duration group_member::steady_now() {
  return std::chrono::duration_cast<routing::duration>(
      std::chrono::steady_clock::now().time_since_epoch());
}

routing::router& group_member::core() {
  router_.set_time(steady_now());
  return router_;
}

void group_member::after_event() {
  if (is_stopping() && stop_phase_ == stop_phase::serving && router_.is_drained()) {
    stop_phase_ = stop_phase::farewell;
    core().stop();
    core().stop_alone();
    on_drained();
  }
  schedule_report();
  if (is_ticking_ || !router_.needs_ticks()) return;
  is_ticking_ = true;
  after(tick_period, [this] {
    is_ticking_ = false;
    core().on_tick();
    on_partitions();
    after_event();
  });
}

// ---------------------------------------------------------------- joining

void group_member::on_session() {
  has_session_ = true;
  if (is_reachable_) return join_group();
  if (listener_) return;
  listener_ = std::make_shared<listener>(setup_.network);
  listen();
}

void group_member::listen() {
  run_detached(listen_event{}, [target = listener_, self = caf::actor_cast<caf::actor>(this)] {
    return target->listen(self);
  });
}

bool group_member::on_listen_event(const caf::message& content) {
  if (!content.match_elements<listen_event>()) return false;
  const auto& event = content.get_as<listen_event>(0);
  if (is_stopping()) return true;
  if (!event.error.empty()) {
    join_obstacle_ = "this member cannot listen, so it has not joined the group: " + event.error;
    warn({troupe::client::fault::refused, "listen_failed", join_obstacle_});
    after(listen_pause, [this] { listen(); });
    return true;
  }
  if (setup_.address.empty()) setup_.address = event.value;
  is_reachable_ = true;
  join_obstacle_ = not_joined;
  // A session that is still opening joins in `on_session`.
  if (has_session_) join_group();
  return true;
}

void group_member::join_group() {
  name_ = setup_.address;
  std::ranges::replace(name_, '/', '_');
  call(groups::join{.group = setup_.group,
                    .member = name_,
                    .data = is_host_ ? setup_.address : std::string{},
                    .weight = is_host_ ? 1U : 0U,
                    .wait = join_patience,
                    .mount = setup_.mount,
                    .fixed_partitions = setup_.partitions,
                    .durable = setup_.durable && is_host_,
                    .takeover_key = takeover_key_},
       [this](const call_result<join_result>& outcome) {
         if (!outcome) return rejoin_or_fail(outcome.error());
         if (is_stopping()) return;
         if (!outcome->joined) {
           join_obstacle_ = formatted("another session has the address {}; wait until it expires, "
                                      "or give each process its own address",
                                      setup_.address);
           warn({troupe::client::fault::node_exists, "node_exists", join_obstacle_});
           return join_group();
         }
         incarnation_ = outcome->incarnation;
         guard_prefix_ = outcome->guard_prefix;
         follow_group({});
       });
}

/// A join with an unknown outcome may have taken the name, which only a new session frees.
void group_member::rejoin_or_fail(const call_error& error) {
  if (error.is(troupe::client::fault::bad_arguments)) {
    fatal_ = error;
    refuse_requests(to_caf_error(error));
    fail(error);
    return after_event();
  }
  warn(error);
  replace_session();
  join_obstacle_ = "this member has not joined the group: " + error.message;
}

void group_member::follow_group(const std::string& etag) {
  call(groups::assignment{.group = setup_.group,
                          .member = name_,
                          .incarnation = incarnation_,
                          .etag = etag,
                          .wait = wait_forever,
                          .mount = setup_.mount,
                          .with_members = true},
       [this](const call_result<assignment_result>& outcome) {
         if (stop_phase_ == stop_phase::leaving) return;
         if (!outcome && outcome.error().is(troupe::client::fault::fenced))
           return rejoin_or_fail(outcome.error());
         if (!outcome) return retry(outcome.error(), [this] { follow_group({}); });
         apply(outcome->members);
         follow_group(outcome->etag);
       });
}

void group_member::apply(const std::vector<member_status>& members) {
  routing::group_state next{incarnation_, {}, std::vector<routing::ownership>(setup_.partitions)};
  names_.clear();
  has_host_ = false;
  for (const auto& status : members) {
    if (status.state != state::alive) continue;
    next.addresses.emplace(status.incarnation, status.data);
    names_.emplace(status.incarnation, status.member);
    if (status.weight > 0) has_host_ = true;
    if (status.incarnation != incarnation_ && status.weight > 0 && !status.leaving)
      next.has_successor = true;
    for (const auto& owned : status.owned)
      next.partitions.at(owned.partition) = {status.incarnation, owned.token, false};
    for (const auto& revoked : status.revoked)
      next.partitions.at(revoked.partition) = {status.incarnation, revoked.token, true};
  }
  core().on_group(next);
  on_members(members);
  on_partitions();
  after_event();
}

void group_member::release_partition(routing::partition_grant released) {
  releases_.push_back({released.partition, released.token});
  if (releases_.size() == 1) send_releases();
}

void group_member::send_releases() {
  call(groups::release{setup_.group, name_, incarnation_, releases_, setup_.mount},
       [this, count = std::ssize(releases_)](const call_result<release_result>& outcome) {
         if (!outcome) return retry(outcome.error(), [this] { send_releases(); });
         releases_.erase(releases_.begin(), releases_.begin() + count);
         if (!releases_.empty()) send_releases();
       });
}

void group_member::on_session_end() {
  has_session_ = false;
  incarnation_ = 0;
  if (is_reachable_) join_obstacle_ = not_joined;
  releases_.clear();
  reported_ = {};
  core().on_membership_lost();
  if (stop_phase_ == stop_phase::leaving) return end_actor();
  after_event();
}

// ---------------------------------------------------------------- reports

void group_member::schedule_report() {
  if (std::exchange(is_report_scheduled_, true)) return;
  after(std::max(report_period, next_report_ - steady_now()), [this] {
    is_report_scheduled_ = false;
    send_report();
  });
}

void group_member::send_report() {
  report next{.group = setup_.group,
              .member = name_,
              .incarnation = incarnation_,
              .entities = static_cast<std::uint32_t>(core().entity_count()),
              .mount = setup_.mount};
  for (const auto peer : core().unreachable())
    if (next.unreachable.size() < max_reported) next.unreachable.push_back(names_.at(peer));
  for (const auto& key : core().stuck_keys())
    if (next.stuck_keys.size() < max_reported) next.stuck_keys.push_back(printable(key));
  if (!next.stuck_keys.empty())
    warn({troupe::client::fault::refused, "entity_stuck",
          formatted("the actor of the key {} has not ended after a kill; look for a blocking call "
                    "or an `await` in it",
                    next.stuck_keys.front())});
  if (incarnation_ == 0 || stop_phase_ != stop_phase::serving ||
      (next.entities == reported_.entities && next.unreachable == reported_.unreachable &&
       next.stuck_keys == reported_.stuck_keys))
    return;
  if (steady_now() < next_report_) return schedule_report();
  call(next, [this, next](const call_result<report_result>& outcome) {
    if (outcome)
      reported_ = next;
    else
      next_report_ = steady_now() + report_pause;
    schedule_report();
  });
}

// ---------------------------------------------------------------- stopping

void group_member::adopt(const caf::actor& child) {
  spawn_child([&child] { return child; });
  ++live_actors_;
}

void group_member::on_child_end(const caf::actor_addr& child, const caf::error& reason) {
  --live_actors_;
  core().on_actor_end(caf::actor_cast<caf::actor_control_block*>(child),
                      reason ? to_call_error(reason).message : "it has quit");
  after_event();
}

void group_member::on_stop() {
  core().stop();
  if (is_host_ && incarnation_ != 0)
    call(groups::mark_leaving{setup_.group, name_, incarnation_, setup_.mount},
         [this](const call_result<mark_leaving_result>& outcome) {
           if (!outcome) core().stop_alone();
           after_event();
         });
  after(stop_limit(setup_), [this] { end_actor(); });
  after_event();
}

void group_member::leave_group() {
  if (std::exchange(stop_phase_, stop_phase::leaving) == stop_phase::leaving) return;
  if (incarnation_ == 0) return end_actor();
  // After an error, the end of the session ends the membership.
  call(groups::leave{setup_.group, name_, incarnation_, setup_.mount},
       [this](const call_result<leave_result>&) { end_actor(); });
}

void group_member::end_actor() {
  // `finish` would wait for ever for an actor that outlives its kill.
  if (live_actors_ > 0)
    quit(fatal_ ? to_caf_error(*fatal_) : caf::error{caf::exit_reason::user_shutdown});
  else
    finish();
}

}  // namespace troupe::groups
