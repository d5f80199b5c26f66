/// Calls a mounted scheduler, as a gateway does.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <troupe/roles/overview.hpp>
#include <troupe/roles/recipe.hpp>
#include <troupe/sdk/component_type.hpp>

#include "core/job.hpp"
#include "core/layout.hpp"
#include "decisions/tasks/speaking.hpp"

namespace scheduler_tests {

/// What the hosts of all simulated servers have asked and heard.
struct call_notes {
  struct host {
    troupe::role::recipe::actor recipe;
    troupe::role::recipe::caller self;
    troupe::role::overview::actor overview;
    troupe::role::overview::asker asker;
  };
  std::map<std::string, host> hosts;  ///< by server
  std::map<std::uint64_t, std::string> open;
  std::map<std::uint64_t, troupe::role::recipe::answered> answers;
  std::map<std::uint64_t, std::string> scraped;  ///< the answers to `scrape`
  std::uint64_t last = 0;

  /// The call's number; 0 if the server has no scheduler now. A call without an answer that is not
  /// open was lost with its server.
  std::uint64_t define(const std::string& server, const scheduler::job_definition& job);
  std::uint64_t start(const std::string& server, const std::string& job, const std::string& key);
  std::uint64_t enlist(const std::string& server, troupe::session_id session,
                       const std::string& worker, const std::string& record);
  std::uint64_t poll(const std::string& server, troupe::session_id session,
                     const std::string& worker, std::int64_t timeout_ms);
  std::uint64_t report(const std::string& server, troupe::session_id session,
                       const std::string& worker, const std::string& name, const std::string& text);
  /// `control`: by a session, with a request id.
  std::uint64_t control(const std::string& server, troupe::session_id session,
                        std::uint64_t request, std::uint16_t action,
                        const scheduler::task_name& on);
  std::uint64_t once(const std::string& server, troupe::session_id session, const std::string& name,
                     std::int64_t slot);
  std::uint64_t garbage(const std::string& server, std::uint16_t method);
  /// Asks a server that has a scheduler for what it shows at `/metrics`.
  std::uint64_t scrape(const std::string& server);

  /// What `poll` gave: names and texts.
  std::map<std::string, std::string> polled(std::uint64_t call);

  /// What `control` gave: how many tasks.
  std::uint32_t controlled(std::uint64_t call);

  /// What `report` gave; nothing if the call was refused or lost.
  std::optional<scheduler::hearing> heard(std::uint64_t call);

  /// What `once` gave: whether the slot is the caller's, and the newest one.
  std::pair<bool, std::int64_t> granted(std::uint64_t call);

private:
  std::uint64_t send(const std::string& server, std::uint16_t method, troupe::blob params,
                     troupe::session_id session = {1});
};

/// Their type, for the catalog.
troupe::sdk::component_type host_type(call_notes& notes);

}  // namespace scheduler_tests
