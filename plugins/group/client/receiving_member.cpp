#include "receiving_member.hpp"

#include <algorithm>
#include <utility>

#include <caf/sec.hpp>

#include <troupe/adapter/serialization.hpp>

#include "failures.hpp"
#include "stored_messages.hpp"

namespace troupe::groups {
namespace {

/// Further due messages wait on the servers.
constexpr std::size_t max_open_messages = 1'000;
constexpr milliseconds max_message_wait{10'000};
/// The pause after a failed `take_messages`.
constexpr milliseconds message_pause{1'000};
/// Many keys can fail alike, so the log names one of them in this time.
constexpr milliseconds message_warning_period{60'000};

}  // namespace

receiving_member::receiving_member(caf::actor_config& config, endpoint servers,
                                   entities_options options, bool is_host, bool is_stateful)
    : linked_member(config, std::move(servers), std::move(options), is_host),
      is_stateful_(is_stateful) {}

void receiving_member::on_partitions() {
  // The removals of a lost session never end.
  if (std::exchange(inbox_incarnation_, incarnation()) != incarnation()) inbox_ = {};
  if (auto served = core().served_grants(); served != grants_) {
    grants_ = std::move(served);
    ++last_take_;
    is_taking_ = false;
    next_due_ = {};
  }
  take_due_messages();
}

void receiving_member::take_due_messages() {
  const auto begin = steady_now();
  if (is_taking_ || grants_.empty() || begin < paused_until_ || inbox_.size() >= max_open_messages)
    return;
  is_taking_ = true;
  groups::take_messages due{.group = setup().group,
                            .wait = std::max(next_due_ - begin, milliseconds{0}),
                            .mount = setup().mount};
  for (const auto& owned : grants_)
    due.grants.push_back({owned.partition, owned.token});
  call(std::move(due),
       [this, begin, number = ++last_take_](const call_result<take_messages_result>& outcome) {
         if (outcome)
           deliver_messages(outcome->deliveries);
         else if (!outcome.error().is(troupe::client::fault::unimplemented))
           warn(outcome.error());  // A server without this method has no messages either.
         if (number == last_take_) {
           is_taking_ = false;
           // The result may be as old as the call.
           if (outcome)
             next_due_ = begin + std::clamp(outcome->next.value_or(max_message_wait),
                                            milliseconds{1}, max_message_wait);
           else
             paused_until_ = steady_now() + message_pause;
           take_due_messages();
         }
         after_event();
       });
}

void receiving_member::deliver_messages(const std::vector<delivery>& deliveries) {
  for (const auto& taken : deliveries)
    deliver_message(taken);
}

void receiving_member::deliver_message(const delivery& taken) {
  const auto partition = partition_of(taken.key, setup().partitions);
  const auto owned =
      std::ranges::lower_bound(grants_, partition, {}, &routing::partition_grant::partition);
  if (owned == grants_.end() || owned->partition != partition) return;
  auto content = adapter::deserialize(system(), taken.content);
  if (!content || content->empty())
    return warn_of_message(taken.key, "this process has not registered its types, they have "
                                      "other fields here, or its sender has another CAF");
  if (!inbox_.begin(taken.key, taken.id)) return;
  const auto id = next_id();
  requests_.emplace(id, message_request{taken.key, taken.id, taken.sender, owned->token});
  hold_message(id, is_stateful_
                       ? caf::make_message(
                             taken.key, stored_message{taken.id, taken.sender, std::move(*content)})
                       : adapter::with_first(taken.key, *content));
  core().on_message(id, taken.key);
}

void receiving_member::on_message_answered(routing::request_id id, const caf::error& error) {
  std::optional<std::string> refusal;
  if (error) {
    const auto cause = to_call_error(error);
    // The actor of `stateful` removes a refused message itself, so each of its errors is a failure.
    if (is_stateful_ || error == caf::sec::unexpected_message ||
        cause.is(entity_error::entity_failed))
      return on_message_failed(id, cause.message);
    refusal = cause.message;
  }
  const auto answered = std::move(requests_.extract(id).mapped());
  if (is_stateful_)
    inbox_.end(answered.key, answered.message);
  else
    remove_answered(answered, std::move(refusal));
}

void receiving_member::remove_answered(const message_request& answered,
                                       std::optional<std::string> refusal) {
  call(groups::drop_message{.group = setup().group,
                            .key = answered.key,
                            .id = answered.message,
                            .token = answered.token,
                            .mount = setup().mount},
       [this, answered, reason = std::move(refusal)](const call_result<drop_message_result>& got) {
         inbox_.end(answered.key, answered.message);
         if (got && reason) log_refusal(answered.key, answered.sender, *reason);
         if (!got && !got.error().is(troupe::client::fault::no_node))
           warn_of_message(answered.key, "its removal has failed: " + got.error().message);
       });
}

void receiving_member::on_message_failed(routing::request_id id, const std::string& cause) {
  const auto failed = std::move(requests_.extract(id).mapped());
  inbox_.end(failed.key, failed.message);
  if (!cause.empty()) warn_of_message(failed.key, cause);
}

void receiving_member::warn_of_message(const std::string& key, const std::string& cause) {
  if (steady_now() < next_warning_) return;
  next_warning_ = steady_now() + message_warning_period;
  warn(message_error(setup(), key, cause));
}

}  // namespace troupe::groups
