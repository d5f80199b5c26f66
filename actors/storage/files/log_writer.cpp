#include "actors/storage/files/log_writer.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>

#include <troupe/base/check.hpp>

#include "actors/storage/files/clean_mark.hpp"
#include "actors/storage/files/removal.hpp"
#include "actors/storage/files/tail_note.hpp"

namespace troupe::storage {
namespace {

constexpr std::uint64_t page = 4096;
/// The memory of a larger batch is given back.
constexpr std::size_t most_kept_bytes = 1024 * 1024;
/// A smaller batch is not worth aligning.
constexpr std::size_t min_aligned_batch_bytes = 256 * 1024;

std::size_t max_size_in_log(const batch& all) noexcept {
  std::size_t bytes = segment_header_size + mark_size + packed_batch_overhead;
  for (const auto& txn : all.txns)
    bytes += size_in_log(txn);
  return bytes;
}

}  // namespace

log_writer::log_writer(sdk::disk& disk, std::uint64_t instance, position end, history_point last,
                       bool direct, std::shared_ptr<tail_note> tail, file_format format)
    : disk_(disk), instance_(instance), direct_(direct), tail_(std::move(tail)),
      format_(std::move(format)), end_(end), last_(last) {}

/// The buffer never grows while it is filled, because that would copy it. A large batch starts at
/// the same offset of a page in memory as in the file, so a direct write needs no aligned copy.
void log_writer::reset_buffer(std::uint64_t offset, std::size_t max_bytes) {
  buffer_.clear();
  buffer_.reserve(max_bytes + 2 * page);  // For the lead, and for the rest of the last page.
  const auto address = reinterpret_cast<std::uintptr_t>(buffer_.data());
  lead_ = direct_ && max_bytes >= min_aligned_batch_bytes ? (offset - address) % page : 0;
  buffer_.resize(lead_);
}

void log_writer::begin_segment(const prepared_segment& next) {
  TROUPE_CHECK(next.number > end_.segment, "segment numbers only grow");
  buffer_ += encode(segment_header{next.number, instance_, end_, last_.zxid, last_.hash,
                                   format_.segment_version()});
  if (format_.keys) {
    auto key = format_.keys->make_data_key(buffered(), format_.random);
    record_codec{instance_, next.number}.add_key(buffer_, key.envelope);
    packer_.emplace(std::move(key.cipher));
  } else if (format_.compress) {
    packer_.emplace(std::nullopt);
  }
  file_ = next.file;
  capacity_ = next.capacity;
}

void log_writer::add_transactions(const record_codec& codec, const std::vector<encoded_txn>& txns) {
  if (!packer_) {
    for (const auto& one : txns)
      codec.add_transaction(buffer_, one.zxid, one.body.view());
    return;
  }
  if (txns.empty()) return;
  // The writer leaves a segment after a failed write, so it uses no offset twice with one key.
  const auto offset = end_.offset + buffered().size();
  const auto body = packer_->pack(txns, format_.compress, offset, counter_nonce(offset));
  codec.add_packed(buffer_, txns.back().zxid, body);
  packed_bytes_ = record_size(body.size());
}

sdk::io_result<written_batch> log_writer::commit(const batch& all) {
  TROUPE_CHECK(!batch_unfinished_, "a batch is written only after the last one has succeeded");
  batch_unfinished_ = true;
  reset_buffer(all.next ? 0 : end_.offset, max_size_in_log(all));
  const auto synced_through = end_;
  const auto last_before = last_;
  if (all.next) {
    begin_segment(*all.next);
    end_ = {all.next->number, 0};
  }
  TROUPE_CHECK(file_ != nullptr, "a segment is open when a batch is written");
  const record_codec codec{instance_, end_.segment};
  const auto newest = all.txns.empty() ? last_.zxid : all.txns.back().zxid;
  codec.add_mark(buffer_, synced_through, std::min(all.committed, newest));
  written_batch done;
  done.points.reserve(all.txns.size());
  for (const auto& one : all.txns) {
    TROUPE_CHECK(follows(last_.zxid, one.zxid), "the log has no gaps");
    last_ = extend(last_, one.zxid, one.body.view());
    done.points.push_back(last_);
  }
  add_transactions(codec, all.txns);
  if (auto bad = write_out()) {
    if (!bad->no_space()) return *bad;
    const auto kept = keep_written_records(all);
    if (!kept) return kept.error();
    done.no_space = std::move(bad->message);
    done.points.resize(*kept);
    if (end_.offset == 0) done.unused = all.next;
    go_on_after(done.unused ? synced_through : end_,
                done.points.empty() ? last_before : done.points.back());
  }
  if (tail_ && !done.unused) {
    auto bad =
        all.next ? tail_->begin_segment(end_.segment, capacity_) : tail_->advance(synced_through);
    if (bad) return *bad;
  }
  done.end = end_;
  batch_unfinished_ = false;
  return done;
}

written_batch log_writer::refuse(const batch& all, std::string no_space) {
  go_on_after(end_, last_);
  return {end_, {}, std::move(no_space), all.next};
}

/// A start would find every complete record of the failed write, and removing those records would
/// need space too. They therefore stay in the log, and count as written once they are synced.
sdk::io_result<std::size_t> log_writer::keep_written_records(const batch& all) {
  if (auto bad = file_->sync()) return *bad;
  std::string found(buffered().size(), '\0');
  const auto got = file_->read_at(end_.offset, std::as_writable_bytes(std::span{found}));
  if (!got) return got.error();
  found.resize(*got);
  auto intact = static_cast<std::size_t>(
      std::mismatch(found.begin(), found.end(), buffered().begin()).first - found.begin());
  const auto keep = [&](std::size_t bytes) {
    if (bytes > intact) return false;
    intact -= bytes;
    end_.offset += bytes;
    return true;
  };
  std::size_t kept = 0;
  if (all.next && !keep(segment_header_size)) return kept;
  if (all.next && format_.keys && !keep(record_size(envelope_size))) return kept;
  if (!keep(mark_size) || all.txns.empty()) return kept;
  if (packer_) return keep(packed_bytes_) ? all.txns.size() : kept;
  while (kept < all.txns.size() && keep(size_in_log(all.txns[kept])))
    ++kept;
  return kept;
}

sdk::io_status log_writer::write_out() {
  const auto end = end_.offset + buffered().size();
  // A page that is not written whole would have to be read first, unless it is in the cache.
  const auto whole = std::min((end + page - 1) / page * page, capacity_);
  if (whole > end) buffer_.resize(buffer_.size() + (whole - end));
  const auto bytes = std::as_bytes(std::span{buffer_}.subspan(lead_));
  if (direct_) {
    if (auto bad = file_->write_through(end_.offset, bytes)) return bad;
  } else {
    if (auto bad = file_->write_at(end_.offset, bytes)) return bad;
    if (auto bad = file_->sync()) return sdk::io_error{EIO, std::move(bad->message)};
  }
  end_.offset = end;
  if (buffer_.capacity() > most_kept_bytes) std::string{}.swap(buffer_);
  return {};
}

void log_writer::go_on_after(position end, history_point last) {
  end_ = end;
  last_ = last;
  file_.reset();
}

sdk::io_status log_writer::close(zxid committed) {
  TROUPE_CHECK(!batch_unfinished_, "a log is marked clean only after its last batch has succeeded");
  committed = std::min(committed, last_.zxid);
  if (file_) {
    reset_buffer(end_.offset, mark_size);
    record_codec{instance_, end_.segment}.add_mark(buffer_, end_, committed);
    if (auto bad = write_out()) return bad;
    if (tail_) {
      if (auto bad = tail_->end_segment(end_)) return bad;
    }
    if (auto bad = shorten_in_steps(*file_, end_.offset)) return bad;
    if (auto bad = file_->sync()) return bad;
    file_.reset();
  }
  return write_clean_mark(disk_, {end_, last_, committed});
}

}  // namespace troupe::storage
