#include "runtime/program/cli/reload_command.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <ostream>
#include <sstream>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/client/unfiltered_network.hpp>
#include <troupe/sdk/sockets.hpp>

#include "runtime/client/cpp/codec/reload_call.hpp"
#include "runtime/client/cpp/dial.hpp"
#include "runtime/client/cpp/login.hpp"
#include "runtime/program/cli/backup/support.hpp"

namespace troupe::cli {
namespace {

/// Beyond `--timeout`, for the server's own deadlines of stopping and starting recipes.
constexpr kj::Duration reload_patience = 25 * kj::SECONDS;

struct reload_answer {
  std::string address;
  std::variant<reload_report, client::problem> result;
};

std::string reload_error_text(const kj::Exception& error) {
  if (error.getDescription().startsWith("TLS: ")) return error.getDescription().cStr();
  return sdk::reason_of(error);
}

/// Tries the addresses of `server` in order, each for a third of the timeout.
/// @throws kj::Exception
kj::Own<kj::AsyncIoStream> dial_any_address(kj::AsyncIoContext& io, kj::Network& network,
                                            const std::string& server,
                                            const client::settings& settings) {
  const auto wait_for = [&](auto promise) {
    const auto limit = settings.session_timeout.count() * kj::MILLISECONDS / 3;
    return io.provider->getTimer().timeoutAfter(limit, kj::mv(promise)).wait(io.waitScope);
  };
  std::optional<kj::Exception> failure;
  for (auto& address : wait_for(client::resolve(network, server))) {
    try {
      return wait_for(client::dial(kj::mv(address), server, settings.tls));
    } catch (const kj::Exception& error) {
      if (!failure || error.getDescription().startsWith("TLS: ")) failure.emplace(error);
    }
  }
  kj::throwFatalException(kj::mv(failure.value()));
}

/// Asks the first server that accepts a connection, and no other: a reload concerns one server.
reload_answer request_reload(const client::settings& settings, bool dry_run) {
  const auto credentials = backup::value_or_throw(client::credentials_for(settings));
  const client::quiet_lookups quiet;
  auto io = kj::setupAsyncIo();
  auto& timer = io.provider->getTimer();
  auto network = client::unfiltered_network(io.provider->getNetwork(), *io.lowLevelProvider);
  const auto timeout = settings.session_timeout.count() * kj::MILLISECONDS;
  std::string failures;
  for (const auto& address : settings.servers) {
    kj::Own<kj::AsyncIoStream> stream;
    try {
      stream = dial_any_address(io, *network, address, settings);
    } catch (const kj::Exception& error) {
      failures += formatted("; {}: {}", address, reload_error_text(error));
      continue;
    }
    try {
      auto call = client::codec::call_reload(kj::mv(stream), credentials, dry_run);
      return {address,
              timer.timeoutAfter(timeout + reload_patience, kj::mv(call)).wait(io.waitScope)};
    } catch (const kj::Exception& error) {
      if (error.getType() == kj::Exception::Type::UNIMPLEMENTED)
        throw not_admitted{address + " runs a release without `reload`; restart it instead"};
      throw not_connected{formatted("no answer from {}: {}; check that this is the native port and "
                                    "whether it needs --tls. Repeating a reload is harmless",
                                    harmless(address), harmless(reload_error_text(error)))};
    }
  }
  throw not_connected{formatted("no server accepts a connection{}; check that the server is "
                                "running, and check --server and the TLS options",
                                harmless(failures))};
}

backup::json reload_json(const std::string& address, const reload_report& report) {
  constexpr const char* outcomes[] = {"done", "invalid", "unavailable"};
  auto changes = backup::json::array();
  for (const auto& change : report.changes) {
    changes.push_back(
        {{"change", name_of(change.what)}, {"subject", change.subject}, {"detail", change.detail}});
  }
  return {{"member", report.server.value},
          {"server", address},
          {"file", report.file},
          {"dry_run", report.dry_run},
          {"outcome", outcomes[static_cast<int>(report.outcome)]},
          {"complete", report.complete()},
          {"changes", std::move(changes)},
          {"diagnostics", report.diagnostics}};
}

std::string reload_text(const std::string& address, const reload_report& report) {
  const char* summary = report.dry_run ? "dry run, nothing applied" : "reloaded";
  if (report.changes.empty()) summary = "no changes";
  if (report.outcome != reload_report::status::done) summary = "not reloaded";
  std::ostringstream text;
  text << "member " << report.server.value << " (" << harmless(address) << "), "
       << harmless(report.file) << ": " << summary << '\n';
  for (const auto& change : report.changes) {
    std::string label{name_of(change.what)};
    std::ranges::replace(label, '_', ' ');
    label.resize(15, ' ');
    text << "  " << label << harmless(change.subject) << ": " << harmless(change.detail) << '\n';
  }
  return text.str();
}

void explain_reload(const reload_report& report, std::ostream& err) {
  std::istringstream diagnostics{report.diagnostics};
  for (std::string line; std::getline(diagnostics, line);) {
    std::ranges::replace(line, '\t', ' ');
    err << (report.outcome == reload_report::status::unavailable ? "troupe: " : "")
        << harmless(line) << '\n';
  }
  const auto has = [&](reload_change::kind what) {
    return std::ranges::count(report.changes, what, &reload_change::what) > 0;
  };
  if (has(reload_change::kind::needs_restart)) {
    err << "troupe: the changes marked `needs restart` are not applied. If you intend all of them, "
           "run `troupe check` on the file, and then restart this member\n";
  }
  if (has(reload_change::kind::failed)) {
    err << "troupe: the member keeps trying to start each failed component; fix the cause, or undo "
           "the edit and reload again\n";
  }
}

int run_reload(bool dry_run, standalone_workplace& at) {
  const auto answer = request_reload(at.connection(), dry_run);
  if (const auto* const refusal = std::get_if<client::problem>(&answer.result)) {
    const std::string reason = refusal->text.empty()
                                   ? "it cannot reload its deployment file; restart it instead"
                                   : refusal->text;
    throw not_admitted{harmless(formatted("{} refuses the reload: {}", answer.address, reason))};
  }
  const auto& report = std::get<reload_report>(answer.result);
  at.show.record(backup::json_line(reload_json(answer.address, report)),
                 reload_text(answer.address, report));
  explain_reload(report, at.err);
  if (report.outcome == reload_report::status::invalid) return exit_usage;
  if (report.outcome == reload_report::status::unavailable) return exit_refused;
  return report.complete() ? exit_ok : exit_failure;
}

}  // namespace

void declare_reload(command_spec& app, const take_standalone_job& take) {
  if (app.find_subcommand("reload") != nullptr) return;
  const auto dry_run = std::make_shared<bool>(false);
  auto& command =
      *app.add_subcommand("reload", "Apply the edited deployment file of one running server");
  command.example("reload --dry-run");
  command.add_flag("--dry-run", *dry_run, "Only show what would change");
  command.footer("Choose the server with --server. The exit code is 1 if a change needs a restart "
                 "or a component fails to start, and 2 if the file is invalid.");
  command.callback([take, dry_run] {
    take([dry_run](standalone_workplace& at) { return run_reload(*dry_run, at); });
  });
}

}  // namespace troupe::cli
