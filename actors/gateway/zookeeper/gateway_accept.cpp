// How connections come in, and the one thing that the gateway does on another thread.
#include <algorithm>
#include <chrono>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/sockets.hpp>

#include "actors/gateway/zookeeper/gateway_actor.hpp"

namespace troupe::zk {

namespace log = sdk::log;

namespace {

/// Bytes of all files below a directory. Files that vanish meanwhile count as nothing.
std::uint64_t bytes_below(sdk::disk& disk, const std::string& directory) {
  auto names = disk.list(directory);
  if (!names.ok()) return 0;
  std::uint64_t total = 0;
  for (const auto& name : *names) {
    const auto path = directory.empty() ? name : directory + "/" + name;
    if (disk.list(path).ok()) {
      total += bytes_below(disk, path);
    } else if (auto opened = disk.open(path, sdk::disk::mode::read); opened.ok()) {
      if (auto size = (*opened)->size(); size.ok()) total += *size;
    }
  }
  return total;
}

}  // namespace

void gateway_actor::listen() {
  listener_.start({
      .ready = [this] { report_ready(); },
      .failed =
          [this](std::string reason) {
            self<handle<listening_failed>>().send(listening_failed{std::move(reason)});
          },
      .accepted = [this](sdk::accepted_connection incoming) { accepted(kj::mv(incoming)); },
      .accept_failed = [this] { board_.accept_failed(); },
      .handshake_failed =
          [this](const sdk::peer_name& peer) {
            if (audit_) audit_->handshake_failed(audit_protocol::zookeeper, peer.address);
          },
  });
}

void gateway_actor::accepted(sdk::accepted_connection incoming) {
  auto& socket = incoming.stream;
  const auto& peer = incoming.peer;
  const auto name = sdk::to_string(sdk::address{peer.address, peer.port});
  read_clocks();
  if (const auto over = board_.refuses(peer.address)) return refuse(name, *over);
  if (sdk::is_among_last_files(*socket, file_limit_)) {
    return refuse(name, {refusal::limit_of::files,
                         formatted("the limit of open files is {}, and {} are reserved for the "
                                   "server's own use; LimitNOFILE or `ulimit -n` sets the limit",
                                   file_limit_, sdk::reserved_files(file_limit_))});
  }
  auto& state = board_.accept(name, peer.address);
  state.add_certificate(incoming.subject());
  if (audit_) audit_->certificate(audit_protocol::zookeeper, peer.address, incoming.subject());
  listener_.on_revocation(incoming, [this, number = state.number()] {
    auto* const client = board_.find(number);
    if (!client) return;
    client->abort(formatted("{}; issue a new one", sdk::certificate_revoked), true);
    stream_changed(*client);
  });
  auto stream = std::make_unique<socket_stream>(ports_, kj::mv(socket), state,
                                                static_cast<stream_owner&>(*this));
  state.stream = stream.get();
  streams_.emplace(state.number(), std::move(stream));
  schedule_turn();
  start_ticking();
}

void gateway_actor::refuse(const std::string& peer, const refusal& over) {
  board_.refused();
  // The protocol has no word for it, so the log must; but a flood of clients is one event.
  auto& budget = refusals_[static_cast<std::size_t>(over.of)];
  const auto left_out = budget.take(ports_.clock.now());
  if (!left_out) return;
  log::warning("connection_refused", {{"component", component_},
                                      {"peer", peer},
                                      {"limit", over.limit},
                                      {"left_out", *left_out},
                                      {"refused_total", board_.totals().connections_refused},
                                      {"do", "close unused clients, or raise the limit"}});
}

/// Tells the ends of floods, of which only the beginnings were logged.
void gateway_actor::tell_left_out() {
  const auto now = ports_.clock.now();
  const auto tell = [&](sdk::log_budget& budget, const char* event) {
    if (const auto left_out = budget.take_left_out(now)) {
      log::warning(event, {{"component", component_}, {"left_out", *left_out},
                           {"reason", "repeats of this event were not logged"},
                           {"do", "see the earlier lines of this event"}});
    }
  };
  for (auto& budget : refusals_)
    tell(budget, "connection_refused");
  tell(closings_, "connection_closed");
}

/// One scan at a time: who asks meanwhile gets the answer of the one that runs.
void gateway_actor::measure_directory(std::uint64_t token) {
  measuring_.push_back(token);
  if (measuring_.size() > 1) return;
  if (!worker_lane_) {
    worker_lane_ = ports_.workers.new_lane("zookeeper_gateway", sdk::priority::low);
  }
  auto bytes = std::make_shared<std::uint64_t>(0);
  ports_.workers.run(
      *worker_lane_, [&disk = ports_.disk, bytes] { *bytes = bytes_below(disk, ""); },
      [alive = alive_, bytes] {
        auto* const self = *alive;
        if (!self) return;
        self->read_clocks();
        for (const auto asked : std::exchange(self->measuring_, {}))
          self->board_.on_size(asked, *bytes);
        self->schedule_turn();
      });
}

}  // namespace troupe::zk
