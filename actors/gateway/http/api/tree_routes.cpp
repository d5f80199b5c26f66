// GET, PUT and DELETE of /v1/tree/PATH.
#include <utility>

#include <troupe/base/text.hpp>

#include "actors/gateway/http/api/errors.hpp"
#include "actors/gateway/http/api/headers.hpp"
#include "actors/gateway/http/api/json.hpp"
#include "actors/gateway/http/api/routes.hpp"

namespace troupe::http {
namespace {

std::string etag_of(std::int32_t version) { return '"' + std::to_string(version) + '"'; }

api_response with_etag(api_response response, std::int32_t version) {
  response.headers.emplace_back("ETag", etag_of(version));
  return response;
}

/// Returns the version in If-Match; `any_version` for `*` and without the header.
std::int32_t expected_version(const api_request& request) {
  if (request.headers.if_match.value_or("*") == "*") return any_version;
  std::string_view tag = *request.headers.if_match;
  if (tag.size() > 2 && tag.front() == '"' && tag.back() == '"')
    tag = tag.substr(1, tag.size() - 2);
  const auto version = parse_number<std::int32_t>(tag);
  if (version && *version != any_version) return *version;
  throw bad_request("If-Match must be one ETag of this API, such as \"3\", or *");
}

/// Evaluates the If-Match of a read, which may be a list. A weak ETag never matches.
bool lists_version(std::string_view list, std::int32_t version) {
  const auto found = list.find(etag_of(version));
  return list == "*" || list == std::to_string(version) ||
         (found != std::string_view::npos && !list.substr(0, found).ends_with("W/"));
}

std::optional<zxid> expected_czxid(const api_request& request) {
  const auto text = parameter(request, "czxid");
  if (!text) return std::nullopt;
  if (const auto value = parse_number<std::uint64_t>(*text)) return zxid{*value};
  throw bad_request("`czxid` must be the decimal czxid of the znode's stat");
}

/// Puts the request's condition on the czxid, if it has one, before the operation.
template <class Operation>
write_op conditional(const api_request& request, Operation op) {
  const auto czxid = expected_czxid(request);
  if (!czxid) return op;
  script_step condition{guard_op{op.path, *czxid, true}};
  return script_op{{std::move(condition), script_step{std::move(op)}}};
}

std::string tree_route_of(std::string_view path) {
  constexpr std::string_view plain = "/-._~";
  std::string route = "/v1/tree";
  for (const char character : path) {
    const auto byte = static_cast<unsigned char>(character);
    if (ascii::is_alnum(byte) || plain.find(character) != plain.npos)
      route += character;
    else
      route += formatted("%{:02X}", unsigned{byte});
  }
  return route;
}

bool wants_linearizable(const api_request& request) {
  const auto level = parameter(request, "consistency").value_or("linearizable");
  if (level != "linearizable" && level != "local")
    throw bad_request("`consistency` must be linearizable or local");
  return level == "linearizable";
}

api_plan plan_children(const api_request& request, const std::string& path) {
  allow_parameters(request, {"children", "prefix", "after", "limit", "consistency"});
  auto limit = api_limits::page_names;
  if (const auto text = parameter(request, "limit")) {
    limit = std::min(limit, parse_number<std::uint32_t>(*text).value_or(0));
    if (limit == 0) throw bad_request("`limit` must be a positive integer below 2^32");
  }
  return {
      role::api::list{path, parameter(request, "prefix").value_or(""),
                      parameter(request, "after").value_or(""), limit, wants_linearizable(request)},
      [](const role::api::reply& reply) {
        const auto& page = std::get<role::api::child_page>(reply.value);
        return json_response({{"children", page.names},
                              {"more", page.more},
                              {"next", page.more && !page.names.empty() ? page.names.back() : ""},
                              {"stat", stat_json(page.parent)}});
      },
      path};
}

api_plan plan_get_data(const api_request& request, const std::string& path) {
  allow_parameters(request, {"children", "stat", "acl", "consistency", "czxid"});
  return {
      role::api::read{get_data_op{path, false, request.headers.if_none_match.has_value()},
                      wants_linearizable(request)},
      [path, versions = request.headers.if_match, czxid = expected_czxid(request),
       cached = request.headers.if_none_match](const role::api::reply& reply) {
        const auto& node = std::get<read_result>(reply.value);
        if ((versions && !lists_version(*versions, node.stat.version)) ||
            (czxid && *czxid != node.stat.czxid))
          throw api_error{
              412, "bad_version",
              "the znode has a different version or czxid; read it again without that condition",
              path};
        api_response response{200, {}, "application/octet-stream"};
        response.headers.reserve(3);  // With Troupe-Zxid.
        response.headers.emplace_back("ETag", etag_of(node.stat.version));
        // A znode that was created again repeats the versions of the deleted one.
        const bool is_same_znode = czxid.has_value() || node.number == 1;
        if (cached && (is_same_znode || *cached == "*") &&
            lists_etag(*cached, response.headers.back().second)) {
          response.status = 304;
        } else {
          response.source = node.data;
          response.encode = [](const blob& data) { return std::string{data.view()}; };
        }
        response.headers.emplace_back("Troupe-Czxid", std::to_string(node.stat.czxid.value));
        return response;
      },
      path};
}

api_plan plan_get(const api_request& request, const std::string& path) {
  if (flag_parameter(request, "children")) return plan_children(request, path);
  const auto plan = [&](read_op op, api_response (*render)(const read_result&)) {
    return api_plan{role::api::read{std::move(op), wants_linearizable(request)},
                    [render](const role::api::reply& reply) {
                      return render(std::get<read_result>(reply.value));
                    },
                    path};
  };
  if (flag_parameter(request, "acl")) {
    allow_parameters(request, {"acl", "consistency"});
    return plan(get_acl_op{path}, [](const read_result& node) {
      return with_etag(json_response({{"acl", acl_json(node.acl)}, {"stat", stat_json(node.stat)}}),
                       node.stat.aversion);
    });
  }
  if (!flag_parameter(request, "stat")) return plan_get_data(request, path);
  allow_parameters(request, {"children", "stat", "acl", "consistency"});
  return plan(exists_op{path, false}, [](const read_result& node) {
    return with_etag(json_response(stat_json(node.stat)), node.stat.version);
  });
}

/// Returns the results of a write, or throws its error. `precondition` is the error that means
/// that a conditional header did not hold.
const std::vector<write_result>& checked_results(const role::api::reply& reply,
                                                 const std::string& path, error_code precondition) {
  const auto& results = std::get<std::vector<write_result>>(reply.value);
  if (results.empty()) throw error_of(error_code::system_error, path);
  for (const auto& result : results) {
    if (result.error == error_code::ok) continue;
    auto error = error_of(result, path);
    if (result.error == precondition) error.status = 412;
    error.zxid = reply.zxid;
    throw api_error{std::move(error)};
  }
  return results;
}

/// The request id of a numeric Idempotency-Key omits If-Match, and stored ids must keep matching.
/// A result whose version does not follow `expected` is that of another request.
void check_key_reuse(std::int32_t expected, std::int32_t version, const std::string& path) {
  if (expected == any_version) return;
  // Versions wrap around, and skip `any_version`.
  const auto next = static_cast<std::int32_t>(static_cast<std::uint32_t>(expected) + 1U);
  if (version != (next == any_version ? 0 : next)) throw error_of(error_code::key_reused, path);
}

api_response written(unsigned status, const std::string& path, const write_result& result) {
  return json_response(
      {{"path", result.path.empty() ? path : result.path}, {"stat", stat_json(result.stat)}},
      status);
}

api_plan plan_set_acl(const api_request& request, const std::string& path) {
  allow_parameters(request, {"acl", "czxid"});
  const auto body = parse_body(request);
  object_reader fields{body, ""};
  auto entries = fields.access_list("acl");
  fields.finish();
  if (!entries) throw fields.invalid("acl", "must be an array");
  const auto expected = expected_version(request);
  const bool has_key = request.headers.idempotency_key.has_value();
  set_acl_op op{path, *std::move(entries), expected};
  return {write_action(request, conditional(request, std::move(op)), false),
          [path, expected, has_key](const role::api::reply& reply) {
            const auto& result = checked_results(reply, path, error_code::bad_version).back();
            if (has_key) check_key_reuse(expected, result.stat.aversion, path);
            return with_etag(written(200, path, result), result.stat.aversion);
          },
          path};
}

api_plan plan_put(const api_request& request, const std::string& path, const api_limits& limits) {
  allow_parameters(request, {"parents", "ephemeral", "sequential", "acl", "czxid"});
  check_data_size(request.body.size(), limits);
  const blob data{std::string_view{request.body}};
  const bool ephemeral = flag_parameter(request, "ephemeral");
  const bool sequential = flag_parameter(request, "sequential");
  const bool must_be_absent = request.headers.if_none_match.has_value();
  const bool only_creates = ephemeral || sequential || must_be_absent;
  const auto czxid = expected_czxid(request);
  const bool only_sets = request.headers.if_match || czxid;
  if (only_creates && only_sets) {
    throw bad_request(
        "If-Match and czxid cannot be combined with ephemeral, sequential or If-None-Match");
  }

  create_op node{path, data, open_acl(), ephemeral ? node_kind::ephemeral : node_kind::persistent,
                 sequential};
  script_step create{node};
  if (flag_parameter(request, "parents")) create.what = create_with_parents_op{node, open_acl()};
  const auto expected = expected_version(request);
  const bool has_key = request.headers.idempotency_key.has_value();
  const script_step set{set_data_op{path, data, expected}};
  script_op script;
  if (czxid) script.steps.push_back({guard_op{path, *czxid, true}});
  if (only_creates || only_sets)
    script.steps.push_back(only_sets ? set : create);
  else
    script.steps.push_back({choose_op{{script_step{check_absent_op{path}}}, {create}, {set}}});

  const auto precondition = must_be_absent ? error_code::node_exists : error_code::bad_version;
  return {write_action(request, std::move(script), ephemeral),
          [=](const role::api::reply& reply) {
            const auto& results = checked_results(reply, path, precondition);
            const bool created = only_creates || (!only_sets && results.front().number != 0);
            const auto& last = results.back();
            if (has_key) check_key_reuse(expected, last.stat.version, path);
            // The first request has created the znode and this one may only set it, or vice versa.
            if (has_key && created != (last.stat.czxid == last.stat.mzxid))
              throw error_of(error_code::key_reused, path);
            auto response = written(created ? 201 : 200, path, last);
            if (created) response.location = tree_route_of(last.path.empty() ? path : last.path);
            return with_etag(std::move(response), last.stat.version);
          },
          path};
}

api_plan plan_delete(const api_request& request, const std::string& path) {
  allow_parameters(request, {"czxid"});
  const delete_op op{path, expected_version(request)};
  return {write_action(request, conditional(request, op), false),
          [path, expected = op.version](const role::api::reply& reply) {
            const auto& result = checked_results(reply, path, error_code::bad_version).back();
            // The number is the deleted version plus one, or zero if the result lacks it. Only
            // the first request with this numeric key can have deleted another version.
            if (expected != any_version && result.number != 0 &&
                result.number - 1 != static_cast<std::uint32_t>(expected))
              throw error_of(error_code::key_reused, path);
            return api_response{204};
          },
          path};
}

}  // namespace

api_plan plan_tree(const api_request& request, const std::string& path, const api_limits& limits) {
  allow_methods(request, "GET, HEAD, PUT, DELETE");
  if (request.method == "GET") return plan_get(request, path);
  const bool puts_data = request.method == "PUT" && !flag_parameter(request, "acl");
  if (const auto& tag = request.headers.if_none_match; tag && (*tag != "*" || !puts_data))
    throw bad_request("a write supports If-None-Match only as *, and only with a PUT of data");
  if (request.method == "PUT" && request.headers.content_range)
    throw bad_request("a PUT replaces all data; send the whole body without Content-Range");
  if (puts_data) return plan_put(request, path, limits);
  return request.method == "PUT" ? plan_set_acl(request, path) : plan_delete(request, path);
}

}  // namespace troupe::http
