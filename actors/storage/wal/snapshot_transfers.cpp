#include "actors/storage/wal/snapshot_transfers.hpp"

#include <troupe/sdk/log.hpp>

namespace troupe::storage {

void snapshot_transfers::open(std::uint64_t token, zxid at_least) {
  if (context_.stopping) return;
  if (transfers_.contains(token))
    return context_.fail_on_bug("storage received read_snapshot twice with one token");
  if (changes_.is_changing() || transfers_.size() == max_transfers)
    return send(token, messages::reading::none{.busy = true});
  const auto opened = transfers_[token] = std::make_shared<transfer>(transfer{token});
  // On this lane, retention cannot remove the snapshot before it is held.
  context_.jobs.run(
      lane::files, [keeper = directory_.keeper] { return keeper->hold_newest(); },
      [this, opened, at_least](sdk::io_result<std::unique_ptr<snapshot_reader>>& file) {
        if (file)
          opened->file = std::move(*file);
        else
          sdk::log::warning("snapshot_not_readable", {{"reason", file.error().message}});
        on_opened(*opened, at_least);
      });
}

void snapshot_transfers::on_opened(transfer& opened, zxid at_least) {
  opened.busy = false;
  if (opened.released) return drop_hold(opened);
  if (!opened.invalid && opened.file && opened.file->header().zxid >= at_least) {
    const auto& header = opened.file->header();
    return send(opened.token, messages::recovery::snapshot_begin{header.zxid, header.tree_digest,
                                                                 header.history_hash});
  }
  // A new snapshot helps if this one is too old, or if the history has no readable snapshot.
  const bool retry = !opened.invalid && (opened.file || directory_.log.durable() != zxid{});
  transfers_.erase(opened.token);
  drop_hold(opened);
  if (retry) context_.request_snapshot();
  send(opened.token, messages::reading::none{.busy = retry});
}

void snapshot_transfers::read_chunk(std::uint64_t token, bool compressed) {
  if (context_.stopping) return;
  const auto found = transfers_.find(token);
  if (found == transfers_.end()) return send(token, messages::reading::none{});
  const auto current = found->second;
  if (std::exchange(current->busy, true))
    return context_.fail_on_bug(
        "storage received next_snapshot_chunk before it answered the previous request");
  TROUPE_CHECK(current->file, "an open transfer holds its snapshot");
  context_.jobs.run(
      lane::reads,
      [current, compressed] {
        return compressed ? current->file->next_frame() : current->file->next();
      },
      [this, current, compressed](result<std::optional<blob>>& chunk) {
        on_chunk(*current, chunk, compressed);
      });
}

void snapshot_transfers::on_chunk(transfer& current, result<std::optional<blob>>& chunk,
                                  bool compressed) {
  current.busy = false;
  if (current.released) return drop_hold(current, !chunk);
  if (current.invalid) return send(current.token, messages::reading::none{});
  if (!chunk) {
    sdk::log::warning("snapshot_not_readable",
                      {{"reason", chunk.error().message}, {"do", "check the disk"}});
    transfers_.erase(current.token);
    drop_hold(current, true);
    context_.request_snapshot();
    return send(current.token, messages::reading::none{});
  }
  if (!*chunk) return send(current.token, messages::reading::end{});
  context_.history_client.send(messages::snapshot_piece{
      current.token, messages::recovery::snapshot_chunk{std::move(**chunk)}, compressed});
}

void snapshot_transfers::release(std::uint64_t token) {
  const auto entry = transfers_.extract(token);
  if (!entry) return;
  auto& ended = *entry.mapped();
  ended.released = true;
  if (!ended.busy) drop_hold(ended);
}

void snapshot_transfers::drop_hold(transfer& ended, bool corrupt) {
  TROUPE_CHECK(!ended.busy, "a snapshot stays held while a job reads it");
  if (!ended.file) return;
  const auto at = ended.file->header().zxid;
  context_.jobs.dispose(lane::files, std::move(ended.file));
  if (ended.invalid || context_.stopping) return;
  context_.jobs.run(
      lane::files, [keeper = directory_.keeper, at, corrupt] { keeper->release(at, !corrupt); },
      [] {});
}

void snapshot_transfers::invalidate() {
  TROUPE_CHECK(changes_.is_changing(), "held snapshots are removed only with the whole history");
  for (const auto& [token, current] : transfers_)
    current->invalid = true;
  transfers_.clear();
}

void snapshot_transfers::send(std::uint64_t token,
                              decltype(messages::snapshot_piece::piece) answer) const {
  context_.history_client.send(messages::snapshot_piece{token, std::move(answer)});
}

}  // namespace troupe::storage
