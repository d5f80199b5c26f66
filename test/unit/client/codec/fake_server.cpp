#include "test/unit/client/codec/fake_server.hpp"

#include <utility>

#include <lock.capnp.h>
#include <troupe/adapter/cancellable_call.hpp>

namespace troupe::test {
namespace {

/// Of `Locks.awaitLoss`.
constexpr std::uint16_t await_loss = 11;

class fake_recipe final : public api::Recipe::Server {
public:
  explicit fake_recipe(fake_server& of) : of_(of) {}

  DispatchCallResult
  dispatchCall(std::uint64_t interface_id, std::uint16_t method,
               capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer> context) override {
    return adapter::cancellable_call(
        context, api::Recipe::Server::dispatchCall(interface_id, method, context).promise);
  }

  kj::Promise<void> call(CallContext context) override {
    ++of_.recipe_calls;
    if (context.getParams().getRepeated()) ++of_.repeated_calls;
    if (of_.refuses_recipe != api::ErrorCode::UNKNOWN) {
      context.getResults().initOutcome().initRefused().setCode(
          std::exchange(of_.refuses_recipe, api::ErrorCode::UNKNOWN));
      return kj::READY_NOW;
    }
    const bool awaits_loss = context.getParams().getMethod() == await_loss;
    if (awaits_loss && !of_.knows_losses) {
      context.getResults().initOutcome().initRefused().setCode(api::ErrorCode::UNIMPLEMENTED);
      return kj::READY_NOW;
    }
    if (!of_.answers_recipes || awaits_loss) return kj::NEVER_DONE;
    auto outcome = context.getResults().initOutcome();
    outcome.setEvents(1);
    const std::uint16_t fields = of_.is_newer ? 2 : 1;
    auto results =
        outcome.initResults().initAsAnyStruct(0, fields).as<api::Locks::AcquireResults>();
    capnp::Capability::Client lease = kj::heap<fake_recipe>(of_);
    results.initOutcome().initGranted().setLease(lease.castAs<api::Lease>());
    return kj::READY_NOW;
  }

private:
  fake_server& of_;
};

class fake_session final : public api::Session::Server {
public:
  explicit fake_session(fake_server& of) : of_(of) {}

  kj::Promise<void> submit(SubmitContext context) override {
    auto promise = kj::newPromiseAndFulfiller<void>();
    auto made = std::make_shared<fake_server::submission>(
        fake_server::submission{{}, 0, kj::mv(promise.fulfiller), context});
    for (const auto one : context.getParams().getOperations()) {
      made->what.push_back(one.which());
      if (one.isRestoreWatches()) made->seen = one.getRestoreWatches().getSeen();
    }
    of_.open.push_back(std::move(made));
    return kj::mv(promise.promise);
  }
  kj::Promise<void> keepAlive(KeepAliveContext context) override {
    if (context.getParams().getReleased()) ++of_.asked_for_releases;
    return kj::READY_NOW;
  }
  kj::Promise<void> recipe(RecipeContext context) override {
    capnp::Capability::Client mounted = kj::heap<fake_recipe>(of_);
    context.getResults().setRecipe(kj::mv(mounted));
    return kj::READY_NOW;
  }
  kj::Promise<void> stream(StreamContext context) override {
    ++of_.streams;
    context.getResults().initOpening().initRefused().setCode(of_.refuses_streams);
    return kj::READY_NOW;
  }
  kj::Promise<void> close(CloseContext context) override {
    ++of_.closed;
    if (of_.refuses_close != api::ErrorCode::UNKNOWN)
      context.getResults().initRefused().setCode(
          std::exchange(of_.refuses_close, api::ErrorCode::UNKNOWN));
    return kj::READY_NOW;
  }

private:
  fake_server& of_;
};

class fake_coordination final : public api::Coordination::Server {
public:
  explicit fake_coordination(fake_server& of) : of_(of) {}

  kj::Promise<void> hello(HelloContext context) override {
    auto facts = context.getResults().initServer();
    auto locks = facts.initMounts(1)[0];
    locks.setPath("/locks");
    locks.setComponent("locks");
    locks.setType("recipe.lock");
    auto limits = facts.initLimits();
    limits.setMessageBytes(1 << 20);
    limits.setOperations(100);
    return kj::READY_NOW;
  }
  kj::Promise<void> openSession(OpenSessionContext context) override {
    ++of_.opened;
    of_.watchers.push_back(context.getParams().getWish().getWatcher());
    grant(context.getResults().initOpening(), context.getParams().getWish());
    return kj::READY_NOW;
  }
  kj::Promise<void> resumeSession(ResumeSessionContext context) override {
    ++of_.resumed;
    of_.watchers.push_back(context.getParams().getWish().getWatcher());
    grant(context.getResults().initOpening(), context.getParams().getWish());
    return kj::READY_NOW;
  }

private:
  void grant(api::Opening::Builder into, api::SessionWish::Reader wish) {
    auto granted = into.initGranted();
    granted.setSession(kj::heap<fake_session>(of_));
    granted.setId(7);
    granted.setTimeoutMs(wish.getTimeoutMs());
  }

  fake_server& of_;
};

}  // namespace

struct fake_server::connection {
  connection(kj::Own<kj::AsyncIoStream> from, fake_server& of)
      : stream(kj::mv(from)), network(*stream, capnp::rpc::twoparty::Side::SERVER),
        rpc(capnp::makeRpcServer(network,
                                 capnp::Capability::Client(kj::heap<fake_coordination>(of)))) {}

  kj::Own<kj::AsyncIoStream> stream;
  capnp::TwoPartyVatNetwork network;
  capnp::RpcSystem<capnp::rpc::twoparty::VatId> rpc;
};

fake_server::fake_server(testing::simulation& sim, const char* host) {
  auto& network = sim.network().host(host);
  accepting_ = network.parseAddress(host, 2190)
                   .then([this](kj::Own<kj::NetworkAddress>&& at) {
                     port_ = at->listen();
                     return listen();
                   })
                   .eagerlyEvaluate(nullptr);
}

fake_server::~fake_server() = default;

kj::Promise<void> fake_server::listen() {
  return port_->accept().then([this](kj::Own<kj::AsyncIoStream>&& stream) {
    connections_.push_back(std::make_unique<connection>(kj::mv(stream), *this));
    return listen();
  });
}

void fake_server::cut() {
  watchers.clear();
  open.clear();
  connections_.clear();
}

}  // namespace troupe::test
