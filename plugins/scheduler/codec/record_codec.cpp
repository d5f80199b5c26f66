#include "codec/record_codec.hpp"

#include <algorithm>

#include <capnp/any.h>
#include <schemas/scheduler.capnp.h>

#include <troupe/base/ids.hpp>

#include "codec/attempt_codec.hpp"
#include "codec/backlog_codec.hpp"
#include "codec/capnp_bytes.hpp"
#include "codec/record_sizes.hpp"

namespace scheduler {

namespace {

/// Lets a reader fill `to`, and tells whether all was well.
template <class Root, class Fill>
bool read_into(std::string_view bytes, Fill fill) {
  return decoded<Root>(bytes,
                       [&](typename Root::Reader root) -> std::optional<bool> {
                         if (!fill(root)) return std::nullopt;
                         return true;
                       })
      .has_value();
}

void put_incidents(const job_incidents& incidents, wire::TriggerRecord::Builder root) {
  root.setOverdueAt(incidents.overdue_at);
  root.setUnannouncedAt(incidents.unannounced_at);
  root.setReplacedRuns(incidents.replaced_runs);
}

void put_index_and_stops(const trigger_record& record, wire::TriggerRecord::Builder root) {
  root.setIndexedExecuting(record.indexed_executing);
  root.setIndexedWaiting(record.indexed_waiting);
  auto stops = root.initStops(static_cast<unsigned>(record.stops.size()));
  for (unsigned i = 0; i < stops.size(); ++i) {
    stops[i].setJob(text_of(record.stops[i].job));
    stops[i].setAttempt(text_of(record.stops[i].attempt));
    stops[i].setUntil(record.stops[i].until);
  }
}

}  // namespace

troupe::blob encode(const job_record& record) {
  return encoded<wire::JobRecord>([&](wire::JobRecord::Builder root) {
    root.setRevision(record.revision);
    root.setPaused(record.paused);
    root.setDeleted(record.deleted);
    root.setByProgram(record.by_program);
    root.setUpgraded(record.is_upgraded);
    put_texts(root.initFollowers(static_cast<unsigned>(record.followers.size())), record.followers);
  });
}

bool decode(std::string_view bytes, job_record& to) {
  return read_into<wire::JobRecord>(bytes, [&](wire::JobRecord::Reader root) {
    to = {root.getRevision(), root.getPaused(), root.getDeleted(), {}, root.getByProgram()};
    to.is_upgraded = root.getUpgraded();
    for (const auto one : root.getFollowers())
      to.followers.push_back(string_of(one));
    return true;
  });
}

troupe::blob encode(const trigger_record& record) {
  return encoded<capnp::AnyPointer>([&](capnp::AnyPointer::Builder pointer) {
    const bool is_extended = record.gaps != schedule_gaps{} || !record.newest_finished.empty() ||
                             record.last_success != 0;
    const troupe::zxid fence{record.fence};
    const bool is_restored = fence.epoch() != 0 || record.lost_until != 0 || !record.held.empty();
    const bool is_newest =
        record.catching_up || record.backfill != backfill_options{} || record.stopping_until != 0;
    const bool has_index = record.active_count() > record.active.size() || !record.stops.empty();
    const bool has_incidents = record.incidents != job_incidents{};
    const bool has_backlog = record.deferred != 0 || record.backlog != backlog_record{};
    const bool has_deletion = !record.deletion.cutoffs.empty();
    const bool has_postponed = record.backlog.postponed != 0;
    const bool has_held_line = record.backlog.held_in_line > 0 || record.backlog.decided.keeps_line;
    const auto [words, pointers] = has_held_line   ? std::pair{22U, 10U}
                                   : has_deletion  ? std::pair{20U, 10U}
                                   : has_postponed ? std::pair{20U, 9U}
                                   : has_backlog   ? std::pair{19U, 9U}
                                   : has_incidents ? std::pair{19U, 8U}
                                   : has_index     ? std::pair{16U, 8U}
                                   : is_restored   ? std::pair{15U, 7U}
                                   : is_newest     ? std::pair{14U, 6U}
                                   : is_extended   ? std::pair{13U, 5U}
                                                   : std::pair{5U, 4U};
    const bool is_being_held = record.backlog.is_being_held();
    auto root = init_record<wire::TriggerRecord>(pointer, is_being_held, words, pointers);
    if (is_being_held) put(record.backlog.hold, root.initHold());
    if (has_held_line) {
      root.setHeldInLine(record.backlog.held_in_line);
      root.setHeldFromSequence(record.backlog.decided.from_sequence);
    }
    if (has_deletion) put(record.deletion, root.initDeletion());
    if (has_postponed) {
      root.setPostponed(record.backlog.postponed);
      root.setDueLanes(record.backlog.due_lanes);
    }
    if (has_backlog) {
      root.setDeferred(record.deferred);
      put(record.backlog, root.initBacklog());
    }
    if (has_incidents) put_incidents(record.incidents, root);
    if (has_index) put_index_and_stops(record, root);
    root.setLast(record.last);
    root.setNext(record.next);
    put_texts(root.initActive(static_cast<unsigned>(record.active.size())), record.active);
    auto queued = root.initQueued(static_cast<unsigned>(record.queued.size()));
    for (unsigned i = 0; i < queued.size(); ++i)
      queued.set(i, record.queued[i]);
    root.setBackfillFrom(record.backfill_from);
    root.setBackfillUntil(record.backfill_until);
    root.setBackfillActive(record.backfill_active);
    root.setTimer(text_of(record.timer));
    put_texts(root.initFollowing(static_cast<unsigned>(record.following.size())), record.following);
    root.setFence(fence.counter());
    if (is_restored) {
      root.setFenceEpoch(fence.epoch());
      root.setLostUntil(record.lost_until);
      root.setHeld(kj::arrayPtr(record.held.data(), record.held.size()));
    }
    if (is_newest) {
      root.setCatchingUp(record.catching_up);
      root.setStoppingUntil(record.stopping_until);
      root.setBackfillNow(record.backfill.now);
      root.setBackfillForce(record.backfill.force);
      root.setBackfillUser(text_of(record.backfill.user));
    }
    if (!is_extended) return;
    root.setClockOffset(record.gaps.clock_offset);
    root.setMissedUntil(record.gaps.missed_until);
    root.setRepeatedUntil(record.gaps.repeated_until);
    root.setSteppedAt(record.gaps.stepped_at);
    root.setStep(record.gaps.step);
    root.setNewestFinished(text_of(record.newest_finished));
    root.setNewestBegun(record.newest_begun);
    root.setFailing(record.failing);
    root.setLastSuccess(record.last_success);
  });
}

bool decode(std::string_view bytes, trigger_record& to) {
  return read_into<wire::TriggerRecord>(bytes, [&](wire::TriggerRecord::Reader root) {
    to = {};
    to.last = root.getLast();
    to.next = root.getNext();
    for (const auto one : root.getActive())
      to.active.push_back(string_of(one));
    for (const auto one : root.getQueued())
      to.queued.push_back(one);
    to.backfill_from = root.getBackfillFrom();
    to.backfill_until = root.getBackfillUntil();
    to.backfill_active = root.getBackfillActive();
    to.timer = string_of(root.getTimer());
    for (const auto one : root.getFollowing())
      to.following.push_back(string_of(one));
    to.fence = troupe::zxid::of(root.getFenceEpoch(), root.getFence()).value;
    to.lost_until = root.getLostUntil();
    for (const auto due : root.getHeld())
      to.held.push_back(due);
    to.gaps = {root.getClockOffset(), root.getMissedUntil(), root.getRepeatedUntil(),
               root.getSteppedAt(), root.getStep()};
    to.newest_finished = string_of(root.getNewestFinished());
    to.newest_begun = root.getNewestBegun();
    to.failing = root.getFailing();
    to.last_success = root.getLastSuccess();
    to.indexed_executing = root.getIndexedExecuting();
    to.indexed_waiting = root.getIndexedWaiting();
    for (const auto stop : root.getStops())
      to.stops.push_back({string_of(stop.getJob()), string_of(stop.getAttempt()), stop.getUntil()});
    to.incidents = {root.getOverdueAt(), root.getUnannouncedAt(), root.getReplacedRuns()};
    to.deferred = root.getDeferred();
    to.backlog = backlog_of(root.getBacklog());
    to.backlog.postponed = root.getPostponed();
    to.backlog.due_lanes = root.getDueLanes();
    to.backlog.held_in_line = root.getHeldInLine();
    to.backlog.decided.from_sequence = root.getHeldFromSequence();
    if (root.hasHold()) to.backlog.hold = hold_of(root.getHold());
    if (root.hasDeletion()) to.deletion = deletion_of(root.getDeletion());
    to.catching_up = root.getCatchingUp();
    to.stopping_until = root.getStoppingUntil();
    to.backfill = {root.getBackfillNow(), root.getBackfillForce(),
                   string_of(root.getBackfillUser())};
    return true;
  });
}

troupe::blob encode(const dropped_record& record) {
  return encoded<capnp::AnyPointer>([&](capnp::AnyPointer::Builder pointer) {
    const bool has_runs =
        std::ranges::any_of(record.ranges, [](const auto& range) { return !range.run.empty(); });
    auto root = init_record<wire::DroppedRecord>(pointer, has_runs, 0, 1);
    if (has_runs) root.initRuns(static_cast<unsigned>(record.ranges.size()));
    auto ranges = root.initRanges(static_cast<unsigned>(record.ranges.size()));
    for (unsigned i = 0; i < ranges.size(); ++i) {
      const auto& one = record.ranges[i];
      ranges[i].setFirst(one.first);
      ranges[i].setLast(one.last);
      ranges[i].setNoticed(one.noticed);
      ranges[i].setWhy(static_cast<std::uint8_t>(one.why));
      ranges[i].setActive(text_of(one.active));
      ranges[i].setWaited(one.waited);
      ranges[i].setRepeated(one.repeated);
      ranges[i].setStepSeconds(one.step_seconds);
      ranges[i].setNoRoom(one.no_room);
      ranges[i].setRestored(one.restored);
      ranges[i].setDismissed(one.dismissed);
      if (has_runs) root.getRuns().set(i, text_of(one.run));
    }
  });
}

bool decode(std::string_view bytes, dropped_record& to) {
  return read_into<wire::DroppedRecord>(bytes, [&](wire::DroppedRecord::Reader root) {
    to = {};
    unsigned next_run = 0;
    const auto runs = root.getRuns();  // Each call counts the whole list against the read limit.
    for (const auto from : root.getRanges()) {
      dropped_range one{from.getFirst(),
                        from.getLast(),
                        from.getNoticed(),
                        drop_reason::missed,
                        string_of(from.getActive()),
                        from.getWaited(),
                        from.getRepeated(),
                        from.getStepSeconds(),
                        from.getNoRoom()};
      one.restored = from.getRestored();
      one.dismissed = from.getDismissed();
      if (next_run < runs.size()) one.run = string_of(runs[next_run++]);
      // A reason that is not known here stops no job: all this is for people.
      if (read_enum(from.getWhy(), drop_reasons, one.why)) to.ranges.push_back(std::move(one));
    }
    return true;
  });
}

troupe::blob encode(const bulk_record& record) {
  return encoded<capnp::AnyPointer>([&](capnp::AnyPointer::Builder pointer) {
    auto root = init_record<wire::BulkRecord>(pointer, !record.plan.empty(), 2, 0);
    root.setPhase(static_cast<std::uint8_t>(record.phase));
    root.setWhy(static_cast<std::uint8_t>(record.why));
    root.setDefinition(record.definition);
    root.setPosition(record.position);
    if (record.plan.empty()) return;
    auto plan = root.initPlan(static_cast<unsigned>(record.plan.size()));
    for (unsigned i = 0; i < plan.size(); ++i)
      plan.set(i, static_cast<std::uint8_t>(record.plan[i]));
  });
}

bool decode(std::string_view bytes, bulk_record& to) {
  return read_into<wire::BulkRecord>(bytes, [&](wire::BulkRecord::Reader root) {
    to.definition = root.getDefinition();
    to.position = root.getPosition();
    to.plan.clear();
    for (const auto step : root.getPlan())
      if (!read_enum(step, repair_steps, to.plan.emplace_back())) return false;
    return read_enum(root.getPhase(), 4, to.phase) && read_enum(root.getWhy(), reasons, to.why);
  });
}

troupe::blob encode(const pool_record& record) {
  return encoded<wire::PoolRecord>([&](wire::PoolRecord::Builder root) {
    root.setLimit(record.limit);
    root.setUsed(record.used);
    root.setPaused(record.paused);
  });
}

bool decode(std::string_view bytes, pool_record& to) {
  return read_into<wire::PoolRecord>(bytes, [&](wire::PoolRecord::Reader root) {
    to = {root.getLimit(), root.getUsed(), root.getPaused()};
    return true;
  });
}

troupe::blob encode(const once_record& record) {
  return encoded<wire::OnceRecord>([&](wire::OnceRecord::Builder root) {
    root.setSlot(record.slot);
    root.setSession(record.session);
    root.setAt(record.at);
  });
}

bool decode(std::string_view bytes, once_record& to) {
  return read_into<wire::OnceRecord>(bytes, [&](wire::OnceRecord::Reader root) {
    to = {root.getSlot(), root.getSession(), root.getAt()};
    return true;
  });
}

namespace {

/// Attempts without notes keep the size that they have in release 0.4.0; see `init_record`.
void put_attempts(const std::vector<attempt_record>& attempts, wire::TaskRecord::Builder root) {
  constexpr std::uint16_t attempts_pointer = 5, data_words = 5, pointers_without_note = 4;
  const bool has_note =
      std::ranges::any_of(attempts, [](const auto& attempt) { return !attempt.note.empty(); });
  auto pointer = capnp::AnyStruct::Builder{kj::mv(root)}.getPointerSection()[attempts_pointer];
  auto list = pointer.initAsListOfAnyStruct(data_words, pointers_without_note + (has_note ? 1 : 0),
                                            static_cast<unsigned>(attempts.size()));
  for (unsigned i = 0; i < list.size(); ++i)
    put_stored_attempt(attempts[i], list[i].as<wire::Attempt>());
}

}  // namespace

troupe::blob encode(const task_record& record) {
  return encoded<wire::TaskRecord>([&](wire::TaskRecord::Builder root) {
    root.setState(static_cast<std::uint8_t>(record.state));
    root.setWhy(static_cast<std::uint8_t>(record.why));
    root.setDefinition(record.definition);
    root.setAttempt(record.attempt);
    root.setLosses(record.losses);
    root.setForgiven(record.forgiven);
    root.setFence(record.fence);
    root.setPriority(record.priority);
    root.setFirstReady(record.first_ready);
    root.setReady(record.ready);
    root.setUntil(record.until);
    root.setHeartbeat(record.heartbeat);
    root.setBefore(static_cast<std::uint8_t>(record.before));
    root.setUpstream(record.upstream.total);
    root.setSucceeded(record.upstream.succeeded);
    root.setFailed(record.upstream.failed);
    root.setSkipped(record.upstream.skipped);
    root.setItems(record.items);
    root.setExpanded(record.expanded);
    root.setBehind(record.behind);
    root.setStale(record.stale);
    root.setDeferred(record.deferred);
    root.setItem(data_of(record.item));
    root.setProgress(data_of(record.progress));
    root.setResult(data_of(record.result));
    root.setPlace(text_of(record.place));
    root.setTimer(text_of(record.timer));
    put_attempts(record.attempts, root);
    root.setOverdue(record.overdue);
  });
}

bool decode(std::string_view bytes, task_record& to) {
  return read_into<wire::TaskRecord>(bytes, [&](wire::TaskRecord::Reader root) {
    to = {};
    to.definition = root.getDefinition();
    to.attempt = root.getAttempt();
    to.losses = root.getLosses();
    to.forgiven = root.getForgiven();
    to.fence = root.getFence();
    to.priority = root.getPriority();
    to.first_ready = root.getFirstReady();
    to.ready = root.getReady();
    to.until = root.getUntil();
    to.heartbeat = root.getHeartbeat();
    to.upstream = {root.getUpstream(), root.getSucceeded(), root.getFailed(), root.getSkipped()};
    to.items = root.getItems();
    to.expanded = root.getExpanded();
    to.behind = root.getBehind();
    to.stale = root.getStale();
    to.deferred = root.getDeferred();
    to.item = string_of(root.getItem());
    to.progress = string_of(root.getProgress());
    to.result = string_of(root.getResult());
    to.place = string_of(root.getPlace());
    to.timer = string_of(root.getTimer());
    to.overdue = root.getOverdue();
    for (const auto one : root.getAttempts())
      if (!read_stored_attempt(one, to.attempts.emplace_back())) return false;
    // Somebody holds it, or nobody does: whoever looks at who it is must find one.
    return read_enum(root.getState(), task_states, to.state) &&
           read_enum(root.getWhy(), reasons, to.why) &&
           read_enum(root.getBefore(), task_states, to.before) &&
           !(is_held(to.state) && to.attempts.empty());
  });
}

}  // namespace scheduler
