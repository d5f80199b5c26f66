// Compares a storage with a model of its history.
#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/sdk/history_hash.hpp>
#include <troupe/testing/role_contract.hpp>

#include "runtime/internal/classic_stream.hpp"
#include "runtime/testing/storage/storage_rig.hpp"

namespace troupe::testing {
namespace {

namespace messages = role::storage;
using messages::history_point;

std::string hex_text(std::uint64_t number) {
  internal::text_output out;
  out << "0x" << std::hex << number;
  return out.str();
}

void expect(bool holds, const std::string& problem) {
  if (!holds) throw storage_violation{problem};
}

void expect_point(const std::string& subject, history_point found, history_point wanted) {
  expect(found.zxid == wanted.zxid, subject + " is at " + hex_text(found.zxid.value) +
                                        " instead of " + hex_text(wanted.zxid.value));
  expect(found.hash == wanted.hash, subject + " has the hash " + hex_text(found.hash) +
                                        " instead of " + hex_text(wanted.hash) + " at " +
                                        hex_text(found.zxid.value) + "; use sdk::extend_history");
}

struct model_snapshot {
  messages::recovery::snapshot_begin header;
  std::string bytes;
};

/// What a correct storage holds. A position is an index of `log`.
struct storage_model {
  struct entry {
    history_point point;
    blob body;
  };

  [[nodiscard]] std::size_t last() const { return log.size() - 1; }
  [[nodiscard]] zxid id(std::size_t position) const { return log.at(position).point.zxid; }

  [[nodiscard]] std::size_t position_of(zxid wanted) const {
    for (std::size_t i = 0; i < log.size(); ++i)
      if (id(i) == wanted) return i;
    throw storage_violation{hex_text(wanted.value) + " was truncated, replaced or never appended"};
  }

  /// Checks that `txns` follow `position`, and returns the position of the last one.
  [[nodiscard]] std::size_t follow(std::size_t position, std::span<const encoded_txn> txns) const {
    for (const auto& txn : txns) {
      const auto name = hex_text(txn.zxid.value);
      expect(position_of(txn.zxid) == position + 1,
             name + " must not follow " + hex_text(id(position).value));
      ++position;
      expect(txn.body.view() == log[position].body.view(), name + " has another body");
    }
    return position;
  }

  void check(const model_snapshot& found) const {
    const auto name = "the snapshot " + hex_text(found.header.zxid.value);
    const auto known = snapshots.find(found.header.zxid);
    expect(known != snapshots.end(), name + " was replaced or never finished");
    const auto& [header, bytes] = known->second;
    expect_point("the snapshot", {header.zxid, found.header.history_hash},
                 {header.zxid, header.history_hash});
    expect(found.header.tree_digest == header.tree_digest, name + " has another tree_digest");
    expect(found.bytes == bytes, name + " has other bytes");
  }

  void check(const messages::described& found) const {
    expect_point("the end of the history", found.last, log.back().point);
    expect(found.log_after <= newest_snapshot(), "log_after is beyond the newest snapshot");
    for (const auto& end : found.epoch_ends) {
      const auto position = position_of(end.zxid);
      expect_point("an entry of epoch_ends", end, log[position].point);
      expect(position == last() || id(position + 1).epoch() != end.zxid.epoch(),
             "epoch_ends lists " + hex_text(end.zxid.value) + ", which ends no epoch");
    }
    expect(found.epoch_ends.empty() ? id(last()) == zxid{} : found.epoch_ends.back() == found.last,
           "epoch_ends does not end with the end of the history");
  }

  [[nodiscard]] zxid newest_snapshot() const {
    return snapshots.empty() ? zxid{} : snapshots.rbegin()->first;
  }

  std::vector<entry> log{entry{}};  ///< Begins with the empty history, or an installed snapshot.
  std::size_t committed = 0, acknowledged = 0;
  std::map<zxid, model_snapshot> snapshots;
  messages::epochs epochs;
};

class storage_checker {
public:
  storage_checker(const composition& storage, std::uint64_t seed)
      : rig_(storage, seed), random_(seed) {}

  std::vector<std::string> run() {
    constexpr int steps = 60;
    try {
      recover();
      begin_epoch();
      for (int i = 0; i < steps; ++i) {
        change();
        if (random_.chance(1, 3)) reopen();
        check_reads();
      }
    } catch (const storage_violation& found) {
      return {step_ + ": " + found.what()};
    }
    return {};
  }

private:
  void change() {
    switch (random_.below(10)) {
    case 0:
      return begin_epoch();
    case 1:
      return truncate();
    case 2:
      return write_snapshot();
    case 3:
      return install();
    case 4:
      return interrupt_append();
    default:
      return append();
    }
  }

  std::size_t position_from(std::size_t first) {
    return first + random_.below(model_.last() - first + 1);
  }

  std::string random_bytes() {
    std::string bytes(8 * (1 + random_.below(100)), '\0');
    std::ranges::generate(bytes, [this] { return static_cast<char>(random_()); });
    return bytes;
  }

  void begin_epoch() {
    step_ = "write_epochs";
    const auto epoch = model_.epochs.accepted + 1;
    model_.epochs = {.accepted = epoch, .current = epoch, .member = true, .shared = true};
    check_epochs(rig_.call<messages::epochs_written>(messages::write_epochs{model_.epochs}).epochs);
    needs_epoch_ = false;
  }

  void check_epochs(const messages::epochs& found) const {
    const auto text = [](const messages::epochs& of) {
      return "accepted " + std::to_string(of.accepted) + ", current " + std::to_string(of.current) +
             (of.member ? ", member" : "") + (of.shared ? ", shared" : "") +
             (of.offered ? ", offered" : "");
    };
    expect(text(found) == text(model_.epochs),
           "the epochs are (" + text(found) + ") instead of (" + text(model_.epochs) + ")");
  }

  void send_transactions() {
    if (needs_epoch_) begin_epoch();
    step_ = "append";
    model_.committed = position_from(model_.committed);
    for (auto batches = 1 + random_.below(3); batches > 0; --batches) {
      messages::append batch{{}, model_.id(model_.committed)};
      for (auto left = 1 + random_.below(4); left > 0; --left) {
        const auto last = model_.log.back().point;
        const encoded_txn txn{
            std::max(zxid{last.zxid.value + 1}, zxid::of(model_.epochs.current, 1)),
            blob{random_bytes()}};
        model_.log.push_back({sdk::extend_history(last, txn), txn.body});
        batch.txns.push_back(txn);
      }
      rig_.send(std::move(batch));
    }
  }

  void await_acknowledgement() {
    const auto durable = rig_.receive<messages::persisted>().zxid;
    if (durable.epoch() == model_.epochs.current && durable > model_.id(model_.acknowledged))
      model_.acknowledged = model_.position_of(durable);
  }

  void append() {
    send_transactions();
    while (model_.acknowledged < model_.last())
      await_acknowledgement();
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

  void write_snapshot() {
    append();
    const auto point = model_.log[model_.committed].point;
    if (point.zxid <= model_.newest_snapshot()) return;
    step_ = "snapshot";
    model_snapshot made{{point.zxid, random_(), point.hash}, {}};
    using progress = messages::snapshot_progress;
    if (rig_.call<progress>(messages::snapshot_begin{point.zxid, made.header.tree_digest}).failed)
      return;
    for (const auto& chunk : {random_bytes(), random_bytes()}) {
      made.bytes += chunk;
      expect(!rig_.call<progress>(messages::snapshot_chunk{blob{chunk}}).failed, "a chunk fails");
    }
    if (random_.chance(1, 4)) return reopen();
    expect(rig_.call<progress>(messages::snapshot_end{}).finished, "it does not finish");
    model_.snapshots[point.zxid] = made;
  }

  void install() {
    begin_epoch();
    step_ = "install";
    const history_point point{zxid::of(model_.epochs.current, 7), random_()};
    model_snapshot made{{point.zxid, random_(), point.hash}, {}};
    using progress = messages::install_progress;
    const messages::install_begin begin{point.zxid, made.header.tree_digest, point.hash};
    expect(!rig_.call<progress>(begin).failed, "install_begin fails");
    for (const auto& chunk : {random_bytes(), random_bytes()}) {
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
    model_.acknowledged = position;

    const auto& end = std::get<recovery::end>(piece);
    model_.check(
        messages::described{0, {end.last, end.history_hash}, end.log_after, end.epoch_ends});
    check_epochs(end.epochs);
    expect(end.blank != end.epochs.member, "blank is not the opposite of epochs.member");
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
    step_ = "read_snapshot" + after;
    if (!model_.snapshots.empty()) check_snapshot();
  }

  void check_locate(history_point point) {
    const auto found = query<messages::located>(messages::locate{++token_, point.zxid});
    expect(found.hash.has_value(), hex_text(point.zxid.value) + " is not found");
    expect_point("the answer", {found.zxid, found.hash.value_or(0)}, point);
    const zxid absent{model_.id(model_.last()).value + 1};
    expect(!query<messages::located>(messages::locate{++token_, absent}).hash,
           hex_text(absent.value) + " is found, but is not in the history");
  }

  void check_ranges(std::size_t position) {
    while (position < model_.last()) {
      const auto after = model_.log[position].point;
      const auto found = query<messages::range>(messages::read_range{++token_, after.zxid, 4096});
      expect(!found.gone && !found.txns.empty(), "nothing follows " + hex_text(after.zxid.value));
      expect_point("the start of the range", found.after, after);
      position = model_.follow(position, found.txns);
      expect(found.more == (position < model_.last()), "`more` is wrong");
    }
  }

  void check_snapshot() {
    using answer = messages::snapshot_piece;
    const auto next = [this] { return query<answer>(messages::next_snapshot_chunk{token_}).piece; };
    auto piece = query<answer>(messages::read_snapshot{++token_, {}}).piece;
    expect(read_snapshot(piece, next) == model_.newest_snapshot(),
           "the newest snapshot is missing");
    expect(std::holds_alternative<messages::reading::end>(piece), "the snapshot has no end");
    rig_.send(messages::release_snapshot{token_});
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
