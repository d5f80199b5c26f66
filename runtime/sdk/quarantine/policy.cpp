#include "runtime/sdk/quarantine/policy.hpp"

#include <algorithm>

namespace troupe::sdk::quarantine {
namespace {

/// Each member runs this code while it starts or reloads, one member at a time.
bool runs_at_start(const fault_notice& fault) {
  return fault.name == "its constructor" || fault.name == "on_reconfigure" ||
         (fault.kind == handler_kind::guard && fault.name == "elsewhere");
}

/// Bounds how long other members wait for a stalled one that has fallen silent.
constexpr nanoseconds max_hang_wait = std::chrono::minutes{5};

bool is_same_run(const fault_notice& fault, const handler_run& run) {
  if (run.kind == handler_kind::timer) return !run.timer.empty() && fault.timer == run.timer;
  if (run.call == call_identity{} || fault.call != run.call) return false;
  const bool has_guard = run.kind == handler_kind::guard || fault.kind == handler_kind::guard;
  return !has_guard || is_same_handler(fault, run.kind, run.name);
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
  return record.last_seen().ms > now_.ms - limit && record.last_seen().ms < now_.ms + limit;
}

/// A hang looks like a stall until the watchdog fires, and the ensemble elects a leader sooner. The
/// reporter repeats its notice while the handler runs. If those get lost, the wait still outlasts
/// a watchdog that has a whole processor.
bool policy::may_hang(const fault_record& record) const {
  using namespace std::chrono_literals;
  return !record.is_fatal() && !record.member_back && record.notice.server != recipe_.server &&
         is_within(record,
                   std::clamp<nanoseconds>(recipe_.hang_limit, 5s, max_hang_wait - 5s) + 5s);
}

std::optional<restriction> policy::judge(const handler_run& run) const {
  auto whole = judge_handler(run);
  if (whole && whole->state != restriction_state::delayed) return whole;
  if (auto single = judge_one_run(run)) return single;
  if (whole || !run.self_started || recipe_.essential.contains(run.name)) return whole;
  return judge_self_started();
}

std::optional<restriction> policy::judge_self_started() const {
  fault_tally with_member_down;
  fault_tally hanging;
  for (const auto& record : history_.records()) {
    if (record.member_back || !is_of_same_code(record)) continue;
    if (record.is_fatal()) with_member_down.add(record);
    if (may_hang(record)) hanging.add(record);
  }
  if (with_member_down.count > 0) return with_member_down.as(restriction_state::suspended);
  return hanging.as(restriction_state::delayed);
}

std::optional<restriction> policy::judge_handler(const handler_run& run) const {
  if (run.kind != handler_kind::timer && recipe_.essential.contains(run.name)) return std::nullopt;
  fault_tally of_mount;
  fault_tally with_member_down;
  bool blocks_restart = false;
  for (const auto& record : history_.records()) {
    if (!record.is_fatal() || !is_of_same_code(record) ||
        !is_same_handler(record.notice, run.kind, run.name))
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

/// Busy stalls on one member after another show that the code is slow enough to cause elections.
std::optional<restriction> policy::judge_stalls(const handler_run& run) const {
  fault_tally hanging;
  const fault_record* busy = nullptr;
  for (const auto& record : history_.records()) {
    if (!is_of_same_code(record) || !is_same_handler(record.notice, run.kind, run.name)) continue;
    if (may_hang(record)) hanging.add(record);
    if (record.busy && record.notice.mount == recipe_.mount) busy = &record;
  }
  if (busy != nullptr) {
    const auto terms = history_.stalled_terms(busy->notice);
    const auto& newest = *terms.back();
    if (terms.size() >= terms_to_quarantine)
      return restriction{restriction_state::quarantined, newest.notice, terms.size()};
    if (terms.size() >= terms_to_suspend && is_within(newest, stall_penalty))
      return restriction{restriction_state::suspended, newest.notice, terms.size()};
  }
  return hanging.as(restriction_state::delayed);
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
  const auto& newest = *stalls.newest;
  const auto of_timer = is_timer ? history_.stalls_of_timer(newest.notice) : 0;
  if (of_timer >= 2) return restriction{state, newest.notice, of_timer};
  if (is_within(newest, stall_penalty)) return restriction{state, newest.notice};
  return std::nullopt;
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
  if (!record.busy) return !is_within(record, max_hang_wait);
  // The stalls of a quarantine or a parked timer stay, also on members that run another version.
  return !is_within(record, stall_memory) && history_.stalls_of_timer(fault) < 2 &&
         history_.stalled_terms(fault).size() < terms_to_quarantine;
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
