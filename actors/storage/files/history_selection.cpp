#include "actors/storage/files/history_selection.hpp"

#include <algorithm>
#include <cerrno>
#include <span>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/text.hpp>

#include "actors/storage/codec/txn_time.hpp"
#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/log_walk.hpp"

namespace troupe::storage {
namespace {

struct located_point {
  log_place place;  ///< Behind the transaction.
  wall_time time;   ///< As `history_manifest::point_time`.
};

class history_selector {
public:
  /// The survey has a base.
  history_selector(sdk::disk& disk, housekeeper& keeper, const history_query& query,
                   history_survey survey)
      : disk_(disk), keeper_(keeper), query_(query), survey_(std::move(survey)),
        // A snapshot may have overtaken the request. It contains only committed transactions.
        newest_(std::max(query.newest, survey_.bases.front().at)) {
    for (const auto& segment : survey_.log)
      headers_.push_back(segment.header.value_or(segment_header{}));
  }

  sdk::io_result<selected_history> select() {
    auto& manifest = selected_.manifest;
    manifest.newest = newest_;
    manifest.instance = query_.instance;
    if (auto bad = resolve_point()) return *bad;
    const bool clamps =
        manifest.outcome == history_outcome::too_old && !query_.request.with_snapshot;
    if (manifest.outcome != history_outcome::found && !clamps) return std::move(selected_);
    const auto start = query_.request.with_snapshot ? add_snapshot() : manifest.point;
    if (!start) return start.error();
    if (auto bad = add_segments(*start)) return *bad;
    keeper_.hold(*start);
    selected_.held = *start;
    return std::move(selected_);
  }

private:
  sdk::io_status resolve_point() {
    const auto oldest = survey_.bases.front().at;
    if (const auto* id = std::get_if<zxid>(&query_.request.point)) {
      if (*id < oldest) return set_point(history_outcome::too_old, locate(oldest));
      if (*id > newest_) return set_point(history_outcome::in_future, locate(newest_));
      const auto found = locate(*id);
      const bool exists = found && found->place.point.zxid == *id;
      return set_point(exists ? history_outcome::found : history_outcome::no_such_zxid, found);
    }
    const auto time = std::get<wall_time>(query_.request.point);
    const auto step = last_step_back_to(time);
    if (!step) return step.error();
    for (auto index = headers_.size(); index-- > 0;) {
      const auto& first_time = survey_.log[index].first_time;
      const auto previous = headers_[index].previous;
      if (previous > newest_ || (previous >= *step && (!first_time || *first_time > time)))
        continue;
      const auto found = walk(index, newest_, time, *step);
      if (found && found->place.point.zxid < oldest) break;
      return set_point(history_outcome::found, found);
    }
    // Before the first transaction there is no change to miss, but also no state to go back to.
    const bool is_complete = oldest == zxid{} && !query_.request.with_snapshot;
    return set_point(is_complete ? history_outcome::found : history_outcome::too_old,
                     locate(oldest));
  }

  /// The newest transaction in the log that sets the clock back to `time` or earlier, or 0. The
  /// transactions before it can have later times.
  sdk::io_result<zxid> last_step_back_to(wall_time time) const {
    const auto& steps = query_.now.steps.all();
    for (auto step = steps.rbegin(); step != steps.rend(); ++step) {
      if (step->zxid <= headers_.front().previous) break;
      if (step->size >= milliseconds{0} || step->zxid > newest_) continue;
      const auto found = locate(step->zxid);
      if (!found) return found.error();
      if (found->time <= time) return step->zxid;
    }
    return zxid{};
  }

  sdk::io_status set_point(history_outcome outcome, const sdk::io_result<located_point>& found) {
    if (!found) return found.error();
    selected_.manifest.outcome = outcome;
    selected_.manifest.point = found->place.point.zxid;
    selected_.manifest.point_time = found->time;
    return {};
  }

  /// Finds the last transaction up to `at`.
  sdk::io_result<located_point> locate(zxid at) const {
    // The walk begins before the transaction, if it can, to learn its time.
    std::size_t index = 0;
    while (index + 1 < headers_.size() && headers_[index + 1].previous < at)
      ++index;
    return walk(index, at, wall_time{INT64_MAX});
  }

  /// Walks from the start of a segment over the transactions up to `last` and up to `time`. The
  /// times of the transactions before `step` do not count.
  sdk::io_result<located_point> walk(std::size_t index, zxid last, wall_time time,
                                     zxid step = {}) const {
    log_extent extent{{}, query_.durable_end, newest_};
    for (const auto& header : std::span{headers_}.subspan(index))
      extent.segments.push_back({header.number, {header.previous, header.history_hash}});
    log_walk log{disk_, query_.instance, std::move(extent), query_.keys};
    located_point found{log.place(), {}};
    while (found.place.point.zxid < last || found.time == wall_time{}) {
      const auto read = log.next();
      if (!read) return read.error();
      const auto& next = *read;
      if (!next) break;
      const auto next_time = time_of_transaction(next->body).value_or(found.time);
      if (next->zxid > last || (next_time > time && next->zxid >= step)) {
        if (found.time == wall_time{}) found.time = next_time;
        break;
      }
      found = {log.place(), next_time};
    }
    return found;
  }

  /// Adds the newest valid snapshot up to the point, unless the log is whole. Returns its zxid.
  sdk::io_result<zxid> add_snapshot() {
    const auto point = selected_.manifest.point;
    for (auto base = survey_.bases.rbegin(); base != survey_.bases.rend(); ++base) {
      if (base->at == zxid{}) return base->at;
      if (base->at > point || !keeper_.is_valid(base->at)) continue;
      selected_.manifest.files.push_back({snapshot_path(base->at), base->snapshot_bytes});
      return base->at;
    }
    return sdk::io_error{
        EBADMSG, formatted("every snapshot up to {} is corrupt or unreadable", to_text(point))};
  }

  sdk::io_status add_segments(zxid after) {
    if (after >= newest_) return {};
    const auto end = locate(newest_);
    if (!end) return end.error();
    const auto& place = end->place;
    if (place.point.zxid != newest_)
      return sdk::io_error{EBADMSG, "the log lacks transaction " + to_text(newest_)};
    auto& files = selected_.manifest.files;
    const auto first = survey_.segment_after(after);
    for (const auto& header : headers_) {
      // The next header has the exact length of a segment, without its unused space.
      if (header.number > first && header.number <= place.at.segment)
        files.push_back({segment_path(header.previous_end.segment), header.previous_end.offset});
    }
    if (place.index > 0) {
      auto reader = segment_reader::open(disk_, query_.instance, place.at.segment, query_.keys);
      auto tail = reader ? reader->shortened_record(place.at.offset, place.index, query_.nonce)
                         : reader.error();
      if (!tail) return tail.error();
      selected_.tail = std::move(*tail);
    }
    files.push_back({segment_path(place.at.segment), place.at.offset + selected_.tail.size()});
    return {};
  }

  sdk::disk& disk_;
  housekeeper& keeper_;
  const history_query& query_;
  const history_survey survey_;
  const zxid newest_;
  std::vector<segment_header> headers_;  ///< One for each entry of `survey_.log`.
  selected_history selected_;
};

}  // namespace

sdk::io_result<selected_history> select_history(sdk::disk& disk, housekeeper& keeper,
                                                const history_query& query) {
  auto survey = keeper.survey(query.durable_end.segment, query.now);
  if (!survey) return survey.error();
  if (survey->bases.empty())
    return sdk::io_error{EBADMSG,
                         "no readable log reaches back to a snapshot or to the first transaction"};
  return history_selector{disk, keeper, query, std::move(*survey)}.select();
}

}  // namespace troupe::storage
