/// Requests, responses and errors of the HTTP API, free of sockets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/roles/api.hpp>

#include "actors/gateway/http/core/request_head.hpp"
#include "actors/gateway/http/core/target.hpp"

namespace troupe::http {

struct api_limits {
  std::size_t body_bytes = 2 << 20;
  std::size_t data_bytes = 0xfffff;

  static constexpr std::size_t json_depth = 32;
  static constexpr std::size_t json_values = 100'000;
  static constexpr std::size_t txn_operations = 4096;
  static constexpr std::uint32_t page_names = 1000;
  static constexpr std::size_t key_bytes = 256;
  static constexpr std::size_t last_zxids = 16;
  static constexpr milliseconds wait{300'000};
};

/// The identities of a request, from `access_control::identify`.
struct api_caller {
  identities all;                     ///< The first is the client's address.
  std::vector<identity> verified;     ///< Those of a client certificate and of a bearer token.
  std::optional<std::string> digest;  ///< `user:password` of HTTP Basic.
  std::vector<std::string> certificate_ids = {};

  [[nodiscard]] bool has_credentials() const noexcept { return digest || !verified.empty(); }
};

struct api_request {
  std::string method;  ///< HEAD counts as GET.
  http::target target;
  api_headers headers;
  std::string body;
  api_caller caller = {};
};

struct api_response {
  unsigned status = 200;
  std::string body = {};
  const char* media_type = "application/json";
  std::vector<std::pair<const char*, std::string>> headers = {};
  const char* cache_control = "no-store";
  /// If set, it makes the body from `source`, and may throw `api_error`. Requests with the same
  /// path and source share one body.
  std::function<std::string(const blob&)> encode = {};
  blob source = {};
  std::string location = {};  ///< The route of a created resource, without `public_url`.
};

/// The API throws this for a request that fails. It becomes an `application/problem+json` response.
struct api_error {
  unsigned status = 500;
  std::string code;
  std::string detail;
  std::string path = {};
  std::uint64_t limit = 0;
  std::uint64_t size = 0;
  std::string field = {};                     ///< The place in the JSON body.
  std::optional<std::size_t> operation = {};  ///< The index of the failed operation of a txn.
  troupe::zxid zxid = {};
  std::string allow = {};    ///< The allowed methods, with status 405.
  bool result_gone = false;  ///< With status 504: a further retry gets the same error.
  bool in_doubt = false;     ///< An earlier attempt may have taken effect, or may still do so.
  std::string recipe_code = {};
};

/// The document of the admin command `watches`. If that is not available, it has no such list.
struct zookeeper_clients {
  std::string watches;
};

/// What the host must do for a request, and how its reply becomes the response.
struct api_plan {
  role::api::action action;
  /// Takes a reply without an error, and may throw `api_error`. Null for a watch.
  std::function<api_response(const role::api::reply&)> render;
  std::string path = {};        ///< The znode that an error is about.
  milliseconds wait{0};         ///< How long a recipe call may block.
  bool recursive = false;       ///< A watch reports the whole subtree.
  bool administrative = false;  ///< The options `admins` and `admin_routes` apply.
  /// Replaces `render` if the response also describes the clients of the ZooKeeper port.
  std::function<api_response(const role::api::session_report&, const zookeeper_clients&)>
      render_sessions = {};
  std::string mount = {};  ///< Of a recipe call.
};

}  // namespace troupe::http
