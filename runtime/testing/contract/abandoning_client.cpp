#include "runtime/testing/contract/abandoning_client.hpp"

#include <array>
#include <chrono>
#include <stdexcept>

#include <troupe/base/text.hpp>

namespace troupe::testing {
namespace {

/// The first attempts come from a host of their own, so that a cut does not hold up the retries.
constexpr const char* first_attempt_host = "abandoning-client";
/// An attempt passes all its network hops in this time.
constexpr milliseconds attempt_travel_time{8};
/// Far below the time after which a leader drops a follower.
constexpr milliseconds max_step_hold{60};
constexpr milliseconds slow_sync_time{10};

}  // namespace

abandon_plan abandon_plan::for_round(client_port port, std::uint64_t round) {
  constexpr std::uint64_t steps = 5;
  const std::uint64_t ends = port == client_port::http ? 3 : 5;  // On HTTP, to cancel is to close.
  return {static_cast<attempt_step>(round % steps),
          static_cast<attempt_end>((round / steps + round % steps) % ends)};
}

std::string abandon_plan::describe() const {
  constexpr std::array steps{"before the commit", "while forwarded", "before the reply",
                             "overtaken by the retry", "at any step"};
  constexpr std::array ends{"closed", "left open", "closed after the retry", "cancelled",
                            "cancelled after the retry"};
  return formatted("{}, {}", steps.at(static_cast<std::size_t>(step)),
                   ends.at(static_cast<std::size_t>(end)));
}

abandoning_client::abandoning_client(contract_world& world, client_port port)
    : ensemble_(world.ensemble()),
      port_(port == client_port::http ? make_http_port_client(world)
                                      : make_native_port_client(world)) {}

std::uint32_t abandoning_client::any_member() {
  return 1 + static_cast<std::uint32_t>(ensemble_.world().random().below(ensemble_.size()));
}

std::uint32_t abandoning_client::member_other_than(std::uint32_t excluded) {
  const auto offset = ensemble_.world().random().below(ensemble_.size() - 1);
  return 1 + static_cast<std::uint32_t>((excluded + offset) % ensemble_.size());
}

abandoning_client::attempt abandoning_client::start(const contract_call& call) {
  auto connection = open(any_member());
  connection->send(call);
  return connection;
}

abandoning_client::attempt abandoning_client::open(std::uint32_t member) {
  auto connection = port_->connect(first_attempt_host, member);
  if (!ensemble_.run_until([&] { return connection->is_open(); }))
    throw std::runtime_error{formatted("member {} accepts no connection", member)};
  return connection;
}

contract_reply abandoning_client::await(const port_connection& connection) {
  if (!ensemble_.run_until([&] { return connection.reply().has_value(); },
                           std::chrono::seconds{30}))
    throw std::runtime_error{"an attempt gets no answer"};
  return *connection.reply();
}

void abandoning_client::run_for_up_to(nanoseconds max) {
  const auto bound = static_cast<std::uint64_t>(max.count());
  ensemble_.run_for(nanoseconds{ensemble_.world().random().below(bound)});
}

void abandoning_client::abandon(attempt& first, attempt_end end) {
  if (end == attempt_end::closed || end == attempt_end::closed_late) first.reset();
  if (end == attempt_end::cancelled || end == attempt_end::cancelled_late) first->cancel();
}

void abandoning_client::hold(attempt_step step, std::uint32_t member, std::uint32_t leader,
                             bool held) {
  auto& network = ensemble_.world().network();
  const auto host = [&](std::uint32_t number) { return ensemble_.server(number).host(); };
  const auto cut = [&](const std::string& from, const std::string& to) {
    held ? network.cut(from, to) : network.heal(from, to);
  };
  if (step == attempt_step::forwarded) cut(host(member), host(leader));
  if (step == attempt_step::answered) cut(host(member), first_attempt_host);
  for (std::uint32_t other = 1; other <= ensemble_.size(); ++other) {
    if (step == attempt_step::decided && other != leader) cut(host(leader), host(other));
    if (step == attempt_step::any)
      ensemble_.server(other).slow_workers(held ? slow_sync_time : milliseconds{0});
  }
}

abandoning_client::replies abandoning_client::abandon_and_retry(const contract_call& call,
                                                                abandon_plan plan) {
  replies got;
  const auto leader = ensemble_.leader().value();
  auto member = any_member(), retry_member = any_member();
  // While the leader cannot reach its followers, only the leader can resume the session.
  if (plan.step == attempt_step::decided) member = retry_member = leader;
  if (plan.step == attempt_step::forwarded) {
    member = member_other_than(leader);
    retry_member = member_other_than(member);
  }
  const auto advance = [&] {
    if (plan.step == attempt_step::any || plan.step == attempt_step::unsent)
      run_for_up_to(attempt_travel_time / 2);
    else
      ensemble_.run_for(attempt_travel_time);
  };
  attempt retry;
  const auto send_retry = [&] {
    retry = port_->connect("client", retry_member);
    retry->send(call);
  };
  if (plan.step == attempt_step::unsent) {
    send_retry();
    await(*retry);
  }

  auto first = open(member);
  hold(plan.step, member, leader, true);
  first->send(call);
  advance();
  const bool ends_late =
      plan.end == attempt_end::closed_late || plan.end == attempt_end::cancelled_late;
  if (!ends_late) abandon(first, plan.end);
  if (!retry) send_retry();
  advance();
  if (ends_late) abandon(first, plan.end);
  ensemble_.run_until([&] { return retry->reply().has_value(); }, max_step_hold);
  hold(plan.step, member, leader, false);

  got.retry = await(*retry);
  if (plan.end == attempt_end::left_open) got.first = await(*first);
  return got;
}

}  // namespace troupe::testing
