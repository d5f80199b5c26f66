#include "actors/broadcast/log_feed.hpp"

#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::broadcast {

namespace effect = zab::effect;
namespace storage = role::storage;

storage::append log_feed::make_append(std::vector<encoded_txn> txns, zxid committed,
                                      bool disk_bound) const {
  return {std::move(txns), committed, disk_bound, disk_bound, required_level_};
}

std::optional<storage::append> log_feed::append(effect::append& effect, monotonic_time now) {
  if (truncating_) {
    held_.emplace_back(std::move(effect));
    return std::nullopt;
  }
  TROUPE_CHECK(held_.empty() && !refilling_, "no append overtakes an older one");
  return make_append(std::move(effect.txns), effect.committed, now >= thread_needed_until_);
}

std::optional<storage::install_begin> log_feed::begin_install(const effect::install_begin& effect) {
  if (truncating_) {
    held_.emplace_back(effect);
    return std::nullopt;
  }
  const auto& [at, digest, hash] = effect.header;
  sdk::log::info("snapshot_received", {{"zxid", to_string(at)}});
  return storage::install_begin{at, digest, hash, effect.differs, effect.is_outdated_copy};
}

storage::install_abandon log_feed::abandon_install() {
  std::erase_if(
      held_, [](const auto& held) { return std::holds_alternative<effect::install_begin>(held); });
  return {};
}

storage::append log_feed::marker(zxid committed) const { return make_append({}, committed, false); }

bool log_feed::require_level(feature_level level) noexcept {
  return std::exchange(required_level_, level) != level;
}

storage::truncate log_feed::truncate(zxid after) {
  truncating_ = true;
  sdk::log::warning("history_cut",
                    {{"after", to_string(after)},
                     {"reason", "this server removes the later transactions from its log to "
                                "synchronise with the leader; no action is needed"}});
  return {after};
}

log_feed::continuation log_feed::truncated(zxid last, const zab::history& history,
                                           monotonic_time now) {
  truncating_ = false;
  auto held = std::exchange(held_, {});
  continuation next;
  if (std::exchange(refilling_, false)) {
    // The history also has the transactions of the held appends.
    auto missing = history.after(last);
    TROUPE_CHECK(missing.has_value(), "transactions that are not durable stay in memory");
    if (!missing->empty())
      next.changes.emplace_back(make_append(*std::move(missing), history.committed(), false));
    if (!discards_) next.for_core = continuation::event::space_available;
    return next;
  }
  for (auto& waiting : held) {
    if (auto* txns = std::get_if<effect::append>(&waiting))
      next.changes.emplace_back(*append(*txns, now));
    else
      next.changes.emplace_back(*begin_install(std::get<effect::install_begin>(waiting)));
  }
  next.for_core = continuation::event::truncated;
  return next;
}

void log_feed::space_changed(const storage::space_changed& message) {
  full_path_ = message.available ? std::string{} : message.path;
  if (message.available) return;
  discards_ = true;
  sdk::log::error(
      "not_logging",
      {{"path", message.path},
       {"reason", "the log cannot be written; this member does not count towards the quorum"},
       {"do", "fix the cause that the event no_space names; the member then resumes by itself"}});
}

/// The log needs a refill even if it lacks nothing: it would discard the next append, and then have
/// a gap. The truncation removes nothing. It makes storage report where its log ends, and accept
/// the rest of the epoch again.
std::optional<storage::truncate> log_feed::begin_refill(zxid last) {
  TROUPE_CHECK(discards_ || full_path_.empty(), "a log without space discards its appends");
  if (!discards_ || !full_path_.empty() || truncating_) return std::nullopt;
  discards_ = false;
  truncating_ = refilling_ = true;
  return storage::truncate{last};
}

std::optional<std::string> log_feed::overflow(const zab::history& history) const {
  if (history.durable() == history.last() || history.kept_bytes() <= max_kept_bytes_)
    return std::nullopt;
  return (full_path_.empty() ? "the disk is too slow"
                             : "the log cannot be written in " + full_path_) +
         ", and more than max_unlogged_bytes wait to be logged. This member stops. Check the "
         "disk and any no_space event, then restart the member; it catches up by itself";
}

}  // namespace troupe::broadcast
