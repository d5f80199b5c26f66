// Saves a backup of an embedded server, on the caller's thread.
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <stdexcept>
#include <string>

#include <caf/scoped_actor.hpp>
#include <caf/system_messages.hpp>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/text.hpp>
#include <troupe/embed/deployment.hpp>
#include <troupe/embed/session.hpp>
#include <troupe/roles/backup.hpp>

#include "runtime/server/embed/engine.hpp"
#include "runtime/server/offline/backup_file.hpp"
#include "runtime/server/offline/pending_file.hpp"

namespace troupe::embed {
namespace {

// The functions in this namespace throw std::runtime_error with the reason for a failure.

constexpr std::chrono::seconds max_leader_wait{30};
constexpr const char* ended_before_backup = "the deployment has ended; start it again";

/// Opening a session is a write, so afterwards this member has applied all earlier writes.
void catch_up_with_leader(caf::scoped_actor& self, const endpoint& member) {
  caf::error error;
  self->request(spawn_session(self.ptr(), member), max_leader_wait, session_info{})
      .receive([](const session_info_result&) {}, [&](caf::error& reason) { error = reason; });
  if (error == caf::sec::request_timeout)
    throw std::runtime_error{"this member has no leader; check its health, and retry"};
  if (error) throw std::runtime_error{to_call_error(error).message};
}

role::backup::reply await_backup_reply(caf::scoped_actor& self) {
  role::backup::reply received{0, error_code::system_error, ended_before_backup};
  self->receive([&](const role::backup::reply& reply) { received = reply; },
                [](const caf::down_msg&) { /* The tree has ended. */ });
  if (received.error != error_code::ok) throw std::runtime_error{received.reason};
  return received;
}

void copy_snapshot(caf::scoped_actor& self, const caf::actor& tree, offline::pending_file& output) {
  const auto source =
      role::backup::receiver<role::backup::open>(caf::actor_cast<caf::strong_actor_ptr>(tree));
  if (!source) {
    throw std::runtime_error{
        "the tree component lacks the part \"backup\" of its role; use one that provides it"};
  }
  const role::backup::client reply_to{caf::actor_cast<caf::strong_actor_ptr>(self.ptr())};
  self->monitor(tree);
  source.send(role::backup::open{reply_to, 0, embedded_caller(nullptr), root_requirement::none});
  const auto snapshot = await_backup_reply(self).file;
  for (std::uint64_t copied = 0; copied < snapshot->size;) {
    snapshot->read_next(reply_to, 0);
    const auto chunk = await_backup_reply(self).chunk;
    output.append(chunk.view());
    copied += chunk.size();
  }
  self->demonitor(tree.address());
}

void check_replaceable(const std::filesystem::path& target, const offline::backup_info& newer) {
  if (!std::filesystem::exists(target)) return;
  std::string reason = "it is not a readable backup";
  if (std::filesystem::is_regular_file(target)) {
    if (std::filesystem::is_empty(target)) return;
    if (const auto older = offline::read_backup_info(target.string()))
      reason = offline::reason_to_keep(*older, newer);
  }
  if (!reason.empty())
    throw std::runtime_error{
        formatted("the file exists, and {}; move it, or name another file", reason)};
}

zxid save_through(const deployment& member, const engine::backup_route& route,
                  const std::string& file) {
  if (route.coordinator.empty())
    throw std::runtime_error{"the deployment has no gateway.local; add one"};
  if (!route.tree) throw std::runtime_error{ended_before_backup};
  const auto target = std::filesystem::weakly_canonical(std::filesystem::absolute(file));
  offline::pending_file output{target, "the file"};
  caf::scoped_actor self{route.tree->home_system()};
  catch_up_with_leader(self, endpoint{member, nullptr, route.coordinator});
  copy_snapshot(self, route.tree, output);
  const auto info = offline::verify_backup_checksums(output.readable_path());
  if (!info) throw std::runtime_error{info.error().message + "; check the disks, and retry"};
  check_replaceable(target, *info);
  output.commit();
  return info->last;
}

}  // namespace

result<zxid> deployment::save_backup(const std::string& file) const {
  if (engine::is_current_thread()) return failure{engine::would_wait};
  try {
    return save_through(*this, engine_->route_for_backup(), file);
  } catch (const std::runtime_error& error) {
    return failure{formatted("cannot save the backup {}: {}", file, error.what())};
  }
}

}  // namespace troupe::embed
