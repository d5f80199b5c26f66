/// The znodes of one group: its members, its views, and the owners of its partitions.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/sdk/shared_limit.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "core/assignment.hpp"
#include "schemas/group.capnp.h"

namespace groups {

namespace sdk = troupe::sdk;
namespace api = troupe::api::groups;

/// Its key is the group's name.
inline constexpr const char* settle_timer = "settle";

/// The groups whose views a call has read at this leader. Used only inside transactions.
class watched_groups {
public:
  void add(const sdk::txn& txn, const std::string& name) {
    if (epoch_ != txn.id().epoch()) last_reads_.clear();
    epoch_ = txn.id().epoch();
    last_reads_[name] = txn.id();
  }
  void remove(const std::string& name) { last_reads_.erase(name); }
  [[nodiscard]] bool was_read_after(const std::string& name, troupe::zxid written) const {
    const auto found = last_reads_.find(name);
    return found != last_reads_.end() && found->second > written;
  }

private:
  std::uint32_t epoch_ = 0;
  std::map<std::string, troupe::zxid> last_reads_;
};

/// The options and counters of one mount, which all its handlers share.
struct settings {
  std::uint64_t max_groups = 0, max_members = 0, max_partitions = 0, max_views = 0;
  sdk::counter views, joined, granted, saved, fired;
  std::map<api::State, sdk::counter> departed;
  std::shared_ptr<watched_groups> watched = std::make_shared<watched_groups>();
};
using shared_settings = std::shared_ptr<const settings>;

struct group_member {
  std::string name;
  std::uint64_t incarnation = 0;  ///< The czxid of the member's znode.
  std::uint32_t weight = 0;       ///< Zero unless `native`.
  bool native = false;            ///< It came through `join`, and not as a ZooKeeper client.
  api::State state = api::State::ALIVE;
  std::int64_t departed_ms = 0;    ///< In elapsed time. Zero if the member is alive, or if unknown.
  bool is_leaving = false;         ///< It gets no partitions.
  std::string takeover_hash = {};  ///< Empty if no other session may take the member's name.
};

/// The owner changes only through `no_member`: after a release, or after the owner's departure.
struct group_partition {
  member_index assignee = no_member;  ///< The member that the current view gives the partition to.
  member_index owner = no_member;     ///< Always an alive member.
  std::uint64_t token = 0;            ///< The zxid of the last grant.

  [[nodiscard]] bool is_revoked() const noexcept { return owner != no_member && owner != assignee; }
};

struct owned_partition {
  std::uint32_t number = 0;
  std::uint64_t token = 0;
  bool is_revoked = false;
};

struct group_layout {
  std::size_t partitions = 0;
  bool is_durable = false;
  bool is_purging = false;  ///< The group is being deleted.
};

/// A group's layout, and whether a token owns the partition of a key.
struct key_ownership {
  group_layout layout;
  bool is_owner = false;
};

/// Reads single facts from a group's header without decoding all members. It serves the waiting
/// calls, of which each change of the group runs one per member. Valid for one transaction.
class group_reader {
public:
  /// Refuses the call if the name is invalid.
  group_reader(sdk::txn& txn, std::string_view name);

  [[nodiscard]] const std::string& name() const noexcept { return name_; }
  /// The parent of the members' znodes. It carries the ACL.
  [[nodiscard]] const sdk::znode& root() const noexcept { return root_; }
  /// Changes with the members and with the owners of partitions.
  [[nodiscard]] const sdk::znode& header() const noexcept { return header_; }
  /// Has a child for each view that is kept.
  [[nodiscard]] const sdk::znode& views() const noexcept { return views_; }
  /// Has a child for each report. Reports are apart from the header, so they wake no waiting call.
  [[nodiscard]] sdk::znode reports() const { return txn_.private_data() / "reports" / name_; }
  [[nodiscard]] sdk::znode report_of(std::uint64_t incarnation) const {
    return reports() / std::to_string(incarnation);
  }
  /// Its only child has the name and the last report of a member that left with stuck keys.
  [[nodiscard]] sdk::znode departed_reports() const { return reports() / "departed"; }
  /// Returns the member's znode, if it is that of this incarnation.
  [[nodiscard]] std::optional<troupe::tree_view::node_facts>
  znode_of(std::string_view member, std::uint64_t incarnation) const;

  /// These refuse the call if the header is corrupt.
  [[nodiscard]] group_layout stored_layout() const;
  [[nodiscard]] key_ownership ownership_of(std::string_view key, std::uint64_t token) const;
  [[nodiscard]] std::int64_t stored_view() const;
  [[nodiscard]] std::vector<owned_partition> stored_partitions(std::string_view member,
                                                               std::uint64_t incarnation) const;
  /// Returns the distinct partitions whose owners have the tokens in `grants`.
  [[nodiscard]] std::vector<std::uint32_t>
  owned_among(capnp::List<api::Grant>::Reader grants) const;
  /// Whether `token` is that of the partition's owner. False if the header is corrupt.
  [[nodiscard]] bool is_owner(std::uint32_t partition, std::uint64_t token) const;

protected:
  [[noreturn]] void refuse_corrupt() const;
  /// Passes the header's record, if it exists, to `read`. Returns false if it is corrupt.
  [[nodiscard]] bool read_header(const std::function<bool(api::StoredGroup::Reader)>& read) const;

  sdk::txn& txn_;
  const std::string name_;
  const sdk::znode root_, header_, views_;
};

/// Valid for one transaction. The members' znodes decide who is in the group, and the store follows
/// them. Each method that changes the group also saves it.
class group_store : public group_reader {
public:
  /// Refuses the call if the name is invalid.
  group_store(sdk::txn& txn, const settings& options, std::string_view name);

  [[nodiscard]] bool exists() const noexcept { return exists_; }
  /// The header holds no valid record. The group then looks missing, and must not be changed.
  [[nodiscard]] bool is_corrupt() const noexcept { return corrupt_; }
  [[nodiscard]] std::int64_t view() const noexcept { return view_; }
  [[nodiscard]] std::int64_t settle_ms() const noexcept { return settle_ms_; }
  /// Whether the number of partitions cannot change while the group has members.
  [[nodiscard]] bool is_fixed() const noexcept { return is_fixed_; }
  /// Whether the members store the states of their entities.
  [[nodiscard]] bool is_durable() const noexcept { return is_durable_; }
  /// The members of the current view by name, including those that have departed since.
  [[nodiscard]] const std::vector<group_member>& members() const noexcept { return members_; }
  [[nodiscard]] const std::vector<group_partition>& partitions() const noexcept {
    return partitions_;
  }
  /// Returns the members whose znodes exist, of the current view and of the calls of `join` since.
  [[nodiscard]] std::vector<group_member> present_members() const;
  /// Returns the members that the next view will add.
  [[nodiscard]] std::vector<group_member> newcomers() const;
  /// Returns the number of member znodes that are neither in the view nor newcomers.
  [[nodiscard]] std::size_t excluded() const;
  /// Returns `no_member` if the current view lacks this incarnation.
  [[nodiscard]] member_index index_of(std::string_view member, std::uint64_t incarnation) const;
  [[nodiscard]] std::vector<owned_partition> owned_by(member_index member) const;

  /// Refuses the call if the header is corrupt.
  void require_valid() const;
  /// Refuses the call if the group is missing and the mount has no room for it.
  void require_slot() const;
  /// Creates the member's znode in the caller's session. Its incarnation is `txn.id()`.
  void join(group_member member, std::string_view data);
  /// Gives the member's partitions to the others at once, which ends a settle period.
  void mark_leaving(std::uint64_t incarnation);
  /// Deletes the member's znode, which must exist.
  void depart(std::string_view member, api::State reason);
  void release(member_index owner, capnp::List<api::Grant>::Reader grants);
  /// Also ends a settle period.
  void configure(std::size_t partitions, std::int64_t settle_ms);
  /// Takes effect with the following `join`.
  void set_durable(bool is_durable) noexcept { is_durable_ = is_durable; }
  /// Sets the number of partitions for members that hash keys to them.
  void fix_partitions(std::size_t partitions) {
    configure(partitions, settle_ms_);
    is_fixed_ = dirty_ = true;
    save();
  }
  /// Catches up with the members' znodes. A new view follows at once, or after the settle period.
  void refresh();
  /// Publishes the collected changes, and starts another period if a departed member may return.
  void end_settle_period();
  /// Gives each owner a new token, and the group a new view, above those that a restore has lost.
  void renew_tokens();
  /// Does a step of the work on all states that `configure` or `erase` has begun. Returns true when
  /// none is left; no member may join before that.
  [[nodiscard]] bool prepare_states();
  /// Deletes some of the group's znodes. Returns true when all are gone.
  [[nodiscard]] bool erase(bool with_states = false);

private:
  /// Returns false, and changes nothing, if the record breaks an invariant.
  [[nodiscard]] bool load(api::StoredGroup::Reader stored);
  [[nodiscard]] std::size_t alive_count() const;
  [[nodiscard]] bool needs_view() const;
  [[nodiscard]] bool join_needs_room() const;
  void mark_departures();
  void mark_departed(member_index member, api::State reason);
  /// Returns the departed members, by name, that keep their partitions because their own settle
  /// period still runs.
  [[nodiscard]] std::vector<group_member> awaited_members() const;
  /// The view also has the departed members in `awaited`.
  void publish_view(const std::vector<group_member>& awaited = {});
  void reassign(const std::vector<group_member>& next);
  void store_view(const std::vector<group_member>& next, const std::vector<group_member>& joined);
  void grant_unowned();
  void cancel_timer();
  void save();

  const settings& options_;
  bool exists_ = false, corrupt_ = false, is_fixed_ = false, is_durable_ = false;
  bool is_purging_ = false;  ///< `erase` has deleted only some of the states.
  bool dirty_ = false;       ///< The fields below differ from the header.
  std::int64_t view_ = 0, settle_ms_ = 0;
  std::string timer_;  ///< Set during a settle period.
  std::vector<group_member> members_;
  std::vector<group_member> joins_;  ///< Native members that no view has yet.
  std::vector<group_partition> partitions_;
};

/// Has a child for each group that has a header.
[[nodiscard]] sdk::znode group_headers(sdk::txn& txn);
[[nodiscard]] inline sdk::shared_limit group_limit(sdk::txn& txn, const settings& options) {
  return {"max_groups", options.max_groups, group_headers(txn), txn.mount()};
}
/// ZooKeeper clients can create znodes with names that `sdk::znode` refuses.
[[nodiscard]] bool is_usable_name(std::string_view name);
/// Unset if the znode is missing or corrupt.
[[nodiscard]] std::optional<sdk::record<api::StoredReport>> find_report(sdk::txn& txn,
                                                                        const sdk::znode& node);
/// Returns the names behind `after` in order, of groups that have a header or a public znode.
[[nodiscard]] std::vector<std::string> group_names(sdk::txn& txn, std::size_t limit,
                                                   std::string_view after);
void write_member(const group_member& member, api::Member::Builder out);
/// Returns nothing if a member is invalid.
[[nodiscard]] std::optional<std::vector<group_member>>
read_members(capnp::List<api::StoredMember>::Reader stored);
void write_members(const std::vector<group_member>& members,
                   capnp::List<api::StoredMember>::Builder stored);

}  // namespace groups
