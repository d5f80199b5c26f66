#include <troupe/sdk/quarantine_board.hpp>

#include <algorithm>
#include <utility>
#include <vector>

#include <troupe/base/quarantine_path.hpp>
#include <troupe/sdk/log.hpp>

#include "runtime/sdk/quarantine/documents.hpp"

namespace troupe::sdk {
namespace {

/// Returns the recipe once for its own version, and once for each other version with a fault.
std::vector<quarantine::recipe_profile> in_all_versions(const quarantine::recipe_profile& recipe,
                                                        const quarantine::fault_history& history) {
  std::vector versions{recipe};
  for (const auto& record : history.records()) {
    const auto& fault = record.notice;
    if (fault.plugin != recipe.plugin ||
        std::ranges::count(versions, fault.version, &quarantine::recipe_profile::version) > 0)
      continue;
    versions.emplace_back(recipe).version = fault.version;
  }
  return versions;
}

}  // namespace

quarantine_board::quarantine_board()
    : replicated_(std::make_shared<const quarantine::fault_history>()), local_(replicated_),
      combined_(replicated_) {}

void quarantine_board::set_replicated(std::string_view data, std::optional<std::int32_t> version) {
  quarantine::fault_history stored;
  if (version) {
    if (auto decoded = quarantine::decode_history(data)) {
      stored = *std::move(decoded);
    } else {
      log::error("quarantine_unreadable",
                 {{"path", std::string{quarantine_path}},
                  {"reason", decoded.error()},
                  {"effect", "earlier faults are forgotten; the next fault overwrites this znode"},
                  {"do", "find out which super user wrote this znode"}});
    }
  }
  std::unique_lock lock{mutex_};
  replicated_ = std::make_shared<const quarantine::fault_history>(std::move(stored));
  version_ = version;
  publish(std::move(lock));
}

void quarantine_board::add(const fault_notice& notice) { add(quarantine::record_of(notice)); }

void quarantine_board::add(const quarantine::fault_record& record) {
  std::unique_lock lock{mutex_};
  if (combined_->covers(record)) return;
  auto local = *local_;
  local.merge(record);
  local_ = std::make_shared<const quarantine::fault_history>(std::move(local));
  publish(std::move(lock));
}

void quarantine_board::publish(std::unique_lock<std::mutex> lock) {
  quarantine::fault_history local;
  auto combined = *replicated_;
  for (const auto& record : local_->records()) {
    if (replicated_->covers(record)) continue;
    local.merge(record);
    combined.merge(record);
  }
  local_ = std::make_shared<const quarantine::fault_history>(std::move(local));
  if (combined == *combined_ && !version_) return;
  has_open_faults_ = !std::ranges::all_of(combined.records(), &quarantine::fault_record::ended);
  combined_ = std::make_shared<const quarantine::fault_history>(std::move(combined));
  const auto recipes = recipes_;
  lock.unlock();
  for (const auto& [mount, recipe] : recipes)
    handle<quarantine_changed>{recipe.listener.lock()}.send(quarantine_changed{});
}

std::string quarantine_board::list(wall_time now) const {
  const std::lock_guard lock{mutex_};
  std::vector<const quarantine::recipe_profile*> profiles;
  for (const auto& [mount, recipe] : recipes_)
    profiles.push_back(recipe.profile.get());
  return quarantine::list_restrictions("quarantines", *combined_, profiles, now);
}

std::optional<quarantine_board::resumption> quarantine_board::plan_resume(std::string_view name,
                                                                          wall_time now) const {
  const std::lock_guard lock{mutex_};
  for (const auto& [mount, recipe] : recipes_) {
    const auto& profile = *recipe.profile;
    if (mount != name && profile.component != name) continue;
    const auto versions = in_all_versions(profile, *combined_);
    std::vector<const quarantine::recipe_profile*> listed;
    auto after = *combined_;
    for (const auto& version : versions) {
      listed.push_back(&version);
      after = quarantine::policy{after, version, now}.resumed();
    }
    resumption plan{mount, quarantine::list_restrictions("resumed", *combined_, listed, now),
                    std::nullopt};
    // A write that changes nothing still proves that this server has seen the newest faults.
    if (version_ || after != *combined_) plan.write = write_of(after);
    return plan;
  }
  return std::nullopt;
}

void quarantine_board::attach(std::shared_ptr<const quarantine::recipe_profile> recipe,
                              const handle<quarantine_changed>& listener) {
  const std::lock_guard lock{mutex_};
  auto& slot = recipes_[recipe->mount];
  slot = {std::move(recipe), caf::weak_actor_ptr{listener.pointer().get()}};
}

void quarantine_board::detach(const quarantine::recipe_profile& recipe) {
  const std::lock_guard lock{mutex_};
  std::erase_if(recipes_, [&](const auto& entry) { return entry.second.profile.get() == &recipe; });
}

std::shared_ptr<const quarantine::fault_history> quarantine_board::history() const {
  const std::lock_guard lock{mutex_};
  return combined_;
}

bool quarantine_board::is_replicated(const fault_notice& notice) const {
  const std::lock_guard lock{mutex_};
  return replicated_->covers({notice});
}

std::optional<write_op> quarantine_board::plan_replication(const record_filter& selected) const {
  const std::lock_guard lock{mutex_};
  auto wanted = *replicated_;
  for (const auto& record : local_->records())
    if (selected(record, replicated_->find(record.notice.id) != nullptr)) wanted.merge(record);
  if (wanted == *replicated_) return std::nullopt;
  return write_of(wanted);
}

write_op quarantine_board::write_of(const quarantine::fault_history& wanted) const {
  blob data{std::string_view{quarantine::encode_history(wanted)}};
  std::string path{quarantine_path};
  if (version_) return set_data_op{std::move(path), std::move(data), *version_};
  return create_op{std::move(path), std::move(data), {{permission_read, {"world", "anyone"}}}};
}

}  // namespace troupe::sdk
