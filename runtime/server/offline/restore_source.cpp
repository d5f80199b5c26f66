#include "runtime/server/offline/restore_source.hpp"

#include <utility>

#include <troupe/base/history_verdict.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/ensemble_file.hpp>
#include <troupe/sdk/origin_file.hpp>

#include "actors/tree/core/state/restore_record.hpp"

namespace troupe::offline {
namespace {

backup_info with_counts(backup_info info, const stored_tree& stored) {
  info.znodes = stored.state().nodes().size();
  info.sessions = stored.state().sessions().size();
  return info;
}

}  // namespace

result<restore_source> load_backup_source(const std::string& file, const std::string& key_file) {
  const auto keys = read_keys(key_file);
  if (!keys) return keys.error();
  auto stored = stored_tree::load_backup(file, *keys);
  if (!stored) return stored.error();
  const auto header = read_backup_info(file);
  if (!header) return header.error();
  const auto info = with_counts(*header, *stored);
  return restore_source{std::move(*stored), info, info.last.epoch()};
}

result<restore_source> load_directory_source(const std::string& directory,
                                             const std::string& key_file) {
  const auto keys = read_keys(key_file);
  if (!keys) return keys.error();
  const auto history = stored_history::open(directory, *keys);
  if (!history) return history.error();
  const auto ensemble = ensemble_in(history->disk());
  if (const auto verdict = judge_history(evidence::trial{directory, true, ensemble});
      !verdict.allows())
    return failure{verdict.reason};
  if (history->log().last.zxid == zxid{})
    return failure{directory + " holds no transaction; use another member's data, or a backup"};
  auto stored = stored_tree::load(*history);
  if (!stored) return stored.error();
  const backup_source source{history->identity().instance, {last_write_time(*stored), ensemble}};
  const auto info = with_counts({stored->last(), source, stored->encrypted()}, *stored);
  const auto origin = sdk::read_origin(history->disk());
  return restore_source{std::move(*stored), info, history->epochs().accepted, history->identity(),
                        origin ? origin->supersedes : 0};
}

std::optional<failure> check_stopped(const std::string& directory) {
  if (!is_in_use(directory)) return {};
  return failure{formatted("a server is using {}, so its files are changing; stop the server, or "
                           "use 'troupe backup save'",
                           directory)};
}

std::uint64_t ensemble_in(sdk::disk& directory) {
  if (const auto tag = sdk::read_ensemble_file(directory); tag && *tag) return (*tag)->id;
  const auto origin = sdk::read_origin(directory);
  return origin && origin->kind == origin_kind::recovered ? origin->source : 0;
}

wall_time last_write_time(const stored_tree& stored) {
  return tree::last_transaction_time(stored.state());
}

}  // namespace troupe::offline
