#include <troupe/patterns/entities.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <exception>
#include <map>
#include <stdexcept>
#include <unordered_map>
#include <utility>
#include <vector>

#include <caf/actor_system.hpp>
#include <caf/send.hpp>

#include <troupe/adapter/relay.hpp>
#include <troupe/embed/supervisor.hpp>
#include <troupe/recipes/group.hpp>

#include "core/router.hpp"

namespace troupe::groups {

/// The outcome of `connect`, or the end of the actor that it returned.
struct link_event {
  routing::member_id peer = 0;
  caf::actor target = {};
  std::string error = {};  ///< With neither this nor `target`, the connection is lost.
};

}  // namespace troupe::groups

TROUPE_SESSION_MESSAGE(troupe::groups::link_event);

namespace troupe::groups {
namespace {

using routing::failure;
using routing::request_id;

constexpr milliseconds tick_period{100};
constexpr milliseconds join_patience{2'000};
constexpr std::uint32_t max_partitions = 4096;
constexpr std::string_view not_joined =
    "this member has not joined the group; check that it reaches the servers";

struct failure_text {
  std::string_view code, cause, remedy;
};
constexpr std::string_view check_outcome =
    "it may have taken effect, so check that before you repeat it";
/// In the order of `failure`. Members exchange these codes, so they never change.
constexpr std::array<failure_text, 9> failure_texts{{
    {"buffer_full", "the buffer has reached max_buffered", "repeat it later, or raise that option"},
    {"no_owner", "no member has served the key within request_timeout",
     "see `troupe group show` and the members' logs, and repeat it"},
    {"connect_failed", "`connect` has not reached the key's owner",
     "check that the owner publishes its actor at that address, and repeat it"},
    {"spawn_failed", "the function that spawns the entity has failed",
     "correct the key or that function"},
    {"member_stopped", "this member is stopping", "send it to another member"},
    {"entity_failed", "the entity has failed or ended before its answer", check_outcome},
    {"member_lost", "the connection to the key's owner has ended", check_outcome},
    {"unanswered", "the entity has not answered within request_timeout", check_outcome},
    {"entity_moved", "the partition has moved", "send it to the next owner"},
}};
static_assert(static_cast<int>(failure::unanswered) == static_cast<int>(entity_error::unanswered));

const failure_text& text_of(failure reason) {
  return failure_texts.at(static_cast<std::size_t>(reason));
}

call_error bad_request(std::string message) {
  return {troupe::client::fault::bad_arguments, "bad_arguments", std::move(message)};
}

caf::actor handle_of(routing::actor_ref actor) {
  return caf::actor_cast<caf::actor>(
      caf::strong_actor_ptr{static_cast<caf::actor_control_block*>(actor)});
}

void notify(const caf::actor_addr& receiver, link_event event) {
  if (const auto handle = caf::actor_cast<caf::actor>(receiver))
    caf::anon_send(handle, std::move(event));
}

/// Connects the router to CAF and to the group. Each membership has its own session.
class entity_supervisor final : public adapter::relaying<embed::supervisor>,
                                private routing::effects {
public:
  entity_supervisor(caf::actor_config& config, endpoint servers, entities_options options,
                    std::function<caf::actor(const entity&)> spawn_entity)
      : relaying(config, settings{std::move(servers), "entities " + options.group,
                                  options.session_timeout, options.stop_timeout}),
        setup_(std::move(options)), spawn_entity_(std::move(spawn_entity)), member_(setup_.address),
        router_({setup_.partitions, setup_.max_buffered, setup_.idle_timeout,
                 setup_.request_timeout, setup_.stop_timeout},
                *this) {
    std::ranges::replace(member_, '/', '_');
  }

  void on_exit() override {
    for (auto& [id, pending] : std::exchange(pending_, {})) {
      if (pending.promise.async()) continue;
      const bool was_sent = pending.where != place::here;
      const auto reason = was_sent ? failure::member_lost : failure::member_stopped;
      pending.promise.deliver(
          to_caf_error(fatal_ && !was_sent ? *fatal_ : error_for(pending, reason, {})));
    }
    // These may hold handles that refer to this actor.
    peers_.clear();
    spawn_entity_ = nullptr;
    setup_.connect = nullptr;
    supervisor::on_exit();
  }

private:
  enum class place : std::uint8_t { here, entity, peer };
  struct pending_request {
    caf::response_promise promise;
    caf::message content;  ///< Begins with the key.
    place where = place::here;
  };

  routing::router& core() {
    router_.set_time(std::chrono::duration_cast<routing::duration>(
        std::chrono::steady_clock::now().time_since_epoch()));
    return router_;
  }

  /// Ticks run only while there are entities or requests.
  void schedule_tick() {
    if (router_.is_drained() || std::exchange(is_ticking_, true)) return;
    after(tick_period, [this] {
      is_ticking_ = false;
      core().on_tick();
      schedule_tick();
      leave_if_drained();
    });
  }

  // ---------------------------------------------------------------- membership

  void on_session() override {
    call(groups::join{.group = setup_.group,
                      .member = member_,
                      .data = setup_.address,
                      .wait = join_patience,
                      .mount = setup_.mount,
                      .fixed_partitions = setup_.partitions},
         [this](const call_result<join_result>& outcome) {
           if (!outcome) return rejoin_or_fail(outcome.error());
           if (is_stopping()) return;
           if (!outcome->joined) {
             join_obstacle_ = "another session has the address " + setup_.address +
                              "; wait until it expires, or give each process its own address";
             warn({troupe::client::fault::node_exists, "node_exists", join_obstacle_});
             return on_session();
           }
           if (outcome->guard_prefix.empty())
             return rejoin_or_fail(bad_request("entities need Troupe 0.6; upgrade the servers"));
           incarnation_ = outcome->incarnation;
           guard_prefix_ = outcome->guard_prefix;
           follow_group({});
         });
  }

  /// A join with an unknown outcome may have taken the name, which only a new session frees.
  void rejoin_or_fail(const call_error& error) {
    if (error.is(troupe::client::fault::bad_arguments)) {
      fatal_ = error;
      return fail(error);
    }
    warn(error);
    replace_session();
  }

  void follow_group(const std::string& etag) {
    call(assignment{.group = setup_.group,
                    .member = member_,
                    .incarnation = incarnation_,
                    .etag = etag,
                    .wait = wait_forever,
                    .mount = setup_.mount,
                    .with_members = true},
         [this](const call_result<assignment_result>& outcome) {
           if (is_leaving_) return;
           if (!outcome && outcome.error().is(troupe::client::fault::fenced))
             return rejoin_or_fail(outcome.error());
           if (!outcome) return retry(outcome.error(), [this] { follow_group({}); });
           apply(outcome->members);
           follow_group(outcome->etag);
         });
  }

  void apply(const std::vector<member_status>& members) {
    routing::group_state next{incarnation_, {}, std::vector<routing::ownership>(setup_.partitions)};
    for (const auto& status : members) {
      if (status.state != groups::state::alive) continue;
      next.addresses.emplace(status.incarnation, status.data);
      for (const auto& owned : status.owned)
        next.partitions.at(owned.partition) = {status.incarnation, owned.token, false};
      for (const auto& revoked : status.revoked)
        next.partitions.at(revoked.partition) = {status.incarnation, revoked.token, true};
    }
    core().on_group(next);
    std::erase_if(peers_, [&](const auto& peer) { return !next.addresses.contains(peer.first); });
  }

  void release_partition(std::uint32_t partition, std::uint64_t token) override {
    releases_.push_back({partition, token});
    if (releases_.size() == 1) send_releases();
  }

  void send_releases() {
    call(groups::release{setup_.group, member_, incarnation_, releases_, setup_.mount},
         [this, count = std::ssize(releases_)](const call_result<release_result>& outcome) {
           if (!outcome) return retry(outcome.error(), [this] { send_releases(); });
           releases_.erase(releases_.begin(), releases_.begin() + count);
           if (!releases_.empty()) send_releases();
         });
  }

  void on_session_end() override {
    incarnation_ = 0;
    join_obstacle_ = not_joined;
    releases_.clear();
    core().on_membership_lost();
    if (is_leaving_) finish();
  }

  void on_stop() override {
    core().stop();
    leave_if_drained();
  }

  void leave_if_drained() {
    if (!is_stopping() || !router_.is_drained() || std::exchange(is_leaving_, true)) return;
    if (incarnation_ == 0) return finish();
    // After an error, the end of the session ends the membership.
    call(groups::leave{setup_.group, member_, incarnation_, setup_.mount},
         [this](const call_result<leave_result>&) { finish(); });
  }

  // ---------------------------------------------------------------- requests

  void on_unmatched(caf::message content) override {
    if (content.match_elements<adapter::relayed_answer>()) {
      auto& answer = content.get_mutable_as<adapter::relayed_answer>(0);
      return on_reply(answer.id, std::move(answer.content));
    }
    if (content.match_elements<link_event>()) return on_link(content.get_as<link_event>(0));
    auto promise = make_response_promise();
    std::uint64_t token = 0;
    if (content.match_elements<std::uint64_t, std::string, caf::message>()) {
      if (const auto& wanted = content.get_as<std::string>(1); wanted != setup_.group)
        return refuse(promise, bad_request("a request for the group " + wanted +
                                           " has reached the group " + setup_.group + " at " +
                                           setup_.address + "; give each group its own address"));
      token = content.get_as<std::uint64_t>(0);
      content = caf::message{content.get_as<caf::message>(2)};
    }
    if (content.size() < 2 || !content.match_element<std::string>(0))
      return refuse(promise, bad_request("a request to the entities " + setup_.group +
                                         " must be a key, as a std::string, and further values"));
    auto key = content.get_as<std::string>(0);
    pending_.emplace(++last_id_, pending_request{std::move(promise), std::move(content)});
    core().on_request(last_id_, std::move(key), token);
    schedule_tick();
  }

  void deliver(request_id id, routing::actor_ref actor) override {
    auto& pending = pending_.at(id);
    pending.where = place::entity;
    relay(handle_of(actor), id, adapter::without_first(pending.content));
  }

  /// Members of different releases exchange this message (docs/internals/formats.md).
  void forward(request_id id, routing::member_id owner, std::uint64_t token) override {
    auto& pending = pending_.at(id);
    pending.where = place::peer;
    relay(peers_.at(owner), id, caf::make_message(token, setup_.group, pending.content));
  }

  void on_reply(request_id id, caf::message answer) {
    const auto found = pending_.find(id);
    if (found == pending_.end() || found->second.where == place::here) return;
    auto& pending = found->second;
    const bool is_from_peer = std::exchange(pending.where, place::here) == place::peer;
    const auto error =
        answer.match_elements<caf::error>() ? answer.get_as<caf::error>(0) : caf::error{};
    if (error && is_from_peer && to_call_error(error).code == text_of(failure::returned).code)
      return core().on_returned(id);
    core().on_answer(id);
    // CAF's own errors for an ended actor and for an exception name neither the key nor the group.
    if (error == caf::sec::request_receiver_down ||
        (error == caf::sec::runtime_error && error.context().empty()))
      return reject(id, is_from_peer ? failure::member_lost : failure::entity_failed, {});
    if (error && pending.promise.async())
      warn(to_call_error(error));
    else if (!answer.empty() || !pending.promise.async())
      pending.promise.deliver(std::move(answer));
    pending_.erase(found);
  }

  void reject(request_id id, failure reason, const std::string& detail) override {
    auto& pending = pending_.at(id);
    auto cause = detail;
    if (reason == failure::no_owner && incarnation_ == 0) cause = join_obstacle_;
    refuse(pending.promise, error_for(pending, reason, cause));
    pending_.erase(id);
  }

  /// An error would end the sender of a plain message, so that case is logged instead.
  void refuse(caf::response_promise& promise, const call_error& error) {
    if (promise.async()) return warn(error);
    promise.deliver(to_caf_error(error));
  }

  /// The text for a plain message omits the key, so that the log does not repeat it for each key.
  [[nodiscard]] call_error error_for(const pending_request& pending, failure reason,
                                     const std::string& detail) const {
    const auto& text = text_of(reason);
    auto message = pending.promise.async()
                       ? std::string{"a message"}
                       : "the request for the key " + pending.content.get_as<std::string>(0);
    message += " of the group " + setup_.group + " has failed at " + setup_.address + ": ";
    message += text.cause;
    if (!detail.empty()) message += " (" + detail + ")";
    return {.kind = troupe::client::fault::refused,
            .code = std::string{text.code},
            .message = message.append("; ").append(text.remedy),
            .limit = reason == failure::buffer_full ? setup_.max_buffered : 0};
  }

  // ---------------------------------------------------------------- entities and peers

  /// Callers choose the keys, so a failure here must not end the supervisor.
  routing::spawn_outcome spawn_actor(const std::string& key, std::uint32_t partition,
                                     std::uint64_t token) override {
    if (is_finishing()) return {.error = "the member is stopping"};
    caf::actor child;
    try {
      child = spawn_entity_({key, partition, token, guard_prefix_ + std::to_string(partition)});
    } catch (const std::exception& error) {
      return {.error = error.what()};
    }
    if (!child) return {.error = "it returned a null handle"};
    spawn_child([&child] { return child; });
    return {caf::actor_cast<caf::actor_control_block*>(child)};
  }

  void stop_actor(routing::actor_ref actor, bool kills) override {
    caf::anon_send_exit(handle_of(actor),
                        kills ? caf::exit_reason::kill : caf::exit_reason::user_shutdown);
  }

  void on_child_end(const caf::actor_addr& child, const caf::error& reason) override {
    core().on_actor_end(caf::actor_cast<caf::actor_control_block*>(child),
                        reason ? to_call_error(reason).message : "it has quit");
    leave_if_drained();
  }

  void connect(routing::member_id peer, const std::string& target) override {
    system().spawn<caf::detached>([peer, target, open = setup_.connect, parent = address()] {
      link_event event{.peer = peer, .error = "it returned a null handle"};
      try {
        if (auto opened = open(target))
          event.target = std::move(*opened);
        else
          event.error = "it returned " + adapter::error_text(opened.error());
      } catch (const std::exception& error) {
        event.error = std::string{"it has thrown: "} + error.what();
      }
      notify(parent, std::move(event));
    });
  }

  void on_link(const link_event& event) {
    if (!event.target) {
      peers_.erase(event.peer);
      if (event.error.empty()) return core().on_disconnected(event.peer);
      return core().on_connect_failed(event.peer, event.error);
    }
    peers_[event.peer] = event.target;
    if (core().on_connected(event.peer))
      event.target->attach_functor(
          [peer = event.peer, parent = address()](const caf::error&) { notify(parent, {peer}); });
    else
      peers_.erase(event.peer);
  }

  entities_options setup_;
  std::function<caf::actor(const entity&)> spawn_entity_;
  std::string member_;  ///< This member's name in the group.
  routing::router router_;
  std::unordered_map<request_id, pending_request> pending_;
  request_id last_id_ = 0;
  std::map<routing::member_id, caf::actor> peers_;
  std::uint64_t incarnation_ = 0;          ///< Zero unless the current session has joined.
  std::string join_obstacle_{not_joined};  ///< Explains an `incarnation_` of zero.
  std::string guard_prefix_;
  std::vector<groups::grant> releases_;  ///< Unless it is empty, a call has its first grants.
  std::optional<call_error> fatal_;      ///< Why the group has refused this member for good.
  bool is_ticking_ = false;
  bool is_leaving_ = false;
};

void require_option(bool holds, const std::string& rule) {
  if (!holds) throw std::invalid_argument{"spawn_entities: " + rule};
}

}  // namespace

std::string_view name_of(entity_error error) noexcept {
  return text_of(static_cast<failure>(error)).code;
}

std::uint32_t partition_of(std::string_view key, std::uint32_t partitions) {
  if (partitions == 0) throw std::invalid_argument{"partition_of: `partitions` must be positive"};
  return static_cast<std::uint32_t>(routing::key_hash(key) % partitions);
}

caf::actor spawn_entities(caf::actor_system& system, endpoint servers, entities_options options,
                          std::function<caf::actor(const entity&)> spawn_entity) {
  require_option(!options.group.empty() && !options.address.empty() && options.connect,
                 "set the options `group`, `address` and `connect`");
  require_option(spawn_entity != nullptr, "pass a function that spawns an entity");
  require_option(options.partitions > 0 && options.partitions <= max_partitions,
                 "`partitions` must be between 1 and " + std::to_string(max_partitions));
  for (auto* timeout : {&options.idle_timeout, &options.request_timeout, &options.stop_timeout}) {
    require_option(timeout->count() > 0, "each timeout must be positive");
    // A deadline must not overflow, even with `milliseconds::max()`.
    *timeout = std::min<milliseconds>(*timeout, std::chrono::years{100});
  }
  return system.spawn<entity_supervisor>(std::move(servers), std::move(options),
                                         std::move(spawn_entity));
}

}  // namespace troupe::groups
