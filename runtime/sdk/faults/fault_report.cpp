#include "runtime/sdk/faults/fault_report.hpp"

#include <dlfcn.h>
#include <execinfo.h>
#include <sys/random.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <span>

#include "runtime/base/exit_deadline.hpp"
#include "runtime/base/observe/raw_log.hpp"
#include "runtime/sdk/faults/notice_files.hpp"

namespace troupe::sdk::faults {
namespace {

using observe::raw_event;

/// The sender's own timeout is shorter, unless a lock or a name server holds it up.
constexpr std::chrono::milliseconds sender_limit{1500};
constexpr std::size_t max_frames = 32;

std::atomic<bool> process_is_ending{false};
/// For a disk or a reader of the log that does not answer.
exit_deadline report_deadline;

notice_view new_notice(const handler_scope& handler, fault_outcome outcome) noexcept {
  auto notice = view_of(handler.handler(), outcome);
  const nanoseconds now = std::chrono::system_clock::now().time_since_epoch();
  if (::getrandom(&notice.id, sizeof notice.id, GRND_NONBLOCK) < 0 || notice.id == 0)
    notice.id = static_cast<std::uint64_t>(now.count());
  notice.time = {std::chrono::duration_cast<milliseconds>(now).count()};
  if (const auto& board = handler.handler().owner->board) notice.server = board->self();
  return notice;
}

void add_handler(raw_event& event, const handler_scope& handler, const notice_view& notice) {
  event.add("plugin", notice.plugin).add("version", notice.version);
  event.add("component", handler.handler().owner->component).add("mount", notice.mount);
  event.add("kind", name_of(notice.kind)).add("handler", notice.name);
  if (!notice.timer.empty()) event.add("timer", notice.timer);
  if (notice.call != call_identity{})
    event.add_hex("session", notice.call.session.value).add("request", notice.call.number);
  event.add_hex("notice", notice.id);
}

bool runs_in_decision(const handler_scope& handler) noexcept {
  const auto* outermost = &handler;
  while (const auto* outer = outermost->outer())
    outermost = outer;
  return outermost->handler().kind == handler_kind::decision;
}

/// Returns "yes", or the reason why not.
std::string_view try_to_store(const fault_board* board, const notice_view& notice) {
  if (board == nullptr || board->directory().empty()) return "no data directory";
  const int error = store_notice(board->directory(), notice);
  if (error == 0) return "yes";
  const char* const text = ::strerrordesc_np(error);
  return text != nullptr ? text : "unknown error";
}

void log_fatal_fault(const handler_scope& handler, const notice_view& notice,
                     std::string_view stored) {
  std::string_view name = "recipe_crashed";
  std::string_view advice = "fix or remove the plugin";
  if (notice.outcome == fault_outcome::hung && runs_in_decision(handler)) {
    name = "decision_hangs";
    advice = "fix or remove the plugin; if it was only slow, raise decision_watchdog of tree.znode";
  } else if (notice.outcome == fault_outcome::hung) {
    name = "recipe_hangs";
    advice = "fix or remove the plugin; if it was only slow, raise watchdog of this component";
  }
  raw_event event{log::level::error, name};
  add_handler(event, handler, notice);
  event.add("cause", notice.cause).add("stored", stored);
  event.add("effect", "the process exits").add("do", advice).write();
}

}  // namespace

std::optional<std::uint64_t> report_stall(thread_slot& thread, const handler_scope& handler,
                                          notice_sender& sender,
                                          std::optional<raw_event>& warning) {
  if (process_is_ending) return std::nullopt;
  auto& board = *handler.handler().owner->board;
  auto notice = new_notice(handler, fault_outcome::slow);
  notice.cause = stall_cause;
  if (!sender.start(thread, notice, board)) return std::nullopt;
  raw_event event{log::level::warning, "recipe_slow"};
  add_handler(event, handler, notice);
  event.add("limit_ms", static_cast<std::uint64_t>(board.stall_limit() / milliseconds{1}));
  event.add("effect", "the handler's thread serves no client until it returns");
  event.add("do", "check the machine's load and swapping, or split the handler's work");
  warning.emplace(event);
  return notice.id;
}

bool repeat_stall(thread_slot& thread, const handler_scope& handler, std::uint64_t id,
                  std::string_view cause, notice_sender& sender) {
  auto notice = new_notice(handler, fault_outcome::slow);
  notice.id = id;
  notice.cause = cause;
  return !process_is_ending && sender.start(thread, notice, *handler.handler().owner->board);
}

void report_fatal_fault(thread_slot& thread, const handler_scope& handler, fault_outcome outcome,
                        std::string_view cause, notice_sender& sender) {
  if (process_is_ending.exchange(true)) {
    for (;;)
      ::pause();
  }
  report_deadline.set();
  auto notice = new_notice(handler, outcome);
  notice.cause = cause;
  auto* const board = handler.handler().owner->board.get();
  const bool is_sending = board != nullptr && sender.start(thread, notice, *board);
  log_fatal_fault(handler, notice, try_to_store(board, notice));
  if (is_sending) sender.wait_for(sender_limit);
}

void cancel_deadline() noexcept { report_deadline.cancel(); }

void prepare_backtraces() noexcept {
  void* frame = nullptr;
  ::backtrace(&frame, 1);
}

void log_backtrace(const void* after) noexcept {
  std::array<void*, max_frames> addresses{};
  const auto count = ::backtrace(addresses.data(), static_cast<int>(addresses.size()));
  std::span frames{addresses.data(), static_cast<std::size_t>(count)};
  if (const auto own = std::ranges::find(frames, after); own != frames.end())
    frames = {own + 1, frames.end()};
  for (std::size_t i = 0; i < frames.size(); ++i) {
    // The other frames have return addresses, which may already belong to the next source line.
    const auto* const address = static_cast<const char*>(frames[i]) - (i == 0 ? 0 : 1);
    Dl_info place{};
    if (::dladdr(address, &place) == 0) place = {};
    raw_event event{log::level::error, "recipe_backtrace"};
    event.add("frame", i).add("file", place.dli_fname != nullptr ? place.dli_fname : "");
    event.add_hex("offset", reinterpret_cast<std::uintptr_t>(address) -
                                reinterpret_cast<std::uintptr_t>(place.dli_fbase));
    if (place.dli_sname != nullptr) event.add("function", place.dli_sname);
    if (i == 0) event.add("do", "send all frames to the plugin's author");
    event.write();
  }
}

}  // namespace troupe::sdk::faults
