#include "actors/broadcast/codec/message_codec.hpp"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/exception.h>
#include <kj/io.h>
#include <zstd.h>

#include <troupe/base/check.hpp>

#include "actors/broadcast/codec/capnp_values.hpp"
#include "actors/broadcast/core/request_size.hpp"

namespace troupe::broadcast::codec {
namespace {

using builder = wire::ZabMessage::Builder;
using reader = wire::ZabMessage::Reader;

void put_body(builder into, const zab::join& m) {
  auto join = into.initJoin();
  join.setAcceptedEpoch(m.accepted_epoch);
  join.setCurrentEpoch(m.current_epoch);
  join.setLast(m.last.value);
  join.setMember(m.member);
  join.setWantsSnapshot(m.wants_snapshot);
  join.setShared(m.shared);
  join.setLevel(static_cast<std::uint8_t>(m.offer.program));
  join.setMaxLevel(static_cast<std::uint8_t>(m.offer.max_level));
  // Only the previous release reads these three flags.
  join.setCanReconfigure(true);
  join.setHasRetryStore(true);
  join.setTakesStream(true);
  join.setBacksFounder(m.backs_founder);
  join.setHasRestarted(m.has_restarted);
}
void put_body(builder into, const zab::committed_members& m) {
  auto record = into.initCommittedMembers();
  record.setAt(m.record.at.value);
  record.setText(bytes_of(m.record.text));
}
void put_body(builder into, const zab::epoch_promised& m) {
  auto promised = into.initEpochPromised();
  promised.setEpoch(m.epoch);
  promised.setAgain(m.again);
  promised.setImported(m.imported);
  promised.setCurrentEpoch(m.current_epoch);
  promised.setLast(m.last.value);
  promised.setCommitted(m.committed.value);
  auto ends = promised.initEnds(static_cast<unsigned>(m.ends.size()));
  for (unsigned i = 0; i < m.ends.size(); ++i)
    ends.set(i, m.ends[i].value);
}
void put_body(builder into, const zab::leader_accepted& m) { put(into, m); }
void put_body(builder into, const zab::durable& m) { into.setDurable(m.last.value); }
void put_body(builder into, const zab::tree_digest& m) {
  auto digest = into.initTreeDigest();
  digest.setAt(m.at.value);
  digest.setDigest(m.digest);
}
void put_body(builder into, const zab::tree_differs& m) { into.setTreeDiffers(m.at.value); }
void put_body(builder into, const zab::history_differs&) { into.setHistoryDiffers(); }
void put_body(builder into, const zab::snapshot_taken&) { into.setSnapshotTaken(); }
void put_body(builder into, const zab::forward& m) {
  auto all = into.initForward(static_cast<unsigned>(m.requests.size()));
  for (unsigned i = 0; i < m.requests.size(); ++i)
    put(all[i], m.requests[i]);
}
void put_body(builder into, const zab::touched& m) {
  auto all = into.initTouched(static_cast<unsigned>(m.sessions.size()));
  for (unsigned i = 0; i < m.sessions.size(); ++i)
    all.set(i, m.sessions[i].value);
}
void put_body(builder into, const zab::pong& m) { put(into, m); }
void put_body(builder into, const zab::new_epoch& m) {
  auto epoch = into.initNewEpoch();
  epoch.setEpoch(m.epoch);
  epoch.setFirstStart(m.first_start);
  epoch.setFounding(m.founding);
}
void put_body(builder into, const zab::cut& m) { into.setCut(m.after.value); }
void put_body(builder into, const zab::snapshot_begin& m) {
  auto begin = into.initSnapshotBegin();
  begin.setAt(m.at.value);
  begin.setTreeDigest(m.tree_digest);
  begin.setHistoryHash(m.history_hash);
}
void put_body(builder into, const zab::snapshot_chunk& m) {
  if (m.compressed) return into.setCompressedChunk(bytes_of(m.bytes.view()));
  into.setSnapshotChunk(bytes_of(m.bytes.view()));
}
void put_body(builder into, const zab::snapshot_end& m) { into.setCountedEnd(m.chunks); }
void put_body(builder into, const zab::entries& m) {
  auto all = into.initEntries(static_cast<unsigned>(m.txns.size()));
  for (unsigned i = 0; i < m.txns.size(); ++i) {
    auto entry = all[i];
    entry.setZxid(m.txns[i].zxid.value);
    entry.setBody(bytes_of(m.txns[i].body.view()));
  }
}
void put_body(builder into, const zab::new_leader& m) {
  auto begins = into.initNewLeader();
  begins.setEpoch(m.epoch);
  begins.setAt(m.at.value);
  begins.setHistoryHash(m.history_hash);
}
void put_body(builder into, const zab::commit& m) {
  auto commit = into.initCommit();
  commit.setThrough(m.through.value);
  auto all = commit.initVerdicts(static_cast<unsigned>(m.verdicts.size()));
  for (unsigned i = 0; i < m.verdicts.size(); ++i)
    put(all[i], m.verdicts[i]);
}
void put_body(builder into, const zab::ping& m) { put(into, m); }
void put_body(builder into, const zab::leave& m) {
  auto leave = into.initLeave();
  leave.setReason(bytes_of(m.reason));
  leave.setSuccessor(m.successor.value);
  leave.setStays(m.stays);
}
void put_body(builder into, const zab::session_claims& m) {
  auto all = into.initSessionClaims(static_cast<unsigned>(m.claims.size()));
  for (unsigned i = 0; i < m.claims.size(); ++i) {
    all[i].setToken(m.claims[i].token);
    all[i].setSession(m.claims[i].session.value);
    all[i].setTimeoutMs(m.claims[i].timeout.count());
  }
}
void put_body(builder into, const zab::session_answers& m) {
  auto all = into.initSessionAnswers(static_cast<unsigned>(m.answers.size()));
  for (unsigned i = 0; i < m.answers.size(); ++i) {
    all[i].setToken(m.answers[i].token);
    all[i].setAlive(m.answers[i].alive);
    all[i].setTimeoutMs(m.answers[i].timeout.count());
  }
}
void put_body(builder into, const zab::sessions_moved& m) {
  auto all = into.initSessionsMoved(static_cast<unsigned>(m.sessions.size()));
  for (unsigned i = 0; i < m.sessions.size(); ++i)
    all.set(i, m.sessions[i].value);
}
void put_body(builder into, const zab::watch_query& m) { put(into.initWatchQuery(), m); }
void put_body(builder into, const zab::watch_answer& m) { put(into.initWatchAnswer(), m); }
void put_body(builder into, const zab::leader_complaint& m) {
  auto complaint = into.initLeaderComplaint();
  complaint.setKind(static_cast<wire::LeaderComplaint::Kind>(m.kind));
  complaint.setLeader(m.leader.value);
  complaint.setAskedAt(m.asked_at.since_start.count());
  complaint.setEpoch(m.epoch);
  complaint.setDoublings(m.doublings);
}

zab::leader_complaint get_complaint(wire::LeaderComplaint::Reader from) {
  if (from.getKind() > wire::LeaderComplaint::Kind::REPLACEMENT)
    throw not_understood{"unknown kind of complaint about the leader"};
  // The bound keeps the time's age from overflowing.
  const nanoseconds asked_at{std::max(from.getAskedAt(), -(std::int64_t{1} << 62))};
  return {static_cast<zab::complaint_kind>(from.getKind()), server_id{from.getLeader()},
          monotonic_time{asked_at}, from.getEpoch(), from.getDoublings()};
}

zab::epoch_promised get(wire::EpochPromised::Reader from) {
  zab::epoch_promised said{from.getEpoch(),  from.getAgain(),       from.getCurrentEpoch(),
                           {from.getLast()}, {from.getCommitted()}, {}};
  for (const auto end : from.getEnds())
    said.ends.push_back({end});
  said.imported = from.getImported();
  return said;
}

zab::entries get_entries(capnp::List<wire::Entry>::Reader from) {
  zab::entries said;
  said.txns.reserve(from.size());
  for (const auto one : from)
    said.txns.push_back({{one.getZxid()}, blob{view_of(one.getBody())}});
  return said;
}

zab::forward get_forward(capnp::List<wire::WriteRequest>::Reader from) {
  zab::forward said;
  said.requests.reserve(from.size());
  for (const auto one : from)
    said.requests.push_back(
        codec::get(one, said.requests.empty() ? nullptr : &said.requests.back()));
  return said;
}

zab::commit get(wire::Commit::Reader from) {
  zab::commit said{{from.getThrough()}, {}};
  for (const auto one : from.getVerdicts())
    said.verdicts.push_back(codec::get(one));
  return said;
}

zab::session_claims get_claims(capnp::List<wire::SessionClaim>::Reader from) {
  zab::session_claims said;
  for (const auto one : from)
    said.claims.push_back({one.getToken(), {one.getSession()}, milliseconds{one.getTimeoutMs()}});
  return said;
}

zab::session_answers get_answers(capnp::List<wire::SessionAnswer>::Reader from) {
  zab::session_answers said;
  for (const auto one : from)
    said.answers.push_back({one.getToken(), one.getAlive(), milliseconds{one.getTimeoutMs()}});
  return said;
}

zab::sessions_moved get_moved(capnp::List<std::uint64_t>::Reader from) {
  zab::sessions_moved said;
  for (const auto session : from)
    said.sessions.push_back({session});
  return said;
}

zab::ensemble_tag get_ensemble(reader from) {
  return zab::ensemble_tag{from.getEnsemble(), from.getEnsemble() != 0 && from.getEnsembleStrict()};
}

level_offer get_offer(wire::Join::Reader join) {
  return {static_cast<feature_level>(join.getLevel()),
          static_cast<feature_level>(join.getMaxLevel())};
}

std::optional<zab::clock_reading> get_clock(reader from) {
  if (!from.hasClock()) return std::nullopt;
  // The bound keeps differences of the times from overflowing.
  constexpr std::int64_t max_ms = std::int64_t{1} << 60;
  const auto bounded = [](std::int64_t ms) { return wall_time{std::clamp(ms, -max_ms, +max_ms)}; };
  zab::clock_reading reading{std::nullopt, bounded(from.getClock().getWallMs())};
  if (from.getClock().getHasElapsed()) reading.elapsed = bounded(from.getClock().getElapsedMs());
  return reading;
}

blob decompress_chunk(std::string_view frame) {
  constexpr std::uint64_t max_chunk_bytes = std::uint64_t{64} << 20U;  // The limit of storage.
  // The values for an error and for an unknown size are above the limit.
  const auto size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size == 0 || size > max_chunk_bytes)
    throw not_understood{"a compressed snapshot chunk states no valid size"};
  std::size_t produced = 0;
  auto chunk = blob::filled(static_cast<std::size_t>(size), [&](std::span<char> bytes) {
    produced = ZSTD_decompress(bytes.data(), bytes.size(), frame.data(), frame.size());
  });
  if (produced != size) throw not_understood{"a snapshot chunk cannot be decompressed"};
  return chunk;
}

zab::body get_body(reader from) {
  switch (from.which()) {
  case wire::ZabMessage::JOIN: {
    const auto join = from.getJoin();
    return zab::join{join.getAcceptedEpoch(), join.getCurrentEpoch(),  {join.getLast()},
                     join.getMember(),        join.getWantsSnapshot(), join.getShared(),
                     get_offer(join),         join.getBacksFounder(),  join.getHasRestarted()};
  }
  case wire::ZabMessage::COMMITTED_MEMBERS:
    return zab::committed_members{
        {{from.getCommittedMembers().getAt()}, text_of(from.getCommittedMembers().getText())}};
  case wire::ZabMessage::EPOCH_PROMISED:
    return get(from.getEpochPromised());
  case wire::ZabMessage::LEADER_ACCEPTED:
    return get_leader_accepted(from);
  case wire::ZabMessage::DURABLE:
    return zab::durable{{from.getDurable()}};
  case wire::ZabMessage::PONG:
    return get_pong(from);
  case wire::ZabMessage::NEW_EPOCH:
    return zab::new_epoch{from.getNewEpoch().getEpoch(), from.getNewEpoch().getFirstStart(),
                          from.getNewEpoch().getFounding()};
  case wire::ZabMessage::CUT:
    return zab::cut{{from.getCut()}};
  case wire::ZabMessage::ENTRIES:
    return get_entries(from.getEntries());
  case wire::ZabMessage::NEW_LEADER:
    return zab::new_leader{from.getNewLeader().getEpoch(),
                           {from.getNewLeader().getAt()},
                           from.getNewLeader().getHistoryHash()};
  case wire::ZabMessage::COMMIT:
    return get(from.getCommit());
  case wire::ZabMessage::PING:
    return get_ping(from);
  case wire::ZabMessage::LEAVE:
    return zab::leave{text_of(from.getLeave().getReason()),
                      {from.getLeave().getSuccessor()},
                      from.getLeave().getStays()};
  case wire::ZabMessage::TREE_DIGEST:
    return zab::tree_digest{{from.getTreeDigest().getAt()}, from.getTreeDigest().getDigest()};
  case wire::ZabMessage::TREE_DIFFERS:
    return zab::tree_differs{{from.getTreeDiffers()}};
  case wire::ZabMessage::HISTORY_DIFFERS:
    return zab::history_differs{};
  case wire::ZabMessage::SNAPSHOT_TAKEN:
    return zab::snapshot_taken{};
  case wire::ZabMessage::SNAPSHOT_BEGIN:
    return zab::snapshot_begin{{from.getSnapshotBegin().getAt()},
                               from.getSnapshotBegin().getTreeDigest(),
                               from.getSnapshotBegin().getHistoryHash()};
  case wire::ZabMessage::SNAPSHOT_CHUNK:
    return zab::snapshot_chunk{blob{view_of(from.getSnapshotChunk())}};
  case wire::ZabMessage::SNAPSHOT_END:
    throw not_understood{"the end of a snapshot states no number of chunks"};
  case wire::ZabMessage::COMPRESSED_CHUNK:
    return zab::snapshot_chunk{decompress_chunk(view_of(from.getCompressedChunk()))};
  case wire::ZabMessage::COUNTED_END:
    return zab::snapshot_end{from.getCountedEnd()};
  case wire::ZabMessage::TOUCHED: {
    zab::touched said;
    for (const auto session : from.getTouched())
      said.sessions.push_back({session});
    return said;
  }
  case wire::ZabMessage::FORWARD:
    return get_forward(from.getForward());
  case wire::ZabMessage::SESSION_CLAIMS:
    return get_claims(from.getSessionClaims());
  case wire::ZabMessage::SESSION_ANSWERS:
    return get_answers(from.getSessionAnswers());
  case wire::ZabMessage::SESSIONS_MOVED:
    return get_moved(from.getSessionsMoved());
  case wire::ZabMessage::WATCH_QUERY:
    return codec::get(from.getWatchQuery());
  case wire::ZabMessage::WATCH_ANSWER:
    return codec::get(from.getWatchAnswer());
  case wire::ZabMessage::LEADER_COMPLAINT:
    return get_complaint(from.getLeaderComplaint());
  }
  throw not_understood{"unknown kind of message"};
}

/// More than a message needs besides its lists.
constexpr unsigned envelope_words = 64;

/// Words that the message needs, or a few more, so that it is built in one piece.
unsigned words_for(const zab::message& said) {
  std::size_t words = envelope_words;
  if (const auto* const all = std::get_if<zab::entries>(&said.body)) {
    for (const auto& one : all->txns)
      words += 4 + one.body.size() / sizeof(capnp::word);
  } else if (const auto* const writes = std::get_if<zab::forward>(&said.body)) {
    constexpr std::size_t around = 16;  // that each has besides what its parts come to
    for (const auto& one : writes->requests)
      words += around + broadcast::bytes_of(one) / sizeof(capnp::word);
  }
  return static_cast<unsigned>(words);
}

/// Writes everything but the body.
builder init_envelope(capnp::MessageBuilder& message, const zab::message& said) {
  auto into = message.initRoot<wire::ZabMessage>();
  into.setConversation(said.conversation);
  into.setRequiredLevel(static_cast<std::uint8_t>(said.required_level));
  into.setEnsemble(said.ensemble.id);
  into.setEnsembleStrict(said.ensemble.strict);
  // Only the previous release reads these two flags.
  into.setExcludesOlderReleases(said.required_level != feature_level::none);
  into.setHasEnsembleIds(true);
  if (said.clock) {
    auto clock = into.initClock();
    clock.setHasElapsed(said.clock->elapsed.has_value());
    clock.setElapsedMs(said.clock->elapsed.value_or(wall_time{}).ms);
    clock.setWallMs(said.clock->wall.ms);
  }
  return into;
}

template <class T>
std::vector<T> take_half(std::vector<T>& all) {
  const auto middle = all.begin() + static_cast<std::ptrdiff_t>(all.size() / 2);
  std::vector<T> half{std::make_move_iterator(middle), std::make_move_iterator(all.end())};
  all.erase(middle, all.end());
  return half;
}

/// Takes off what can be said later; nothing if all of it belongs together.
std::optional<zab::body> take_half(zab::body& said) {
  if (auto* const writes = std::get_if<zab::forward>(&said); writes && writes->requests.size() > 1)
    return zab::forward{take_half(writes->requests)};
  auto* const news = std::get_if<zab::commit>(&said);
  if (!news || news->verdicts.size() < 2) return std::nullopt;
  zab::commit rest{news->through, take_half(news->verdicts)};
  news->through = rest.verdicts.front().after;  // what follows that comes behind this refusal
  return rest;
}

}  // namespace

blob encode(const zab::message& said) {
  capnp::MallocMessageBuilder message{words_for(said)};
  auto into = init_envelope(message, said);
  std::visit([&](const auto& body) { put_body(into, body); }, said.body);
  const auto segments = message.getSegmentsForOutput();
  const auto size = capnp::computeSerializedSizeInWords(segments) * sizeof(capnp::word);
  return blob::filled(size, [&](std::span<char> bytes) {
    kj::ArrayOutputStream output{kj::arrayPtr(bytes.data(), bytes.size()).asBytes()};
    capnp::writeMessage(output, segments);
  });
}

void encode_in_parts(zab::message said, std::size_t most_bytes, std::vector<blob>& into) {
  auto bytes = encode(said);
  auto rest = bytes.size() > most_bytes ? take_half(said.body) : std::nullopt;
  if (!rest) return into.push_back(std::move(bytes));
  const auto conversation = said.conversation;
  const auto ensemble = said.ensemble;
  const auto required_level = said.required_level;
  encode_in_parts(std::move(said), most_bytes, into);
  encode_in_parts({conversation, *std::move(rest), ensemble, required_level}, most_bytes, into);
}

chunked_message encode_in_chunks(const zab::message& message) {
  const auto* const entries = std::get_if<zab::entries>(&message.body);
  if (!entries) return {encode(message)};
  const auto count = static_cast<unsigned>(entries->txns.size());
  capnp::MallocMessageBuilder skeleton{envelope_words + 2 * count};
  init_envelope(skeleton, message).initEntries(count);
  const auto segments = skeleton.getSegmentsForOutput();
  TROUPE_CHECK(segments.size() == 1, "an envelope and its list of entries fit one segment");
  return with_entry_bodies(view_of(segments[0].asBytes()), entries->txns);
}

result<zab::message> decode(const blob& bytes) {
  const auto view = bytes.view();
  const auto refusal = [](std::string why) {
    return failure{"cannot decode a message from another member: " + std::move(why)};
  };
  if (view.empty() || view.size() % sizeof(capnp::word) != 0)
    return refusal("it is empty, or its length is not a multiple of 8 bytes");
  // The library requires aligned words; nothing promises that a blob's are.
  std::vector<std::uint64_t> aligned;
  const char* words = view.data();
  if (reinterpret_cast<std::uintptr_t>(words) % alignof(std::uint64_t) != 0) {
    aligned.resize(view.size() / sizeof(std::uint64_t));
    words = static_cast<const char*>(std::memcpy(aligned.data(), view.data(), view.size()));
  }
  try {
    capnp::ReaderOptions limits;
    // Each byte may be looked at once or twice; more is an attack on time.
    limits.traversalLimitInWords = view.size() / sizeof(capnp::word) * 4 + 1024;
    // Choices within choices take four levels each.
    limits.nestingLimit = 16 + 4 * static_cast<int>(script_op::deepest);
    capnp::FlatArrayMessageReader message{
        {reinterpret_cast<const capnp::word*>(words), view.size() / sizeof(capnp::word)}, limits};
    const auto root = message.getRoot<wire::ZabMessage>();
    return zab::message{root.getConversation(), get_body(root), get_ensemble(root),
                        static_cast<feature_level>(root.getRequiredLevel()), get_clock(root)};
  } catch (const kj::Exception& e) {
    return refusal(e.getDescription().cStr());
  } catch (const not_understood& e) {
    return refusal(e.what());
  }
}

}  // namespace troupe::broadcast::codec
