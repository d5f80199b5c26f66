#include "worker/open_mount.hpp"

#include <algorithm>
#include <utility>

namespace scheduler::worker {
namespace {

/// Returns `path` if every client has `permission` there or can grant it, otherwise an empty
/// string.
kj::Promise<std::string> path_if_open(troupe::client::session& session, const std::string& path,
                                      std::int32_t permission) {
  return session.submit(troupe::read_op{troupe::get_acl_op{path}})
      .then([path, permission](troupe::client::answer&& got) {
        const auto opens = [permission](const auto& entry) {
          return entry.who.scheme == "world" &&
                 (entry.permissions & (permission | troupe::permission_admin)) != 0;
        };
        return std::any_of(got.read.acl.begin(), got.read.acl.end(), opens) ? path : std::string{};
      });
}

}  // namespace

kj::Promise<std::vector<std::string>> find_open_znodes(troupe::client::session& session,
                                                       const layout& paths) {
  const std::pair<std::string, std::string> needs_grants{"access_control", "on"};
  if (std::ranges::count(session.server_facts(), needs_grants) != 0)
    return std::vector<std::string>{};
  return session.submit(troupe::read_op{troupe::get_children_op{paths.folder("events")}})
      .then([&session, paths](troupe::client::answer&& got) {
        const auto jobs = got.read.names.to_vector();
        auto checks = kj::heapArrayBuilder<kj::Promise<std::string>>(jobs.size() + 2);
        checks.add(path_if_open(session, paths.folder("jobs"), troupe::permission_write));
        checks.add(path_if_open(session, paths.folder("events"), troupe::permission_create));
        for (const auto& job : jobs)
          checks.add(path_if_open(session, paths.events(job), troupe::permission_create));
        return kj::joinPromises(checks.finish());
      })
      .then([](kj::Array<std::string> found) {
        std::vector<std::string> open;
        for (auto& path : found)
          if (!path.empty()) open.push_back(std::move(path));
        return open;
      });
}

}  // namespace scheduler::worker
