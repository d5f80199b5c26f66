#include "actors/peer/codec/report_codec.hpp"

#include <cstring>

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/exception.h>
#include <peer.capnp.h>

namespace troupe::peer {
namespace {

using wire_values = capnp::List<wire::MemberReport::Value>;

capnp::Text::Reader as_wire_text(const std::string& text) { return {text.c_str(), text.size()}; }

std::string from_wire_text(capnp::Text::Reader text) { return {text.begin(), text.size()}; }

template <class List>
unsigned wire_size(const List& list) {
  return static_cast<unsigned>(list.size());
}

void write_values(wire_values::Builder into, const member_report::values& values) {
  for (unsigned i = 0; i < into.size(); ++i) {
    into[i].setName(as_wire_text(values[i].first));
    into[i].setValue(as_wire_text(values[i].second));
  }
}

member_report::values read_values(wire_values::Reader from) {
  member_report::values values;
  for (const auto entry : from)
    values.emplace_back(from_wire_text(entry.getName()), from_wire_text(entry.getValue()));
  return values;
}

void write_component(wire::MemberReport::Component::Builder into,
                     const member_report::component& from) {
  into.setName(as_wire_text(from.name));
  into.setType(as_wire_text(from.type));
  into.setRole(as_wire_text(from.role));
  into.setPlugin(as_wire_text(from.plugin));
  into.setMount(as_wire_text(from.mount));
  into.setSchemaHash(as_wire_text(from.schema_hash));
  write_values(into.initOptions(wire_size(from.options)), from.options);
  into.setReady(from.ready);
  into.setAnswered(from.answered);
  into.setRestarts(from.restarts);
  write_values(into.initStatus(wire_size(from.status)), from.status);
}

member_report::component read_component(wire::MemberReport::Component::Reader from) {
  return {from_wire_text(from.getName()),
          from_wire_text(from.getType()),
          from_wire_text(from.getRole()),
          from_wire_text(from.getPlugin()),
          from_wire_text(from.getMount()),
          from_wire_text(from.getSchemaHash()),
          read_values(from.getOptions()),
          from.getReady(),
          from.getAnswered(),
          from.getRestarts(),
          read_values(from.getStatus())};
}

client_info read_client(wire::ClientExchange::Entry::Reader from) {
  return {{from.getSession()},
          from_wire_text(from.getProtocol()),
          from_wire_text(from.getAddress()),
          from_wire_text(from.getName()),
          from_wire_text(from.getUser()),
          from.getIsRestricted(),
          from.getIdleMs()};
}

unsigned fitting_clients(const std::vector<client_info>& clients) {
  // An entry has seven words, and each of its four texts up to one more for padding.
  constexpr std::size_t entry_bytes = 11 * sizeof(capnp::word);
  std::size_t bytes = entry_bytes;  // Suffices for the root too.
  unsigned count = 0;
  for (const auto& client : clients) {
    bytes += entry_bytes + client.protocol.size() + client.address.size() + client.name.size() +
             client.user.size();
    if (bytes > member_report::max_bytes) break;
    ++count;
  }
  return count;
}

template <class Root, class Value, class Read>
std::optional<Value> decode_payload(std::string_view bytes, Read read) {
  if (bytes.empty() || bytes.size() > member_report::max_bytes ||
      bytes.size() % sizeof(capnp::word) != 0)
    return std::nullopt;
  auto words = kj::heapArray<capnp::word>(bytes.size() / sizeof(capnp::word));
  std::memcpy(words.begin(), bytes.data(), bytes.size());
  Value value;
  const auto failure = kj::runCatchingExceptions([&] {
    // Each word is read once, so pointers that share a target cannot multiply the size.
    capnp::FlatArrayMessageReader message{words, {words.size(), 8}};
    read(message.getRoot<Root>(), value);
  });
  if (failure != nullptr) return std::nullopt;
  return value;
}

}  // namespace

std::string encode_report(const member_report& report) {
  // One segment holds any report, so far pointers add nothing to its size.
  capnp::MallocMessageBuilder message{member_report::max_bytes / sizeof(capnp::word)};
  auto root = message.initRoot<wire::MemberReport>();
  root.setVersion(as_wire_text(report.version));
  write_values(root.initPlugins(wire_size(report.plugins)), report.plugins);
  auto components = root.initComponents(wire_size(report.components));
  for (unsigned i = 0; i < components.size(); ++i)
    write_component(components[i], report.components[i]);
  write_values(root.initStatus(wire_size(report.status)), report.status);
  root.setTruncated(report.truncated);
  const auto words = capnp::messageToFlatArray(message);
  return {words.asChars().begin(), words.asChars().size()};
}

std::optional<member_report> decode_report(std::string_view bytes) {
  return decode_payload<wire::MemberReport, member_report>(bytes, [](auto root, auto& report) {
    report.version = from_wire_text(root.getVersion());
    report.plugins = read_values(root.getPlugins());
    for (const auto component : root.getComponents())
      report.components.push_back(read_component(component));
    report.status = read_values(root.getStatus());
    report.truncated = root.getTruncated();
  });
}

std::string encode_clients(const client_exchange& exchange) {
  capnp::MallocMessageBuilder message{member_report::max_bytes / sizeof(capnp::word)};
  auto root = message.initRoot<wire::ClientExchange>();
  root.setRound(exchange.round);
  root.setIsAnswer(exchange.is_answer);
  root.setFirstSession(exchange.sessions.first.value);
  root.setLastSession(exchange.sessions.last.value);
  root.setWantsUsage(exchange.wants_usage);
  if (!exchange.usage.empty())
    root.setUsage(kj::arrayPtr(exchange.usage.data(), exchange.usage.size()).asBytes());
  auto clients = root.initClients(fitting_clients(exchange.clients));
  for (unsigned i = 0; i < clients.size(); ++i) {
    const auto& from = exchange.clients[i];
    clients[i].setSession(from.session.value);
    clients[i].setProtocol(as_wire_text(from.protocol));
    clients[i].setAddress(as_wire_text(from.address));
    clients[i].setName(as_wire_text(from.name));
    clients[i].setUser(as_wire_text(from.user));
    clients[i].setIsRestricted(from.is_restricted);
    clients[i].setIdleMs(from.idle_ms);
  }
  const auto words = capnp::messageToFlatArray(message);
  return {words.asChars().begin(), words.asChars().size()};
}

std::optional<client_exchange> decode_clients(std::string_view bytes) {
  return decode_payload<wire::ClientExchange, client_exchange>(bytes, [](auto root, auto& to) {
    to = {root.getRound(), root.getIsAnswer(), {{root.getFirstSession()}, {root.getLastSession()}}};
    to.wants_usage = root.getWantsUsage();
    const auto usage = root.getUsage().asChars();
    to.usage.assign(usage.begin(), usage.end());
    for (const auto client : root.getClients()) {
      if (to.clients.size() == client_exchange::max_clients) break;
      to.clients.push_back(read_client(client));
    }
  });
}

}  // namespace troupe::peer
