// The start: opening the data directory and giving out what is in it.
#include <span>
#include <utility>

#include <troupe/sdk/log.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/foreign_files.hpp"
#include "actors/storage/files/key_file.hpp"
#include "actors/storage/wal_jobs.hpp"

namespace troupe::storage {

namespace messages = role::storage;

namespace {

journal_start start_of(const recovered_facts& facts) {
  return {.committed = facts.log.committed,
          .end = facts.log.end,
          .next_segment = facts.log.highest + 1,
          .history = facts.log.history,
          .bytes_since_snapshot = facts.log.bytes,
          .transactions_since_snapshot = facts.log.transactions,
          .snapshot_bytes = facts.snapshot_bytes,
          .epoch_promised = facts.epochs.accepted};
}

void log_recovered(const recovered_facts& facts) {
  for (const auto& warning : facts.warnings) {
    sdk::log::warning("snapshot_unusable", {{"reason", warning}});
  }
  if (!facts.replaced.empty()) {
    sdk::log::error("history_damaged",
                    {{"reason", facts.replaced},
                     {"evidence", facts.evidence},
                     {"do", "nothing: this server gets everything from its ensemble, and does not "
                            "vote until then. Check the disk; remove the evidence when you need "
                            "it no more"}});
  } else if (facts.epochs.incomplete) {
    sdk::log::warning("history_incomplete", {{"evidence", facts.evidence}});
  }
  if (facts.rewritten)
    sdk::log::info("history_rewritten", {{"last_zxid", to_text(facts.log.last.zxid)}});
  sdk::log::info("storage_opened", {{"last_zxid", to_text(facts.log.last.zxid)},
                                    {"committed_zxid", to_text(facts.log.committed)},
                                    {"snapshot_zxid", to_text(facts.snapshot.value_or(zxid{}))},
                                    {"transactions", facts.log.transactions},
                                    {"start_number", facts.epochs.start_number},
                                    {"clean_shutdown", facts.clean}});
}

/// Refuses to begin an empty tree where the operator probably expects ZooKeeper's. A directory that
/// this program has used before keeps opening, with a warning.
std::optional<failure> check_for_zookeeper(sdk::disk& disk) {
  const auto found = find_zookeeper_files(disk);
  if (found.names.empty()) return {};
  const auto identity = read_identity(disk);
  if (found.has_data && identity && !*identity) {
    return failure{
        "the data directory " + disk.full_path("") + " holds files of Apache ZooKeeper (" +
        found.names +
        "), and Troupe would serve an empty tree. Nothing was changed. To import them, set "
        "node.zookeeper_data_dir to ZooKeeper's dataDir, and node.data_dir to a new directory"};
  }
  sdk::log::warning("zookeeper_files_ignored",
                    {{"path", disk.full_path("")}, {"files", found.names}});
  return {};
}

constexpr std::size_t probe_step = 4096;

/// A start on a full disk would change what it finds and then end. There is no telling but to try:
/// `free_bytes` knows no quotas, and is 0 where nothing is known.
sdk::io_status find_space(sdk::disk& disk, std::uint64_t needed) {
  if (disk.free_bytes() >= 2 * needed) return {};
  const auto write = [&]() -> sdk::io_status {
    auto file = disk.open(space_probe, sdk::disk::mode::create);
    if (!file) return file.error();
    const std::string zeros(probe_step, '\0');
    for (std::uint64_t at = 0; at < needed; at += probe_step) {
      if (auto bad = (*file)->write_at(at, std::as_bytes(std::span{zeros}))) return bad;
    }
    return (*file)->sync();
  };
  auto bad = write();
  if (auto worse = disk.remove(space_probe); worse && !bad) return worse;
  return bad;
}

/// What a piece is called in the role's messages.
struct to_message {
  messages::recovered operator()(const snapshot_header& header) const {
    return {
        messages::recovery::snapshot_begin{header.zxid, header.tree_digest, header.history_hash}};
  }
  messages::recovered operator()(blob& chunk) const {
    return {messages::recovery::snapshot_chunk{std::move(chunk)}};
  }
  messages::recovered operator()(recovered_transactions& all) const {
    if (all.committed) return {messages::recovery::committed{std::move(all.txns)}};
    return {messages::recovery::uncommitted{std::move(all.txns)}};
  }
};

}  // namespace

std::optional<failure> wal_actor::choose_format() {
  format_.compress = settings_.compress;
  if (settings_.key_file) {
    auto keys = read_key_file(ports_.disk, *settings_.key_file);
    if (!keys) return keys.error();
    format_.keys = std::move(*keys);
    format_.random = [&entropy = ports_.entropy](std::size_t size) { return entropy.secret(size); };
  }
  return check_keys(ports_.disk, format_.keys);
}

void wal_actor::open() {
  // Taking the lock writes to the directory, which a start with a wrong key must not do.
  if (const auto bad = choose_format()) return fail(bad->message);
  // Before anything is read: two servers on one log would overwrite each other's history.
  if (const auto status = ports_.disk.make_directory("")) return fail(status->message);
  if (const auto bad = check_for_zookeeper(ports_.disk)) return fail(bad->message);
  auto lock = ports_.disk.lock();
  if (!lock) return fail(lock.error().message);
  lock_ = std::move(*lock);
  open_when_possible(ports_.entropy.number());
}

void wal_actor::open_when_possible(std::uint64_t instance) {
  if (stopping_) return;
  run<opening>(
      log_lane_,
      [&disk = ports_.disk, server = server_, instance, policy = settings_.damage, format = format_,
       needed = settings_.journal.first_segment_bytes]() -> opening {
        // A server that is alone may find space in what its recovery frees.
        if (policy == on_damage::replace) {
          if (auto lack = find_space(disk, needed)) return *lack;
        }
        return recovery::open(disk, server, instance, policy, format);
      },
      [this, instance](opening& tried) {
        if (auto* found = std::get_if<opened>(&tried)) return use_opened(*found);
        const auto& lack = std::get<sdk::io_error>(tried);
        if (!lack.may_pass()) return fail(lack.message);
        if (lack_.empty())
          sdk::log::warning("waiting_for_space", {{"path", ports_.disk.full_path(log_directory)},
                                                  {"reason", lack.message}});
        lack_ = lack.message;
        retry_after(settings_.space_retry, segment_timer_,
                    [this, instance] { open_when_possible(instance); });
        finish_if_idle();
      });
}

void wal_actor::use_opened(opened& found) {
  if (!found) return fail(found.error().message);
  lack_.clear();
  recovery_ = std::move(*found);
  const auto& facts = recovery_->facts();
  log_recovered(facts);
  if (format_.keys) encryption_.update(ports_.disk, *format_.keys, facts.outdated);
  instance_ = facts.identity.instance;
  releases_.emplace(ports_.disk, facts.identity);
  epochs_ = facts.epochs;
  writer_ = std::make_shared<log_writer>(ports_.disk, instance_, facts.log.end, facts.log.last,
                                         settings_.direct_writes, facts.tail, format_);
  keeper_ =
      std::make_shared<housekeeper>(ports_.disk, instance_, settings_.snapshots_kept, format_.keys);
  reader_ = std::make_shared<log_reader>(ports_.disk, instance_, format_.keys);
  if (facts.snapshot) keeper_->trust(*facts.snapshot);
  journal_.emplace(settings_.journal, start_of(facts), ports_.entropy.number());
  watch_directory();
  report_ready();
  if (!stopping_) read_piece();
  refresh_usage();
  drive();
}

void wal_actor::watch_directory() {
  const auto segment = [this] {
    if (closing_ || changing()) return position{};
    return position{journal_->durable_end().segment, journal_->durable_segment_bytes()};
  };
  const auto on_loss = [this](const std::string& loss) {
    const auto reason =
        "the data directory " + ports_.disk.full_path("") +
        " was changed while the server was using it: " + loss +
        ". The server stops, because a later start would not find its writes. Choices: if the "
        "files were only moved, move the originals back; " +
        usual_choices;
    self<handle<job_done>>().send(job_done{[this, reason] { fail(reason); }});
  };
  watch_.emplace(ports_, segment, on_loss);
}

void wal_actor::read_piece() {
  run<piece>(
      log_lane_, [from = recovery_] { return from->next(); },
      [this](piece& found) { use_piece(found); });
}

void wal_actor::use_piece(piece& found) {
  if (!found) return fail(found.error().message);
  ready_piece_ = std::move(found);
  give_piece();
  finish_if_idle();
}

void wal_actor::give_piece() {
  if (!piece_asked_ || !ready_piece_) return;
  piece_asked_ = false;
  auto next = std::exchange(ready_piece_, std::nullopt);
  if (**next) {
    log_client_.send(std::visit(to_message{}, ***next));
    if (!stopping_) read_piece();  // one piece ahead, while the tree loads this one
    return;
  }
  recovered_all_ = true;
  recovery_.reset();
  const auto& history = journal_->history();
  messages::recovery::end end{
      .epochs = {epochs_.accepted, epochs_.current, epochs_.member, epochs_.shared},
      .last = history.last().zxid,
      .start_number = epochs_.start_number,
      .history_hash = history.last().hash,
      .log_after = history.log_after(),
      .epoch_ends = {},
      .blank = !epochs_.member,
      .excludes_older_releases = releases_->excludes_older_releases()};
  for (const auto& point : history.epoch_ends())
    end.epoch_ends.push_back({point.zxid, point.hash});
  log_client_.send(messages::recovered{std::move(end)});
}

}  // namespace troupe::storage
