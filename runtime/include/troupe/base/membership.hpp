/// The members of an ensemble, their text in `/zookeeper/config`, and requests about them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/operation.hpp>
#include <troupe/base/quorum.hpp>
#include <troupe/base/result.hpp>

namespace troupe {

inline constexpr std::string_view config_path = "/zookeeper/config";
/// The Stat version of `config_path` once it holds members. No client's write produces it.
inline constexpr std::int32_t config_stat_version = -1;

struct member_entry {
  std::string host = {};  ///< An IPv6 literal has no brackets here.
  std::uint16_t port = 0;
  std::uint16_t election_port = 0;  ///< Only published; 0 if there is none.
  bool observer = false;
  std::string client_address = {};  ///< `host:port`. Only published; may be empty.
  std::uint32_t weight = 1;
  std::uint32_t group = 0;  ///< 0 unless the quorum is hierarchical.

  /// Returns `host:port`, with brackets around an IPv6 literal.
  [[nodiscard]] std::string address() const;
  bool operator==(const member_entry&) const = default;
};

struct member_list {
  std::map<server_id, member_entry> members = {};
  /// The zxid of the reconfiguration that made this list; 0 for the list of a deployment file.
  zxid version = {};

  [[nodiscard]] quorum_system voters() const;
  /// Returns ZooKeeper's text without its last line, the version.
  [[nodiscard]] std::string lines() const;
  [[nodiscard]] std::string text() const;
  bool operator==(const member_list&) const = default;
};

/// Appends the version line to the result of `member_list::lines`.
std::string with_version(std::string lines, zxid version);

/// Parses `server.`, `group.`, `weight.` and `version` entries, separated by commas or line ends.
result<member_list> parse_members(std::string_view text);
/// Whether `text` has that syntax. `parse_members` also refuses what exceeds Troupe's limits.
bool has_member_syntax(std::string_view text);
/// Returns why no ensemble can run with these members, or nothing.
std::optional<std::string> find_problem(const member_list& list);

/// The content of `config_path` after the transaction `at`. Both are empty before the first.
struct membership_record {
  zxid at = {};
  std::string text = {};
  bool operator==(const membership_record&) const = default;
};

/// A request to the leader. It travels as a `set_data_op`, so that it is ordered, forwarded and
/// retried like any write. The answer's text, or an error's reason, is `write_result::path`.
struct member_request {
  enum class kind : std::uint8_t {
    list,     ///< Answered by `report_header` and one such line per member.
    update,   ///< Removes `leaving`, then adds or replaces `members`.
    replace,  ///< `members` is the whole new list.
    transfer  ///< Hands the leadership to the id in `members`, or to any voter if that is empty.
  };
  static constexpr std::string_view report_header = "id role state lag address client_address";

  kind what = kind::list;
  std::string members = {};
  std::string leaving = {};
  std::int64_t version = -1;  ///< The version that the current list must have, or -1 for any.
};

set_data_op to_operation(const member_request& request);
bool is_member_request(std::string_view path, std::int32_t version) noexcept;
/// Returns nothing if `op` is an ordinary write.
std::optional<member_request> to_member_request(const set_data_op& op);

/// The leading broadcast's decision about a `member_request`. The tree adds the checks of
/// the session and the ACL, and gives the outcome its place among the transactions.
struct member_ruling {
  enum class action : std::uint8_t {
    answer,      ///< Nothing is stored; `text` is the answer or the error's reason.
    publish,     ///< `text` is stored as it is.
    reconfigure  ///< `text` is stored with the transaction's zxid as its version.
  };
  action what = action::answer;
  error_code error = error_code::ok;
  std::string text = {};
  std::int32_t needs = permission_write;  ///< The permission on `config_path`.
};

}  // namespace troupe
