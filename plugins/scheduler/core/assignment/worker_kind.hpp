/// Which workers can execute which tasks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace scheduler {

/// What a worker is, or what a task needs.
enum class worker_kind : std::uint8_t {
  any,      ///< A worker that announces no limit, or a task that suits both other kinds.
  shell,    ///< Executes a task's `command`, and nothing else.
  handler,  ///< A library's function or a pool's actor, which is not given the `command`.
};

/// A worker announces its kind among its features.
inline constexpr std::string_view shell_feature = "only-commands", handler_feature = "no-commands";

constexpr bool can_execute(worker_kind worker, worker_kind needed) noexcept {
  return worker == worker_kind::any || needed == worker_kind::any || worker == needed;
}

/// A task that requires labels is sent to their workers on purpose, even if they are handlers.
inline worker_kind needed_kind(std::string_view command, const std::vector<std::string>& labels) {
  if (command.empty()) return worker_kind::handler;
  return labels.empty() ? worker_kind::shell : worker_kind::any;
}

inline worker_kind announced_kind(const std::vector<std::string>& features) {
  if (std::ranges::count(features, handler_feature) > 0) return worker_kind::handler;
  return std::ranges::count(features, shell_feature) > 0 ? worker_kind::shell : worker_kind::any;
}

/// These names are stored, and are part of `describe_task`.
constexpr const char* worker_kind_name(worker_kind kind) noexcept {
  if (kind == worker_kind::shell) return "shell";
  return kind == worker_kind::handler ? "handler" : "any";
}

/// Ends the name of a class in the ready index. It is not in the class's record.
inline std::string class_suffix(worker_kind kind) {
  return std::string{"-"} + worker_kind_name(kind);
}

/// Returns nothing for the class of a leader before 0.6.0, whose tasks may need different kinds.
inline std::optional<worker_kind> kind_of_class(std::string_view path) {
  for (const auto kind : {worker_kind::any, worker_kind::shell, worker_kind::handler})
    if (path.ends_with(class_suffix(kind))) return kind;
  return std::nullopt;
}

}  // namespace scheduler
