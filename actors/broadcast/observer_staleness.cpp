#include "actors/broadcast/observer_staleness.hpp"

#include <array>
#include <limits>
#include <span>
#include <variant>

#include <troupe/base/text.hpp>
#include <troupe/sdk/replace_file.hpp>

#include "runtime/base/internal/c_locale.hpp"
#include "runtime/base/internal/classic_stream.hpp"

namespace troupe::broadcast {

std::optional<milliseconds> stored_staleness(sdk::disk& disk, wall_time now, zxid durable) {
  const auto file = disk.open(last_current_file, sdk::disk::mode::read);
  if (!file) return std::nullopt;
  std::array<char, 64> text{};
  const auto size = (*file)->read_at(0, std::as_writable_bytes(std::span{text}));
  if (!size) return std::nullopt;
  internal::text_input fields{std::string{text.data(), *size}};
  std::int64_t current_ms = 0;
  zxid last;
  if (!(fields >> current_ms >> last.value) || current_ms <= 0 || current_ms > now.ms ||
      last > durable)
    return std::nullopt;
  return milliseconds{now.ms - current_ms};
}

observer_staleness::observer_staleness(const sdk::component_context& context)
    : ports_(context.ports), self_(context.deployment.server),
      gauge_(context.metrics->gauge(
          "troupe_broadcast_observer_staleness_seconds",
          "On an observer: the time since its disk last had every committed write; +Inf if it "
          "knows no such time. 0 on a voter, and NaN while the server loads its data.")) {
  gauge_.set(std::numeric_limits<double>::quiet_NaN());
}

void observer_staleness::load(const zab::member& core) {
  if (!observes(core) || core.on_disk().current == 0) return;
  const auto age = stored_staleness(ports_.disk, ports_.clock.wall(), core.log().durable());
  if (!age) return;
  stored_ = ports_.clock.uptime() - *age;
  freshness_.recall(*stored_);
}

void observer_staleness::sent(const zab::message& outgoing) {
  if (std::holds_alternative<zab::join>(outgoing.body))
    freshness_.joined(outgoing.conversation, ports_.clock.uptime());
}

void observer_staleness::received(const zab::member& core, server_id from,
                                  const zab::message& incoming) {
  const auto* const ping = std::get_if<zab::ping>(&incoming.body);
  if (ping == nullptr || core.leader_id() != from) return;
  freshness_.pinged(incoming.conversation, ports_.clock.uptime(),
                    incoming.clock ? incoming.clock->elapsed : std::nullopt,
                    core.serves() ? std::optional{ping->last} : std::nullopt);
}

/// A worker writes the file, because the serving thread must not wait for the disk. A write that
/// fails leaves an earlier time, which errs on the safe side.
void observer_staleness::tick(const zab::member& core) {
  freshness_.advance(core.serves(), core.log().durable());
  const auto current_at = freshness_.current_at();
  if (!current_at || current_at == stored_ || *is_storing_ || ports_.clock.now() < next_store_ ||
      !observes(core))
    return;
  stored_ = current_at;
  next_store_ = ports_.clock.now() + store_interval;
  *is_storing_ = true;
  if (!lane_) lane_ = ports_.workers.new_lane("last_current", sdk::priority::normal);
  const auto text = formatted("{} {}\n", (ports_.clock.wall() - time_since(*current_at)).ms,
                              core.log().durable().value);
  ports_.workers.run(
      *lane_,
      [&disk = ports_.disk, text] {
        static_cast<void>(sdk::replace_file(disk, last_current_file, text));
      },
      [is_storing = is_storing_] { *is_storing = false; });
}

void observer_staleness::report(const zab::member& core,
                                std::vector<std::pair<std::string, std::string>>& facts) {
  if (!observes(core)) return gauge_.set(0.0);
  freshness_.advance(core.serves(), core.log().durable());
  const auto current_at = freshness_.current_at();
  if (!current_at) {
    facts.emplace_back("last_current", "unknown");
    return gauge_.set(std::numeric_limits<double>::infinity());
  }
  const auto age = time_since(*current_at);
  gauge_.set(std::chrono::duration<double>{age}.count());
  facts.emplace_back("last_current", internal::format_utc("%Y-%m-%dT%H:%M:%SZ",
                                                          (ports_.clock.wall() - age).ms / 1000));
  facts.emplace_back("staleness_ms", std::to_string(age.count()));
}

bool observer_staleness::observes(const zab::member& core) const {
  const auto& members = core.members();
  return members.admits(self_) && !members.current_voters().is_voter(self_);
}

milliseconds observer_staleness::time_since(monotonic_time earlier) const {
  return std::chrono::duration_cast<milliseconds>(ports_.clock.uptime() - earlier);
}

}  // namespace troupe::broadcast
