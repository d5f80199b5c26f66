#include "actors/gateway/rpc/codec/reload_server.hpp"

#include <utility>

#include "actors/gateway/rpc/codec/values.hpp"
#include "actors/gateway/rpc/reload_relay.hpp"

namespace troupe::rpc::codec {
namespace {

/// Calls `begin` with a callback, whose argument becomes the value of the promise.
template <class T, class Begin>
kj::Promise<T> promise_of_callback(Begin begin) {
  auto pair = kj::newPromiseAndFulfiller<T>();
  begin([to = std::make_shared<decltype(pair.fulfiller)>(kj::mv(pair.fulfiller))](T value) {
    (*to)->fulfill(std::move(value));
  });
  return kj::mv(pair.promise);
}

void put_reload_report(api::ReloadReport::Builder into, const reload_report& report) {
  into.setOutcome(static_cast<api::ReloadReport::Outcome>(report.outcome));
  into.setServer(report.server.value);
  into.setFile(report.file.c_str());
  into.setDryRun(report.dry_run);
  into.setDiagnostics(report.diagnostics.c_str());
  auto changes = into.initChanges(static_cast<unsigned>(report.changes.size()));
  for (unsigned i = 0; i < changes.size(); ++i) {
    changes[i].setKind(static_cast<api::ReloadReport::Kind>(report.changes[i].what));
    changes[i].setSubject(report.changes[i].subject.c_str());
    changes[i].setDetail(report.changes[i].detail.c_str());
  }
}

}  // namespace

kj::Promise<void> serve_reload(std::shared_ptr<link_context> link, const identities& caller,
                               reload_context context) {
  link->live();
  if (link->reloads == nullptr) {
    put(context.getResults().initRefused(), as_problem(error_code::unimplemented), {});
    return kj::READY_NOW;
  }
  const bool dry_run = context.getParams().getDryRun();
  auto permission = promise_of_callback<bool>([&](auto decided) {
    link->reloads->authorize(caller, link->is_local_admin, dry_run, std::move(decided));
  });
  return permission.then(
      [link, context, dry_run, caller](bool granted) mutable -> kj::Promise<void> {
        if (!granted) {
          auto denial = as_problem(error_code::no_auth);
          denial.text = link->live().policy().control_denial("a reload", caller);
          put(context.getResults().initRefused(), denial, {});
          return kj::READY_NOW;
        }
        link->live();
        ++link->open_reloads;
        return promise_of_callback<reload_report>(
                   [&](auto done) { link->reloads->reload(dry_run, std::move(done)); })
            .then([context](const reload_report& report) mutable {
              put_reload_report(context.getResults().initReport(), report);
            })
            .attach(kj::defer([link] { --link->open_reloads; }));
      });
}

}  // namespace troupe::rpc::codec
