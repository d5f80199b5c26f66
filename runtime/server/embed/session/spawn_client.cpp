// The actor behind `spawn_client`.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include <caf/actor_system.hpp>
#include <caf/response_promise.hpp>
#include <caf/send.hpp>

#include <troupe/adapter/actors.hpp>
#include <troupe/adapter/relay.hpp>
#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/embed/supervisor.hpp>

#include "runtime/server/embed/session/monitor_counts.hpp"
#include "runtime/server/embed/session/relayed_requests.hpp"
#include "runtime/server/embed/session/request_registry.hpp"
#include "runtime/server/embed/session/subscription_table.hpp"
#include "runtime/server/embed/session/transport.hpp"

namespace troupe::actor_api {
namespace {

/// A stop waits so long for the answers to requests without a wait.
constexpr milliseconds client_drain_time{5'000};

/// Finds an ephemeral znode or a watch in a tree operation.
struct session_state_finder {
  bool operator()(const create_op& op) const { return op.kind == node_kind::ephemeral; }
  bool operator()(const create_with_parents_op& op) const { return (*this)(op.node); }
  bool operator()(const add_watch_op& /*op*/) const { return true; }
  bool operator()(const multi_op& op) const { return std::ranges::any_of(op.items, *this); }
  bool operator()(const script_op& op) const {
    return std::ranges::any_of(op.steps, *this, &script_step::what);
  }
  template <class... Ops>
  bool operator()(const std::variant<Ops...>& op) const {
    return std::visit(*this, op);
  }
  template <class Op>
  bool operator()([[maybe_unused]] const Op& op) const {
    if constexpr (requires { op.watch; })
      return op.watch;
    else
      return false;
  }
};

caf::error needs_session_error(const std::type_info& type) {
  return to_caf_error(to_call_error(
      {.what = client::fault::bad_arguments,
       .text =
           formatted("this {} depends on one session, and the actor of spawn_client replaces its "
                     "session without notice; send the request to an actor of spawn_session",
                     adapter::message_name(type))}));
}

/// Passes requests to its current session, and holds them while it has none. The subscriptions
/// live here, so they keep their positions from one session to the next.
class renewing_client final : public adapter::relaying<embed::supervisor> {
public:
  renewing_client(caf::actor_config& config, endpoint servers, std::optional<milliseconds> timeout)
      : relaying(config, settings{std::move(servers), "client", timeout, client_drain_time}),
        max_hold_(timeout.value_or(client::settings{}.session_timeout)), monitors_(*this, {}),
        subscriptions_(*this, monitors_, subscription_services()) {
    adapter::set_fallback(*this, [this](const auto& message) { return on_request(message); });
  }

  const char* name() const override { return "troupe.client"; }

  void on_exit() override {
    is_open_ = false;
    const auto reason = end_reason();
    subscriptions_.end_all(reason);
    while (!requests_.empty())
      complete<blob>(requests_.begin()->first, reason);
    supervisor::on_exit();
  }

private:
  struct open_request {
    std::variant<tree_call, encoded_call> call;  ///< Moved out when it is sent.
    milliseconds wait{0};
    const request_codec* codec = nullptr;  ///< Null for the call of a subscription.
    caf::actor_addr requester = {};        ///< Null unless the end of that actor cancels the call.
    caf::response_promise promise = {};
  };

  subscription_table::services subscription_services() {
    return {.next_id = [this] { return next_id_++; },
            .call = [this](std::uint64_t id,
                           encoded_call&& next) { add(id, {std::move(next), wait_forever}); },
            .cancel = [this](std::uint64_t id) { cancel(id); },
            .after =
                [this](milliseconds delay, std::function<void()> action) {
                  after(delay, std::move(action));
                  return sdk::timer{};
                }};
  }

  [[nodiscard]] call_error end_reason() const {
    const caf::error reason = fail_state();
    if (reason == caf::sec::runtime_error) return to_call_error(reason);
    return session_lost_error("the client or its deployment has stopped; spawn a new client");
  }

  void on_unmatched(caf::message /*content*/) override {
    TROUPE_CHECK(false, "a message has bypassed the client's fallback");
  }

  caf::error on_request(const adapter::unmatched_message& message) {
    if (message.type && *message.type == typeid(adapter::relayed_answer)) {
      on_answer(*static_cast<const adapter::relayed_answer*>(message.value));
      return {};
    }
    if (message.type && *message.type == typeid(unsubscribe)) {
      subscriptions_.remove(static_cast<const unsubscribe*>(message.value)->id);
      make_response_promise().deliver(unsubscribe_result{});
      return {};
    }
    const auto* const codec = message.type ? find_codec(*message.type) : nullptr;
    if (!codec) {
      return caf::make_error(caf::sec::unexpected_message,
                             "a Troupe client takes requests of the tree and of recipes, not " +
                                 message.describe());
    }
    if (is_stopping()) return to_caf_error(end_reason());
    if (const auto waiting = requests_.size() + subscriptions_.size(); waiting >= max_waiting_) {
      return to_caf_error(to_call_error(
          {.what = client::fault::too_many_waiting, .limit = max_waiting_, .size = waiting + 1}));
    }
    if (std::holds_alternative<tree_codec>(*codec)) return on_tree_request(*codec, message);
    if (std::holds_alternative<recipe_codec>(*codec)) return on_recipe_request(*codec, message);
    return on_subscribe(std::get<subscription_factory>(*codec), message);
  }

  caf::error on_tree_request(const request_codec& codec,
                             const adapter::unmatched_message& message) {
    auto encoded = std::get<tree_codec>(codec).encode(message.value);
    if (session_state_finder{}(encoded.operation)) return needs_session_error(*message.type);
    add(next_id_++,
        {.call = std::move(encoded), .codec = &codec, .promise = make_response_promise()});
    return {};
  }

  caf::error on_recipe_request(const request_codec& codec,
                               const adapter::unmatched_message& message) {
    const auto& recipe = std::get<recipe_codec>(codec);
    if (recipe.needs_session(message.value)) return needs_session_error(*message.type);
    auto encoded = recipe.encode(message.value);
    if (!encoded) return to_caf_error(encoded.error());
    subscriptions_.on_request(*message.type, message.value);
    const auto id = next_id_++;
    const auto wait = encoded->wait;
    caf::actor_addr waiter;
    // An actor that uses `send` and quits still expects its call to take effect.
    if (wait.count() != 0 && current_message_id().is_request() && current_sender()) {
      const auto source = caf::actor_cast<caf::actor>(current_sender());
      monitors_.add(source);
      waiter = source.address();
      waiting_calls_.emplace(waiter, id);
    }
    add(id, {*std::move(encoded), wait, &codec, std::move(waiter), make_response_promise()});
    return {};
  }

  caf::error on_subscribe(const subscription_factory& factory,
                          const adapter::unmatched_message& message) {
    if (factory.needs_session) return needs_session_error(*message.type);
    auto source = caf::actor_cast<caf::actor>(current_sender());
    if (!source) return {};
    const auto id = next_id_++;
    auto logic = factory.create(message.value);
    make_response_promise().deliver(subscribed{id});
    subscriptions_.add(id, std::move(logic), std::move(source));
    return {};
  }

  void add(std::uint64_t id, open_request&& added) {
    auto& entry = requests_.emplace_hint(requests_.end(), id, std::move(added))->second;
    if (is_open_) return send_call(id, entry);
    if (entry.wait.count() < 0) return;
    after(max_hold_, [this, id] {
      if (is_open_) return;
      complete<blob>(
          id,
          to_call_error({.what = client::fault::not_tried,
                         .text = formatted(
                             "the request was not sent, because the client has had no session for "
                             "{} ms; check the servers, and repeat it{}",
                             max_hold_.count(),
                             last_warning().empty() ? "" : formatted(" ({})", last_warning()))}));
    });
  }

  void send_call(std::uint64_t id, open_request& entry) {
    TROUPE_CHECK(is_open_, "only an open session gets requests");
    if (!session()) return;
    std::visit(
        [&]<class Call>(Call& encoded) {
          relay(session(), id, caf::make_message(relayed<Call>{id, std::move(encoded)}));
        },
        entry.call);
  }

  void on_answer(const adapter::relayed_answer& answer) {
    // The requests of an earlier session have all ended.
    if (!requests_.contains(answer.id)) return;
    const auto& content = answer.content;
    if (content.match_elements<relayed_answer<client::answer>>()) {
      complete<client::answer>(answer.id, content.get_as<relayed_answer<client::answer>>(0).value);
    } else if (content.match_elements<relayed_answer<blob>>()) {
      complete<blob>(answer.id, content.get_as<relayed_answer<blob>>(0).value);
    } else {
      TROUPE_CHECK(content.match_elements<caf::error>(), "a session's answer has an unknown type");
      const auto error = to_call_error(content.get_as<caf::error>(0));
      if (error.code == "session_lost" || error.is(client::fault::session_expired)) {
        warn(error);
        return replace_session();
      }
      complete<blob>(answer.id, error);
    }
    finish_if_drained();
  }

  static call_result<caf::message> decode(const request_codec& codec, const blob& results) {
    return std::get<recipe_codec>(codec).decode(results);
  }
  static call_result<caf::message> decode(const request_codec& codec,
                                          const client::answer& answer) {
    if (answer.why.what == client::fault::session_lost ||
        answer.why.what == client::fault::session_expired)
      return interruption();
    return std::get<tree_codec>(codec).decode(answer);
  }

  static call_error interruption() {
    return to_call_error({.what = client::fault::connection_lost,
                          .text = "the client has lost its session and opens another; the request "
                                  "may have taken effect, so check that before you repeat it"});
  }

  /// Answers a request, unless it has ended already.
  template <class Answer>
  void complete(std::uint64_t id, const call_result<Answer>& answer) {
    auto node = requests_.extract(id);
    if (!node) return;
    auto& entry = node.mapped();
    if (waiting_calls_.erase({entry.requester, id}) > 0) monitors_.remove(entry.requester);
    if constexpr (std::is_same_v<Answer, blob>) {
      if (!entry.codec) return subscriptions_.on_answer(id, answer);
    }
    if (auto outcome = answer ? decode(*entry.codec, *answer) : answer.error())
      entry.promise.deliver(*std::move(outcome));
    else
      entry.promise.deliver(to_caf_error(outcome.error()));
  }

  void cancel(std::uint64_t id) {
    if (is_open_ && session()) caf::anon_send(session(), cancel_relayed{id});
    complete<blob>(id, end_reason());
  }

  void on_session() override {
    is_open_ = true;
    for (auto& [id, entry] : requests_)
      send_call(id, entry);
  }

  void on_session_end() override {
    is_open_ = false;
    // A subscription repeats its call after a pause, so this loop gets no new entries.
    while (!requests_.empty())
      complete<blob>(requests_.begin()->first, interruption());
    finish_if_drained();
  }

  void on_stop() override {
    subscriptions_.end_all(end_reason());
    std::vector<std::uint64_t> waiting;
    for (const auto& [id, entry] : requests_)
      if (entry.wait.count() != 0) waiting.push_back(id);
    for (const auto id : waiting)
      cancel(id);
    finish_if_drained();
  }

  void finish_if_drained() {
    if (is_stopping() && (!is_open_ || requests_.empty())) finish();
  }

  void on_child_end(const caf::actor_addr& /*child*/, const caf::error& /*reason*/) override {}

  void on_monitored_end(const caf::actor_addr& ended) override {
    subscriptions_.remove_subscriber(ended);
    for (auto next = waiting_calls_.lower_bound({ended, 0});
         next != waiting_calls_.end() && next->first == ended;)
      cancel((next++)->second);
  }

  const milliseconds max_hold_;
  const std::size_t max_waiting_ = client::settings{}.max_waiting;
  bool is_open_ = false;  ///< If set, the session has all of `requests_`. Otherwise it has none.
  std::uint64_t next_id_ = 1;
  std::map<std::uint64_t, open_request> requests_;
  std::set<std::pair<caf::actor_addr, std::uint64_t>> waiting_calls_;  ///< Requesters and ids.
  monitor_counts monitors_;
  subscription_table subscriptions_;
};

}  // namespace
}  // namespace troupe::actor_api

caf::actor troupe::spawn_client(caf::actor_system& system, endpoint servers,
                                std::optional<milliseconds> timeout) {
  return system.spawn<actor_api::renewing_client>(std::move(servers), timeout);
}
