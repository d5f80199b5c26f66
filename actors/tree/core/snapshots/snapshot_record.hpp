/// What a snapshot consists of.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <troupe/base/acl.hpp>
#include <troupe/base/clock_steps.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/operation.hpp>
#include <troupe/base/time.hpp>

#include "actors/tree/core/reading/change_window.hpp"
#include "actors/tree/core/state/retry_store.hpp"
#include "actors/tree/core/state/session_table.hpp"

namespace troupe::tree {

/// The records of a snapshot, in this order: header, secret, sessions, each with the requests that
/// it remembers, oldest first, then nodes, each after its
/// parent and after the list that it uses, then the extensions and the secret again, then end.
namespace snapshot {

struct header {
  troupe::zxid zxid;
  std::uint64_t nodes = 0;  ///< so that the loader makes room at once; 0: not said
};
struct secret {
  std::string key;
};
struct session {
  session_id id;
  milliseconds timeout{0};
  last_write newest;
  bool imported = false;  ///< See `session_table::entry`.
  std::string user = {};
};
/// Numbers have a meaning only within one snapshot.
struct access_list {
  std::uint32_t number = 0;
  acl list;
};
/// The views belong to whoever gives the record.
struct znode {
  std::string_view path;
  node_kind kind = node_kind::persistent;
  std::uint64_t owner_or_ttl = 0;
  zxid czxid, mzxid, pzxid;
  std::int64_t ctime_ms = 0, mtime_ms = 0;
  std::int32_t version = 0, children_created = 0, aversion = 0;
  std::uint32_t acl = 0;
  bool has_data = false;  ///< null data is not empty data
  std::string_view data;
};
struct end {
  std::uint64_t nodes = 0;
  std::uint64_t sessions = 0;
  std::uint64_t digest = 0;
};

struct request {
  session_id session;
  remembered_request what;
};

/// Describes all changes up to the snapshot.
struct change_history {
  std::vector<change_summary::entry> entries;
};
/// All its changes after `floor` follow.
struct followed_subtree {
  std::string path;
  zxid floor;
};
struct followed_change {
  zxid at;
  wall_time time;
  /// The number of its ACL, from 1; zero for none. Only its first use sets `change.readers`.
  std::uint32_t list = 0;
  kept_change change;
};

/// From feature level 4 on.
struct clock_state {
  wall_time time;  ///< Of the newest transaction.
  std::vector<clock_steps::step> steps;
  wall_time stepped_at = {};  ///< As `state::stepped_at`.
};

/// Those behind `request` are extensions.
/// New kinds only at the end: the place is the number in the format.
using record = std::variant<header, secret, session, access_list, znode, end, request,
                            feature_level, completed_request, evicted_requests, change_history,
                            followed_subtree, followed_change, clock_state>;

}  // namespace snapshot
}  // namespace troupe::tree
