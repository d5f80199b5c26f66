// Compares a storage with a model of its history.
#include <algorithm>
#include <cstring>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/sdk/history_hash.hpp>
#include <troupe/testing/role_contract.hpp>

#include "runtime/testing/storage/storage_model.hpp"
#include "runtime/testing/storage/storage_rig.hpp"

namespace troupe::testing {
namespace {

namespace messages = role::storage;
using messages::history_point;

/// A column or a length field of 16 bits holds less.
constexpr std::size_t large_bytes = std::size_t{64} << 10U;

class storage_checker {
public:
  storage_checker(const composition& storage, std::uint64_t seed)
      : rig_(storage, seed), random_(seed) {}

  std::vector<std::string> run() {
    constexpr int steps = 60;
    try {
      recover();
      promise_epoch();
      reopen();
      begin_epoch();
      for (int i = 0; i < steps; ++i) {
        change();
        if (random_.chance(1, 3)) reopen();
        check_reads();
      }
    } catch (const storage_violation& found) {
      return {formatted("{}: {}", step_, found.what())};
    }
    return {};
  }

private:
  void change() {
    switch (random_.below(13)) {
    case 0:
      return begin_epoch();
    case 1:
      return truncate();
    case 2:
      return write_snapshot(random_.chance(1, 4));
    case 3:
      return install();
    case 4:
      return interrupt_append();
    case 5:
      return promise_epoch();
    case 6:
      return append_large_body();
    case 7:
      return hold_snapshot();
    default:
      return append();
    }
  }

  std::size_t position_from(std::size_t first) {
    return first + random_.below(model_.last() - first + 1);
  }

  /// Returns up to 800 bytes more than `min_size`.
  std::string random_bytes(std::size_t min_size = 0) {
    constexpr auto word_size = sizeof(std::uint64_t);
    std::string bytes(min_size + word_size * (1 + random_.below(100)), '\0');
    for (std::size_t i = 0; i + word_size <= bytes.size(); i += word_size) {
      const std::uint64_t word = random_();
      std::memcpy(&bytes[i], &word, word_size);
    }
    return bytes;
  }

  std::vector<std::string> random_chunks() {
    return {random_bytes(), random_bytes(random_.chance(1, 8) ? large_bytes : 0)};
  }

  /// Accepts an epoch without claiming it, as a server does during an election.
  void promise_epoch() {
    ++model_.epochs.accepted;
    write_epochs();
    needs_epoch_ = true;
  }

  void begin_epoch() {
    model_.epochs.current = ++model_.epochs.accepted;
    model_.epochs.member = true;
    write_epochs();
    needs_epoch_ = false;
  }

  void write_epochs() {
    step_ = "write_epochs";
    auto& epochs = model_.epochs;
    epochs.member = epochs.member || random_.chance(1, 2);
    epochs.shared = epochs.current != 0 && random_.chance(1, 2);
    epochs.offered = !epochs.shared && random_.chance(1, 2);
    model_.check(rig_.call<messages::epochs_written>(messages::write_epochs{epochs}).epochs);
  }

  /// The first body has more than `min_size` bytes.
  void send_transactions(std::size_t min_size = 0) {
    if (needs_epoch_) begin_epoch();
    step_ = "append";
    model_.committed = position_from(model_.committed);
    for (auto batches = 1 + random_.below(3); batches > 0; --batches) {
      if (random_.chance(1, 16)) raise_level();
      messages::append batch{{}, model_.id(model_.committed)};
      batch.required_level = model_.sent_level;
      for (auto left = 1 + random_.below(4); left > 0; --left) {
        const auto last = model_.log.back().point;
        const encoded_txn txn{
            std::max(zxid{last.zxid.value + 1}, zxid::of(model_.epochs.current, 1)),
            blob{random_bytes(std::exchange(min_size, 0))}};
        model_.log.push_back({sdk::extend_history(last, txn), txn.body, model_.sent_level});
        batch.txns.push_back(txn);
      }
      rig_.send(std::move(batch));
    }
  }

  void raise_level() {
    const auto next = static_cast<feature_level>(static_cast<int>(model_.sent_level) + 1);
    model_.sent_level = std::clamp(next, min_level, program_level);
  }

  void await_acknowledgement() {
    const auto durable = rig_.receive<messages::persisted>().zxid;
    if (durable.epoch() == model_.epochs.current && durable > model_.id(model_.acknowledged))
      model_.acknowledge(model_.position_of(durable));
  }

  void append(std::size_t min_size = 0) {
    send_transactions(min_size);
    while (model_.acknowledged < model_.last())
      await_acknowledgement();
  }

  void append_large_body() {
    constexpr std::size_t max_znode_bytes = std::size_t{1} << 20U;
    const auto position = model_.last();
    append(random_.chance(1, 8) ? max_znode_bytes : large_bytes);
    step_ = "read_range after a large append";
    check_ranges(position);
    step_ = "a large append";
    reopen();
  }

  void interrupt_append() {
    send_transactions();
    await_acknowledgement();
    reopen();
  }

  void truncate() {
    append();
    step_ = "truncate";
    model_.acknowledged = position_from(model_.committed);
    model_.log.resize(model_.acknowledged + 1);
    const auto last = model_.log.back().point;
    expect_point("the end of the history",
                 rig_.call<messages::truncated>(messages::truncate{last.zxid}).last, last);
    needs_epoch_ = true;
  }

  void write_snapshot(bool is_interrupted) {
    append();
    const auto point = model_.log[model_.committed].point;
    if (point.zxid <= model_.newest_snapshot()) return;
    step_ = "snapshot";
    model_snapshot made{{point.zxid, random_(), point.hash}, {}};
    using progress = messages::snapshot_progress;
    if (rig_.call<progress>(messages::snapshot_begin{point.zxid, made.header.tree_digest}).failed)
      return;
    for (const auto& chunk : random_chunks()) {
      made.bytes += chunk;
      expect(!rig_.call<progress>(messages::snapshot_chunk{blob{chunk}}).failed, "a chunk fails");
    }
    if (is_interrupted) return reopen();
    expect(rig_.call<progress>(messages::snapshot_end{}).finished, "it does not finish");
    model_.snapshots[point.zxid] = made;
  }

  /// A learner reads a snapshot and then the log after it, while the tree writes newer snapshots.
  void hold_snapshot() {
    if (model_.snapshots.empty()) return;
    const auto token = ++token_;
    const auto held = model_.newest_snapshot();
    step_ = "read_snapshot";
    const auto first = query<messages::snapshot_piece>(messages::read_snapshot{token, {}});
    const bool reads_early = random_.chance(1, 2);
    if (reads_early) check_snapshot(first, held);
    for (int i = 0; i < 4; ++i)
      write_snapshot(false);
    const auto holding = " while a reader holds the snapshot " + hex_text(held.value);
    step_ = "next_snapshot_chunk" + holding;
    if (!reads_early) check_snapshot(first, held);
    step_ = "read_range" + holding;
    check_ranges(model_.position_of(held));
    step_ = "release_snapshot";
    rig_.send(messages::release_snapshot{token});
  }

  void install() {
    begin_epoch();
    step_ = "install";
    const history_point point{zxid::of(model_.epochs.current, 7), random_()};
    model_snapshot made{{point.zxid, random_(), point.hash}, {}};
    using progress = messages::install_progress;
    const messages::install_begin begin{point.zxid, made.header.tree_digest, point.hash};
    expect(!rig_.call<progress>(begin).failed, "install_begin fails");
    for (const auto& chunk : random_chunks()) {
      made.bytes += chunk;
      expect(!rig_.call<progress>(messages::install_chunk{blob{chunk}}).failed, "a chunk fails");
    }
    if (random_.chance(1, 4)) return reopen();
    if (random_.chance(1, 4)) return rig_.send(messages::install_abandon{});
    expect_point("the end of the history",
                 rig_.call<messages::installed>(messages::install_end{}).last, point);
    model_.log = {{point, {}}};
    model_.committed = model_.acknowledged = 0;
    model_.snapshots = {{point.zxid, made}};
  }

  void reopen() {
    if (!step_.starts_with("reopening")) step_ = "reopening after " + step_;
    rig_.kill();
    recover();
    needs_epoch_ = true;
  }

  /// Checks the snapshot that begins with `piece`, and leaves the piece after its chunks there.
  template <class Piece, class Next>
  std::optional<zxid> read_snapshot(Piece& piece, Next next) {
    const auto* const header = std::get_if<messages::recovery::snapshot_begin>(&piece);
    if (header == nullptr) return {};
    model_snapshot found{*header, {}};
    using chunk = messages::recovery::snapshot_chunk;
    constexpr std::size_t endless = 1U << 20U;
    for (piece = next(); std::holds_alternative<chunk>(piece) && found.bytes.size() < endless;
         piece = next())
      found.bytes += std::get<chunk>(piece).bytes.view();
    model_.check(found);
    return found.header.zxid;
  }

  void recover() {
    namespace recovery = messages::recovery;
    rig_.open();
    const auto next = [this] {
      return rig_.call<messages::recovered>(messages::recover_next{}).piece;
    };
    auto piece = next();
    const auto base = read_snapshot(piece, next).value_or(zxid{});
    expect(base >= model_.id(0), "the installed snapshot is lost");
    auto position = model_.position_of(base);
    for (; std::holds_alternative<recovery::committed>(piece); piece = next())
      position = model_.follow(position, std::get<recovery::committed>(piece).txns);
    expect(position <= model_.committed,
           hex_text(model_.id(position).value) + " is recovered as committed, but never was");
    for (; std::holds_alternative<recovery::uncommitted>(piece); piece = next())
      position = model_.follow(position, std::get<recovery::uncommitted>(piece).txns);
    expect(std::holds_alternative<recovery::end>(piece), "the recovered pieces are out of order");
    expect(position >= model_.acknowledged,
           hex_text(model_.id(model_.acknowledged).value) + " was acknowledged, but is lost");
    model_.log.resize(position + 1);
    model_.acknowledge(position);

    const auto& end = std::get<recovery::end>(piece);
    model_.check(end);
    expect(starts_.insert(end.start_number).second,
           "start_number repeats that of an earlier start");
  }

  template <class Answer, class Request>
  Answer query(Request request) {
    auto answer = rig_.call<Answer>(request);
    expect(answer.token == request.token, "the answer has another token");
    return answer;
  }

  void check_reads() {
    const auto after = " after " + step_;
    step_ = "describe" + after;
    model_.check(query<messages::described>(messages::describe{++token_}));
    // A storage may drop the log before its newest snapshot at any time.
    const auto position = position_from(model_.position_of(model_.newest_snapshot()));
    step_ = "locate" + after;
    check_locate(model_.log[position].point);
    step_ = "read_range" + after;
    check_ranges(position);
    check_gone();
    if (model_.snapshots.empty()) return;
    step_ = "read_snapshot" + after;
    check_snapshot(query<messages::snapshot_piece>(messages::read_snapshot{++token_, {}}),
                   model_.newest_snapshot());
    rig_.send(messages::release_snapshot{token_});
  }

  void check_locate(history_point point) {
    const auto found = query<messages::located>(messages::locate{++token_, point.zxid});
    expect(found.hash.has_value(), hex_text(point.zxid.value) + " is not found");
    expect_point("the answer", {found.zxid, found.hash.value_or(0)}, point);
    const zxid absent{model_.id(model_.last()).value + 1};
    expect(!query<messages::located>(messages::locate{++token_, absent}).hash,
           hex_text(absent.value) + " is found, but is not in the history");
  }

  messages::range read_range(zxid after) {
    return query<messages::range>(messages::read_range{++token_, after, 4096});
  }

  /// Returns the position of the range's last transaction.
  [[nodiscard]] std::size_t check_range(std::size_t position, const messages::range& found) const {
    const auto after = model_.log[position].point;
    expect(!found.gone, formatted("the log after {} is gone", hex_text(after.zxid.value)));
    expect(!found.txns.empty() || position == model_.last(),
           "nothing follows " + hex_text(after.zxid.value));
    expect_point("the start of the range", found.after, after);
    position = model_.follow(position, found.txns);
    expect(found.more == (position < model_.last()), "`more` is wrong");
    return position;
  }

  void check_ranges(std::size_t position) {
    while (position < model_.last())
      position = check_range(position, read_range(model_.id(position)));
  }

  /// A follower that got a range in these cases would apply it to another history, or leave a gap.
  void check_gone() {
    const auto position = position_from(0);
    const auto id = model_.id(position);
    const zxid next{id.value + 1};
    if (position == model_.last() || model_.id(position + 1) != next)
      expect_gone(next, "is not in the history");
    if (model_.id(0) != zxid{}) expect_gone({}, "precedes the installed snapshot");
    if (id >= model_.newest_snapshot()) return;
    const auto found = read_range(id);
    if (found.gone) return;
    expect(!found.txns.empty() && found.txns.front().zxid == model_.id(position + 1),
           "`gone` is not set, although the log does not reach back to " + hex_text(id.value));
    static_cast<void>(check_range(position, found));
  }

  void expect_gone(zxid after, const std::string& reason) {
    const auto found = read_range(after);
    expect(found.gone,
           formatted("`gone` is not set, although {} {}", hex_text(after.value), reason));
    expect(found.txns.empty(), "a range that is gone has transactions");
  }

  /// Reads the rest of a snapshot after the answer to `read_snapshot`.
  void check_snapshot(const messages::snapshot_piece& first, zxid wanted) {
    const auto next = [&] {
      return query<messages::snapshot_piece>(messages::next_snapshot_chunk{first.token}).piece;
    };
    auto piece = first.piece;
    expect(read_snapshot(piece, next) == wanted, "the newest snapshot is missing");
    expect(std::holds_alternative<messages::reading::end>(piece), "the snapshot has no end");
  }

  storage_rig rig_;
  prng random_;
  storage_model model_;
  std::string step_ = "the first start";
  std::set<std::uint32_t> starts_;
  std::uint64_t token_ = 0;
  bool needs_epoch_ = false;  ///< Transactions may be gone, and no leader reuses their zxids.
};

}  // namespace

std::vector<std::string> storage_violations(const composition& storage, std::uint64_t seed) {
  return storage_checker{storage, seed}.run();
}

}  // namespace troupe::testing
