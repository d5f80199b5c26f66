#include "runtime/server/offline/zookeeper/recovery.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>

#include "actors/learner/readers/snapshot_file.hpp"
#include "actors/learner/readers/transaction.hpp"
#include "actors/learner/readers/znodes.hpp"
#include "runtime/server/offline/zookeeper/byte_source.hpp"
#include "runtime/server/offline/zookeeper/log_file.hpp"

namespace troupe::offline::zookeeper {
namespace {

constexpr std::uint64_t progress_interval = 250'000;

std::string place_in(const std::string& path, std::uint64_t offset) {
  return formatted("{}, offset {}", path, offset);
}

/// Opens the file at the first read, so that one handler reports all errors.
byte_source lazy_source(const std::string& path) {
  return [path, source = byte_source{}](std::span<char> into) mutable {
    if (!source) {
      source = file_source(path);
      if (path.ends_with(".gz")) source = gzip_source(std::move(source));
      if (path.ends_with(".snappy")) source = snappy_source(std::move(source));
    }
    return source(into);
  };
}

class recovery_run {
public:
  recovery_run(const data_files& files, const reporter& report) : files_(files), report_(report) {}

  recovered_tree run(bool ignore_digest) {
    load_newest_valid_snapshot();
    const auto& logs = files_.logs;
    // The first file that is needed is the newest one that starts at or before the next zxid.
    auto log = std::ranges::upper_bound(logs, result_.last.next(), {}, &data_file::at);
    if (log != logs.begin()) --log;
    try {
      for (; log != logs.end(); ++log)
        replay(log->path);
      check_log_is_complete();
    } catch (const read_error& problem) {
      if (invalid_.empty()) throw;
      throw read_error{formatted("{}. The older files cannot replace this snapshot: {}",
                                 invalid_.front().error, problem.what())};
    }
    check_digest(ignore_digest);
    check_nothing_is_lost();
    result_.missing_log = result_.snapshot.empty() ? find_missing_start() : find_old_log();
    try {
      result_.tree->finish(result_.last);
    } catch (const read_error& problem) {
      throw read_error{formatted("{}: {}", result_.snapshot, problem.what())};
    }
    return std::move(result_);
  }

private:
  struct invalid_snapshot {
    zxid at;
    std::string error;
    bool reached = false;  ///< The recovered history passes through `at`.
  };

  void load_newest_valid_snapshot() {
    for (auto file = files_.snapshots.rbegin(); file != files_.snapshots.rend(); ++file) {
      report_.progress("reading " + file->path);
      result_.tree.reset();  // Two trees at once would double the memory.
      result_.tree = std::make_unique<data_tree>();
      buffered_input input{lazy_source(file->path)};
      std::uint64_t count = 0;
      try {
        snapshot_ = read_snapshot(input, *result_.tree, [&] {
          if (++count % progress_interval == 0)
            report_.progress(formatted("{} znodes read", count));
        });
      } catch (const read_error& problem) {
        invalid_.push_back(
            {file->at, formatted("{}: {}", place_in(file->path, input.offset()), problem.what())});
        continue;
      }
      result_.snapshot = file->path;
      snapshot_transaction_ = file->at.counter() != 0 ? file->at : snapshot_.newest;
      if (snapshot_.digest && snapshot_.digest->at == file->at) {
        digest_ = snapshot_.digest->value;
        digest_file_ = file->path;
        digest_offset_ = input.offset();
      }
      return advance_to(file->at);
    }
    result_.tree = std::make_unique<data_tree>();
    result_.tree->add_built_in_nodes();
    advance_to({});
  }

  void advance_to(zxid at) {
    result_.last = at;
    for (auto& snapshot : invalid_)
      snapshot.reached = snapshot.reached || snapshot.at == at;
  }

  void check_order(zxid next) const {
    // A member of 3.4 has no snapshot until its first writes, but it always has its epoch.
    const bool lacks_start = result_.last == zxid{} && next.epoch() > 1 &&
                             result_.snapshot.empty() && !files_.current_epoch;
    if (follows(result_.last, next) && !lacks_start) return;
    throw read_error{formatted("the transactions between {} and {} are missing",
                               to_string(result_.last), to_string(next))};
  }

  void replay(const std::string& path) {
    report_.progress("replaying " + path);
    log_file log{lazy_source(path)};
    try {
      while (const auto transaction = log.next()) {
        const auto at = zxid_of(*transaction);
        newest_logged_ = std::max(newest_logged_, at);
        if (at <= result_.last) continue;
        check_order(at);
        const auto applied = apply_transaction(*transaction, *result_.tree);
        if (applied.digest || applied.changed_znodes) {
          digest_ = applied.digest;
          digest_file_ = path;
          digest_offset_ = log.offset();
        }
        advance_to(at);
        if (++result_.transactions % progress_interval == 0)
          report_.progress(formatted("{} transactions replayed", result_.transactions));
      }
    } catch (const read_error& problem) {
      throw read_error{formatted("{}: {}", place_in(path, log.offset()), problem.what())};
    }
    log_end_ = place_in(path, log.offset());
    if (log.is_torn())
      report_.warning(log_end_ +
                      ": the last entry is incomplete, as after a crash, and is ignored; no action "
                      "is needed, unless the file is an incomplete copy");
  }

  void check_log_is_complete() const {
    if (snapshot_.newest <= result_.last) return;
    throw read_error{formatted("{}: the log has no transaction after {}, but {} holds changes up "
                               "to {}; the end of the log is missing",
                               log_end_.empty() ? files_.log_dir : log_end_,
                               to_string(result_.last), result_.snapshot,
                               to_string(snapshot_.newest))};
  }

  void check_digest(bool ignore_mismatch) {
    if (!digest_) return;
    report_.progress("comparing the tree with ZooKeeper's digest");
    for (const auto encoding : path_encodings) {
      result_.digest_verified = zookeeper_digest(result_.tree->nodes(), encoding) == *digest_;
      if (result_.digest_verified) return;
    }
    const auto problem = formatted("{}: the tree at {} does not match ZooKeeper's digest",
                                   place_in(digest_file_, digest_offset_), to_string(result_.last));
    if (!ignore_mismatch)
      throw read_error{problem + ". If ZooKeeper itself logged digest mismatches, accept this "
                                 "tree with `troupe import --ignore-digest`"};
    report_.warning(problem + ". --ignore-digest accepts it; check the imported data");
  }

  /// No transaction has the zxid of an epoch's start, so only a later digest can vouch for one.
  void check_nothing_is_lost() const {
    for (const auto& snapshot : invalid_) {
      const bool is_vouched_for =
          snapshot.at.counter() == 0 && result_.last > snapshot.at && result_.digest_verified;
      if (!snapshot.reached && !is_vouched_for)
        throw read_error{formatted(
            "{}. The older files cannot replace this snapshot: the log does not lead up to {}",
            snapshot.error, to_string(snapshot.at))};
      report_.warning(snapshot.error + "; this snapshot is skipped, because the older files hold "
                                       "the same data; no action is needed");
    }
  }

  /// Without a snapshot, the first epochs may have had no writes, or their log may be gone.
  std::string find_missing_start() const {
    const auto& misfit = result_.tree->first_misfit();
    if (misfit.empty() || result_.digest_verified || files_.logs.front().at.epoch() <= 1) return {};
    return formatted("there is no usable snapshot, and the log begins with {}, but its change of "
                     "{} depends on earlier writes, which are missing",
                     files_.logs.front().path, misfit);
  }

  /// A log directory that ZooKeeper no longer uses ends before the snapshot. So does the log of a
  /// member that has received a snapshot from its leader, and no transaction since.
  std::string find_old_log() const {
    if (files_.logs.empty()) return {};
    const auto end = std::max(newest_logged_, files_.logs.back().at);
    if (end >= snapshot_transaction_) return {};
    return formatted(
        "the log in {} ends with {}, before {}, so any writes after that snapshot are missing",
        files_.log_dir, to_string(end), result_.snapshot);
  }

  const data_files& files_;
  const reporter& report_;
  recovered_tree result_;
  snapshot_info snapshot_;
  zxid snapshot_transaction_;  ///< A transaction that precedes the loaded snapshot, or is in it.
  zxid newest_logged_;         ///< Also counts the transactions that the snapshot covers.
  std::vector<invalid_snapshot> invalid_;  ///< Newer than the loaded snapshot, newest first.
  std::optional<std::uint64_t> digest_;    ///< ZooKeeper's digest of the current znodes.
  std::string digest_file_;
  std::uint64_t digest_offset_ = 0;
  std::string log_end_;  ///< File and offset; empty before the first log.
};

}  // namespace

recovered_tree recover(const data_files& files, bool ignore_digest, const reporter& report) {
  return recovery_run{files, report}.run(ignore_digest);
}

}  // namespace troupe::offline::zookeeper
