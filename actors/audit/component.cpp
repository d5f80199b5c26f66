#include "actors/audit/component.hpp"

#include <cstdint>
#include <vector>

#include "actors/audit/file_actor.hpp"
#include "runtime/base/internal/local_path.hpp"

namespace troupe::audit {
namespace {

std::vector<sdk::option_spec> options() {
  using sdk::option_spec;
  return {
      option_spec::text("path", "Path of the audit log. A relative path starts at node.data_dir.")
          .by_default("audit.log"),
      option_spec::boolean("writes", "Also record writes and recipe calls.").by_default(false),
      option_spec::bytes(
          "max_file_bytes",
          "Size at which the file is rotated; 0B turns rotation off, for use with logrotate.")
          .by_default(64 << 20)
          .between(0, std::int64_t{1} << 40),
      option_spec::integer("max_old_files", "Number of rotated files to keep.")
          .counted_in("files")
          .by_default(9)
          .between(1, 1000),
      option_spec::bytes(
          "max_queued_bytes",
          "Maximum size of the queue of events that wait for the disk. Events that do "
          "not fit are lost and counted.")
          .by_default(16 << 20)
          .between(4 << 10, 1 << 30)};
}

std::vector<sdk::option_problem> check(const sdk::option_values& values) {
  const auto& path = values.text("path");
  if (const auto url = internal::url_in_place_of_path(path))
    return {{"path", url->reason, url->hint}};
  if (!path.empty() && !path.ends_with('/')) return {};
  return {{"path", "the path is empty or ends with a slash",
           "write a path such as /var/log/troupe/audit.log"}};
}

sdk::declarations declare_audit(const sdk::option_values& values, server_id /*self*/) {
  const auto writes_file = "writes " + values.text("path");
  return {.traits = {writes_file},
          .conflicts = {
              {writes_file,
               {"path", "both components write and rotate the same file, which can lose lines",
                "give each its own path"},
               sdk::severity::error}}};
}

}  // namespace

sdk::component_type file_type() {
  sdk::component_type type;
  type.name = "audit.file";
  type.summary = "An audit log of logins, denied requests, ACL changes and administrative actions.";
  type.gives = {role::audit::name, role::audit::version};
  type.options = options();
  type.check = check;
  type.declare = declare_audit;
  type.factory = [](sdk::component_context& context) {
    return sdk::component_instance{sdk::spawn_pinned<file_actor>(context.unit, context)};
  };
  return type;
}

}  // namespace troupe::audit
