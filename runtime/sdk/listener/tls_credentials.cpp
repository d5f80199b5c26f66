#include "runtime/sdk/listener/tls_credentials.hpp"

#include <chrono>
#include <span>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/tls_options.hpp>

namespace troupe::sdk {
namespace {

constexpr std::chrono::seconds tls_poll_interval{1};
/// Changed files are loaded once they have stayed the same for this time, so that a file that is
/// half written, or a certificate that is copied just before its key, causes no error.
constexpr milliseconds tls_settling_time{200};

result<std::string> read_tls_file(disk& from, const std::string& name) {
  auto opened = from.open(name, disk::mode::read);
  if (!opened) return failure{opened.error().message};
  const auto size = (*opened)->size();
  if (!size) return failure{size.error().message};
  if (*size > tls::max_file_size)
    return failure{from.full_path(name) +
                   " is larger than 16 MiB; check that it is the right file"};
  std::string bytes(*size, '\0');
  const auto read = (*opened)->read_at(0, std::as_writable_bytes(std::span{bytes}));
  if (!read) return failure{read.error().message};
  bytes.resize(*read);
  return bytes;
}

result<tls::files> read_tls_files(disk& from, const tls::settings& names) {
  tls::files files;
  files.names.cipher_suites = names.cipher_suites;
  files.names.identity = names.identity;
  for (const auto& [option, member] : tls_file_options) {
    if ((names.*member).empty()) continue;
    auto bytes = read_tls_file(from, names.*member);
    if (!bytes) return failure{formatted("{}: {}", option, bytes.error().message)};
    files.names.*member = from.full_path(names.*member);
    files.contents.*member = std::move(*bytes);
  }
  return files;
}

bool same_reading(const result<tls::files>& a, const result<tls::files>& b) {
  return a.ok() == b.ok() && (!a.ok() || *a == *b);
}

}  // namespace

result<std::unique_ptr<tls_credentials>>
tls_credentials::load(ports& ports, metrics& registry, std::string component, tls::settings names) {
  auto files = read_tls_files(ports.disk, names);
  if (!files) return files.error();
  auto first = tls::context::load(*files, ports.clock.wall());
  if (!first) return first.error();
  return std::unique_ptr<tls_credentials>{
      new tls_credentials{ports,
                          registry,
                          std::move(component),
                          {std::move(names), std::move(*files), std::nullopt},
                          std::move(*first)}};
}

tls_credentials::tls_credentials(ports& ports, metrics& registry, std::string component,
                                 watched_files files, tls::shared_context first)
    : ports_(ports), component_(std::move(component)),
      files_(std::make_shared<watched_files>(std::move(files))),
      lane_(ports.workers.new_lane("tls_files", priority::normal)), current_(std::move(first)),
      expiry_(registry.gauge("troupe_tls_expiry_seconds",
                             "Time until the certificate, the CA or a revocation list expires.")),
      reload_failing_(registry.gauge("troupe_tls_reload_failing",
                                     "1 while the TLS files on disk cannot be loaded.")) {
  apply({});
}

tls_credentials::poll_outcome tls_credentials::examine(disk& from, watched_files& files,
                                                       wall_time now) {
  auto reading = read_tls_files(from, files.names);
  if (reading && *reading == files.loaded) {
    files.previous.reset();
    return {};
  }
  if (!files.previous || !same_reading(*files.previous, reading)) {
    files.previous = std::move(reading);
    return {true, nullptr, {}};
  }
  if (!reading) return {false, nullptr, reading.error().message};
  // Rejected files are tried at every poll, because a certificate can become valid with time.
  auto context = tls::context::load(*reading, now);
  if (!context) return {false, nullptr, context.error().message};
  files.loaded = std::move(*reading);
  files.previous.reset();
  return {false, std::move(*context), {}};
}

void tls_credentials::poll_after(nanoseconds delay) {
  timer_ = ports_.timers.after(delay, [this] { poll(); });
}

void tls_credentials::poll() {
  auto outcome = std::make_shared<poll_outcome>();
  ports_.workers.run(
      lane_,
      [outcome, &from = ports_.disk, files = files_, now = ports_.clock.wall()] {
        *outcome = examine(from, *files, now);
      },
      [this, outcome, alive = std::weak_ptr{alive_}] {
        if (!alive.expired()) apply(*outcome);
      });
}

void tls_credentials::apply(const poll_outcome& outcome) {
  if (outcome.reloaded) current_ = outcome.reloaded;
  if (outcome.reloaded && on_reload) on_reload();
  const auto now = ports_.clock.wall();
  const auto seconds_left = (current_->expiry().value_or(now).ms - now.ms) / 1000;
  expiry_.set(static_cast<double>(seconds_left));
  if (outcome.settling) return poll_after(tls_settling_time);
  reload_failing_.set(outcome.error.empty() ? 0.0 : 1.0);
  if (outcome.reloaded)
    log::info("tls_reloaded", {{"component", component_}, {"expires_in_s", seconds_left}});
  if (!outcome.error.empty() && outcome.error != logged_error_) {
    log::error("tls_reload_failed", {{"component", component_},
                                     {"reason", outcome.error},
                                     {"do", "fix the files; the previous ones stay in use"}});
  }
  logged_error_ = outcome.error;
  poll_after(tls_poll_interval);
}

}  // namespace troupe::sdk
