#include "actors/storage/files/log_scan.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include <troupe/base/text.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/segment_reader.hpp"

namespace troupe::storage {
namespace {

using problem = std::optional<start_failure>;

class scanner {
public:
  scanner(sdk::disk& disk, std::uint64_t instance, history_point snapshot, shared_keys keys)
      : disk_(disk), instance_(instance), snapshot_(snapshot), keys_(std::move(keys)) {}

  result<scanned_log, start_failure> run() {
    if (auto bad = read_headers()) return *bad;
    const auto first = first_segment();
    if (!first) {
      if (auto bad = explain_missing_begin()) return *bad;
      for (const auto& [number, header] : headers_)
        log_.unused.push_back(number);
      return std::move(log_);
    }
    if (auto bad = walk(*first)) return *bad;
    if (auto bad = compare_with_snapshot_at_end()) return *bad;
    return std::move(log_);
  }

private:
  using headers = std::map<std::uint64_t, std::optional<segment_facts>>;

  start_failure damage(position where, const std::string& what) const {
    if (log_.last.zxid < snapshot_.zxid) return damage_without_cut(where, log_.last.zxid, what);
    return log_damage(disk_, where, log_.last.zxid, what);
  }

  start_failure damage_at_snapshot(position where, const std::string& what) const {
    return damage_without_cut(where, snapshot_.zxid, what);
  }

  /// Omits the advice to truncate: the remaining log would not reach the snapshot.
  start_failure damage_without_cut(position where, zxid last, const std::string& what) const {
    return start_failure::of_damage(
        log_damage(disk_, where, last, what).damage,
        formatted(". Nothing was changed. Choices: put the original files back; {}",
                  usual_choices));
  }

  problem read_headers() {
    const auto names = disk_.list(log_directory);
    if (!names) return failure{names.error().message};
    for (const auto& name : *names) {
      const auto number = number_in(name, ".log");
      if (!number) continue;
      auto reader = segment_reader::open(disk_, instance_, *number);
      if (!reader) return failure{reader.error().message};
      const auto found = reader->header();
      if (!found) return failure{found.error().message};
      if (found->problem == header_problem::newer) return written_by_newer(*number);
      if (found->header && found->header->instance != instance_) return foreign(*number);
      headers_[*number] = std::nullopt;
      if (found->header) headers_[*number] = segment_facts{*found->header, reader->size()};
      log_.highest = std::max(log_.highest, *number);
    }
    return {};
  }

  failure written_by_newer(std::uint64_t number) const {
    return {formatted("{}: a newer release of Troupe wrote this segment, and this release reads "
                      "log formats up to version {}; run the newer release",
                      disk_.full_path(segment_path(number)), packed_log_version)};
  }

  failure foreign(std::uint64_t number) const {
    return {formatted("{}: this segment belongs to another data directory (its header does not "
                      "match {}). Choices: move it back there; {}",
                      disk_.full_path(segment_path(number)), disk_.full_path(identity_file),
                      usual_choices)};
  }

  /// The newest segment that begins at or before the snapshot.
  std::optional<headers::const_iterator> first_segment() const {
    std::optional<headers::const_iterator> first;
    for (auto at = headers_.begin(); at != headers_.end(); ++at) {
      if (at->second && at->second->header.previous <= snapshot_.zxid) first = at;
    }
    return first;
  }

  problem explain_missing_begin() const {
    for (const auto& [number, facts] : headers_) {
      if (facts) return missing_begin(number, facts->header.previous);
      const auto synced = synced_through({number, 0}, number);
      if (!synced) return failure{synced.error().message};
      if (*synced > position{number, 0}) {
        return damage_at_snapshot({number, 0}, "the segment's header is corrupt");
      }
    }
    if (snapshot_.zxid == zxid{}) return {};
    return start_failure::of_damage(
        formatted("{}: the log is missing, although {} exists; the writes acknowledged after that "
                  "snapshot would be lost",
                  disk_.full_path(log_directory), disk_.full_path(snapshot_path(snapshot_.zxid))),
        formatted(". Choices: put the log back; {}", usual_choices));
  }

  /// Without a snapshot everything comes after the gap, and to give up all of it is no choice.
  start_failure missing_begin(std::uint64_t number, zxid begin) const {
    const auto what = "the log begins after transaction " + to_text(begin);
    if (snapshot_.zxid != zxid{}) {
      return damage_at_snapshot({number, 0},
                                what + ", and no older segment has the transactions before it");
    }
    return start_failure::of_damage(
        formatted("{}: {}, and neither an older segment nor a valid snapshot has the transactions "
                  "before it",
                  disk_.full_path(segment_path(number)), what),
        formatted(". Nothing was changed. Choices: put the missing files back into {} or {}; {}",
                  disk_.full_path(log_directory), disk_.full_path(snapshot_directory),
                  usual_choices));
  }

  /// The largest position that anything at or after `from` calls durable, looking into the rest of
  /// that segment (from which `inside` may be 0: not at all) and into every later one.
  sdk::io_result<position> synced_through(position from, std::uint64_t inside) const {
    position newest;
    for (auto at = headers_.lower_bound(from.segment); at != headers_.end(); ++at) {
      const bool later = at->first > from.segment;
      if (!later && at->first != inside) continue;
      if (later && at->second) newest = std::max(newest, at->second->header.previous_end);
      auto reader = segment_reader::open(disk_, instance_, at->first);
      if (!reader) return reader.error();
      const auto found = reader->synced_through_after(later ? 0 : from.offset);
      if (!found) return found.error();
      newest = std::max(newest, found->value_or(position{}));
    }
    return newest;
  }

  problem walk(headers::const_iterator at) {
    for (auto older = headers_.cbegin(); older != at; ++older) {
      if (older->second) take_segment(*older->second);
    }
    log_.first = log_.segments.size();
    log_.last = {at->second->header.previous, at->second->header.history_hash};
    if (auto bad = reached(log_.last, {at->first, 0})) return bad;
    while (true) {
      take_segment(*at->second);
      if (auto bad = walk_segment(at->first)) return bad;
      const auto next = std::next(at);
      if (next == headers_.end() || !next->second) return end_at(next);
      if (auto bad = check_joint(next->second->header)) return bad;
      at = next;
    }
  }

  void take_segment(const segment_facts& facts) {
    log_.segments.push_back(facts);
    const auto& header = facts.header;
    log_.history.begin_segment({header.number, {header.previous, header.history_hash}},
                               header.previous_end.segment);
  }

  problem walk_segment(std::uint64_t number) {
    auto reader = segment_reader::open(disk_, instance_, number, keys_);
    if (!reader) return failure{reader.error().message};
    log_.end = {number, segment_header_size};
    log_.sealed = false;
    std::size_t index = 0;
    while (true) {
      const auto found = reader->record_at(log_.end.offset, index);
      if (!found && found.error().code == invalid_content)
        return damage(log_.end, found.error().message);
      if (!found) return failure{found.error().message};
      if (!*found) return {};
      const auto& one = **found;
      if (one.kind == record_kind::end) {
        // One that was written to the wrong place ends nothing.
        log_.sealed = one.zxid == log_.last.zxid;
        return {};
      }
      if (one.kind == record_kind::mark) {
        log_.committed = std::max(log_.committed, one.zxid);
        log_.certain = synced_through_of(one);
      }
      if (one.kind == record_kind::transaction) {
        if (auto bad = take(one)) return bad;
      }
      step_over(one, log_.end, index);
    }
  }

  problem take(const record& one) {
    if (!follows(log_.last.zxid, one.zxid)) {
      return damage(log_.end, formatted("transaction {} does not follow {}", to_text(one.zxid),
                                        to_text(log_.last.zxid)));
    }
    log_.last = extend(log_.last, one.zxid, one.body);
    if (log_.last.zxid > snapshot_.zxid) {
      ++log_.transactions;
      log_.bytes += record_size(one.body.size());
    }
    return reached(log_.last, log_.end);
  }

  /// The history is known up to `point`; it must agree with the snapshot's.
  problem reached(history_point point, position where) {
    log_.history.add(point);
    if (point.zxid != snapshot_.zxid) return {};
    compared_ = true;
    if (point.hash == snapshot_.hash) return {};
    return damage_at_snapshot(where, "the log's history differs from the one in " +
                                         disk_.full_path(snapshot_path(snapshot_.zxid)));
  }

  problem check_joint(const segment_header& next) const {
    if (next.previous_end != log_.end) {
      return damage(log_.end, formatted("the valid records end here, but segment {} shows that "
                                        "they should end at offset {} of segment {}",
                                        hex16(next.number), next.previous_end.offset,
                                        hex16(next.previous_end.segment)));
    }
    if (history_point{next.previous, next.history_hash} != log_.last) {
      return damage({next.number, 0},
                    "this segment does not continue the history of the previous segment");
    }
    return {};
  }

  /// No segment follows that was begun for sure. Whether this is the end or damage.
  problem end_at(headers::const_iterator next) {
    const auto synced = synced_through(log_.end, log_.sealed ? 0 : log_.end.segment);
    if (!synced) return failure{synced.error().message};
    if (*synced > log_.end) {
      return damage(log_.end, formatted("there is no valid record, but later records show that the "
                                        "log was durable up to offset {} of segment {}",
                                        synced->offset, hex16(synced->segment)));
    }
    for (; next != headers_.end(); ++next)
      log_.unused.push_back(next->first);
    log_.committed = std::min(std::max(log_.committed, snapshot_.zxid), log_.last.zxid);
    return {};
  }

  problem compare_with_snapshot_at_end() const {
    if (compared_) return {};
    const auto snapshot = disk_.full_path(snapshot_path(snapshot_.zxid));
    return start_failure::of_damage(
        formatted("{}: the log ends at offset {} with transaction {}, and transaction {} of {} is "
                  "not in it",
                  disk_.full_path(segment_path(log_.end.segment)), log_.end.offset,
                  to_text(log_.last.zxid), to_text(snapshot_.zxid), snapshot),
        formatted(". Choices: {}; or, on a single server, move that snapshot away and lose the "
                  "transactions that only it contains",
                  usual_choices));
  }

  sdk::disk& disk_;
  const std::uint64_t instance_;
  const history_point snapshot_;
  const shared_keys keys_;
  headers headers_;
  scanned_log log_;
  bool compared_ = false;
};

}  // namespace

result<scanned_log, start_failure> scan_log(sdk::disk& disk, std::uint64_t instance,
                                            history_point snapshot, const shared_keys& keys) {
  return scanner{disk, instance, snapshot, keys}.run();
}

start_failure log_damage(const sdk::disk& disk, position where, zxid last,
                         const std::string& what) {
  const auto path = disk.full_path(segment_path(where.segment));
  return start_failure::of_damage(
      formatted("{}: corruption at offset {}, after transaction {}: {}", path, where.offset,
                to_text(last), what),
      formatted(". Nothing was changed. Choices: {}; or, on a single server, discard every "
                "transaction after {}: run 'truncate -s {} {}', move the later files of {} away, "
                "and remove {} and {} if they exist",
                usual_choices, to_text(last), where.offset, path, disk.full_path(log_directory),
                disk.full_path(clean_file), disk.full_path(tail_file)));
}

}  // namespace troupe::storage
