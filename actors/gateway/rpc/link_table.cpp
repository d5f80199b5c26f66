#include "actors/gateway/rpc/link_table.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/sockets.hpp>

namespace troupe::rpc {

namespace log = sdk::log;

namespace {

/// Bounds one read, so that the shared buffer has room for other links.
constexpr std::size_t max_read_bytes = 64 * 1024;

std::string address_with_port(const sdk::peer_name& peer) {
  return sdk::to_string(sdk::address{peer.address, peer.port});
}

}  // namespace

link_table::link_table(const sdk::component_context& context, services gateway)
    : gateway_(std::move(gateway)), ports_(context.ports), component_(context.name),
      file_limit_(sdk::file_limit()),
      local_(context.deployment.admins, gateway_.sessions, gateway_.limits) {
  take_options(context.options);
}

void link_table::take_options(const sdk::option_values& options) {
  max_connections_ = static_cast<std::size_t>(options.integer("max_connections"));
  max_connections_per_address_ =
      static_cast<std::size_t>(options.integer("max_connections_per_address"));
  all_changed();  // A paused link may be below its limits now.
}

// ---------------------------------------------------------------- new links

std::optional<std::string>
link_table::exceeded_limit(const sdk::accepted_connection& incoming) const {
  if (max_connections_ != 0 && links_.size() >= max_connections_)
    return formatted("max_connections is {}", max_connections_);
  const auto held = per_address_.find(incoming.peer.address);
  if (max_connections_per_address_ != 0 && held != per_address_.end() &&
      held->second >= max_connections_per_address_) {
    return formatted("max_connections_per_address is {}", max_connections_per_address_);
  }
  if (sdk::is_among_last_files(*incoming.stream, file_limit_)) {
    return formatted("the limit of open files is {}, and {} are reserved for the server's own use; "
                     "LimitNOFILE or `ulimit -n` sets the limit",
                     file_limit_, sdk::reserved_files(file_limit_));
  }
  return std::nullopt;
}

bool link_table::admit(const sdk::accepted_connection& incoming) {
  const auto limit = exceeded_limit(incoming);
  if (!limit) return true;
  ++counters_.refused;
  if (const auto left_out = refusals_.take(ports_.clock.now())) {
    log::warning("connection_refused", {{"component", component_},
                                        {"peer", address_with_port(incoming.peer)},
                                        {"limit", *limit},
                                        {"left_out", *left_out},
                                        {"refused_total", counters_.refused},
                                        {"do", "close unused clients, or raise the limit"}});
  }
  return false;
}

void link_table::add(sdk::accepted_connection incoming) {
  const auto number = next_number_++;
  const auto& peer = incoming.peer;
  ++per_address_[peer.address];
  link_peer client{number,
                   address_with_port(peer),
                   peer.address,
                   incoming.subject(),
                   incoming.certificate_ids(),
                   local_.add(number, incoming, ports_.clock.now())};
  auto added = new_link(ports_, kj::mv(incoming.stream), std::move(client), gateway_.sessions,
                        gateway_.recipes, gateway_.limits, *this);
  link_changed(*added);
  links_.emplace(number, std::move(added));
  counters_.connections = links_.size();
}

// -------------------------------------------------------------------- turns

void link_table::link_changed(link& changed) {
  if (std::exchange(changed.marked, true)) return;
  changed_.push_back(&changed);
  gateway_.schedule_turn();
}

void link_table::all_changed() {
  for (const auto& [number, connection] : links_)
    link_changed(*connection);
}

std::span<char> link_table::read_buffer() {
  const auto left = std::span{read_buffer_}.subspan(read_bytes_);
  return left.first(std::min(left.size(), max_read_bytes));
}

void link_table::received(std::size_t bytes) {
  constexpr std::size_t word = sizeof(std::uint64_t);
  counters_.bytes_received += bytes;
  read_bytes_ += (bytes + word - 1) / word * word;
}

void link_table::take_turn() {
  // Later reads must not overwrite the bytes that this turn parses.
  read_buffer_.swap(last_read_buffer_);
  read_bytes_ = 0;
  in_turn_.clear();
  in_turn_.swap(changed_);
  write_together();
  std::size_t had_room = 0;
  for (auto* const changed : in_turn_) {
    changed->marked = false;
    const bool has_room = read_buffer().size() == max_read_bytes;
    advance(*changed);
    if (has_room) had_room = changed_.size();
  }
  // The links that found too little room go first in the next turn, or they could starve.
  std::rotate(changed_.begin(), changed_.begin() + static_cast<std::ptrdiff_t>(had_room),
              changed_.end());
  if (counters_.held_bytes > gateway_.limits.held_bytes) end_largest();
}

/// The answers of many links leave in one system call.
void link_table::write_together() {
  writes_.clear();
  writers_.clear();
  for (auto* const changed : in_turn_) {
    const auto bytes = changed->sendable();
    if (bytes.empty()) continue;
    writes_.push_back({&changed->socket(), bytes, {}});
    writers_.push_back(changed);
  }
  sdk::write_all(ports_, writes_);
  for (std::size_t i = 0; i < writes_.size(); ++i) {
    writers_[i]->wrote(writes_[i].outcome);
    writers_[i]->write();  // Sends the rest.
  }
}

void link_table::advance(link& changed) {
  changed.advance();
  if (changed.done()) return remove(changed);
  recount(changed);
}

void link_table::recount(link& changed) {
  const auto held = changed.held();
  counters_.held_bytes += held - changed.counted;
  changed.counted = held;
}

void link_table::tick(monotonic_time now, bool removes_all) {
  log_left_out(refusals_, "connection_refused", now);
  log_left_out(closings_, "connection_closed", now);
  for (const auto& [number, connection] : links_) {
    connection->tick(now);
    connection->report_traffic(gateway_.traffic, now);
  }
  end_outdated();
  while (removes_all && !links_.empty())
    remove(*links_.begin()->second);
}

// -------------------------------------------------------------- ending links

void link_table::end(std::uint64_t number, std::string reason, bool warn) {
  if (const auto found = links_.find(number); found != links_.end())
    found->second->end(std::move(reason), warn);
}

void link_table::end_outdated() {
  for (const auto number : local_.take_outdated())
    end(number, "the privileges of this loopback connection have changed; reconnect", false);
}

void link_table::remove(link& gone) {
  local_.remove(gone.number());
  // The link stays marked, so that its destructor cannot put it back into `changed_`.
  if (std::exchange(gone.marked, true)) std::erase(changed_, &gone);
  const auto found = links_.find(gone.number());
  const auto owner = std::move(found->second);
  links_.erase(found);
  counters_.connections = links_.size();
  counters_.held_bytes -= gone.counted;
  log_closing(gone);
  gone.report_traffic(gateway_.traffic, ports_.clock.now());
  if (gone.warns()) ++counters_.ended_for_cause;
  const auto held = per_address_.find(gone.address());
  if (--held->second == 0) per_address_.erase(held);
}

void link_table::end_largest() {
  for (const auto& [number, connection] : links_) {
    connection->finish_writes();
    recount(*connection);
  }
  if (counters_.held_bytes <= gateway_.limits.held_bytes) return;
  // Ending a link a second time would free nothing.
  const auto held = [](const auto& entry) {
    return entry.second->why().empty() ? entry.second->counted : 0;
  };
  const auto largest =
      std::max_element(links_.begin(), links_.end(),
                       [&](const auto& a, const auto& b) { return held(a) < held(b); });
  if (largest == links_.end() || held(*largest) == 0) return;
  largest->second->end(
      formatted("all connections together exceed max_held_bytes ({}), and this one holds the most: "
                "{} bytes; make the client send less at once or read faster, or raise that option",
                gateway_.limits.held_bytes, largest->second->counted),
      true);
}

void link_table::log_closing(const link& gone) {
  const auto left_out = gone.warns() ? closings_.take(ports_.clock.now()) : std::nullopt;
  const auto level = left_out ? log::level::warning : log::level::debug;
  if (!log::writes(level)) return;
  log::write(level, "connection_closed",
             {{"component", component_},
              {"peer", gone.peer()},
              {"reason", gone.why()},
              {"left_out", left_out.value_or(0)}});
}

/// Logs the end of a flood, of which only the first lines were written.
void link_table::log_left_out(sdk::log_budget& budget, const char* event, monotonic_time now) {
  if (const auto left_out = budget.take_left_out(now)) {
    log::warning(event, {{"component", component_},
                         {"left_out", *left_out},
                         {"reason", "repeats of this event were not logged"},
                         {"do", "see the earlier lines of this event"}});
  }
}

}  // namespace troupe::rpc
