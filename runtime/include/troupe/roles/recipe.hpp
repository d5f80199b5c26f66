/// Role `recipe`, version 1: typed calls to something that is mounted at a path, and who hosts it.
///
/// A host is a gateway through which clients reach recipes. The calls and answers are messages of
/// Cap'n Proto, but the capabilities in them stay with the host: here they are numbers.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/acl.hpp>
#include <troupe/base/blob.hpp>
#include <troupe/base/decision.hpp>
#include <troupe/base/error_code.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/retry.hpp>
#include <troupe/roles/handle.hpp>

namespace troupe::role::recipe {

using troupe::refusal_facts;

/// The end of a call. With `ok`, `results` is the method's result struct as one flat message of
/// Cap'n Proto. Its capability pointers are indices into `capabilities`, numbers that the recipe
/// made up; a call to such a capability names it, and `released` says that the client has dropped
/// it. Otherwise `why` is a sentence for a person. `not_leader`: nothing was done here, and the
/// call may be made again, with the same request id, at the leader's server.
struct answered {
  std::uint64_t call = 0;
  error_code error = error_code::ok;
  std::string why;
  blob results;
  std::vector<std::uint64_t> capabilities;
  /// The state that it shows: applied where the recipe is, and to be applied at the client's own
  /// server before the client hears of it.
  troupe::zxid zxid = {};
  refusal_facts about = {};
};
/// Who made calls.
using caller = handle<answered>;

/// A client's call of a method. Calls of one caller are numbered by it, and each is answered once,
/// in any order, unless it is forgotten.
struct call {
  recipe::caller from;
  std::uint64_t number = 0;
  std::uint64_t capability = 0;    ///< zero: what is mounted; else a number from an answer
  std::uint64_t interface_id = 0;  ///< Cap'n Proto's id of the interface
  std::uint16_t method = 0;        ///< its ordinal
  blob params;                     ///< the parameter struct as one flat message
  session_id session;              ///< of the client; zero for pages and `$sessionless` methods
  identities who;
  std::uint64_t request_id = 0;  ///< of the client, the same if it makes the call again; or zero
  /// The origin of `request_id`. Without it, only the id in the call's `CallOptions` counts.
  std::optional<retry_scope> scope = {};
  /// Orders waiting calls: the ensemble's elapsed time in microseconds when the client's member
  /// received the call. Each attempt has the same value. Zero: the recipe takes the current time.
  std::uint64_t arrival = 0;
  /// The host repeats a cancelled call, only to release what it has acquired. `cancel` follows.
  bool is_cancelled = false;
  /// The client has loopback privileges at its member, or is an application that embeds it.
  bool is_privileged = false;
  /// An earlier attempt, of the client or of its host, may still arrive. It must have no effect
  /// once this attempt is answered.
  bool is_repeated = false;
};
/// The client does not want the call's outcome any more: what it may have got is given back. The
/// call is answered all the same.
struct cancel {
  recipe::caller from;
  std::uint64_t number = 0;
};
/// The client's connection is gone, but its session may go on, and make the call again. The call
/// is not answered; what it waits for is kept as long as its session lives.
struct forget {
  recipe::caller from;
  std::uint64_t number = 0;
};
/// The client has dropped a capability of an answer. Not sent for a capability whose connection was
/// lost: the session may go on, and then the client makes the call again, with its request id.
///
/// Answered like a call, without results, when what it held is given back. `not_leader`: it may not
/// be, and nobody will do it but for the client.
struct released {
  std::uint64_t capability = 0;
  recipe::caller from = {};  ///< null: wants no answer
  std::uint64_t number = 0;  ///< of the caller, as of a call
};

/// A component with role recipe.
using actor = handle<call, cancel, forget, released>;

/// To the host, from a recipe that can be called from now on. One that was made anew says so again;
/// calls and capabilities of the former one are gone.
struct mounted {
  std::string mount;
  recipe::actor recipe;
  std::string component = {};  ///< The component's name in the deployment file.
  std::string type = {};       ///< The component's type, by which commands find the mount.
  /// The plugin's compiled schemas, for `sdk::recipe_schema`. Null if the plugin embeds none.
  blob schema = {};
  std::vector<std::uint64_t> interfaces = {};  ///< The ids of the interfaces that it serves.
  /// The JavaScript module of the recipe's page in the web console. Null if it has none.
  blob console_page = {};
  bool uses_retry_store = false;  ///< It honours a request id for any method and scope.
};
/// To a host, from who shows documents to people and their tools: what does the recipe show at
/// `path`, which is its mount or below it? Answered like a call, with JSON as plain text for
/// results.
struct show {
  recipe::caller from;
  std::uint64_t number = 0;
  std::string path;
  identities caller = {};               ///< Of the HTTP client, for the recipe's permission checks.
  std::vector<std::string> flags = {};  ///< The query parameters that have no value, or `true`.
};
/// The recipe hears of it by a call of method 0 of this interface, which is in no schema and open
/// to no client: without a session, and with the text of a `page_request` for parameters.
inline constexpr std::uint64_t page_interface = 0;
/// The path of a page, and then each of its flags behind a zero byte.
struct page_request {
  std::string_view text;

  [[nodiscard]] std::string_view path() const { return text.substr(0, text.find('\0')); }
  [[nodiscard]] bool has_flag(const std::string& name) const {
    return (std::string{text} + '\0').find('\0' + name + '\0') != std::string::npos;
  }
};

/// The answer to `list_mounts`.
struct mounts_listed {
  std::uint64_t number = 0;
  std::vector<mounted> all;
};
/// Asks a host for the recipes that are mounted on this server.
struct list_mounts {
  handle<mounts_listed> from;
  std::uint64_t number = 0;
};
/// Asks a host to call a recipe for a caller in this process. The host takes the call to the leader
/// and repeats it after a leader change. It never releases the capabilities of the answer.
struct invoke {
  std::string mount;
  call what;
};

/// A host, seen from recipes and from who shows them.
using host = handle<mounted, show>;
/// The messages of `gateway.rpc` beyond the host role. A cancelled `invoke` gets no answer.
using local_host = handle<list_mounts, invoke, cancel>;

inline constexpr const char* name = "recipe";
inline constexpr int version = 1;
/// The role of a host.
inline constexpr const char* host_name = "recipe_host";
inline constexpr int host_version = 1;

}  // namespace troupe::role::recipe

namespace troupe::sdk {

/// A client's call, seen from its handler.
struct recipe_call {
  std::uint64_t number = 0;  ///< the recipe's own: grows from call to call
  std::uint64_t capability = 0;
  session_id session;
  identities who;
  blob params;                            ///< see <troupe/sdk/recipe_codec.hpp>
  std::uint64_t request_id = 0;           ///< Valid only with `scope`.
  std::optional<retry_scope> scope = {};  ///< As in `role::recipe::call`.
  bool is_privileged = false;             ///< As in `role::recipe::call`.
  bool is_repeated = false;               ///< As in `role::recipe::call`.
};

struct method_schema;

/// A method of a Cap'n Proto interface. <troupe/sdk/recipe_codec.hpp> makes it of the interface and
/// the name: `method_of<Counter>("add")`.
struct recipe_method {
  std::uint64_t interface_id = 0;
  std::uint16_t ordinal = 0;
  std::string name;  ///< for logs and metrics
  /// The index of `CallOptions` among the pointers of the parameters, for `call_record`.
  std::optional<std::uint32_t> options_pointer = {};
  /// Null: the recipe looks the method up in its embedded schema.
  std::shared_ptr<const method_schema> schema = {};
  bool is_read_only = false;  ///< The typed SDK sets it from `$Recipe.readOnly`.
};

}  // namespace troupe::sdk

TROUPE_MESSAGE(troupe::role::recipe::answered)
TROUPE_MESSAGE(troupe::role::recipe::call)
TROUPE_MESSAGE(troupe::role::recipe::cancel)
TROUPE_MESSAGE(troupe::role::recipe::forget)
TROUPE_MESSAGE(troupe::role::recipe::released)
TROUPE_MESSAGE(troupe::role::recipe::mounted)
TROUPE_MESSAGE(troupe::role::recipe::show)
TROUPE_MESSAGE(troupe::role::recipe::mounts_listed)
TROUPE_MESSAGE(troupe::role::recipe::list_mounts)
TROUPE_MESSAGE(troupe::role::recipe::invoke)
