#include "actors/storage/component.hpp"

#include <chrono>

#include <troupe/base/text.hpp>
#include <troupe/roles/backup.hpp>
#include <troupe/roles/storage.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/file_option.hpp>

#include "actors/storage/files/key_file.hpp"
#include "actors/storage/memory_actor.hpp"
#include "actors/storage/wal_actor.hpp"

namespace troupe::storage {
namespace {

using namespace std::chrono_literals;

constexpr std::int64_t kibibyte = 1024, mebibyte = 1024 * kibibyte, gibibyte = 1024 * mebibyte;

std::vector<sdk::option_spec> wal_options() {
  using spec = sdk::option_spec;
  return {
      spec::bytes("segment_bytes", "Usual size of a log segment. Segments are preallocated and "
                                   "reused. A small volume lowers it.")
          .by_default(64 * mebibyte)
          .between(4 * kibibyte, 4 * gibibyte),
      spec::bytes("first_segment_bytes",
                  "Usual size of the first segment after a start; the next ones grow to "
                  "segment_bytes.")
          .by_default(1 * mebibyte)
          .between(4 * kibibyte, 1 * gibibyte),
      spec::bytes(
          "snapshot_log_bytes",
          "Log size between snapshots. A snapshot is due at a random point between half and all "
          "of it, or earlier by snapshot_transactions, but not before the new log has half the "
          "uncompressed size of the last snapshot. A small volume lowers both sizes.")
          .by_default(128 * mebibyte)
          .between(4 * kibibyte, 1024 * gibibyte),
      spec::integer(
          "snapshot_transactions",
          "Transactions between snapshots. A snapshot is due at a random point between half and "
          "all of them, or earlier by snapshot_log_bytes, but not before the new log has half the "
          "uncompressed size of the last snapshot.")
          .by_default(1'000'000)
          .between(2, 1'000'000'000)
          .counted_in("transactions"),
      spec::integer("snapshots_kept",
                    "Minimum number of valid snapshots to keep, with the whole log after the "
                    "oldest.")
          .by_default(3)
          .between(1, 1000)
          .counted_in("snapshots"),
      spec::duration("retain", "How long history is kept for `troupe undo`, `troupe changes` and "
                               "`troupe backup save --at`, as far as retain_bytes and the free "
                               "space allow. With 0s, only snapshots_kept applies.")
          .by_default(24h)
          .between(0s, 10 * 365 * 24h),
      spec::bytes(
          "retain_bytes",
          "Maximum disk space for the extra history that the option retain keeps. That history "
          "also takes at most half of the space that would be free without it.")
          .by_default(1 * gibibyte)
          .between(0, 1024 * gibibyte),
      spec::duration("slow_sync", "A log write that takes longer than this is logged as a warning.")
          .by_default(1s)
          .between(1ms, 1h),
      spec::duration(
          "reactor_sync",
          "While disk syncs take less than this time, the serving thread polls for the result of "
          "a sync, for at most this time, instead of going to sleep. This applies only while one "
          "client writes alone. 0s disables it.")
          .by_default(1ms)
          .between(0s, 10ms),
      spec::boolean("direct_writes", "Bypass the page cache (O_DIRECT) for log writes where the "
                                     "file system allows it. Every batch is synced either way.")
          .by_default(true),
      spec::duration("space_retry",
                     "How long the server waits before it retries a log write on a full disk.")
          .by_default(1s)
          .between(1ms, 1h),
      spec::choice(
          "damage", {"stop", "replace"},
          "What the server does if corruption of its log or snapshots prevents recovery at the "
          "start. With stop, it reports the corruption and exits. With replace, a member of an "
          "ensemble quarantines the files and fetches the leader's data; it still exits if no "
          "other member is known to have a copy.")
          .by_default("stop"),
      spec::choice("compression", {"none", "zstd"},
                   "How batches of the log are compressed. Snapshots are always compressed.")
          .by_default("none"),
      spec::text("encryption_key_file",
                 "File with the keys that encrypt the log and snapshots. It has one key of 64 "
                 "hexadecimal digits per line; the first encrypts, and the others only decrypt.")
          .not_required()
          .secret()  // An operator may paste the key itself.
          .for_example("/etc/troupe/storage.key"),
  };
}

std::vector<sdk::option_problem> check_wal(const sdk::option_values& options) {
  std::vector<sdk::option_problem> problems;
  if (options.bytes("first_segment_bytes") > options.bytes("segment_bytes")) {
    problems.push_back({"first_segment_bytes",
                        "the first segment would be larger than segment_bytes",
                        "lower first_segment_bytes or raise segment_bytes"});
  }
  if (options.has("encryption_key_file") && key_ring::parse(options.text("encryption_key_file"))) {
    problems.push_back({"encryption_key_file", "encryption_key_file is a key, not a file's name",
                        "write the key to a file, and name that file"});
  } else if (const auto text = sdk::examined_file(options, "encryption_key_file")) {
    const auto keys = text->ok() ? key_ring::parse(text->value()) : text->error();
    if (!keys) {
      problems.push_back(
          {"encryption_key_file", "encryption_key_file: " + keys.error().message,
           formatted("{}; a relative path starts at node.data_dir", key_file_advice)});
    }
  }
  return problems;
}

sdk::declarations declare_wal(const sdk::option_values& /*options*/, server_id /*self*/) {
  constexpr const char* owns_directory = "data_directory";
  return {.traits = {owns_directory, role::backup::trait},
          .conflicts = {{owns_directory,
                         {{}, "a data directory holds only one log", "remove one of the two "
                                                                     "storage components"},
                         sdk::severity::error}}};
}

sdk::declarations declare_memory(const sdk::option_values& /*options*/, server_id /*self*/) {
  return {.traits = {sdk::trait::volatile_storage}};
}

wal_settings settings_of(const sdk::component_context& context) {
  const auto& options = context.options;
  wal_settings settings;
  settings.time = context.deployment.time;
  settings.journal.segment_bytes = options.bytes("segment_bytes");
  settings.journal.first_segment_bytes = options.bytes("first_segment_bytes");
  settings.journal.snapshot_log_bytes = options.bytes("snapshot_log_bytes");
  settings.journal.snapshot_transactions =
      static_cast<std::uint64_t>(options.integer("snapshot_transactions"));
  settings.snapshots_kept = static_cast<std::size_t>(options.integer("snapshots_kept"));
  const log_sizes sizes{settings.journal.segment_bytes, settings.journal.snapshot_log_bytes};
  settings.retention = {options.duration("retain"), options.bytes("retain_bytes"), sizes.reserve()};
  settings.slow_sync = options.duration("slow_sync");
  settings.reactor_sync = options.duration("reactor_sync");
  settings.direct_writes = options.boolean("direct_writes");
  settings.space_retry = options.duration("space_retry");
  settings.damage = options.text("damage") == "replace" ? on_damage::replace : on_damage::stop;
  settings.compress = options.text("compression") == "zstd";
  if (options.has("encryption_key_file")) settings.key_file = options.text("encryption_key_file");
  if (settings.compress || settings.key_file)
    settings.journal.batch_overhead = packed_batch_overhead;
  return settings;
}

}  // namespace

sdk::component_type wal_type() {
  return {.name = "storage.wal",
          .summary = "History and snapshots on disk: write-ahead log with group commit.",
          .gives = {role::storage::name, role::storage::version},
          .needs = {},
          .options = wal_options(),
          .on_failure = sdk::failure_policy::stop_node,
          .factory =
              [](sdk::component_context& context) {
                return sdk::component_instance{sdk::spawn_pinned<wal_actor>(
                    context.unit, context.number, context.supervisor, context.ports,
                    settings_of(context), context.deployment.server, context.metrics)};
              },
          .check = check_wal,
          .declare = declare_wal};
}

sdk::component_type memory_type() {
  return {.name = "storage.memory",
          .summary = "Stores nothing on disk: for tests and for data that may be lost.",
          .gives = {role::storage::name, role::storage::version},
          .needs = {},
          .options = {},
          .on_failure = sdk::failure_policy::stop_node,
          .factory =
              [](sdk::component_context& context) {
                return sdk::component_instance{sdk::spawn_pinned<memory_actor>(
                    context.unit, context.number, context.supervisor, context.ports)};
              },
          .check = {},
          .declare = declare_memory};
}

}  // namespace troupe::storage
