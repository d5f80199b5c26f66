#include "test/simulation/accidents/operator.hpp"

#include <chrono>
#include <string_view>

#include "actors/storage/core/file_names.hpp"

namespace troupe::test::accidents {

using namespace std::chrono_literals;

namespace {

/// The member that the advice in `alarm` says to start with an empty data directory.
machine& member_to_empty(site& place, const std::string& alarm) {
  for (auto* member : place.members()) {
    const auto advice = "stop server " + std::to_string(member->id().value) + ", move its data";
    if (alarm.find(advice) != std::string::npos) return *member;
  }
  throw violation{"an alarm has no advice to follow: " + alarm};
}

std::string first_alarm(site& place) {
  for (auto* member : place.shuffled_members()) {
    if (auto alarm = member->status("alarm"); !alarm.empty()) return alarm;
  }
  return {};
}

}  // namespace

void start_each(site& place, const machines& group) {
  for (auto* host : group) {
    host->start();
    place.pause();
  }
}

void restart_some(site& place, const machines& group) {
  for (auto rounds = place.random().below(4); rounds > 0; --rounds) {
    auto& host = *group[place.random().below(group.size())];
    host.cut_power();
    place.pause();
    start_each(place, {&host});
  }
}

void stop_cleanly(site& place, machine& host) {
  host.server().stop();
  place.run_until([&] { return !host.server().running(); }, host.host() + " to stop");
}

void start_and_wait(site& place, machine& host) {
  host.start();
  place.run_until([&] { return host.server().ready(); }, host.host() + " to start");
}

void expect_refusal(site& place, machine& host, const std::string& reason) {
  host.start();
  place.run_until([&] { return host.refusal().find(reason) != std::string::npos; },
                  host.host() + " to end with '" + reason + "'");
}

void expect_alarm(site& place, machine& host, const std::string& reason) {
  place.run_until([&] { return host.status("alarm").find(reason) != std::string::npos; },
                  "the alarm '" + reason + "' on " + host.host());
}

void create_directory(site& place, machine& host, const std::function<std::string()>& command,
                      const std::function<void()>& after_interruption) {
  auto& disk = host.server().disk();
  if (place.random().chance(1, 2)) {
    disk.crash_after_writes(place.random().below(60));
    const bool has_succeeded = command().empty();
    host.cut_power();
    if (has_succeeded || disk.exists(storage::identity_file)) return;
    if (after_interruption && !disk.dump().empty()) after_interruption();
    host.cut_power();
  }
  if (const auto error = command(); !error.empty()) throw violation{error};
  host.cut_power();
}

void restore(site& place, machine& host, const backup_copy& saved) {
  host.empty();
  create_directory(
      place, host, [&] { return host.restore(host.server().disk(), saved.file); },
      [&] { expect_refusal(place, host, "has not finished"); });
}

void follow_advice(site& place, const std::function<void(machine&)>& also) {
  // Longer than the pause between two probes, so that every alarm is up to date.
  constexpr nanoseconds reading_time = 2500ms;
  for (std::size_t repairs = 0;; ++repairs) {
    place.run_for(reading_time);
    const auto alarm = first_alarm(place);
    if (alarm.empty()) return;
    if (repairs == place.members().size()) throw violation{"the advice does not help: " + alarm};
    auto& member = member_to_empty(place, alarm);
    member.empty();
    if (also) also(member);
    member.start();
  }
}

void run_alone_once(site& place, machine& survivor, const std::string& options) {
  survivor.start_alone(options);
  place.run_until([&] { return survivor.server().ready(); }, survivor.host() + " to run alone");
  stop_cleanly(place, survivor);
}

}  // namespace troupe::test::accidents
