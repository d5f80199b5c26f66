/// Moves a tree through the bytes of a snapshot, as a restart does.
#pragma once

#include <catch2/catch.hpp>

#include "actors/tree/codec/snapshot_codec.hpp"
#include "actors/tree/codec/snapshot_stream.hpp"
#include "actors/tree/core/snapshots/snapshot_loader.hpp"
#include "test/unit/tree/fixture.hpp"

namespace troupe::tree::test {

/// `into` then leads with the next epoch.
inline void reload(fixture& from, fixture& into) {
  codec::snapshot_stream stream{from.tree_.committed(), &from.tree_.changes()};
  snapshot_loader loader{into.tree_.committed(), stream.source().at(), stream.source().digest(),
                         &into.tree_.changes()};
  codec::snapshot_decoder decoder{[&](const auto& record) { return loader.add(record); }};
  for (auto chunk = stream.next_chunk(); !chunk.is_null(); chunk = stream.next_chunk())
    REQUIRE(decoder.feed(chunk.view()).empty());
  REQUIRE(loader.complete());
  into.now_ = from.now_;
  into.tree_.lead(stream.source().at().epoch() + 1, {});
}

}  // namespace troupe::tree::test
