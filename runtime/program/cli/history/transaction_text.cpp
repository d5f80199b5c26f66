#include "runtime/program/cli/history/transaction_text.hpp"

#include <array>
#include <variant>

#include <troupe/base/text.hpp>
#include <troupe/commands/times.hpp>

namespace troupe::cli::history {
namespace {

using backup::json;

struct change_describer {
  json operator()(const change::create_node& change) const {
    static constexpr std::array kinds{"persistent", "ephemeral", "container", "ttl"};
    json object{{"op", "create"},
                {"path", change.path},
                {"kind", kinds.at(static_cast<std::size_t>(change.kind))},
                {"bytes", change.data.size()}};
    if (change.kind == node_kind::ttl) object["ttl_ms"] = change.ttl_ms;
    backup::set_data_member(object, change.data);
    object["acl"] = backup::acl_json(change.acl);
    return object;
  }
  json operator()(const change::delete_node& change) const {
    return {{"op", "delete"}, {"path", change.path}};
  }
  json operator()(const change::set_data& change) const {
    json object{{"op", "set"},
                {"path", change.path},
                {"version", change.version},
                {"bytes", change.data.size()}};
    backup::set_data_member(object, change.data);
    return object;
  }
  json operator()(const change::set_acl& change) const {
    return {{"op", "set_acl"}, {"path", change.path}, {"acl", backup::acl_json(change.acl)}};
  }
  json operator()(const change::checked& change) const {
    return {{"op", "check"}, {"path", change.path}};
  }
  json operator()(const change::create_session& change) const {
    return {{"op", "create_session"}, {"timeout_ms", change.timeout.count()}};
  }
  json operator()(const change::close_session& change) const {
    return {{"op", "close_session"}, {"cause", to_string(change.cause)}};
  }
  json operator()(const change::set_secret&) const { return {{"op", "set_secret"}}; }
  json operator()(const change::answered&) const { return {{"op", "record_reply"}}; }
};

}  // namespace

json transaction_json(const txn& decided) {
  json object{{"zxid", to_string(decided.zxid)},
              {"time_ms", decided.time.ms},
              {"session", to_string(decided.session)}};
  if (!decided.user.empty()) object["user"] = decided.user;
  return object;
}

std::string user_text(const txn& decided) {
  return decided.user.empty() ? "" : " by=" + harmless(decided.user);
}

std::string transaction_prefix(const txn& decided, bool is_committed) {
  return formatted("{}{}{} {} ", to_string(decided.zxid), is_committed ? " " : "? ",
                   utc_text(decided.time.ms), to_string(decided.session));
}

json change_json(const txn_change& any) { return std::visit(change_describer{}, any); }

std::string change_text(const json& change) {
  auto text = change.at("op").get<std::string>();
  for (const auto& member : change.items()) {
    const auto& key = member.key();
    if (key == "op" || key == "acl" || key.starts_with("data")) continue;
    text += (key == "path" ? " " : formatted(" {}=", key)) + backup::value_text(member.value());
  }
  return text;
}

}  // namespace troupe::cli::history
