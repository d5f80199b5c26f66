/// Recognises other schedulers' files, and names Troupe's keys for theirs.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace troupe::cli {

/// If `text` is a Kubernetes CronJob or Job, or a systemd timer or service, returns an error of
/// several lines that lists Troupe's key for each of its settings.
/// @param keys are those at the top level of `text`.
std::optional<std::string> foreign_format_error(const std::string& name, std::string_view text,
                                                const std::set<std::string>& keys);

/// Returns what to write in place of a key of Kubernetes or systemd, or an empty text.
std::string foreign_key_hint(std::string_view key);

}  // namespace troupe::cli
