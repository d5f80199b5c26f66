#include "core/token_floor.hpp"

#include <algorithm>
#include <set>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "core/acquire.hpp"
#include "core/sharing.hpp"

namespace locks {

namespace {

constexpr std::string_view floor_mark = "troupe token floor ";

bool is_below(troupe::tree_view& tree, const std::string& path, const token_floor& floor,
              const claim& one) {
  if (!is_native(one.parsed.id) || one.parsed.sequence <= floor.place) return false;
  const auto node = tree.node(below(path, one.name));
  return node && node->stat.czxid < floor.token;
}

/// All who stood behind the floor's place when it was written are stale, and whoever came later
/// stands behind them. So the first of them tells, however long the line is.
std::optional<std::int32_t> stale_by(troupe::tree_view& tree, const std::string& path,
                                     const claims& queue, std::optional<token_floor> floor) {
  if (!floor) return std::nullopt;
  for (const auto& one : queue.all()) {
    if (!is_native(one.parsed.id) || one.parsed.sequence <= floor->place) continue;
    const auto node = tree.node(below(path, one.name));
    if (!node || node->stat.czxid == floor->token) continue;  // gone, or given out of turn
    if (node->stat.czxid < floor->token) return one.parsed.sequence;
    break;
  }
  return std::nullopt;
}

/// The same claim with a newer token.
void make_anew(troupe::decision_tree& tree, const std::string& node) {
  const auto before = tree.node(node);
  TROUPE_AUDIT(tree.next_zxid() > before->stat.czxid,
               "a recreated claim does not get a higher fencing token");
  const auto error = tree.remove(node, troupe::any_version);
  if (error != troupe::error_code::ok)
    throw troupe::decision_refused(
        error,
        troupe::formatted(
            "{} cannot be recreated: {}; delete its child znodes, or report a bug if it has none",
            node, to_string(error)));
  recreate_claim(tree, node, *before);
}

bool somebody_waits(const claims& queue) {
  return std::any_of(queue.all().begin(), queue.all().end(),
                     [](const claim& one) { return !one.holds; });
}

}  // namespace

std::string to_text(const token_floor& what) {
  return troupe::formatted("{}{} behind {}", floor_mark, to_string(what.token), what.place);
}

std::optional<token_floor> parse_floor(std::string_view text) {
  constexpr std::string_view hexadecimal = "0x", behind = " behind ";
  if (!text.starts_with(floor_mark)) return std::nullopt;
  text.remove_prefix(floor_mark.size());
  if (!text.starts_with(hexadecimal)) return std::nullopt;
  text.remove_prefix(hexadecimal.size());
  const auto token = troupe::take_number<std::uint64_t>(text, 16);
  if (!token || !text.starts_with(behind)) return std::nullopt;
  const auto place = troupe::parse_number<std::int32_t>(text.substr(behind.size()));
  if (!place) return std::nullopt;
  return token_floor{troupe::zxid{*token}, *place};
}

std::optional<token_floor> floor_of(troupe::tree_view& tree, const std::string& path) {
  const auto lock = tree.node(path);
  if (!lock || lock->data.view().empty()) return std::nullopt;
  return parse_floor(lock->data.view());
}

void set_content(troupe::decision_tree& tree, const std::string& path, std::string_view text) {
  const auto error = tree.set_data(path, troupe::blob{text}, troupe::any_version);
  if (error != troupe::error_code::ok)
    throw troupe::decision_refused(
        error, troupe::formatted("{} cannot be written: {}; check the quotas on this path", path,
                                 to_string(error)));
}

std::optional<std::int32_t> first_stale(troupe::tree_view& tree, const std::string& path,
                                        const claims& queue) {
  return queue.all().empty() ? std::nullopt : stale_by(tree, path, queue, floor_of(tree, path));
}

lock_state who_holds(troupe::tree_view& tree, const std::string& path, const claims& queue) {
  lock_state state{path, queue.holders(tree), {}, false};
  const auto stale = first_stale(tree, path, queue);
  if (!stale) return state;
  std::set<std::string_view> too_old;
  for (const auto& one : queue.all())
    if (one.holds && is_native(one.parsed.id) && one.parsed.sequence >= *stale)
      too_old.insert(one.name);
  std::erase_if(state.holders, [&](const holder& has) { return too_old.contains(has.name); });
  const bool for_ever = floor_of(tree, path)->is_above_all();
  state.more = !for_ever;
  state.vacant = for_ever && state.holders.empty();
  return state;
}

lock_state renew_first(troupe::decision_tree& tree, const std::string& path, const claims& queue) {
  const auto floor = floor_of(tree, path);
  if (!floor) return {path, queue.holders(tree), {}, false};
  if (floor->is_above_all()) return who_holds(tree, path, queue);
  std::vector<std::string> renewed;
  if (const auto stale = stale_by(tree, path, queue, floor)) {
    const auto first = std::find_if(queue.all().begin(), queue.all().end(), [&](const claim& one) {
      return one.parsed.sequence == *stale && is_native(one.parsed.id);
    });
    make_anew(tree, below(path, first->name));
    set_content(tree, path, to_text({tree.next_zxid(), *stale}));
    renewed.push_back(first->name);
  }
  auto state = who_holds(tree, path, queue);
  state.renewed = std::move(renewed);
  if (!state.more) set_content(tree, path, "");
  return state;
}

bool has_stale(troupe::tree_view& tree, dialect how, const std::string& path) {
  const auto floor = floor_of(tree, path);
  if (!floor) return false;
  for (auto& name : tree.children(path)) {
    auto parsed = parse_claim(how, name);
    if (parsed && is_below(tree, path, *floor, {std::move(name), *std::move(parsed), false}))
      return true;
  }
  return false;
}

std::optional<refusal> cannot_note(troupe::tree_view& tree, const std::string& path) {
  const auto lock = tree.node(path);
  if (!lock || lock->data.view().empty() || parse_floor(lock->data.view())) return std::nullopt;
  return refusal{refusal_kind::bad_request, path + " has data, but this call needs that znode to "
                                                   "store the lock's state: clear its data"};
}

std::optional<refusal> cannot_pass(troupe::decision_tree& tree, const std::string& path,
                                   const claims& queue) {
  if (!somebody_waits(queue)) return std::nullopt;
  for (const auto& one : queue.all())
    if (!one.holds && !is_native(one.parsed.id))
      return refusal{refusal_kind::foreign_waits,
                     below(path, one.name) +
                         " belongs to a waiting ZooKeeper client, whose token would be older than "
                         "the one that this call grants: release the lock instead"};
  return cannot_note(tree, path);
}

bool raise_floor(troupe::decision_tree& tree, const std::string& path, const claims& queue) {
  const auto known = floor_of(tree, path);
  if (known && known->is_above_all()) return false;
  const auto stale = stale_by(tree, path, queue, known);
  if (!somebody_waits(queue)) {
    if (known && !stale) set_content(tree, path, "");
    return false;
  }
  token_floor floor{tree.next_zxid(), 0};
  for (const auto& one : queue.all())
    if (one.holds && (!stale || one.parsed.sequence < *stale))
      floor.place = std::max(floor.place, one.parsed.sequence);
  set_content(tree, path, to_text(floor));
  return true;
}

}  // namespace locks
