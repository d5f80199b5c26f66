#include "runtime/sdk/versions/upgrader.hpp"

#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/removable_metrics.hpp>

namespace troupe::sdk::versions {
namespace {

constexpr milliseconds offer_poll_interval{500};
/// A batch without progress for this long has stalled. A failed step waits as long.
constexpr milliseconds step_retry_delay{5000};

constexpr milliseconds max_handover_wait{5000};

}  // namespace

upgrader::upgrader(leader_context& actor, std::shared_ptr<const mount_versions> versions,
                   std::function<void(on_reading)> read)
    : actor_(actor), versions_(std::move(versions)), read_(std::move(read)) {
  this->read();
}

/// Changes and outcomes arrive in one order, so a read in flight has seen this change. A step is
/// followed by a read.
void upgrader::changed() {
  if (!is_deciding_) read();
}

void upgrader::read() {
  TROUPE_CHECK(!is_deciding_, "an upgrader has one decision in flight");
  is_deciding_ = true;
  next_.reset();
  read_([this](const stored_version* found) {
    is_deciding_ = false;
    if (found == nullptr) return later(offer_poll_interval, [this] { read(); });
    if (latest_ && *latest_ != *found) failure_.clear();
    latest_ = *found;
    versions_->publish(found->number);
    review();
  });
}

void upgrader::review() {
  const auto number = latest_->number;
  if (number > versions_->supported()) {
    handover_deadline_ =
        actor_.start_timer(max_handover_wait, [this] { awaits_handover_ = false; });
    return;
  }
  if (latest_->position) return later(step_retry_delay, [this, number] { run_step(number); });
  if (number >= versions_->offered()) return;
  if (versions_->obstacle(number).empty()) return run_step(number + 1);
  failure_.clear();
  later(offer_poll_interval, [this] { read(); });
}

void upgrader::run_step(std::uint32_t target) {
  TROUPE_CHECK(!is_deciding_, "an upgrader has one decision in flight");
  is_deciding_ = true;
  actor_.decide(
      upgrade_batch, [rules = versions_, target](txn& in) { rules->upgrade(in, target); },
      [this, target](error_code error, const std::string& reason) {
        is_deciding_ = false;
        if (error == error_code::ok) {
          failure_.clear();
          return read();
        }
        if (!is_temporary(error))
          step_failed(target, reason.empty() ? std::string{to_string(error)} : reason);
        later(step_retry_delay, [this] { read(); });
      });
}

void upgrader::step_failed(std::uint32_t target, const std::string& reason) {
  if (!std::exchange(failure_, reason).empty()) return;
  log::error("recipe_upgrade_failed",
             {{"mount", versions_->mount()},
              {"data_version", target},
              {"reason", reason},
              {"do", "repair the znode that the reason names, or install a fixed plugin"}});
}

void upgrader::later(nanoseconds delay, std::function<void()> action) {
  next_ = actor_.start_timer(delay, [this, due = std::move(action)] {
    const auto running = std::move(next_);
    due();
  });
}

void upgrader::add_facts(recipe::status_facts& facts) const {
  if (!latest_) return;
  const auto& stored = *latest_;
  facts.emplace_back("data_version_stored", std::to_string(stored.number));
  if (stored.number == 1 && versions_->supported() == 1) return;
  if (!failure_.empty()) {
    facts.emplace_back("data_upgrade", "failed");
    facts.emplace_back(std::string{finding_detail_prefix} + "recipe_upgrade_failed", failure_);
  } else if (stored.position) {
    facts.emplace_back("data_upgrade", "running");
  } else if (stored.number < versions_->supported()) {
    facts.emplace_back("data_upgrade", "waiting");
    facts.emplace_back("data_upgrade_obstacle", versions_->obstacle(stored.number));
  }
  const auto outdated = joined(versions_->outdated_members(stored.number), ", ", &server_id::value);
  if (!outdated.empty()) facts.emplace_back("outdated_members", outdated);
}

}  // namespace troupe::sdk::versions
