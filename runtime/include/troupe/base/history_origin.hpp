/// The record of how a data directory got its history (docs/internals/formats.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe {

inline constexpr const char* ensemble_file = "ensemble";
inline constexpr const char* origin_file = "origin";
/// Its existence says that another ensemble has replaced the directory's ensemble.
inline constexpr const char* superseded_file = "superseded";

/// The numbers are part of the peer handshake.
enum class origin_kind : std::uint8_t {
  ordinary,   ///< The history began empty or came from a leader. The directory has no record.
  restored,   ///< From a backup.
  recovered,  ///< A member has left its ensemble with its data.
  imported,   ///< From ZooKeeper's files.
  lost,       ///< The directory is empty, but a marker says that the server once had data.
};

struct history_origin {
  origin_kind kind = origin_kind::ordinary;
  wall_time time = {};             ///< Of the restore or the recovery; 0 if unknown.
  zxid last = {};                  ///< The newest transaction at the restore, recovery or import.
  std::uint64_t source = 0;        ///< The ensemble that the data came from; 0 if unknown.
  std::uint64_t supersedes = 0;    ///< The ensemble whose members must stop; 0 for none.
  std::uint32_t import_epoch = 0;  ///< ZooKeeper's epoch at the import.
  /// ZooKeeper's epoch at the earlier import that this one has replaced; 0 for a first import.
  std::uint32_t replaced_epoch = 0;
  bool operator==(const history_origin&) const = default;
};

std::string encode_origin(const history_origin& origin);
/// Accepts only the texts that `encode_origin` returns.
std::optional<history_origin> decode_origin(std::string_view text);

/// What a server has stored of its ensemble's id.
struct ensemble_tag {
  std::uint64_t id = 0;  ///< 0: the server has no id yet.
  bool strict = false;   ///< Every member has stored the id. Never true without an id.
  bool operator==(const ensemble_tag&) const = default;
};

/// The ensemble id of every copy of a live ZooKeeper. Such a copy can lack acknowledged writes.
inline constexpr std::uint64_t trial_ensemble = 0x7a6f'6f6b'6565'7072;

/// Why a server that follows ZooKeeper refuses a request.
inline constexpr const char* trial_refusal =
    "this server follows a ZooKeeper ensemble, so it takes writes only from ZooKeeper clients; "
    "recipes, access control and other writes need the switch (docs/start/migration.md)";

/// 16 lower-case hexadecimal digits.
std::string ensemble_id_text(std::uint64_t id);
/// Accepts exactly 16 hexadecimal digits that are not all 0.
std::optional<std::uint64_t> parse_ensemble_id(std::string_view text);

}  // namespace troupe
