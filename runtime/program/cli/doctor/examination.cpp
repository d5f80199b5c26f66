#include "runtime/program/cli/doctor/examination.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/client/blocking_session.hpp>
#include <troupe/commands/connecting.hpp>
#include <troupe/commands/session.hpp>

#include "runtime/program/cli/doctor/documents.hpp"
#include "runtime/program/cli/interrupt.hpp"

namespace troupe::cli::doctor {
namespace {

using std::chrono::steady_clock;

constexpr milliseconds connection_poll{50};
/// A third of it, the limit of one attempt, outlasts the server's wait for reports.
constexpr milliseconds diagnosis_timeout{12'000};
/// A report shows the previous measurement of the disk, and starts the next one.
constexpr int max_report_rounds = 4;
constexpr milliseconds measurement_pause{100};

gap gap_of(const client::problem& problem) {
  const bool is_refused = problem.what == client::fault::no_auth;
  return {is_refused ? gap::cause::not_permitted : gap::cause::failed, problem.text};
}

std::string last_failure_of(const client::blocking_session& session) {
  return session.call([](client::session& inner) { return inner.last_failure(); });
}

/// Every attempt to connect ends within a third of the session's timeout.
bool is_first_attempt(const client::blocking_session& session) {
  return session.state() == client::session_state::connecting && last_failure_of(session).empty();
}

/// Waits for the outcome of the first attempt. Returns nothing if it has given a session.
std::optional<gap> await_session(client::blocking_session& session, client::settings connection) {
  while (is_first_attempt(session))
    session.wait_until_connected(connection_poll);
  connection.session_timeout = connection_poll;
  std::string reason;
  try {
    // This call adds the remedy to a TLS error.
    if (wait_for_connection(session, connection, reason)) return std::nullopt;
  } catch (const not_connected& error) {
    return gap{gap::cause::failed, error.what()};
  }
  const bool is_refused = session.state() == client::session_state::lost;
  return gap{is_refused ? gap::cause::not_permitted : gap::cause::failed,
             formatted("no session at {}: {}", connection.servers.front(), reason)};
}

/// Gets the reports through the handshake of a new connection.
void ask_without_session(client::settings connection, ensemble_state& state) {
  connection.diagnose = true;
  connection.session_timeout = std::max(connection.session_timeout, diagnosis_timeout);
  client::blocking_session probe{connection};
  while (probe.server_facts().empty() && is_first_attempt(probe))
    probe.wait_until_connected(connection_poll);
  const auto handshake = probe.server_facts();
  if (probe.state() == client::session_state::connected) probe.close();
  state.members_gap.reset();
  if (const auto reports = text_in(handshake, "member_reports"); !reports.empty())
    read_member_reports(reports, state);
  else if (auto reason = text_in(handshake, "member_reports_refused"); !reason.empty())
    state.members_gap = {gap::cause::not_permitted, std::move(reason)};
  else if (handshake.empty())
    state.members_gap = {gap::cause::failed, last_failure_of(probe)};
  else
    state.members_gap = {gap::cause::failed,
                         "the server's handshake has no reports of the members"};
}

void ask_reports(client::blocking_session& session, ensemble_state& state) {
  const auto reports = session.call([](client::session& inner) { return inner.member_reports(); });
  state.members_gap.reset();
  if (reports.ok()) return read_member_reports(reports.read.data.view(), state);
  state.members_gap = gap_of(reports.why);
}

/// Without a session, the server gets only one of `shares` of the time that is left.
examination examine_server(const client::settings& connection, steady_clock::time_point deadline,
                           std::ptrdiff_t shares) {
  client::blocking_session session{connection};
  examination result;
  auto& state = result.state;
  state.session_gap = await_session(session, connection);
  const auto handshake = session.server_facts();
  const auto id = number_in(handshake, "server");
  if (!id) return result;
  state.asked = {{static_cast<std::uint32_t>(*id)},
                 text_in(handshake, "mode"),
                 text_in(handshake, "writable") == "true",
                 text_in(handshake, "waiting_for"),
                 text_in(handshake, "access_control") == "on"};
  result.mounts = session.call([](client::session& inner) { return inner.mounts(); });

  if (state.session_gap) deadline -= (deadline - steady_clock::now()) * (shares - 1) / shares;
  const wakeup pause;
  for (int round = 0; round < max_report_rounds; ++round) {
    const auto began = steady_clock::now();
    if (round > 0) pause.wait(measurement_pause * round);
    state.members.clear();
    if (state.session_gap)
      ask_without_session(connection, state);
    else
      ask_reports(session, state);
    if (std::ranges::none_of(state.members, &member_state::lacks_disk_measurement)) break;
    // A round is long while the server waits for a slow member, and the next would be as long.
    if (const auto now = steady_clock::now(); now + (now - began) > deadline) break;
  }
  state.quarantines_gap = state.members_gap;
  if (!state.members_gap && state.session_gap && state.leader() == nullptr)
    state.quarantines_gap = {gap::cause::no_session, "without a leader, some may be missing"};
  if (session.state() == client::session_state::connected) session.close();
  return result;
}

/// Ranks the results of servers that have given no session.
auto knowledge_of(const ensemble_state& state) {
  return std::pair{state.asked.has_value(),
                   std::ranges::count(state.members, true, &member_state::connected)};
}

}  // namespace

examination examine(client::settings connection) {
  examination best;
  std::vector<std::string> reasons;
  const auto deadline = steady_clock::now() + connection.session_timeout;
  auto remaining = std::ssize(connection.servers);
  for (const auto& server : std::exchange(connection.servers, {})) {
    if (!best.state.members.empty() && steady_clock::now() >= deadline) break;
    connection.servers = {server};
    auto result = examine_server(connection, deadline, remaining--);
    if (!result.state.session_gap) return result;
    reasons.push_back(result.state.session_gap->reason);
    if (!best.state.session_gap || knowledge_of(result.state) > knowledge_of(best.state))
      best = std::move(result);
  }
  if (!best.state.asked)
    best.state.session_gap = {gap::cause::failed,
                              reasons.empty() ? "--server is empty" : joined(reasons, "; ")};
  return best;
}

}  // namespace troupe::cli::doctor
