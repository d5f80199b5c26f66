#include <troupe/commands/reconnector.hpp>

#include <algorithm>
#include <chrono>
#include <exception>
#include <ostream>
#include <random>
#include <thread>

#include <troupe/base/text.hpp>
#include <troupe/commands/recipe_commands.hpp>

#include "runtime/program/commands/invocation.hpp"

namespace troupe::cli {
namespace {

constexpr milliseconds poll_interval{50};

/// Unwinds an attempt to open a session.
class wait_ended : public std::exception {};

monotonic_time monotonic_now() { return {std::chrono::steady_clock::now().time_since_epoch()}; }

/// A full disk or tree passes, often because other clients finish their work.
bool is_temporary_refusal(error_code error) {
  return error == error_code::session_expired || error == error_code::session_moved ||
         error == error_code::not_leader || error == error_code::operation_timeout ||
         error == error_code::throttled || error == error_code::not_read_only;
}

}  // namespace

argument_spec* add_max_outage(command_spec& command, double& seconds) {
  return add_duration(
      command, "--max-outage", seconds,
      "Exit if a lost session cannot be replaced within this time (default: no limit)");
}

std::optional<nanoseconds> outage_limit(double max_outage_s) {
  if (max_outage_s < 0) return std::nullopt;
  return milliseconds{to_milliseconds(max_outage_s)};
}

reconnector::reconnector(workplace& first, double max_outage_s)
    : first_(first), reconnects_(!first.in_shell && max_outage_s != 0),
      outage_(outage_limit(max_outage_s)) {
  if (reconnects_) this_invocation().refuse_shortened_timeout();
  if (first.in_shell && max_outage_s > 0)
    throw usage_error{"--max-outage: the shell does not replace a lost session; leave out this "
                      "option, or run the command outside the shell"};
}

bool reconnector::attempt(const step& work) {
  try {
    workplace here{current(), first_.show, first_.err, first_.in_shell};
    work(here);
    outage_.call_succeeded();
    return true;
  } catch (const not_admitted&) {
    throw;
  } catch (const not_connected& error) {
    if (first_.in_shell) throw;
    note_failure(error.what());
  } catch (const recipe_refusal& refusal) {
    if (!is_temporary_refusal(refusal.error)) throw;
    note_failure(refusal.what());
  }
  return false;
}

void reconnector::persist(const step& work) {
  while (!attempt(work))
    ensure_session();
}

json_value reconnector::call(const std::string& mount, const std::string& method,
                             const json_value& params) {
  json_value results;
  persist([&](workplace& here) { results = recipe_client{here, mount}.call(method, params); });
  return results;
}

bool reconnector::has_session() {
  if (!outage_.is_in_outage() && is_session_over()) {
    note_loss("the session is lost: " +
              current().native().call([](client::session& inner) { return inner.last_failure(); }));
  }
  return !outage_.is_in_outage();
}

bool reconnector::ensure_session(const condition& is_cancelled) {
  const auto is_unwanted = [&] { return is_cancelled && is_cancelled(); };
  const auto check = [&] {
    const auto deadline = outage_.deadline();
    if (is_unwanted() || (deadline && monotonic_now() >= *deadline)) throw wait_ended{};
  };
  while (!has_session()) {
    try {
      pause(check);
      replacement_ = first_.with.reopen(check);
      ++session_number_;
      report(outage_.session_opened(monotonic_now()));
    } catch (const wait_ended&) {
      if (is_unwanted()) return false;
      throw not_connected(outage_.expiry_message());
    } catch (const not_admitted&) {
      throw;
    } catch (const not_connected& error) {
      report(outage_.session_failed(error.what(), monotonic_now()));
    }
  }
  return true;
}

bool reconnector::is_session_over() {
  const auto state = current().native().state();
  return state == client::session_state::lost || state == client::session_state::closed;
}

void reconnector::note_loss(const std::string& reason) {
  current().throw_if_rejected();
  if (!reconnects_) throw not_connected(harmless(reason));
  report(outage_.session_failed(reason, monotonic_now()));
}

void reconnector::note_failure(const std::string& reason) {
  if (outage_.is_in_outage()) return;
  if (is_session_over()) return note_loss(reason);
  report(outage_.call_failed(reason));
  pause([] {});
}

void reconnector::pause(const std::function<void()>& while_waiting) {
  const auto end = monotonic_now() + outage_.next_pause(std::random_device{}());
  for (while_waiting(); monotonic_now() < end; while_waiting())
    std::this_thread::sleep_for(std::min<nanoseconds>(end - monotonic_now(), poll_interval));
}

void reconnector::report(const std::string& message) const {
  if (!message.empty()) first_.err << formatted("troupe: {}\n", harmless(message)) << std::flush;
}

}  // namespace troupe::cli
