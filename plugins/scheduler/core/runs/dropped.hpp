/// Instants that became no runs, and why: what people ask for in the morning.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/cron/firing.hpp"

namespace scheduler {

/// Numbers are those of schemas/scheduler.capnp. There will be no more: members of the first
/// version stop a job whose record has another one. What is new is told by fields, which they pass
/// over.
enum class drop_reason : std::uint8_t {
  missed_but_newest,  ///< noticed too late; the newest one stands for all
  missed_but_some,    ///< noticed too late; only some of the newest are made up for
  missed,             ///< noticed too late
  most_active,        ///< as many runs were active as may be
  forbidden,          ///< a run was active
  queue_full,         ///< as many instants waited as may
  too_late,           ///< noticed so late that no policy makes up for it
};
inline constexpr std::size_t drop_reasons = 7;

/// Of missed instants, the last of which is `last`.
drop_reason reason_of(const misfire_rules& rules, instant last, instant now) noexcept;
/// Of a policy that drops instants.
drop_reason reason_of(overlap_policy policy) noexcept;

/// Instants between two, and the two themselves, that were dropped for the same reason. Others
/// between them may have become runs.
struct dropped_range {
  instant first = 0, last = 0;
  instant noticed = 0;  ///< when the last one was dropped
  drop_reason why = drop_reason::missed;
  std::string active;   ///< a run that was in the way then; empty: none
  bool waited = false;  ///< of `too_late`: it was noticed in time, and waited for other runs to end
  /// These fire times came again after a clock step backwards, and already had runs.
  bool repeated = false;
  std::int32_t step_seconds = 0;  ///< The clock step forwards that skipped them; 0 for none.
  bool no_room = false;           ///< Their runs did not fit the tree or the mount.
  std::string run = {};           ///< Set for an event or a followed run, which is no fire time.
  bool restored = false;          ///< They may have run in the lost interval of a restore.
  bool dismissed = false;         ///< They were held, and an operator has dropped them.
  bool operator==(const dropped_range&) const = default;
};

/// triggers/<job>/dropped: the newest ones, oldest first.
struct dropped_record {
  std::vector<dropped_range> ranges;
  bool operator==(const dropped_record&) const = default;
};
inline constexpr std::size_t most_ranges = 32;

/// Adds a range. What runs that were active kept from beginning again and again is one series; true
/// if this does not go on with one.
bool remember(dropped_record& record, dropped_range more);

/// Why instants of this range became no runs: the rest of a sentence.
std::string why_dropped(const dropped_range& what);

}  // namespace scheduler
