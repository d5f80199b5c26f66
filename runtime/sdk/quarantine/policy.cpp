#include "runtime/sdk/quarantine/policy.hpp"

#include <algorithm>

namespace troupe::sdk::quarantine {
namespace {

/// Each member runs this code while it starts or reloads, one member at a time.
bool runs_at_start(const fault_notice& fault) {
  return fault.name == "its constructor" || fault.name == "on_reconfigure" ||
         (fault.kind == handler_kind::guard && fault.name == "elsewhere");
}

/// A method or a hook and the decision with its name are one handler.
bool is_same_handler(const fault_notice& fault, const handler_run& run) {
  const auto group = [](handler_kind kind) {
    return kind == handler_kind::hook || kind == handler_kind::decision ? handler_kind::call : kind;
  };
  return fault.name == run.name && group(fault.kind) == group(run.kind);
}

bool is_same_run(const fault_notice& fault, const handler_run& run) {
  if (run.kind == handler_kind::timer) return !run.timer.empty() && fault.timer == run.timer;
  if (run.call == call_identity{} || fault.call != run.call) return false;
  const bool has_guard = run.kind == handler_kind::guard || fault.kind == handler_kind::guard;
  return !has_guard || is_same_handler(fault, run);
}

/// Counts faults, and keeps the newest.
struct fault_tally {
  const fault_record* newest = nullptr;
  std::size_t count = 0;

  void add(const fault_record& record) {
    ++count;
    if (newest == nullptr || newest->notice.time <= record.notice.time) newest = &record;
  }
  [[nodiscard]] std::optional<restriction> as(restriction_state state) const {
    if (newest == nullptr) return std::nullopt;
    return restriction{state, newest->notice, count};
  }
};

}  // namespace

bool stops_recipe(const fault_notice& fault) {
  if (runs_at_start(fault)) return false;
  if (fault.kind == handler_kind::message) return fault.name != "add_facts";
  constexpr std::string_view hooks[] = {"on_leader", "on_change", "on_cancel", "on_forget",
                                        "on_released"};
  return fault.kind == handler_kind::hook && std::ranges::count(hooks, fault.name) > 0;
}

/// Other mounts of the plugin run the same code.
bool policy::is_of_same_code(const fault_record& record) const {
  const auto& fault = record.notice;
  if (record.ended || runs_at_start(fault) || (recipe_.ignores_stalls && !record.is_fatal()))
    return false;
  return fault.plugin == recipe_.plugin && fault.version == recipe_.version &&
         (!recipe_.plugin.empty() || fault.mount == recipe_.mount);
}

/// The reporter's clock may be ahead of this server's.
bool policy::is_within(const fault_record& record, nanoseconds period) const {
  const auto limit = std::chrono::duration_cast<milliseconds>(period).count();
  return record.notice.time.ms > now_.ms - limit && record.notice.time.ms < now_.ms + limit;
}

std::optional<restriction> policy::judge(const handler_run& run) const {
  auto whole = judge_handler(run);
  if (whole && whole->state != restriction_state::delayed) return whole;
  if (auto single = judge_one_run(run)) return single;
  return whole;
}

std::optional<restriction> policy::judge_handler(const handler_run& run) const {
  if (run.kind != handler_kind::timer && recipe_.essential.contains(run.name)) return std::nullopt;
  fault_tally of_mount;
  fault_tally with_member_down;
  bool blocks_restart = false;
  for (const auto& record : history_.records()) {
    if (!record.is_fatal() || !is_of_same_code(record) || !is_same_handler(record.notice, run))
      continue;
    if (!record.member_back) with_member_down.add(record);
    if (record.notice.mount != recipe_.mount) continue;
    of_mount.add(record);
    blocks_restart = blocks_restart || record.blocks_restart;
  }
  if (of_mount.count >= 2 || blocks_restart) return of_mount.as(restriction_state::quarantined);
  if (with_member_down.count > 0) return with_member_down.as(restriction_state::suspended);
  return judge_stalls(run);
}

/// A hang looks like a stall until the watchdog fires, and the ensemble elects a leader sooner.
/// Work that no call starts is repeated by every leader; stalls on two members show that the code
/// is slow, and not a machine.
std::optional<restriction> policy::judge_stalls(const handler_run& run) const {
  using namespace std::chrono_literals;
  // The watchdog does not count the time in which a handler waits for a processor.
  const auto until_hang = std::clamp<nanoseconds>(3 * recipe_.hang_limit, 30s, stall_memory);
  fault_tally may_hang;
  fault_tally repeated;
  bool on_two_members = false;
  for (const auto& record : history_.records()) {
    const auto& fault = record.notice;
    if (record.is_fatal() || !is_of_same_code(record) || !is_same_handler(fault, run)) continue;
    if (!record.member_back && fault.server != recipe_.server && is_within(record, until_hang))
      may_hang.add(record);
    const bool is_background = fault.kind == handler_kind::decision ||
                               (fault.kind == handler_kind::hook && !stops_recipe(fault));
    if (!is_background || record.names_one_run() || fault.mount != recipe_.mount ||
        !is_within(record, stall_memory))
      continue;
    if (repeated.newest != nullptr && repeated.newest->notice.server != fault.server)
      on_two_members = true;
    repeated.add(record);
  }
  if (on_two_members && is_within(*repeated.newest, stall_penalty))
    return repeated.as(restriction_state::suspended);
  return may_hang.as(restriction_state::delayed);
}

std::optional<restriction> policy::judge_one_run(const handler_run& run) const {
  fault_tally fatal;
  fault_tally stalls;
  for (const auto& record : history_.records()) {
    if (is_of_same_code(record) && record.notice.mount == recipe_.mount &&
        is_same_run(record.notice, run))
      (record.is_fatal() ? fatal : stalls).add(record);
  }
  const bool is_timer = run.kind == handler_kind::timer;
  const auto state = is_timer ? restriction_state::parked : restriction_state::call_refused;
  if (fatal.count > 0) return fatal.as(state);
  if (stalls.count == 0 || (!is_timer && recipe_.essential.contains(run.name))) return std::nullopt;
  const bool lasts = (is_timer && stalls.count >= 2) || is_within(*stalls.newest, stall_penalty);
  return lasts ? stalls.as(state) : std::nullopt;
}

std::optional<restriction> policy::judge_recipe() const {
  std::optional<restriction> worst;
  for (const auto& record : history_.records()) {
    if (!is_of_same_code(record) || !stops_recipe(record.notice)) continue;
    auto found = judge_handler({record.notice.kind, record.notice.name});
    if (found && (!worst || found->state > worst->state)) worst = std::move(found);
  }
  return worst;
}

std::vector<restriction> policy::all() const {
  std::vector<restriction> restrictions;
  const auto add = [&](std::optional<restriction> found) {
    if (found && std::ranges::count(restrictions, *found) == 0)
      restrictions.push_back(*std::move(found));
  };
  for (const auto& record : history_.records()) {
    if (!is_of_same_code(record)) continue;
    const auto& fault = record.notice;
    add(judge({fault.kind, fault.name}));
    add(judge({fault.kind, fault.name, fault.call, fault.timer}));
  }
  return restrictions;
}

bool policy::has_expired(const fault_record& record) const {
  const auto& fault = record.notice;
  if (record.is_fatal() || fault.mount != recipe_.mount) return false;
  if (recipe_.ignores_stalls) return true;
  if (is_within(record, stall_memory)) return false;
  // The two stalls of a parked timer stay, also for members that run another version.
  const auto stalls_of_timer = std::ranges::count_if(history_.records(), [&](const auto& other) {
    return !other.ended && other.notice.mount == fault.mount && other.notice.timer == fault.timer;
  });
  return fault.timer.empty() || stalls_of_timer < 2;
}

fault_history policy::resumed() const {
  auto after = history_;
  for (auto record : history_.records()) {
    if (record.notice.mount == recipe_.mount)
      record.ended = true;
    else if (is_of_same_code(record))
      record.member_back = true;
    after.merge(record);
  }
  return after;
}

}  // namespace troupe::sdk::quarantine
