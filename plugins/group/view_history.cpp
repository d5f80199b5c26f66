#include "view_history.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>

namespace groups {
namespace {

using view_record = sdk::record<api::View>;
using page_builder = api::Groups::ViewsResults::Builder;

constexpr std::size_t page_views = 100, page_bytes = std::size_t{512} << 10U;
/// A restore's epoch grows by one each minute. The product stays exact as a JSON number.
constexpr std::int64_t views_per_epoch = 1'000'000;

sdk::znode restore_epoch_znode(sdk::txn& txn) { return txn.private_data() / "restore_epoch"; }

std::string view_name(std::int64_t number) {
  return sdk::sortable_name(static_cast<std::uint64_t>(number));
}

std::int64_t previous_number(api::View::Reader view) {
  return view.getNumber() - view.getGap() - 1;
}

/// Returns nothing for a corrupt view or a stray znode.
std::optional<view_record> find_view(sdk::txn& txn, const group_reader& group,
                                     const std::string& name) {
  if (!is_usable_name(name)) return std::nullopt;
  auto view = sdk::read_valid_record<api::View>(txn, group.views() / name);
  if (view && (view_name((*view)->getNumber()) != name || (*view)->getGap() < 0)) view.reset();
  return view;
}

std::vector<view_record> read_view_page(sdk::txn& txn, const group_reader& group,
                                        std::int64_t after, std::int64_t current) {
  std::vector<view_record> found;
  std::size_t bytes = 0;
  const auto last = view_name(current);
  for (auto name = view_name(after);
       name < last && found.size() < page_views && bytes <= page_bytes;) {
    const auto next = txn.children(group.views(), 1, name);
    if (next.empty() || next.front() > last) break;
    name = next.front();
    auto view = find_view(txn, group, name);
    if (!view) continue;
    // A page has no holes; the next one reports them as missed.
    if (!found.empty() && previous_number(**view) != found.back()->getNumber()) break;
    if (name < last) bytes += (*view)->totalSize().wordCount * sizeof(capnp::word);
    found.push_back(*std::move(view));
  }
  return found;
}

bool is_first_view(sdk::txn& txn, const group_reader& group, std::int64_t number) {
  return txn.find(group.views() / view_name(number)).value().stat.czxid ==
         txn.find(group.views()).value().stat.czxid;
}

/// Reports what lies between the caller's view `after` and the first view of its page.
void write_missed(sdk::txn& txn, std::int64_t after, api::View::Reader first,
                  page_builder results) {
  const auto previous = previous_number(first);
  if (after == previous || after == first.getNumber() - 1) return;
  results.setRestored(after > previous);
  const auto floor = restored_view_floor(txn);
  const auto start = previous > floor ? std::max(after, floor) : after;
  results.setMissed(std::max<std::int64_t>(previous - start, 1));
}

/// A restore has lost the whole group. Its watchers get an empty view, which is not stored.
void write_lost_group(sdk::txn& txn, page_builder results) {
  auto view = results.initViews(1)[0];
  view.setNumber(restored_view_floor(txn));
  view.setGap(view.getNumber() - 1);
  view.setTimeMs(txn.now().ms);
  results.setRestored(true);
  results.setMissed(1);
}

}  // namespace

std::int64_t restored_view_floor(sdk::txn& txn) {
  const auto stored = txn.find(restore_epoch_znode(txn));
  if (!stored) return 0;
  auto text = stored->data.view();
  return troupe::take_number<std::uint32_t>(text).value_or(0) * views_per_epoch;
}

void raise_view_floor(sdk::txn& txn, std::uint32_t restore_epoch) {
  txn.put(restore_epoch_znode(txn), std::to_string(restore_epoch));
}

/// The age keeps stray znodes from displacing the latest views, and the count keeps the views
/// before a gap.
void trim_views(sdk::txn& txn, const sdk::znode& views, std::int64_t current,
                std::uint64_t max_views) {
  if (std::cmp_less_equal(current, max_views)) return;
  const auto last = sdk::sortable_name(static_cast<std::uint64_t>(current) - max_views);
  while (txn.child_count(views) > max_views) {
    const auto oldest = txn.children(views, 1).front();
    if (oldest > last || !txn.remove_some(sdk::znode{views.path() + "/" + oldest})) return;
  }
}

bool write_view_page(sdk::txn& txn, const group_reader& group, std::int64_t after,
                     std::int64_t current, page_builder results) {
  if (after > current && after < restored_view_floor(txn)) {
    write_lost_group(txn, results);
    return true;
  }
  const auto found = read_view_page(txn, group, after, current);
  if (found.empty()) return false;
  // After thousands of expiries, the first view of a group with a new name is above 1 too.
  if (after != 0 || !is_first_view(txn, group, found.front()->getNumber()))
    write_missed(txn, after, *found.front(), results);
  auto views = results.initViews(static_cast<unsigned>(found.size()));
  for (unsigned i = 0; i < views.size(); ++i)
    views.setWithCaveats(i, *found[i]);
  return true;
}

}  // namespace groups
