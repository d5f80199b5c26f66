#include "actors/gateway/http/api/watch_events.hpp"

#include <array>

#include <troupe/base/text.hpp>

#include "actors/gateway/http/api/json.hpp"

namespace troupe::http {
namespace {

using change_kind = role::tree::tree_change::kind;

const char* name_of(change_kind kind) {
  switch (kind) {
  case change_kind::created:
    return "created";
  case change_kind::present:
    return "present";
  case change_kind::deleted:
    return "deleted";
  case change_kind::data_changed:
    return "data_changed";
  case change_kind::skipped:
    return "skipped";
  case change_kind::acl_changed:
    break;
  }
  return "acl_changed";
}

std::string event_text(const role::tree::tree_change& change, bool with_id) {
  const auto id = std::to_string(change.zxid.value);
  json event = {{"type", name_of(change.what)}, {"path", change.path}, {"zxid", id}};
  if (change.what != change_kind::deleted) event["stat"] = stat_json(change.stat);
  if (change.what != change_kind::deleted && change.what != change_kind::acl_changed)
    put_data(event, change.data.view());
  return formatted("{}data: {}\n\n", with_id ? formatted("id: {}\n", id) : "", dump(event));
}

template <class... Numbers>
std::string packed_numbers(Numbers... numbers) {
  const std::array words{static_cast<std::uint64_t>(numbers)...};
  return {reinterpret_cast<const char*>(words.data()), sizeof words};
}

/// Everything but the data that `event_text` depends on. A position in the transaction would not
/// do, because paths and ACLs hide different changes from each watch.
std::string event_context(const role::tree::tree_change& change, bool with_id) {
  const auto& node = change.stat;
  return packed_numbers(with_id, change.what, change.zxid.value, node.czxid.value, node.mzxid.value,
                        node.pzxid.value, node.ctime_ms, node.mtime_ms, node.version, node.cversion,
                        node.aversion, node.ephemeral_owner.value, node.data_length,
                        node.num_children) +
         change.path;
}

}  // namespace

std::vector<shared_payload> change_events(const role::api::changes& changes, const api_plan& plan,
                                          encoding_cache& cache) {
  std::vector<const role::tree::tree_change*> shown;
  std::vector<shared_payload> events;
  for (const auto& change : changes.items) {
    if (change.what != change_kind::skipped) {
      if (plan.recursive || change.path == plan.path) shown.push_back(&change);
    } else if (plan.recursive) {
      events.push_back(std::make_shared<payload>(
          payload{formatted("event: skipped\ndata: {}\n\n", dump(json{{"path", change.path}}))}));
    }
  }
  events.reserve(events.size() + shown.size() + 1);
  bool has_id = false;
  for (std::size_t i = 0; i < shown.size(); ++i) {
    const auto& change = *shown[i];
    // Only a transaction's last event has an id, so a resumed watch skips no part of it.
    has_id = change.what != change_kind::present &&
             (i + 1 == shown.size() || shown[i + 1]->zxid != change.zxid);
    events.push_back(cache.get(event_context(change, has_id), change.data,
                               [&] { return event_text(change, has_id); }));
  }
  const bool contents_continue = changes.through == zxid{} && !events.empty();
  if (!has_id && !contents_continue) {
    const auto id = std::to_string(changes.through.value);
    events.push_back(std::make_shared<payload>(
        payload{formatted("event: progress\nid: {}\ndata: {{\"zxid\":\"{}\"}}\n\n", id, id)}));
  }
  return events;
}

}  // namespace troupe::http
