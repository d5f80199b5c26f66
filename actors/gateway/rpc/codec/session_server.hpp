/// A session as its client sees it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include <coordination.capnp.h>

#include <troupe/base/identity_set.hpp>

#include <troupe/roles/api.hpp>

#include "actors/gateway/rpc/codec/backup_server.hpp"
#include "actors/gateway/rpc/codec/link_context.hpp"
#include "actors/gateway/rpc/codec/stream_server.hpp"

namespace troupe::rpc::codec {

/// Lives until the client drops it, or its connection is gone. The session itself stays until its
/// timeout.
class session_server final : public api::Session::Server {
public:
  /// `number` is what the desk calls it.
  session_server(std::shared_ptr<link_context> link, std::uint64_t number, identity_set who,
                 bool has_watcher);
  ~session_server() noexcept;

  kj::Promise<void> submit(SubmitContext context) override;
  kj::Promise<void> keepAlive(KeepAliveContext context) override;
  kj::Promise<void> authenticate(AuthenticateContext context) override;
  kj::Promise<void> identities(IdentitiesContext context) override;
  kj::Promise<void> close(CloseContext context) override;
  kj::Promise<void> recipe(RecipeContext context) override;
  kj::Promise<void> top(TopContext context) override;
  kj::Promise<void> topOfMembers(TopOfMembersContext context) override;
  kj::Promise<void> du(DuContext context) override;
  kj::Promise<void> memberReports(MemberReportsContext context) override;
  kj::Promise<void> quarantines(QuarantinesContext context) override;
  kj::Promise<void> resumeRecipe(ResumeRecipeContext context) override;
  kj::Promise<void> recipeTimers(RecipeTimersContext context) override;
  kj::Promise<void> purgeMount(PurgeMountContext context) override;
  kj::Promise<void> listSessions(ListSessionsContext context) override;
  kj::Promise<void> closeSession(CloseSessionContext context) override;
  kj::Promise<void> stream(StreamContext context) override {
    return open_stream(link_, number_, context);
  }
  kj::Promise<void> backup(BackupContext context) override {
    return open_backup(link_, number_, context);
  }
  kj::Promise<void> history(HistoryContext context) override {
    return open_history(link_, number_, context);
  }

  /// Does what was not called through the RPC system. The list stays with the caller.
  void run(std::vector<operation>&& operations, std::unique_ptr<link_context::batch> to);
  void run(std::span<const plain_operation> operations, std::unique_ptr<link_context::batch> to);
  [[nodiscard]] bool has_watcher() const noexcept { return has_watcher_; }
  /// What the RPC system calls this capability, and so the client in its calls. The first counts.
  void exported_as(std::uint32_t number);

private:
  /// Answers an administrative call whose results are `refused` and `json`.
  template <class Context>
  kj::Promise<void> answer_in_json(Context context, role::api::manage_sessions action,
                                   const char* audited_as);
  kj::Promise<void> log_in(AuthenticateContext context);
  kj::Promise<finished_batch> run(std::vector<operation> operations);

  const std::shared_ptr<link_context> link_;
  const std::uint64_t number_;
  identity_set who_;
  const bool has_watcher_;
  std::optional<std::uint32_t> exported_;
};

}  // namespace troupe::rpc::codec
