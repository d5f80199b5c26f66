#include "linked_member.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

#include "failures.hpp"

namespace troupe::groups {

/// The outcome of `connect`.
struct connect_event {
  routing::member_id peer = 0;
  caf::actor value = {};
  std::string error = {};
};

/// The end of an actor that `connect` has returned.
struct disconnect_event {
  routing::member_id peer = 0;
  caf::actor_addr target = {};
};

}  // namespace troupe::groups

TROUPE_SESSION_MESSAGE(troupe::groups::connect_event);
TROUPE_SESSION_MESSAGE(troupe::groups::disconnect_event);

namespace troupe::groups {
namespace {

/// A caller that has vanished delays a stop by this time.
constexpr milliseconds farewell_patience{1'000};
constexpr milliseconds dying_actor_pause{10};
constexpr std::size_t max_named_keys = 8;
/// Each value of a message slows CAF 0.17 down, so a deadline and a `caller_kind` share one.
constexpr unsigned caller_bits = 2;

}  // namespace

void linked_member::on_exit() {
  // The handles may refer to this actor.
  peers_.clear();
  callers_.clear();
  farewells_.clear();
  group_member::on_exit();
}

void linked_member::connect(routing::member_id peer, const std::string& target) {
  run_detached(connect_event{peer}, [target, carrier = setup().network, open = setup().connect] {
    return open ? open(target) : carrier->connect(target);
  });
}

void linked_member::on_connected(routing::member_id peer, const caf::actor& target) {
  peers_[peer] = {target};
  if (!core().on_connected(peer)) {
    peers_.erase(peer);
    return;
  }
  target->attach_functor([event = disconnect_event{peer, target.address()},
                          parent = address()](const caf::error& /*reason*/) {
    if (const auto handle = caf::actor_cast<caf::actor>(parent)) caf::anon_send(handle, event);
  });
}

void linked_member::probe(routing::member_id peer) {
  auto& link = peers_.at(peer);
  link.probe = next_id();
  relay(link.target, link.probe, caf::make_message(incarnation(), setup().group));
}

void linked_member::send_to_peer(routing::member_id peer, routing::request_id id,
                                 std::uint64_t token, const caf::message& content,
                                 routing::forward_terms terms) {
  const auto packed = static_cast<std::uint64_t>(terms.deadline.count()) << caller_bits |
                      static_cast<std::uint64_t>(terms.caller);
  // The request comes last: if CAF cannot read one of its types, all later values are garbage.
  relay(peers_.at(peer).target, id, caf::make_message(token, packed, content));
}

std::optional<linked_member::forwarded_request>
linked_member::as_forwarded(const caf::message& content) {
  if (!content.match_elements<std::uint64_t, std::uint64_t, caf::message>()) return std::nullopt;
  const auto packed = content.get_as<std::uint64_t>(1);
  const routing::forward_terms terms{
      static_cast<routing::caller_kind>(packed % (1U << caller_bits)),
      routing::duration{static_cast<std::int64_t>(packed >> caller_bits)}};
  return forwarded_request{content.get_as<std::uint64_t>(0), content.get_as<caf::message>(2),
                           terms};
}

bool linked_member::on_link_message(const caf::message& content) {
  if (content.match_elements<connect_event>()) {
    const auto& event = content.get_as<connect_event>(0);
    if (event.value)
      on_connected(event.peer, event.value);
    else
      core().on_connect_failed(event.peer,
                               event.error.empty() ? "it returned a null handle" : event.error);
  } else if (content.match_elements<disconnect_event>()) {
    const auto& event = content.get_as<disconnect_event>(0);
    const auto found = peers_.find(event.peer);
    if (found == peers_.end() || found->second.target.address() != event.target) return true;
    peers_.erase(found);
    core().on_disconnected(event.peer);
  } else if (content.match_elements<std::uint64_t, std::string>()) {
    if (content.get_as<std::string>(1) != setup().group) {
      make_response_promise().deliver(false);
      return true;
    }
    if (auto caller = caf::actor_cast<caf::actor>(current_sender()))
      callers_[content.get_as<std::uint64_t>(0)] = std::move(caller);
    make_response_promise().deliver(static_cast<std::int64_t>(steady_now().count()));
  } else if (content.match_elements<std::uint64_t, std::string, bool>()) {
    if (content.get_as<std::string>(1) == setup().group)
      core().on_farewell(content.get_as<std::uint64_t>(0));
    make_response_promise().deliver(true);
  } else {
    return false;
  }
  return true;
}

bool linked_member::on_link_answer(routing::request_id id, const caf::message& answer) {
  if (auto sent = farewells_.extract(id)) {
    if (!sent.mapped().is_second && answer.match_elements<bool>())
      send_farewell({std::move(sent.mapped().caller), true});
    if (farewells_.empty()) report_and_leave();
    return true;
  }
  const auto found =
      std::ranges::find_if(peers_, [id](const auto& peer) { return peer.second.probe == id; });
  if (found == peers_.end()) return false;
  const auto peer = found->first;
  if (answer.match_elements<std::int64_t>()) {
    core().on_probe_answer(peer, routing::duration{answer.get_as<std::int64_t>(0)});
    return true;
  }
  peers_.erase(found);
  if (!answer.match_elements<caf::error>())
    core().on_connect_failed(peer, "it belongs to another group; give each group its own address");
  else if (const auto& error = answer.get_as<caf::error>(0); is_receiver_failure(error))
    core().on_disconnected(peer);
  else
    core().on_connect_failed(peer, "it has answered with " + adapter::error_text(error));
  return true;
}

void linked_member::on_members(const std::vector<member_status>& members) {
  const auto has_departed = [&](const auto& entry) {
    return std::ranges::none_of(members, [&](const member_status& status) {
      return status.incarnation == entry.first &&
             (status.state == state::alive || status.state == state::joining);
    });
  };
  std::erase_if(peers_, has_departed);
  std::erase_if(callers_, has_departed);
  for (const auto& status : members)
    if (status.incarnation == incarnation()) own_name_ = status.member;
}

void linked_member::on_drained() {
  if (incarnation() == 0 || callers_.empty()) return report_and_leave();
  for (const auto& [peer, caller] : callers_)
    send_farewell({caller});
  after(farewell_patience, [this] { report_and_leave(); });
}

void linked_member::report_and_leave() {
  if (!core().has_ever_killed()) return leave_group();
  if (core().has_dying_actor()) return after(dying_actor_pause, [this] { report_and_leave(); });
  if (std::exchange(has_sent_last_report_, true)) return;
  report last{.group = setup().group,
              .member = own_name_,
              .incarnation = incarnation(),
              .mount = setup().mount};
  const auto stuck = core().stuck_keys();
  for (std::size_t i = 0; i < std::min(stuck.size(), max_named_keys); ++i)
    last.stuck_keys.push_back(key_as_text(stuck[i]));
  auto names = joined(last.stuck_keys, ", ");
  if (stuck.size() > max_named_keys)
    names += formatted(" and {} more", stuck.size() - max_named_keys);
  if (!stuck.empty())
    warn(
        {troupe::client::fault::refused, "entity_stuck",
         formatted("this process cannot end, because the actors of these keys have outlived a "
                   "kill: {}; kill the process, and look for a blocking call or an `await` in them",
                   names)});
  if (incarnation() == 0) return leave_group();
  // The servers keep this report after the departure.
  call(std::move(last), [this](const call_result<report_result>&) { leave_group(); });
  after(farewell_patience, [this] { leave_group(); });  // A lost session gives no answer.
}

void linked_member::send_farewell(farewell next) {
  const auto id = next_id();
  relay(next.caller, id, caf::make_message(incarnation(), setup().group, next.is_second));
  farewells_.emplace(id, std::move(next));
}

}  // namespace troupe::groups
