#include "commands/lock_list.hpp"

#include <unistd.h>

#include <algorithm>
#include <map>
#include <ostream>
#include <vector>

#include <troupe/commands/name_hints.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/times.hpp>

#include "commands/lock_names.hpp"

namespace troupe::cli {
namespace {

/// The results of the method `list`, by path.
using lock_statuses = std::map<std::string, json_value>;

/// A semaphore's holders and waiters can come on two pages.
void merge_status(const json_value& status, lock_statuses& into) {
  const auto [known, is_new] = into.try_emplace(status.at("path").get<std::string>(), status);
  if (is_new) return;
  auto& claims = known->second.at("claims");
  claims.insert(claims.end(), status.at("claims").begin(), status.at("claims").end());
  if (status.at("permits") != 0) known->second["permits"] = status.at("permits");
  if (!status.value("problem", "").empty()) known->second["problem"] = status.at("problem");
}

void read_pages(workplace& at, const lock_address& address, lock_statuses& into) {
  recipe_client client{at, address.mount};
  json_value params{{"path", address.path}};
  for (;;) {
    const auto page = client.call("list", params);
    for (const auto& status : page.at("locks"))
      merge_status(status, into);
    const auto next = page.value("next", "");
    if (next.empty() && page.at("truncated") == true)
      at.err << "troupe: warning: a lock at or below " << harmless(address.path)
             << " has too many holders and waiters to be listed; use `troupe locks show NAME`\n";
    if (next.empty()) return;
    params["after"] = next;
  }
}

json_value row_of(const json_value& status) {
  const auto& claims = status.at("claims");
  const auto holds = [](const json_value& claim) { return claim.at("holds") == true; };
  const auto holders = std::count_if(claims.begin(), claims.end(), holds);
  auto row = status;
  row["holders"] = holders;
  row["waiters"] = std::ssize(claims) - holders;
  if (const auto first = std::find_if(claims.begin(), claims.end(), holds); first != claims.end()) {
    row["kind"] = first->at("kind");
    row["token"] = first->at("token");
    row["since"] = utc_text(first->at("since_ms").get<std::int64_t>());
  }
  if (status.at("semaphore") == true) row["kind"] = "semaphore";
  if (std::any_of(claims.begin(), claims.end(),
                  [](const json_value& claim) { return claim.at("deadlocked") == true; }))
    row["problem"] = "deadlock";
  return row;
}

}  // namespace

void report_free_lock(workplace& at, const std::string& mount, const std::string& path,
                      bool may_be_polled) {
  // The common prefix would make any two paths look alike.
  const auto name_in_mount = [&](const std::string& full) {
    return full.substr(std::min(full.size(), mount.size() + 1));
  };
  recipe_client client{at, mount};
  auto names = listed_names(client, "list", "locks", "path", {{"path", mount}});
  std::ranges::transform(names, names.begin(), name_in_mount);
  const auto hint = name_hint(name_in_mount(path), names);
  if (may_be_polled && hint.empty() && ::isatty(STDERR_FILENO) == 0) return;
  at.err << "troupe: the lock " << harmless(path)
         << " has no holder or waiter; `troupe locks` lists the locks in use" << hint << '\n';
}

int list_locks(workplace& at, const std::string& name, const std::string& mount) try {
  const auto configured = at.with.mounts();
  const auto mounts = mounts_of_type(configured, "recipe.lock");
  lock_statuses statuses;
  if (!name.empty()) {
    const auto address = resolve_lock(name, mount, configured);
    if (!address) {
      at.err << "troupe: " << address.error().message << '\n';
      return name.starts_with('/') ? exit_refused : exit_usage;
    }
    read_pages(at, *address, statuses);
    if (statuses.empty()) report_free_lock(at, address->mount, address->path);
  } else if (mount.empty() && mounts.empty()) {
    throw recipe_refusal{error_code::unimplemented,
                         "the server reports no mount of recipe.lock; add one to its deployment "
                         "file, or name it with `troupe locks list --mount`"};
  } else if (mount.empty()) {
    for (const auto& each : mounts)
      read_pages(at, {each, each}, statuses);
  } else {
    const auto chosen = lock_mount(mount, configured);
    if (!chosen) {
      at.err << "troupe: " << harmless(chosen.error().message) << '\n';
      return exit_usage;
    }
    read_pages(at, {*chosen, *chosen}, statuses);
  }
  auto locks = json_value::array(), rows = json_value::array();
  for (const auto& [path, status] : statuses) {
    locks.push_back(status);
    rows.push_back(row_of(status));
  }
  at.show.record(
      json_value{{"locks", locks}}.dump(),
      table_text(rows, {"path", "kind", "holders", "waiters", "token", "since", "problem"}));
  return exit_ok;
} catch (const recipe_refusal& refusal) {
  at.err << "troupe: " << harmless(refusal.what()) << " (" << to_string(refusal.error) << ")\n";
  return exit_refused;
}

}  // namespace troupe::cli
