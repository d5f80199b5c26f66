#include "actors/gateway/rpc/codec/backup_server.hpp"

#include <utility>

#include "actors/gateway/rpc/backup_service.hpp"
#include "actors/gateway/rpc/codec/values.hpp"

namespace troupe::rpc::codec {
namespace {

/// Passes a callback to `start`, and returns the reply that the callback gets.
template <class Start>
kj::Promise<role::backup::reply> await_backup_reply(Start start) {
  auto pair = kj::newPromiseAndFulfiller<role::backup::reply>();
  start([to = std::make_shared<decltype(pair.fulfiller)>(kj::mv(pair.fulfiller))](
            role::backup::reply&& reply) { (*to)->fulfill(std::move(reply)); });
  return kj::mv(pair.promise);
}

void put_backup_error(api::Error::Builder into, const role::backup::reply& reply) {
  auto error = as_problem(reply.error);
  error.text = reply.reason;
  put(into, error, {});
}

class backup_file_server final : public api::BackupFile::Server {
public:
  backup_file_server(std::shared_ptr<link_context> link,
                     std::shared_ptr<const role::backup::file> file)
      : link_(std::move(link)), file_(std::move(file)) {}

  kj::Promise<void> next(NextContext context) override {
    link_->live();
    return await_backup_reply([&](auto done) { link_->backups->read(*file_, std::move(done)); })
        .then([context](role::backup::reply&& reply) mutable {
          if (reply.error != error_code::ok)
            return put_backup_error(context.getResults().initRefused(), reply);
          context.getResults().setChunk(bytes_of(reply.chunk.view()));
        });
  }

private:
  const std::shared_ptr<link_context> link_;
  const std::shared_ptr<const role::backup::file> file_;
};

void put_manifest(api::HistoryManifest::Builder into, const history_manifest& manifest) {
  into.setOutcome(static_cast<api::HistoryManifest::Outcome>(manifest.outcome));
  into.setPoint(manifest.point.value);
  into.setPointTimeMs(manifest.point_time.ms);
  into.setNewest(manifest.newest.value);
  into.setInstance(manifest.instance);
  into.setEnsemble(manifest.ensemble);
  auto files = into.initFiles(static_cast<unsigned>(manifest.files.size()));
  for (unsigned i = 0; i < files.size(); ++i) {
    files[i].setPath(manifest.files[i].path);
    files[i].setSize(manifest.files[i].size);
  }
}

/// `describe` fills in the results that the two calls do not share.
template <class Context, class Describe>
kj::Promise<void> open_transfer(const std::shared_ptr<link_context>& link, std::uint64_t session,
                                const std::optional<history_request>& history, Context context,
                                Describe describe) {
  const auto client = link->live().client(session);
  if (!client || link->backups == nullptr) {
    const auto error = client ? error_code::unimplemented : error_code::session_expired;
    put(context.getResults().initRefused(), as_problem(error), {});
    return kj::READY_NOW;
  }
  return await_backup_reply([&](auto done) {
           link->backups->open(client->second, link->is_local_admin, client->first, history,
                               std::move(done));
         })
      .then([link, context, describe](role::backup::reply&& reply) mutable {
        auto results = context.getResults();
        if (reply.error != error_code::ok) return put_backup_error(results.initRefused(), reply);
        describe(results, *reply.file);
        results.setFile(kj::heap<backup_file_server>(link, std::move(reply.file)));
      });
}

}  // namespace

kj::Promise<void>
open_backup(const std::shared_ptr<link_context>& link, std::uint64_t session,
            capnp::CallContext<api::Session::BackupParams, api::Session::BackupResults> context) {
  return open_transfer(link, session, {}, context, [](auto results, const auto& file) {
    results.setZxid(file.at.value);
    results.setSize(file.size);
  });
}

kj::Promise<void> open_history(
    const std::shared_ptr<link_context>& link, std::uint64_t session,
    capnp::CallContext<api::Session::HistoryParams, api::Session::HistoryResults> context) {
  const auto params = context.getParams();
  history_request wanted{zxid{params.getZxid()}, params.getWithSnapshot()};
  if (params.getTimeMs() != 0) wanted.point = wall_time{params.getTimeMs()};
  return open_transfer(link, session, wanted, context, [](auto results, const auto& file) {
    if (file.history) return put_manifest(results.initManifest(), *file.history);
    put_backup_error(
        results.initRefused(),
        {0, error_code::unimplemented,
         "this server's storage component retains no history; use one that does, such as "
         "storage.wal with the option `retain`"});
  });
}

}  // namespace troupe::rpc::codec
