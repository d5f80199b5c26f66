#include <catch2/catch.hpp>

#include "actors/broadcast/history_recovery.hpp"
#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {
namespace {

namespace recovery = role::storage::recovery;

bool goes_to_tree(history_recovery& target, role::storage::recovered part) {
  return target.add(part).has_value();
}

}  // namespace

TEST_CASE("history recovery: the tree loads only what is committed", "[zab_parts]") {
  history_recovery target{1024};
  CHECK(goes_to_tree(target, {recovery::snapshot_begin{zxid::of(2, 5)}}));
  CHECK(goes_to_tree(target, {recovery::snapshot_chunk{blob{"c"}}}));
  CHECK(goes_to_tree(target, {recovery::committed{{txn(2, 6)}}}));
  CHECK_FALSE(goes_to_tree(target, {recovery::uncommitted{{txn(2, 7)}}}));
  CHECK_FALSE(target.complete());
  recovery::end end;
  end.start_number = 4;
  end.epoch_ends = {{zxid::of(1, 9)}, {zxid::of(2, 7)}};
  CHECK_FALSE(goes_to_tree(target, {end}));

  REQUIRE(target.complete());
  CHECK(target.end().start_number == 4);
  const auto log = target.take_history();
  CHECK(log.base() == zxid::of(2, 5));
  CHECK(log.committed() == zxid::of(2, 6));
  CHECK(log.ends() == std::vector{zxid::of(1, 9), zxid::of(2, 7)});
}

TEST_CASE("history recovery: a snapshot without a lineage is imported", "[zab_parts]") {
  const bool has_snapshot = GENERATE(false, true);
  const bool has_lineage = GENERATE(false, true);
  history_recovery target{1024};
  if (has_snapshot) goes_to_tree(target, {recovery::snapshot_begin{zxid::of(2, 5)}});
  target.tree_loaded({"", has_lineage ? 7U : 0U});
  goes_to_tree(target, {recovery::end{}});
  CHECK(target.take_history().is_imported() == (has_snapshot && !has_lineage));
}

}  // namespace troupe::broadcast::zab
