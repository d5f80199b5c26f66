#include "actors/learner/leader_socket.hpp"

#include <span>
#include <utility>

#include <troupe/base/text.hpp>

namespace troupe::zk_learner {
namespace {

result<std::string> read_password(sdk::disk& disk, const std::string& path) {
  const auto file = disk.open(path, sdk::disk::mode::read);
  if (!file) return failure{file.error().message};
  std::string text(4096, '\0');
  const auto size = (*file)->read_at(0, std::as_writable_bytes(std::span{text}));
  if (!size) return failure{size.error().message};
  text.resize(*size);
  const auto line = decode_text(std::string_view{text}.substr(0, text.find_first_of("\r\n")));
  if (!line) return failure{std::string{encoding_error::message}};
  return std::string{*line};
}

}  // namespace

std::optional<std::string> host_of_member(const std::string& text) {
  const auto colon = text.rfind(':');
  if (colon == 0 || colon == std::string::npos) return std::nullopt;
  if (parse_number<std::uint16_t>(text.substr(colon + 1)).value_or(0) == 0) return std::nullopt;
  const auto host = text.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) return host.substr(1, host.size() - 2);
  if (host.find(':') != std::string::npos) return std::nullopt;
  return host;
}

leader_socket::leader_socket(const sdk::component_context& context, observer& core, live_copy& copy,
                             std::function<void()> wake)
    : ports_(context.ports), core_(core), copy_(copy), wake_(std::move(wake)),
      dialer_(context, {.protocol = "zookeeper_quorum", .where = {}, .only_connects = true}) {
  const auto& options = context.options;
  if (!options.has("sasl_user")) return;
  login_.emplace().user = options.text("sasl_user");
  if (options.has("sasl_password"))
    login_->password = options.text("sasl_password");
  else
    password_file_ = options.text("sasl_password_file");
}

std::string leader_socket::start() {
  if (!password_file_.empty()) {
    const auto password = read_password(ports_.disk, password_file_);
    if (!password) return "sasl_password_file: " + password.error().message;
    login_->password = *password;
  }
  std::string error;
  sdk::listener_events events;
  // Without a port, only `start` itself can fail.
  events.failed = [&error](std::string reason) { error = std::move(reason); };
  dialer_.start(std::move(events));
  return error;
}

void leader_socket::stop() {
  disconnect();
  dialer_.stop();
}

void leader_socket::carry_out(const link_action& action) {
  if (const auto* const to = std::get_if<to_leader::connect>(&action)) return connect(to->address);
  if (std::holds_alternative<to_leader::disconnect>(action)) return disconnect();
  codec_.value().send(action);
}

void leader_socket::connect(const std::string& address) {
  const auto host = host_of_member(address);
  if (!host) {
    dial_error_ = "this is no address with a port";
    return wake_();
  }
  // A name may have another address than the last time, so it is resolved at every attempt.
  dialing_ = kj::evalNow([&] { return ports_.network.parseAddress(address.c_str()); })
                 .then([this, host](kj::Own<kj::NetworkAddress>&& resolved) {
                   return dialer_.connect(kj::mv(resolved), *host);
                 })
                 .then([this](kj::Own<kj::AsyncIoStream>&& socket) {
                   dialed_ = kj::mv(socket);
                   wake_();
                 })
                 .eagerlyEvaluate([this](kj::Exception&& error) {
                   const std::string text = error.getDescription().cStr();
                   dial_error_ = text.starts_with("TLS: ") ? text : sdk::reason_of(error);
                   if (dial_error_.empty()) dial_error_ = "the connection has failed";
                   wake_();
                 });
}

void leader_socket::disconnect() {
  dialing_ = nullptr;
  dialed_ = nullptr;
  dial_error_.clear();
  codec_.reset();
  stream_.reset();
}

void leader_socket::finish_connecting() {
  if (const auto error = std::exchange(dial_error_, {}); !error.empty())
    core_.link_lost(error, error.starts_with("TLS: "));
  if (dialed_.get() == nullptr) return;
  stream_ = sdk::make_byte_stream(ports_, kj::mv(dialed_), *this);
  if (login_) login_->client_nonce = to_hex(ports_.entropy.secret(16));
  codec_.emplace(core_, copy_, login_);
}

bool leader_socket::read() {
  using status = sdk::byte_stream::status;
  const auto is_linked = [this] { return core_.current() >= observer::state::connecting; };
  if (is_linked()) finish_connecting();
  if (!stream_ || !is_linked() || !stream_->may_read()) return false;
  const auto got = stream_->read(buffer_);
  if (got.what == status::done) {
    codec_->receive({buffer_.data(), got.bytes});
  } else if (got.what != status::wait) {
    // A leader that requires a login, or has rejected the certificate, says nothing.
    const bool is_early = core_.current() <= observer::state::discovery;
    core_.link_lost(
        (got.what == status::end ? "the connection was closed" : stream_->error()) +
        (is_early ? "; if that lasts, check that the options for TLS and SASL match ZooKeeper's"
                  : ""));
  }
  return got.what == status::done && stream_->may_read();
}

void leader_socket::flush() {
  using status = sdk::byte_stream::status;
  if (!stream_) return;
  auto& output = codec_->output();
  std::size_t written = 0;
  while (written < output.size()) {
    const auto put = stream_->write(std::string_view{output}.substr(written));
    if (put.what == status::broken) return core_.link_lost(stream_->error());
    if (put.what != status::done) break;
    written += put.bytes;
  }
  output.erase(0, written);
}

}  // namespace troupe::zk_learner
