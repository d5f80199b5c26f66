#include "runtime/sdk/faults/notice_sender.hpp"

#include <exception>
#include <string>

#include <troupe/base/text.hpp>

#include "runtime/base/observe/raw_log.hpp"

namespace troupe::sdk::faults {
namespace {

/// A member that does not answer delays the end of the process, and so the election, by this time.
constexpr std::chrono::seconds notice_timeout{1};

}  // namespace

notice_sender::notice_sender() : thread_([this] { run(); }) {}

notice_sender::~notice_sender() {
  started_.notify();
  thread_.join();
}

bool notice_sender::start(thread_slot& thread, const notice_view& notice,
                          fault_board& board) noexcept {
  if (busy_) return false;
  pin_.emplace(thread);
  notice_ = notice;
  board_ = &board;
  busy_ = true;
  started_.notify();
  return true;
}

void notice_sender::run() {
  for (started_.wait(); busy_; started_.wait()) {
    try {
      send();
    } catch (const std::exception& problem) {
      observe::raw_event{log::level::error, "recipe_fault_not_sent"}
          .add_hex("notice", notice_.id)
          .add("reason", problem.what())
          .add("do", "check the server's limits on memory and threads")
          .write();
    }
    pin_.reset();
    busy_ = false;
    finished_.notify();
  }
}

void notice_sender::send() {
  const auto notice = copy_of(notice_);
  const auto courier = board_->current_courier();
  // The pin keeps the board and its listeners' reactor alive.
  const bool is_repeated = notice.outcome == fault_outcome::slow && !board_->add(notice);
  pin_.reset();
  if (!courier) return;
  const auto members = joined(courier(notice, notice_timeout), ",", &server_id::value);
  if (is_repeated) return;
  observe::raw_event{log::level::warning, "recipe_fault_sent"}
      .add_hex("notice", notice.id)
      .add("members", members)
      .add("do", "for the fault and its remedy, read the other log lines with this notice id")
      .write();
}

}  // namespace troupe::sdk::faults
