#include <catch2/catch.hpp>

#include "actors/broadcast/snapshot_transfers.hpp"

namespace troupe::broadcast::zab {

TEST_CASE("snapshot transfers: a read lasts until its release or failure", "[zab_parts]") {
  namespace recovery = role::storage::recovery;
  snapshot_transfers transfers;
  const auto answer = [&](auto part) {
    role::storage::snapshot_piece message{7, std::move(part)};
    return transfers.read(message);
  };
  CHECK(transfers.begin_read({7, zxid::of(1, 5)}).at_least == zxid::of(1, 5));

  SECTION("the core gets every part") {
    const auto first = answer(recovery::snapshot_begin{zxid::of(1, 5), 1, 2}).value();
    CHECK(std::get<snapshot_begin>(first.part).history_hash == 2);
    CHECK_FALSE(first.release);
    const auto second = answer(recovery::snapshot_chunk{blob{"c"}}).value();
    CHECK(std::get<snapshot_chunk>(second.part).bytes == blob{"c"});
    CHECK(std::holds_alternative<snapshot_end>(answer(role::storage::reading::end{}).value().part));
    CHECK(transfers.end_read(7).token == 7);
  }
  SECTION("a snapshot that is too old is released, and the core tries later") {
    const auto old = answer(recovery::snapshot_begin{zxid::of(1, 4)}).value();
    CHECK(std::get<no_snapshot>(old.part).later);
    CHECK(old.release);
  }
  SECTION("storage has no snapshot") {
    const auto none = answer(role::storage::reading::none{false}).value();
    CHECK_FALSE(std::get<no_snapshot>(none.part).later);
    CHECK_FALSE(none.release);
  }
  CHECK_FALSE(answer(role::storage::reading::end{}));
}

TEST_CASE("snapshot transfers: a received snapshot is completed, then reloaded", "[zab_parts]") {
  snapshot_transfers transfers;
  CHECK_FALSE(transfers.fail_completion());
  static_cast<void>(transfers.begin_completion());
  CHECK(transfers.replaces_history());

  SECTION("the completion fails") { CHECK(transfers.fail_completion()); }
  SECTION("each reload has its own token") {
    const auto first = transfers.begin_reload(zxid::of(1, 5)).token;
    CHECK(transfers.reload_token() == first);
    CHECK(transfers.replaces_history());
    CHECK(transfers.end_reload() == zxid::of(1, 5));
    CHECK(transfers.begin_reload(zxid::of(1, 6)).token != first);
    CHECK(transfers.end_reload() == zxid::of(1, 6));
  }
  CHECK_FALSE(transfers.replaces_history());
  CHECK_FALSE(transfers.reload_token());
}

}  // namespace troupe::broadcast::zab
