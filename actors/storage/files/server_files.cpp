#include "actors/storage/files/server_files.hpp"

#include <limits>
#include <string>

#include <troupe/base/text.hpp>
#include <troupe/sdk/replace_file.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/replacement.hpp"
#include "actors/storage/files/small_file.hpp"
#include "actors/storage/files/start_failure.hpp"

namespace troupe::storage {
namespace {

constexpr const char* identity_title = "troupe-identity";
constexpr const char* epochs_title = "troupe-epochs";
constexpr const char* member_title = "troupe-member";
constexpr const char* shared_title = "troupe-shared";
constexpr const char* offered_title = "troupe-offered";

/// Older releases print this text when they refuse the directory, so it says what to do. It is part
/// of the format, and `level_of_identity` recognises the directories of every release by it.
std::string identity_version(feature_level required) {
  if (required < feature_level::v0_3) return "1";
  if (required == feature_level::v0_3) {
    return "2 (NOT DAMAGED: this is valid data of Troupe 0.3.0 or later. Ignore the choices below, "
           "and do not empty or restore the directory. To downgrade, first run the newer release "
           "with --set broadcast.allow_downgrade=true until it logs downgrade_allowed)";
  }
  return formatted("{} (NOT DAMAGED: this is valid data of feature level {}. Ignore the choices "
                   "below, and do not empty or restore the directory. Run Troupe 0.{}.0 or later)",
                   to_string(required), to_string(required), to_string(required));
}

/// Returns the level whose version the file `identity` has, or `none` for any other version.
feature_level level_of_identity(std::string_view text) {
  for (auto level = program_level; level >= feature_level::v0_3;
       level = static_cast<feature_level>(static_cast<int>(level) - 1)) {
    if (text.starts_with(formatted("{} {}\n", identity_title, identity_version(level))))
      return level;
  }
  return feature_level::none;
}

std::vector<fact> facts_of(const directory_identity& identity) {
  return {{"server", identity.server.value}, {"instance", identity.instance, true}};
}

std::vector<fact> facts_of(const epoch_facts& epochs) {
  return {
      {"accepted", epochs.accepted}, {"current", epochs.current}, {"start", epochs.start_number}};
}

/// Reads the values of `facts` from a file. False if there is none.
result<bool> read_facts(sdk::disk& disk, const char* path, const char* title,
                        std::vector<fact>& facts, std::string_view version = "1") {
  const auto text = read_small_file(disk, path);
  if (!text) return failure{text.error().message};
  if (!*text) return false;
  auto bad = decode_facts(**text, title, facts, version);
  for (const auto& one : facts) {
    if (!one.hexadecimal && one.value > std::numeric_limits<std::uint32_t>::max()) {
      bad = formatted("the value of {} is too large", one.key);
    }
  }
  if (bad) {
    return failure{formatted("{}: this file is corrupt: {}. Choices: {}", disk.full_path(path),
                             *bad, usual_choices)};
  }
  return true;
}

std::uint32_t narrow(const fact& one) { return static_cast<std::uint32_t>(one.value); }

}  // namespace

result<std::optional<directory_identity>> read_identity(sdk::disk& disk) {
  auto facts = facts_of(directory_identity{});
  const auto text = read_small_file(disk, identity_file);
  if (!text) return failure{text.error().message};
  const auto level = level_of_identity(text->value_or(""));
  const auto found =
      read_facts(disk, identity_file, identity_title, facts, identity_version(level));
  if (!found) return found.error();
  if (!*found) return std::optional<directory_identity>{};
  return std::optional{directory_identity{{narrow(facts[0])}, facts[1].value, level}};
}

sdk::io_status write_identity(sdk::disk& disk, const directory_identity& identity) {
  const auto version = identity_version(identity.required_level);
  return sdk::replace_file(disk, identity_file,
                           encode_facts(identity_title, facts_of(identity), version));
}

result<std::optional<epoch_facts>> read_epochs(sdk::disk& disk) {
  auto facts = facts_of(epoch_facts{});
  const auto found = read_facts(disk, epochs_file, epochs_title, facts);
  if (!found) return found.error();
  if (!*found) return std::optional<epoch_facts>{};
  epoch_facts epochs{narrow(facts[0]), narrow(facts[1]), narrow(facts[2])};
  std::vector<fact> nothing;
  const auto noted = read_facts(disk, member_file, member_title, nothing);
  if (!noted) return noted.error();
  const auto lost = read_loss(disk);
  if (!lost) return lost.error();
  epochs.incomplete = lost->has_value();
  epochs.member = (*noted || epochs.current != 0) && !epochs.incomplete;
  const auto shared = read_facts(disk, shared_file, shared_title, nothing);
  if (!shared) return shared.error();
  epochs.shared = *shared;
  const auto offered = read_facts(disk, offered_file, offered_title, nothing);
  if (!offered) return offered.error();
  epochs.offered = *offered;
  return std::optional{epochs};
}

sdk::io_status write_epochs(sdk::disk& disk, const epoch_facts& epochs, const epoch_facts& before) {
  // Before the claim that may make it so: without the claim it means nothing.
  if (epochs.shared && !before.shared) {
    if (auto bad = sdk::replace_file(disk, shared_file, encode_facts(shared_title, {}))) return bad;
  }
  if (epochs.offered && !before.offered) {
    const auto text = encode_facts(offered_title, {});
    if (auto bad = sdk::replace_file(disk, offered_file, text)) return bad;
  }
  // A member that has promised nothing yet is harmless; a promise that does not count is not.
  if (epochs.member && epochs.current == 0) {
    if (auto bad = sdk::replace_file(disk, member_file, encode_facts(member_title, {}))) return bad;
  }
  if (auto bad = sdk::replace_file(disk, epochs_file, encode_facts(epochs_title, facts_of(epochs))))
    return bad;
  // A server that goes on alone makes a history that nobody else has.
  if (before.shared && !epochs.shared) {
    if (auto bad = disk.remove(shared_file)) return bad;
    if (auto bad = disk.sync_directory("")) return bad;
  }
  if (before.offered && !epochs.offered) {
    if (auto bad = disk.remove(offered_file)) return bad;
    if (auto bad = disk.sync_directory("")) return bad;
  }
  // Behind the claim that makes up for it. If a crash comes between, it is made up for once more.
  if (before.incomplete && !epochs.incomplete) return forget_loss(disk);
  return {};
}

}  // namespace troupe::storage
