#include "capture.hpp"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/log.hpp>

#include "core/path_pattern.hpp"
#include "ownership.hpp"

namespace triggers {
namespace {

using event_json = nlohmann::ordered_json;
using change_kind = sdk::change::kind;
using troupe::role::tree::lost_changes;

constexpr std::size_t max_path_bytes = 4096;
/// The approximate memory of an event's znode without the changed data.
constexpr std::size_t event_overhead_bytes = 1024;
/// A transaction begins no further change after so many events or bytes.
constexpr std::size_t max_matches = 800, max_written_bytes = std::size_t{512} << 10U;
constexpr std::size_t max_bytes_with_reserve = std::size_t{16} << 10U;
static_assert(max_bytes_with_reserve + (max_rules + sdk::reserve_of(max_rules)) *
                                           (max_event_bytes + event_overhead_bytes) <
              troupe::decision_tree::most_bytes);

std::string text_of(const event_json& event) {
  return event.dump(-1, ' ', false, event_json::error_handler_t::replace);
}

/// The events that one transaction adds.
class event_writer {
public:
  event_writer(sdk::txn& txn, const settings& options) : txn_(txn), options_(options) {}

  /// Whether one more change fits, even if it fires all `rules`.
  [[nodiscard]] bool has_room(std::size_t rules) const noexcept {
    return bytes_ < (rules > max_rules ? max_bytes_with_reserve : max_written_bytes);
  }

  void add_change(rule& fired, const sdk::change& change, bool may_read_data) {
    if (txn_.child_count(pending_events(txn_, fired)) >= options_.max_pending)
      return drop(fired, change, "max_pending was reached");
    if (!txn_.has_room(txn_.mount() / fired.name,
                       event_overhead_bytes + std::min(change.data.size(), max_event_bytes)))
      return drop(fired, change,
                  "a quota, the mount or the tree was full, or messages had reached their share "
                  "of the tree's max_bytes");
    auto event = begin(fired, change.what == change_kind::created   ? "created"
                              : change.what == change_kind::deleted ? "deleted"
                                                                    : "changed");
    event["path"] = change.path.substr(0, max_path_bytes);
    event["zxid"] = std::to_string(change.zxid.value);
    event["time_ms"] = change.time.ms;
    if (change.what != change_kind::deleted) {
      event["version"] = change.stat.version;
      if (!may_read_data || !add_data(event, change.data.view())) event["data_omitted"] = true;
    }
    store(fired, event);
    txn_.count(options_.fired);
  }

  /// The caller saves the rule.
  void add_gap(rule& affected, const char* reason, troupe::zxid after) {
    // Without room, one gap event at the end covers all further losses.
    const bool is_new = !ends_with_gap(affected) ||
                        (txn_.child_count(pending_events(txn_, affected)) <= options_.max_pending &&
                         txn_.has_room(txn_.mount() / affected.name, event_overhead_bytes));
    ++affected.gaps;
    txn_.count(options_.gaps);
    txn_.after_commit([name = affected.name, reason] {
      sdk::log::warning(
          "trigger_gap",
          {{"rule", name},
           {"reason", reason},
           {"do", "read the znodes again; see \"Gaps\" in docs/recipes/triggers.md"}});
    });
    if (!is_new) return;
    auto event = begin(affected, "gap");
    event["after_zxid"] = std::to_string(after.value);
    event["reason"] = reason;
    store(affected, event);
    txn_.put(pending_events(txn_, affected), event.at("id").get<std::string>());
  }

  /// Whether the newest pending event is a gap.
  bool last_is_gap(const rule& of) {
    const auto parent = pending_events(txn_, of);
    if (txn_.child_count(parent) == 0) return false;
    const std::string last_gap_id{txn_.find(parent).value().data.view()};
    return !last_gap_id.empty() && txn_.find(parent / last_gap_id) &&
           txn_.children(parent, 1, last_gap_id).empty();
  }

private:
  /// One event beyond the limit marks the place.
  void drop(rule& fired, const sdk::change& change, const char* reason) {
    ++fired.dropped;
    txn_.count(options_.dropped);
    if (!ends_with_gap(fired)) add_gap(fired, reason, {change.zxid.value - 1});
    bytes_ += max_path_bytes;  // More than a rule's record.
    save_rule(txn_, fired);
  }

  /// Whether the newest pending event is a gap that will also cover a loss that happens now. The
  /// oldest event does not count, because its webhook may have been called already.
  bool ends_with_gap(const rule& of) {
    return txn_.child_count(pending_events(txn_, of)) > 1 && last_is_gap(of);
  }

  /// Ids sort in the order of the changes.
  event_json begin(const rule& of, const char* kind) {
    return {{"id", make_event_id(txn_.id(), events_++)}, {"rule", of.name}, {"event", kind}};
  }

  /// Returns false if the event would be too large with the data.
  static bool add_data(event_json& event, std::string_view data) {
    if (data.size() > max_event_bytes) return false;
    auto larger = event;
    if (troupe::is_utf8(data))
      larger["data"] = data;
    else
      larger["data_base64"] = troupe::to_base64(data);
    if (text_of(larger).size() > max_event_bytes) return false;
    event = std::move(larger);
    return true;
  }

  void store(const rule& of, const event_json& event) {
    const auto text = text_of(event);
    txn_.put(pending_events(txn_, of) / event.at("id").get<std::string>(), text);
    bytes_ += text.size();
  }

  sdk::txn& txn_;
  const settings& options_;
  std::uint64_t events_ = 0;
  std::size_t bytes_ = 0;
};

bool is_wanted(const rule& by, change_kind kind) {
  const auto wants = [&](api::Change change) { return std::ranges::count(by.on, change) != 0; };
  return (kind == change_kind::created && wants(api::Change::CREATED)) ||
         (kind == change_kind::data_changed && wants(api::Change::CHANGED)) ||
         (kind == change_kind::deleted && wants(api::Change::DELETED));
}

/// As in a stream, the owner must be able to read the znode now, and to list its ancestors up to
/// the fixed part of the rule's pattern.
bool is_within_reach(sdk::txn& txn, const rule& of, std::string_view top,
                     const sdk::change& change) {
  if (change.deleted_ancestors_admit && !change.deleted_ancestors_admit(of.acting)) return false;
  for (std::string_view path = change.path;; path = troupe::parent_path(path)) {
    const sdk::znode node{std::string{path}};
    if (txn.find(node) && !txn.acl_allows(node, troupe::permission_read, of.acting)) return false;
    if (path.size() <= top.size()) return true;
  }
}

/// The ACL of a znode that is gone is unknown, unless it was open. Its name is then visible to
/// those who may list its parent, and its data to nobody.
void fire(sdk::txn& txn, event_writer& events, rule& matching, const sdk::change& change) {
  if (!txn.policy().grants(matching.acting, troupe::grant_read, change.path)) return;
  if (change.open) return events.add_change(matching, change, true);
  const sdk::znode node{change.path};
  const auto now = txn.find(node);
  if (now && now->stat.czxid == change.stat.czxid) {
    events.add_change(matching, change, true);
  } else if (txn.acl_allows(sdk::znode{std::string{troupe::parent_path(change.path)}},
                            troupe::permission_read, matching.acting)) {
    events.add_change(matching, change, false);
  }
}

/// The private znodes of recipes and of the access policy are no part of any interface.
bool is_private(const std::string& path) {
  return troupe::private_znodes::contains(path) ||
         troupe::is_at_or_below(path, troupe::access_path);
}

std::string subtree_of(const rule& stored) {
  return path_pattern::parse(stored.path).value().prefix();
}

/// Returns the number of changes that it has handled.
std::size_t capture(sdk::txn& txn, const settings& options, std::span<const sdk::change> changes) {
  event_writer events{txn, options};
  std::vector<std::pair<rule, path_pattern>> rules;
  for (const auto& stored : all_rules(txn))
    rules.emplace_back(stored, path_pattern::parse(stored.path).value());
  std::size_t handled = 0;
  for (std::size_t matches = 0;
       handled < changes.size() && matches < max_matches && events.has_room(rules.size());
       ++handled) {
    const auto& change = changes[handled];
    if (is_private(change.path)) continue;
    for (auto& [candidate, pattern] : rules) {
      if (change.zxid.value <= candidate.since || !is_wanted(candidate, change.what) ||
          !pattern.matches(change.path) || could_loop(options, candidate.kind, change.path))
        continue;
      ++matches;
      if (auto objection = owner_objection(txn, options, candidate); objection.empty()) {
        if (is_within_reach(txn, candidate, pattern.prefix(), change))
          fire(txn, events, candidate, change);
      } else if (candidate.paused.empty() || !events.last_is_gap(candidate)) {
        if (candidate.paused.empty()) pause_for(txn, candidate, std::move(objection));
        events.add_gap(candidate, "the rule's owner lacked permission", {change.zxid.value - 1});
        save_rule(txn, candidate);
      }
    }
  }
  return handled;
}

void report_restore_gaps(sdk::txn& txn, const settings& options,
                         const troupe::restore_info& restore) {
  event_writer events{txn, options};
  for (auto& affected : all_rules(txn)) {
    events.add_gap(affected, "a restore has lost changes", restore.source_zxid);
    // The change window begins at the restore, which must not cause a second gap.
    affected.since = std::max(affected.since, troupe::zxid::of(restore.epoch + 1, 0).value);
    save_rule(txn, affected);
  }
}

}  // namespace

/// A job's changes may fire a message, but a message's changes fire only webhooks.
bool could_loop(const settings& options, action kind, std::string_view path) {
  if (is_posted(kind)) return false;
  return troupe::is_at_or_below(path, options.queues) ||
         troupe::is_at_or_below(path, options.topics) ||
         (kind == action::job && troupe::is_at_or_below(path, options.tasks));
}

void define_capture(sdk::recipe& recipe, const shared_settings& options) {
  recipe.on_restore(
      [options](sdk::txn& txn, const troupe::restore_info& restore, const std::string&) {
        report_restore_gaps(txn, *options, restore);
        return std::string{};
      });
  recipe.on_tree_changes(
      [](sdk::txn& txn) {
        std::set<std::string> subtrees;
        for (const auto& stored : all_rules(txn))
          subtrees.insert(subtree_of(stored));
        return subtrees;
      },
      [options](sdk::txn& txn, std::span<const sdk::change> changes) {
        return capture(txn, *options, changes);
      },
      [options](sdk::txn& txn, troupe::zxid after, std::span<const lost_changes> lost) {
        event_writer events{txn, *options};
        for (auto& affected : all_rules(txn)) {
          const auto loss = std::ranges::find(lost, subtree_of(affected), &lost_changes::prefix);
          if (loss == lost.end() || affected.since >= loss->through.value) continue;
          events.add_gap(affected, "the tree's change_window has lost changes", after);
          save_rule(txn, affected);
        }
      });
}

}  // namespace triggers
