// GET, PUT and DELETE of /v1/tree/PATH.
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/gateway/http/api/errors.hpp"
#include "actors/gateway/http/api/headers.hpp"
#include "actors/gateway/http/api/json.hpp"
#include "actors/gateway/http/api/routes.hpp"

namespace troupe::http {
namespace {

std::string version_tag(std::int32_t version) { return '"' + std::to_string(version) + '"'; }

/// Makes the ETags of one request: `"CZXID.VERSION"`, because a znode that is created again repeats
/// the versions of the deleted one.
class etag_format {
public:
  enum class subject : std::uint8_t { data, acl };

  /// Troupe's libraries read the version from the ETag, and never send it back.
  etag_format(const api_request& request, subject tagged)
      : subject_(tagged), is_only_version_(request.headers.user_agent &&
                                           request.headers.user_agent->starts_with("troupe-")) {}

  [[nodiscard]] std::string of(const troupe::stat& node) const {
    const auto version = subject_ == subject::acl ? node.aversion : node.version;
    if (is_only_version_) return version_tag(version);
    std::string tag{"\""};
    tag.append(std::to_string(node.czxid.value)).append(".").append(std::to_string(version));
    // A restore repeats the versions that it has lost, but in a later epoch.
    if (subject_ == subject::data && node.mzxid.epoch() != node.czxid.epoch())
      tag.append(".").append(std::to_string(node.mzxid.epoch()));
    tag.push_back('"');
    return tag;
  }

  [[nodiscard]] api_response add_to(api_response response, const troupe::stat& node) const {
    response.headers.emplace_back("ETag", of(node));
    return response;
  }

private:
  subject subject_;
  bool is_only_version_;
};

/// Evaluates the If-Match of a read, which may be a list. A weak ETag never matches.
bool matches_read(std::string_view list, std::string_view etag, std::int32_t version) {
  const auto lists = [list](std::string_view tag) {
    const auto found = list.find(tag);
    return found != std::string_view::npos && !list.substr(0, found).ends_with("W/");
  };
  return list == "*" || list == std::to_string(version) || lists(etag) ||
         lists(version_tag(version));
}

api_error failed_condition(const std::string& path) {
  return {412, "bad_version",
          "the znode has a different version or czxid; read it again without that condition", path};
}

std::optional<zxid> expected_czxid(const api_request& request) {
  const auto text = parameter(request, "czxid");
  if (!text) return std::nullopt;
  if (const auto value = parse_number<std::uint64_t>(*text)) return zxid{*value};
  throw bad_request("`czxid` must be the decimal czxid of the znode's stat");
}

/// The conditions of a write, from If-Match and `?czxid`.
struct write_condition {
  std::optional<zxid> czxid = {};
  std::int32_t version = any_version;
  bool has_etag = false;  ///< If-Match names one znode, so it also fails if there is none.
  std::optional<std::uint32_t> mzxid_epoch = {};  ///< Only the ETag of the data implies one.
};

write_condition condition_of(const api_request& request, const std::string& path,
                             etag_format::subject tagged) {
  write_condition condition{expected_czxid(request)};
  if (!request.headers.if_match || *request.headers.if_match == "*") return condition;
  std::string_view tag = *request.headers.if_match;
  if (tag.size() > 2 && tag.front() == '"' && tag.back() == '"')
    tag = tag.substr(1, tag.size() - 2);
  const auto parts = split(tag, ".");
  condition.has_etag = parts.size() == 2 || parts.size() == 3;
  const auto czxid = parse_number<std::uint64_t>(condition.has_etag ? parts[0] : "0");
  const auto version = parse_number<std::int32_t>(condition.has_etag ? parts[1] : tag);
  const auto epoch = parse_number<std::uint32_t>(parts.size() == 3 ? parts[2] : "0");
  if (!czxid || !version || *version == any_version || !epoch)
    throw bad_request("If-Match must be one ETag of this API, a version such as \"3\", or *");
  condition.version = *version;
  if (!condition.has_etag) return condition;
  if (condition.czxid && condition.czxid->value != *czxid) throw failed_condition(path);
  condition.czxid = zxid{*czxid};
  if (tagged == etag_format::subject::data)
    condition.mzxid_epoch = parts.size() == 3 ? *epoch : zxid{*czxid}.epoch();
  return condition;
}

/// Puts the condition on the czxid, if there is one, before the operation.
template <class Operation>
write_op conditional(const write_condition& condition, Operation op) {
  if (!condition.czxid) return op;
  script_step guard{guard_op{op.path, *condition.czxid, true, condition.mzxid_epoch}};
  return script_op{{std::move(guard), script_step{std::move(op)}}};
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

/// Evaluates the If-None-Match of a read. A version alone counts only beside `?czxid`.
bool is_unchanged(std::string_view list, std::string_view path, std::string_view etag,
                  bool has_czxid, const troupe::stat& node) {
  // Some of these znodes show derived data, which change without a new version.
  if (is_at_or_below(path, "/zookeeper")) return list == "*";
  const auto version = version_tag(node.version);
  return list == "*" || (etag != version && lists_etag(list, etag)) ||
         (has_czxid && lists_etag(list, version));
}

api_plan plan_get_data(const api_request& request, const std::string& path) {
  allow_parameters(request, {"children", "stat", "acl", "consistency", "czxid"});
  return {
      role::api::read{get_data_op{path}, wants_linearizable(request)},
      [path, required = request.headers.if_match, czxid = expected_czxid(request),
       cached = request.headers.if_none_match,
       format = etag_format{request, etag_format::subject::data}](const role::api::reply& reply) {
        const auto& node = std::get<read_result>(reply.value);
        api_response response{200, {}, "application/octet-stream"};
        response.headers.reserve(3);  // With Troupe-Zxid.
        const auto& etag = response.headers.emplace_back("ETag", format.of(node.stat)).second;
        if ((required && !matches_read(*required, etag, node.stat.version)) ||
            (czxid && *czxid != node.stat.czxid))
          throw failed_condition(path);
        if (cached && is_unchanged(*cached, path, etag, czxid.has_value(), node.stat)) {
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
  const auto plan = [&](read_op op, etag_format::subject tagged,
                        api_response (*render)(const read_result&)) {
    return api_plan{role::api::read{std::move(op), wants_linearizable(request)},
                    [render, format = etag_format{request, tagged}](const role::api::reply& reply) {
                      const auto& node = std::get<read_result>(reply.value);
                      return format.add_to(render(node), node.stat);
                    },
                    path};
  };
  if (flag_parameter(request, "acl")) {
    allow_parameters(request, {"acl", "consistency"});
    return plan(get_acl_op{path}, etag_format::subject::acl, [](const read_result& node) {
      return json_response({{"acl", acl_json(node.acl)}, {"stat", stat_json(node.stat)}});
    });
  }
  if (!flag_parameter(request, "stat")) return plan_get_data(request, path);
  allow_parameters(request, {"children", "stat", "acl", "consistency"});
  return plan(exists_op{path, false}, etag_format::subject::data,
              [](const read_result& node) { return json_response(stat_json(node.stat)); });
}

/// Returns the results of a write, or throws its error. `precondition` is the error that means
/// that a conditional header did not hold.
const std::vector<write_result>& checked_results(const role::api::reply& reply,
                                                 const std::string& path,
                                                 const write_condition& condition,
                                                 error_code precondition) {
  const auto& results = std::get<std::vector<write_result>>(reply.value);
  if (results.empty()) throw error_of(error_code::system_error, path);
  for (const auto& result : results) {
    if (result.error == error_code::ok) continue;
    auto error = error_of(result, path);
    if (result.error == precondition || (condition.has_etag && result.error == error_code::no_node))
      error.status = 412;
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
  const auto condition = condition_of(request, path, etag_format::subject::acl);
  const etag_format format{request, etag_format::subject::acl};
  const bool has_key = request.headers.idempotency_key.has_value();
  set_acl_op op{path, *std::move(entries), condition.version};
  return {write_action(request, conditional(condition, std::move(op)), false),
          [path, condition, format, has_key](const role::api::reply& reply) {
            const auto& result =
                checked_results(reply, path, condition, error_code::bad_version).back();
            if (has_key) check_key_reuse(condition.version, result.stat.aversion, path);
            return format.add_to(written(200, path, result), result.stat);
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
  const auto condition = condition_of(request, path, etag_format::subject::data);
  const bool only_sets = request.headers.if_match || condition.czxid;
  if (only_creates && only_sets) {
    throw bad_request(
        "If-Match and czxid cannot be combined with ephemeral, sequential or If-None-Match");
  }

  create_op node{path, data, open_acl(), ephemeral ? node_kind::ephemeral : node_kind::persistent,
                 sequential};
  script_step create{node};
  if (flag_parameter(request, "parents")) create.what = create_with_parents_op{node, open_acl()};
  const etag_format format{request, etag_format::subject::data};
  const bool has_key = request.headers.idempotency_key.has_value();
  const script_step set{set_data_op{path, data, condition.version}};
  script_op script;
  if (condition.czxid)
    script.steps.push_back({guard_op{path, *condition.czxid, true, condition.mzxid_epoch}});
  if (only_creates || only_sets)
    script.steps.push_back(only_sets ? set : create);
  else
    script.steps.push_back({choose_op{{script_step{check_absent_op{path}}}, {create}, {set}}});

  const auto precondition = must_be_absent ? error_code::node_exists : error_code::bad_version;
  return {write_action(request, std::move(script), ephemeral),
          [=](const role::api::reply& reply) {
            const auto& results = checked_results(reply, path, condition, precondition);
            const bool created = only_creates || (!only_sets && results.front().number != 0);
            const auto& last = results.back();
            if (has_key) check_key_reuse(condition.version, last.stat.version, path);
            // The first request has created the znode and this one may only set it, or vice versa.
            if (has_key && created != (last.stat.czxid == last.stat.mzxid))
              throw error_of(error_code::key_reused, path);
            auto response = written(created ? 201 : 200, path, last);
            if (created) response.location = tree_route_of(last.path.empty() ? path : last.path);
            return format.add_to(std::move(response), last.stat);
          },
          path};
}

api_plan plan_delete(const api_request& request, const std::string& path) {
  allow_parameters(request, {"czxid"});
  const auto condition = condition_of(request, path, etag_format::subject::data);
  return {write_action(request, conditional(condition, delete_op{path, condition.version}), false),
          [path, condition](const role::api::reply& reply) {
            const auto& result =
                checked_results(reply, path, condition, error_code::bad_version).back();
            const auto expected = condition.version;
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
