#include "actors/storage/wal/directory_opener.hpp"

#include <span>
#include <variant>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/foreign_files.hpp"
#include "actors/storage/files/key_file.hpp"

namespace troupe::storage {
namespace {

void log_recovered(const recovered_facts& found) {
  for (const auto& warning : found.warnings)
    sdk::log::warning(
        "snapshot_unusable",
        {{"reason", warning}, {"do", "if the file is corrupt, check the disk and take a backup"}});
  if (!found.replaced.empty()) {
    sdk::log::error(
        "history_damaged",
        {{"reason", found.replaced},
         {"evidence", found.evidence},
         {"do", "check the disk, and delete the evidence directory when you no longer need it; "
                "this server fetches the leader's state by itself, and cannot vote without it"}});
  } else if (found.epochs.incomplete) {
    sdk::log::warning("history_incomplete",
                      {{"evidence", found.evidence},
                       {"do", "check that the other members have a leader; this server must fetch "
                              "the leader's state before it can vote"}});
  }
  if (found.rewritten)
    sdk::log::info("history_rewritten", {{"last_zxid", to_text(found.log.last.zxid)}});
  sdk::log::info("storage_opened", {{"last_zxid", to_text(found.log.last.zxid)},
                                    {"committed_zxid", to_text(found.log.committed)},
                                    {"snapshot_zxid", to_text(found.snapshot.value_or(zxid{}))},
                                    {"transactions", found.log.transactions},
                                    {"start_number", found.epochs.start_number},
                                    {"clean_shutdown", found.clean}});
}

std::optional<failure> check_directory(sdk::disk& disk) {
  const auto found = examine_directory(disk);
  const auto judged = judge_history(found);
  if (!judged.allows()) return failure{judged.reason};
  if (judged.action == history_action::warn) {
    sdk::log::warning("zookeeper_files_ignored",
                      {{"path", found.path},
                       {"files", found.zookeeper_files},
                       {"do", "if you need ZooKeeper's data, see docs/start/migration.md; "
                              "otherwise no action is needed"}});
  }
  return {};
}

/// A start on a full disk would change the directory and then fail. Only a write can prove that
/// there is space: `free_bytes` ignores quotas, and is 0 if the free space is unknown.
sdk::io_status probe_space(sdk::disk& disk, std::uint64_t needed) {
  if (disk.free_bytes() >= 2 * needed) return {};
  const auto write = [&]() -> sdk::io_status {
    auto file = disk.open(space_probe, sdk::disk::mode::create);
    if (!file) return file.error();
    const std::string zeros(4096, '\0');
    for (std::uint64_t at = 0; at < needed; at += zeros.size()) {
      if (auto error = (*file)->write_at(at, std::as_bytes(std::span{zeros}))) return error;
    }
    return (*file)->sync();
  };
  auto write_error = write();
  auto remove_error = disk.remove(space_probe);
  return write_error ? write_error : remove_error;
}

}  // namespace

std::optional<failure> directory_opener::choose_format() {
  auto& ports = context_.ports;
  format_.compress = context_.settings.compress;
  if (const auto& path = context_.settings.key_file) {
    auto keys = read_key_file(ports.disk, *path);
    if (!keys) return keys.error();
    format_.keys = std::move(*keys);
    format_.random = [&entropy = ports.entropy](std::size_t size) { return entropy.secret(size); };
  }
  return check_keys(ports.disk, format_.keys);
}

void directory_opener::open() {
  auto& disk = context_.ports.disk;
  // Taking the lock writes to the directory, which a start with a wrong key must not do.
  if (const auto error = choose_format()) return context_.fail(error->message);
  if (const auto error = disk.make_directory("")) return context_.fail(error->message);
  if (const auto error = check_directory(disk)) return context_.fail(error->message);
  // The lock precedes recovery: two servers on one log would overwrite each other's history.
  auto lock = disk.lock();
  if (!lock) return context_.fail(lock.error().message);
  lock_ = std::move(*lock);
  recover(context_.ports.entropy.number());
}

void directory_opener::recover(std::uint64_t new_instance) {
  if (context_.stopping) return;
  TROUPE_CHECK(lock_, "recovery runs only in a locked directory");
  using opened = result<std::unique_ptr<recovery>>;
  using attempt = std::variant<sdk::io_error, opened>;
  context_.jobs.run(
      lane::log,
      [&disk = context_.ports.disk, server = server_, new_instance, format = format_,
       policy = context_.settings.damage,
       needed = context_.settings.journal.first_segment_bytes]() -> attempt {
        // A single server skips the probe, because its recovery may free the space.
        if (policy == on_damage::replace) {
          if (auto error = probe_space(disk, needed)) return *error;
        }
        return recovery::open(disk, server, new_instance, policy, format);
      },
      [this, new_instance](attempt& outcome) {
        auto* found = std::get_if<opened>(&outcome);
        if (!found) return wait_for_space(new_instance, std::get<sdk::io_error>(outcome));
        if (!*found) return context_.fail(found->error().message);
        log_recovered(found->value()->facts());
        on_open_(std::move(found->value()));
      });
}

void directory_opener::wait_for_space(std::uint64_t new_instance, const sdk::io_error& error) {
  if (!error.may_pass()) return context_.fail(error.message);
  if (!retry_timer_) {
    sdk::log::warning("waiting_for_space",
                      {{"path", context_.ports.disk.full_path(log_directory)},
                       {"reason", error.message},
                       {"do", "follow the advice in the reason; the server retries by itself"}});
  }
  retry_timer_ = context_.jobs.after(context_.settings.space_retry,
                                     [this, new_instance] { recover(new_instance); });
}

void directory_opener::watch(directory_watch::segment_source segment) {
  watch_.emplace(context_.ports, std::move(segment), [this](const std::string& loss) {
    context_.jobs.post([this, loss] {
      context_.fail(
          formatted("the data directory {} was changed while the server was using it: {}. The "
                    "server stops, because a later start might not find its writes. Choices: if "
                    "the files were only moved, move the originals back; {}",
                    context_.ports.disk.full_path(""), loss, usual_choices));
    });
  });
}

void directory_opener::release() {
  retry_timer_.reset();
  watch_.reset();
  lock_.reset();
}

}  // namespace troupe::storage
