#include "runtime/server/compose/members/usage_poll.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include <nlohmann/json.hpp>

namespace troupe::compose {
namespace {

using poll_json = nlohmann::ordered_json;

/// The rounds of `client_board` count from 1, and never get here.
constexpr std::uint64_t first_usage_round = std::uint64_t{1} << 63;
/// Longer than a member waits for a component that does not answer.
constexpr milliseconds usage_deadline{2500};

}  // namespace

std::string fitting_usage(const blob& document) {
  std::string text{document.view()};
  for (std::size_t rows = 64; text.size() > client_exchange::max_usage_bytes; rows /= 2) {
    auto parsed = poll_json::parse(text);
    for (auto& list : parsed)
      if (list.is_array() && list.size() > rows) list.get_ref<poll_json::array_t&>().resize(rows);
    text = parsed.dump();
  }
  return text;
}

usage_poll::usage_poll(server_id self, sdk::ports& ports, measurement measure)
    : self_(self), ports_(ports), measure_(std::move(measure)), round_(first_usage_round) {}

void usage_poll::on(const role::members::links& message) {
  carrier_ = role::clients::carrier{message.carrier.pointer()};
  links_ = message.all;
}

void usage_poll::request(const role::usage::asker& asker) {
  askers_.push_back(asker);
  if (askers_.size() > 1) return;
  ++round_;
  answers_ = {{self_, {}}};
  for (const auto& link : links_) {
    auto& state = answers_[link.member].state;
    if (link.number == 0)
      state = progress::not_connected;
    else
      carrier_.send(role::clients::send{link.member, {.round = round_, .wants_usage = true}});
  }
  deadline_ = ports_.timers.after(usage_deadline, [this] { finish(); });
  measure_([this, round = round_](const blob& document) { store(round, self_, document); });
}

bool usage_poll::handles(const client_exchange& exchange) noexcept {
  return exchange.is_answer ? exchange.round >= first_usage_round : exchange.wants_usage;
}

void usage_poll::on(const role::clients::received& message) {
  const auto& exchange = message.message;
  if (exchange.is_answer) return store(exchange.round, message.from, blob{exchange.usage});
  measure_([this, to = message.from, round = exchange.round](const blob& document) {
    carrier_.send(role::clients::send{
        to, {.round = round, .is_answer = true, .usage = fitting_usage(document)}});
  });
}

void usage_poll::close() {
  carrier_.reset();
  askers_.clear();
  answers_.clear();
  deadline_.reset();
}

void usage_poll::store(std::uint64_t round, server_id member, const blob& document) {
  const auto found = answers_.find(member);
  if (round != round_ || found == answers_.end()) return;
  found->second = {progress::answered, document};
  const auto is_awaited = [](const auto& entry) { return entry.second.state == progress::awaited; };
  if (std::ranges::none_of(answers_, is_awaited)) finish();
}

void usage_poll::finish() {
  auto members = poll_json::array(), missing = poll_json::array();
  for (const auto& [member, answer] : std::exchange(answers_, {})) {
    if (auto top = poll_json::parse(answer.document.view(), nullptr, false); top.is_object()) {
      members.push_back(std::move(top));
      continue;
    }
    const auto* const reason =
        answer.state == progress::not_connected ? "not_connected" : "no_answer";
    missing.push_back({{"member", member.value}, {"reason", reason}});
  }
  const poll_json all{
      {"member", self_.value}, {"members", std::move(members)}, {"missing", std::move(missing)}};
  const role::usage::report report{.full = blob{all.dump()}, .of_all_members = true};
  for (const auto& asker : std::exchange(askers_, {}))
    asker.send(report);
  deadline_.reset();
}

}  // namespace troupe::compose
