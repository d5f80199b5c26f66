#include <stdexcept>
#include <string_view>
#include <utility>

#include <capnp/rpc-twoparty.h>
#include <troupe/schemas/coordination.capnp.h>
#include <troupe/schemas/recipe.capnp.h>
#include <troupe/sdk/typed_recipe.hpp>

#include "runtime/testing/contract/port_client.hpp"

namespace troupe::testing {
namespace {

struct native_port_session {
  session_id id;  ///< Zero until the first connection has opened it.
  std::string password;
};

/// Opens or resumes the session, and calls the recipe as a client without generated code does.
class native_port_connection final : public port_connection {
public:
  native_port_connection(contract_world& world, native_port_session& session,
                         const std::string& from, std::uint32_t member)
      : world_(world), session_(session), opened_(open(from, member).fork()) {}
  ~native_port_connection() noexcept override {}  // NOLINT: KJ's destructors may throw.

  void send(const contract_call& call) override {
    call_ = opened_.addBranch()
                .then([this, call] { return invoke(call); })
                .eagerlyEvaluate([this](kj::Exception&& error) {
                  const std::string text = error.getDescription().cStr();
                  const bool denied = text.find(to_string(error_code::no_auth)) != text.npos;
                  reply_ = contract_reply{
                      false, denied ? error_code::no_auth : error_code::operation_timeout, text};
                });
  }

  void cancel() override { call_ = nullptr; }

private:
  static void fill(api::SessionWish::Builder wish) {
    wish.setTimeoutMs(40'000);
    auto login = wish.initCredentials(1)[0];
    login.setScheme("digest");
    login.setSecret(sdk::data_of("owner:owner"));
  }

  kj::Promise<void> open(const std::string& from, std::uint32_t member) {
    auto& ensemble = world_.ensemble();
    return ensemble.world()
        .network()
        .connect(from, ensemble.server(member).host(), contract_world::native_port)
        .then([this](kj::Own<kj::AsyncIoStream> stream) {
          stream_ = kj::mv(stream);
          rpc_ = kj::heap<capnp::TwoPartyClient>(*stream_);
          return acquire_session(rpc_->bootstrap().castAs<api::Coordination>());
        });
  }

  kj::Promise<void> acquire_session(api::Coordination::Client server) {
    auto granted = [this](auto&& response) { return find_recipe(response.getOpening()); };
    if (!session_.id) {
      auto request = server.openSessionRequest();
      fill(request.initWish());
      return request.send().then(kj::mv(granted));
    }
    auto request = server.resumeSessionRequest();
    request.setId(session_.id.value);
    request.setPassword(sdk::data_of(session_.password));
    fill(request.initWish());
    return request.send().then(kj::mv(granted));
  }

  kj::Promise<void> find_recipe(api::Opening::Reader opening) {
    if (!opening.isGranted()) throw std::runtime_error{"the native port refuses the session"};
    const auto granted = opening.getGranted();
    session_ = {session_id{granted.getId()}, std::string{sdk::view_of(granted.getPassword())}};
    held_session_ = granted.getSession();
    auto request = held_session_.recipeRequest();
    request.setMount(world_.mount().c_str());
    return request.send().then([this](capnp::Response<api::Session::RecipeResults>&& response) {
      recipe_ = response.getRecipe().castAs<api::DetachedCalls>();
      is_open_ = true;
    });
  }

  kj::Promise<void> invoke(const contract_call& call) {
    const auto params = sdk::detail::open_message(world_.encode(call).params.view());
    auto request = recipe_.invokeRequest();
    request.initCall().setRequestId(call.request_id);
    request.setInterfaceId(call.method->interface_id);
    request.setMethod(call.method->ordinal);
    request.getParams().set(params->getRoot<capnp::AnyPointer>());
    return request.send().then(
        [this, call](capnp::Response<api::DetachedCalls::InvokeResults>&& response) {
          sim_host::answer answer;
          answer.results = blob{sdk::view_of(response.getResults())};
          reply_ = world_.decode(call, answer);
        });
  }

  contract_world& world_;
  native_port_session& session_;
  kj::Own<kj::AsyncIoStream> stream_;
  kj::Own<capnp::TwoPartyClient> rpc_;
  api::Session::Client held_session_ = nullptr;
  api::DetachedCalls::Client recipe_ = nullptr;
  kj::ForkedPromise<void> opened_;
  kj::Promise<void> call_ = nullptr;
};

class native_port_client final : public port_client {
public:
  explicit native_port_client(contract_world& world) : world_(world) {
    native_port_connection opening{world_, session_, "client", 1};
    if (!world_.ensemble().run_until([&] { return opening.is_open(); }))
      throw std::runtime_error{"the native port gives no session"};
  }

  [[nodiscard]] session_id session() const override { return session_.id; }
  std::unique_ptr<port_connection> connect(const std::string& from, std::uint32_t member) override {
    return std::make_unique<native_port_connection>(world_, session_, from, member);
  }

private:
  contract_world& world_;
  native_port_session session_;
};

}  // namespace

std::unique_ptr<port_client> make_native_port_client(contract_world& world) {
  play_setup(world);
  return std::make_unique<native_port_client>(world);
}

}  // namespace troupe::testing
