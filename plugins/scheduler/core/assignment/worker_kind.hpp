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
  any,      ///< A worker that announces no kind, or a stored class with tasks of both kinds.
  shell,    ///< Executes a task's `command`, and nothing else.
  handler,  ///< A library's function or a pool's actor, which is not given the `command`.
};

/// A worker announces its kind among its features.
inline constexpr std::string_view shell_feature = "only-commands", handler_feature = "no-commands";

/// Only a shell gets a command, and it gets nothing else.
constexpr bool can_execute(worker_kind worker, worker_kind needed) noexcept {
  return needed == worker_kind::any ||
         (worker == worker_kind::shell) == (needed == worker_kind::shell);
}

constexpr worker_kind needed_kind(std::string_view command) noexcept {
  return command.empty() ? worker_kind::handler : worker_kind::shell;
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
  // Releases before 0.9.0 gave this suffix to commands with labels.
  if (path.ends_with(class_suffix(worker_kind::any))) return worker_kind::shell;
  for (const auto kind : {worker_kind::shell, worker_kind::handler})
    if (path.ends_with(class_suffix(kind))) return kind;
  return std::nullopt;
}

}  // namespace scheduler
