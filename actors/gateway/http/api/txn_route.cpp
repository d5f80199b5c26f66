// POST /v1/txn: a script of the native protocol in JSON.
#include <algorithm>
#include <limits>
#include <span>
#include <utility>

#include "actors/gateway/http/api/errors.hpp"
#include "actors/gateway/http/api/json.hpp"
#include "actors/gateway/http/api/routes.hpp"

namespace troupe::http {
namespace {

/// The part of an operation that its result needs.
struct txn_outline {
  std::string op;
  std::string path;
  std::vector<txn_outline> then, otherwise;
  std::optional<zxid> czxid;  ///< If set, a step that checks it precedes the operation's own.
};

class txn_parser {
public:
  explicit txn_parser(const api_limits& limits) : limits_(limits) {}

  std::vector<script_step> steps(object_reader& parent, const char* name, std::size_t depth,
                                 std::vector<txn_outline>& outlines) {
    std::vector<script_step> parsed;
    const auto* list = parent.array(name);
    if (!list) return parsed;
    operations_ += list->size();
    if (operations_ > api_limits::txn_operations) {
      throw api_error{
          413, "limit_exceeded",           "the transaction has too many operations; split it",
          {},  api_limits::txn_operations, operations_};
    }
    for (const auto& item : *list) {
      object_reader fields{item,
                           parent.place_of(name) + "[" + std::to_string(outlines.size()) + "]"};
      auto& outline = outlines.emplace_back();
      auto operation = step(fields, depth, outline);
      if (outline.czxid) parsed.push_back({guard_op{outline.path, *outline.czxid, true}});
      parsed.push_back(std::move(operation));
      fields.finish();
    }
    return parsed;
  }

  [[nodiscard]] bool creates_ephemeral() const noexcept { return creates_ephemeral_; }

private:
  using int32 = std::numeric_limits<std::int32_t>;
  using int64 = std::numeric_limits<std::int64_t>;

  /// Also reads the condition on the czxid into `outline`.
  static std::int32_t version(object_reader& fields, txn_outline& outline) {
    if (const auto czxid = fields.optional_id("czxid")) outline.czxid = zxid{*czxid};
    return static_cast<std::int32_t>(
        fields.integer("version", int32::min(), int32::max()).value_or(any_version));
  }

  script_step step(object_reader& fields, std::size_t depth, txn_outline& outline) {
    const auto& op = outline.op = fields.text("op");
    if (op == "choose") return choose(fields, depth, outline);
    const auto& path = outline.path = fields.text("path");
    if (op == "create") return create(fields, path);
    if (op == "set") return {set_data_op{path, fields.data(limits_), version(fields, outline)}};
    if (op == "delete") return {delete_op{path, version(fields, outline)}};
    if (op == "check") return {check_op{path, version(fields, outline)}};
    if (op == "check_absent") return {check_absent_op{path}};
    if (op == "guard") return {guard_op{path, {fields.id("token")}}};
    if (op == "add")
      return {add_op{path, fields.integer("amount", int64::min(), int64::max()).value_or(1)}};
    if (op == "delete_tree") {
      const auto max_nodes = fields.integer("max_nodes", 1, int32::max()).value_or(1000);
      return {delete_tree_op{path, static_cast<std::uint32_t>(max_nodes)}};
    }
    if (op == "set_acl") {
      auto entries = fields.access_list("acl");
      if (!entries) throw fields.invalid("acl", "must be an array");
      return {set_acl_op{path, *std::move(entries), version(fields, outline)}};
    }
    throw fields.invalid("op", "must be create, set, delete, delete_tree, set_acl, add, check, "
                               "check_absent, guard or choose");
  }

  script_step create(object_reader& fields, const std::string& path) {
    create_op node{path, fields.data(limits_), fields.access_list("acl").value_or(open_acl())};
    node.sequential = fields.flag("sequential");
    node.ttl_ms = fields.integer("ttl_ms", 1, int64::max()).value_or(-1);
    if (node.ttl_ms > 0) node.kind = node_kind::ttl;
    for (const auto& [name, kind] : {std::pair{"ephemeral", node_kind::ephemeral},
                                     std::pair{"container", node_kind::container}}) {
      if (!fields.flag(name)) continue;
      if (node.kind != node_kind::persistent)
        throw fields.invalid(
            name, "conflicts with another field; give only one of ttl_ms, ephemeral and container");
      node.kind = kind;
    }
    if (node.kind == node_kind::ephemeral) creates_ephemeral_ = true;
    const bool parents = fields.flag("parents");
    if (fields.flag("if_absent")) {
      if (parents || node.sequential)
        throw fields.invalid("if_absent", "cannot be combined with parents or sequential");
      return {create_if_absent_op{std::move(node)}};
    }
    if (!parents) return {std::move(node)};
    auto ancestors = node.acl;
    return {create_with_parents_op{std::move(node), std::move(ancestors)}};
  }

  script_step choose(object_reader& fields, std::size_t depth, txn_outline& outline) {
    if (depth >= script_op::deepest) {
      throw api_error{413, "limit_exceeded",   "`choose` is nested too deeply; use fewer levels",
                      {},  script_op::deepest, depth + 1};
    }
    std::vector<txn_outline> conditions;
    choose_op choice{steps(fields, "when", depth + 1, conditions),
                     steps(fields, "then", depth + 1, outline.then),
                     steps(fields, "otherwise", depth + 1, outline.otherwise)};
    for (const auto& condition : conditions) {
      if (condition.op != "check" && condition.op != "check_absent" && condition.op != "guard")
        throw fields.invalid("when", "may contain only check, check_absent and guard");
    }
    return {std::move(choice)};
  }

  const api_limits& limits_;
  std::size_t operations_ = 0;
  bool creates_ephemeral_ = false;
};

/// Consumes the results of one operation from the front of `results`, and throws its error.
json txn_result(const txn_outline& outline, std::span<const write_result>& results) {
  if (outline.czxid && !results.empty()) {
    if (results.front().error != error_code::ok)
      throw creation_error(results.front(), outline.path);
    results = results.subspan(1);
  }
  if (results.empty()) throw error_of(error_code::system_error, outline.path);
  const auto& result = results.front();
  results = results.subspan(1);
  const bool has_path = !result.path.empty() && denial_of(result).empty();
  const auto& path = has_path ? result.path : outline.path;
  if (result.error != error_code::ok) {
    auto error = error_of(result, path);
    if (result.error == error_code::limit_exceeded && outline.op != "add")
      error.limit = static_cast<std::uint64_t>(result.number);
    throw api_error{std::move(error)};
  }
  json shown = {{"op", outline.op}};
  if (outline.op == "choose") {
    shown["branch"] = result.number != 0 ? "then" : "otherwise";
    auto& nested = shown["results"] = json::array();
    for (const auto& step : result.number != 0 ? outline.then : outline.otherwise)
      nested.push_back(txn_result(step, results));
    return shown;
  }
  shown["path"] = path;
  if (result.stat.czxid != zxid{}) shown["stat"] = stat_json(result.stat);
  if (outline.op == "add") shown["value"] = std::to_string(result.number);
  if (outline.op == "delete_tree") shown["deleted"] = result.number;
  return shown;
}

api_response txn_response(const std::vector<txn_outline>& outlines, const role::api::reply& reply) {
  std::span<const write_result> results = std::get<std::vector<write_result>>(reply.value);
  auto shown = json::array();
  try {
    for (const auto& outline : outlines)
      shown.push_back(txn_result(outline, results));
  } catch (api_error& error) {
    error.operation = shown.size();
    error.zxid = reply.zxid;
    throw;
  }
  return json_response({{"zxid", std::to_string(reply.zxid.value)}, {"results", std::move(shown)}});
}

}  // namespace

api_plan plan_txn(const api_request& request, const api_limits& limits) {
  allow_methods(request, "POST");
  allow_parameters(request, {});
  const auto body = parse_body(request);
  object_reader fields{body, ""};
  txn_parser parser{limits};
  std::vector<txn_outline> outlines;
  script_op script{parser.steps(fields, "operations", 0, outlines)};
  fields.finish();
  if (outlines.empty()) throw fields.invalid("operations", "must be an array that is not empty");
  return {write_action(request, std::move(script), parser.creates_ephemeral()),
          [outlines = std::move(outlines)](const role::api::reply& reply) {
            return txn_response(outlines, reply);
          }};
}

}  // namespace troupe::http
