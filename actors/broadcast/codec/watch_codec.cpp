// The leader's questions about watches, and their answers.
#include <algorithm>

#include "actors/broadcast/codec/capnp_values.hpp"

namespace troupe::broadcast::codec {

void put(wire::WatchQuery::Builder into, const zab::watch_query& from) {
  into.setRound(from.round);
  auto subtrees = into.initSubtrees(static_cast<unsigned>(from.subtrees.size()));
  for (unsigned i = 0; i < subtrees.size(); ++i)
    subtrees.set(i, bytes_of(from.subtrees[i]));
  auto sums = into.initReclaimable(static_cast<unsigned>(from.reclaimable.size()));
  for (unsigned i = 0; i < sums.size(); ++i) {
    sums[i].setMount(bytes_of(from.reclaimable[i].first));
    sums[i].setBytes(from.reclaimable[i].second);
  }
}

zab::watch_query get(wire::WatchQuery::Reader from) {
  constexpr std::int64_t max_bytes = std::int64_t{1} << 50;  // Sums of them cannot overflow.
  zab::watch_query query{from.getRound()};
  for (const auto path : from.getSubtrees())
    query.subtrees.push_back(text_of(path));
  for (const auto sum : from.getReclaimable()) {
    query.reclaimable.emplace_back(text_of(sum.getMount()),
                                   std::clamp<std::int64_t>(sum.getBytes(), 0, max_bytes));
  }
  return query;
}

void put(wire::WatchAnswer::Builder into, const zab::watch_answer& from) {
  into.setRound(from.round);
  auto watched = into.initWatched(static_cast<unsigned>(from.watched.size()));
  for (unsigned i = 0; i < watched.size(); ++i)
    watched.set(i, from.watched[i]);
}

zab::watch_answer get(wire::WatchAnswer::Reader from) {
  zab::watch_answer answer{from.getRound()};
  for (const auto position : from.getWatched())
    answer.watched.push_back(position);
  return answer;
}

}  // namespace troupe::broadcast::codec
