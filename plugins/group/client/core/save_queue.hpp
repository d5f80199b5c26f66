/// The saves of one actor of a key. One is in flight at a time, and none follows a failed one.
#pragma once

#include <list>
#include <utility>

#include <troupe/base/check.hpp>

#include "effects.hpp"

namespace troupe::groups::routing {

class save_queue {
public:
  struct entry {
    std::optional<request_id> save;  ///< Unset for the end of `ended_alarm`.
    bool changes_alarm = false;
    std::uint64_t ended_alarm = 0;
  };

  save_queue() = default;
  explicit save_queue(const stored_state& loaded)
      : version_(loaded.version), alarm_(loaded.alarm) {}

  void push(entry added) {
    TROUPE_CHECK(!has_failed_, "a save follows a failed one");
    entries_.push_back(added);
  }

  /// Returns the entry to write now, or null. It is in flight until `commit` or `fail`.
  [[nodiscard]] const entry* begin_next() {
    if (is_writing_) return nullptr;
    // A save has replaced the alarm that was to end.
    while (!entries_.empty() && !entries_.front().save && entries_.front().ended_alarm != alarm_)
      entries_.pop_front();
    is_writing_ = !entries_.empty();
    return is_writing_ ? &entries_.front() : nullptr;
  }

  [[nodiscard]] entry commit(const stored_state& written) {
    TROUPE_CHECK(is_writing_, "a save is committed that is not in flight");
    is_writing_ = false;
    version_ = written.version;
    alarm_ = written.alarm;
    const auto committed = entries_.front();
    entries_.pop_front();
    return committed;
  }

  /// Returns the entries that are not committed.
  [[nodiscard]] std::list<entry> fail() {
    has_failed_ = true;
    is_writing_ = false;
    return std::exchange(entries_, {});
  }

  [[nodiscard]] bool is_empty() const noexcept { return entries_.empty(); }
  [[nodiscard]] bool has_failed() const noexcept { return has_failed_; }
  /// If so, `alarm` is about to change.
  [[nodiscard]] bool changes_alarm() const {
    return std::ranges::any_of(entries_, &entry::changes_alarm);
  }
  /// Alarms have growing numbers. A greater one may be that of the save in flight.
  [[nodiscard]] bool has_replaced(std::uint64_t due) const {
    return due < alarm_ || (due > alarm_ && !changes_alarm());
  }
  [[nodiscard]] std::uint64_t version() const noexcept { return version_; }
  [[nodiscard]] std::uint64_t alarm() const noexcept { return alarm_; }

private:
  std::list<entry> entries_;
  std::uint64_t version_ = 0, alarm_ = 0;
  bool is_writing_ = false, has_failed_ = false;
};

}  // namespace troupe::groups::routing
