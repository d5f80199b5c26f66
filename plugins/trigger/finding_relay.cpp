#include "finding_relay.hpp"

#include <array>
#include <utility>

#include <troupe/base/text.hpp>

#include "announcements.hpp"
#include "core/json_text.hpp"
#include "ownership.hpp"

namespace triggers {
namespace {

constexpr troupe::milliseconds finding_poll_pause{3'000};
constexpr std::size_t max_finding_bytes = 900;
/// While the receiver is so far behind, the ledger waits. It then catches up with the present.
constexpr std::size_t max_pending_findings = 100;

seen_finding sighting_of(const troupe::health::ensemble_finding& found) {
  seen_finding seen{found.key, found.name, std::string{name_of(found.level)},
                    std::string{troupe::utf8_prefix(full_text(found), max_finding_bytes)},
                    found.advice};
  for (const auto& object : found.objects)
    seen.objects[object.path] = troupe::utf8_prefix(object.sentence, max_finding_bytes);
  seen.more_objects = found.more_objects;
  seen.is_truncated = found.is_truncated;
  if (found.check == "recipe" && found.more_objects > 0)
    seen.text = troupe::formatted("{} ({} not named here).", found.message,
                                  troupe::health::quantity(found.more_objects, "object"));
  return seen;
}

std::string finding_event(const finding_message& message, const std::string& id,
                          troupe::wall_time now) {
  constexpr std::array kinds{"finding_began", "finding_changed", "finding_ended"};
  const auto index = static_cast<std::size_t>(message.what);
  const auto& found = message.finding;
  return json_text({{"id", id},
                    {"event", kinds.at(index)},
                    {"text", found.text},
                    {"advice", found.advice},
                    {"finding", found.name},
                    {"key", found.key},
                    {"severity", found.severity},
                    {"began", message.began},
                    {"ended", message.ended},
                    {"time_ms", now.ms}});
}

/// Only callers that may read `/` see the rule. It retries without a limit, because the finding
/// about its dead letters could not be delivered either.
rule findings_rule(sdk::txn& txn, const settings& options) {
  auto relaying = find_or_make_announcing_rule(txn, std::string{announcement_prefix} + "findings");
  const bool has_moved = !relaying.target.empty() && relaying.target != options.findings_to;
  relaying.path = "/";
  relaying.kind = action::receiver;
  relaying.target = options.findings_to;
  relaying.max_attempts = 0;
  set_owner(txn, relaying, {{"super", ""}});
  if (has_moved) save_rule(txn, relaying);
  return relaying;
}

/// It asks for no room, because a full tree is a finding too.
void queue_findings(sdk::txn& txn, const settings& options, const finding_sightings& seen) {
  const auto relaying = findings_rule(txn, options);
  const auto pending = pending_events(txn, relaying);
  if (txn.child_count(pending) >= max_pending_findings) return;
  const auto node = txn.private_data() / "findings";
  const auto stored = txn.find(node);
  auto ledger = finding_ledger::decode(stored ? stored->data.view() : "");
  const auto messages = ledger.advance(seen);
  if (const auto text = ledger.encode(); text != (stored ? stored->data.view() : "[]"))
    txn.put(node, text);
  if (messages.empty()) return;
  txn.ensure(txn.mount() / relaying.name);
  save_rule(txn, relaying);
  for (std::size_t i = 0; i < messages.size(); ++i) {
    const auto id = make_event_id(txn.id(), i);
    txn.put(pending / id, finding_event(messages[i], id, txn.now()));
  }
}

}  // namespace

finding_relay::finding_relay(sdk::leader_context& context, shared_settings options)
    : context_(context), options_(std::move(options)), sightings_(context.elapsed_now().ms) {
  poll_later();
}

void finding_relay::poll_later() {
  next_poll_ = context_.start_timer(finding_poll_pause, [this] {
    sdk::read_findings(context_, [this](const auto& findings) { relay(findings); });
  });
}

void finding_relay::relay(const std::vector<troupe::health::ensemble_finding>& findings) {
  std::vector<seen_finding> present;
  present.reserve(findings.size());
  for (const auto& found : findings) {
    // Removing idle data is normal operation.
    if (found.name != "quota_idle_data_removed") present.push_back(sighting_of(found));
  }
  sightings_.observe(context_.elapsed_now().ms, present);
  // After an error, the next poll finds the same difference to the ledger.
  context_.decide(
      "relay findings",
      [options = options_, seen = sightings_](sdk::txn& txn) {
        queue_findings(txn, *options, seen);
      },
      [this](troupe::error_code, const std::string&) { poll_later(); });
}

}  // namespace triggers
