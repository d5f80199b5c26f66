#include "actors/gateway/rpc/codec/session_server.hpp"

#include <string>
#include <utility>
#include <variant>

#include "actors/gateway/rpc/codec/administer.hpp"
#include "actors/gateway/rpc/codec/credentials.hpp"
#include "actors/gateway/rpc/codec/operations.hpp"
#include "actors/gateway/rpc/codec/outcomes.hpp"
#include "actors/gateway/rpc/codec/recipe_server.hpp"
#include "actors/gateway/rpc/codec/values.hpp"
#include "actors/gateway/rpc/session_admin.hpp"

namespace troupe::rpc::codec {
namespace {

/// A call that the RPC system delivered.
class promised_batch final : public link_context::batch {
public:
  promised_batch(link_context& link, kj::Own<kj::PromiseFulfiller<finished_batch>> to)
      : batch(link), to_(kj::mv(to)) {}
  ~promised_batch() noexcept override {}  // NOLINT: KJ's objects may throw, and must not here
  void answer(std::unique_ptr<batch>) override { to_->fulfill(std::move(result)); }

private:
  kj::Own<kj::PromiseFulfiller<finished_batch>> to_;
};

}  // namespace

session_server::session_server(std::shared_ptr<link_context> link, std::uint64_t number,
                               identity_set who, bool has_watcher)
    : link_(std::move(link)), number_(number), who_(std::move(who)), has_watcher_(has_watcher) {
  ++link_->sessions;
  link_->servers.emplace(number_, this);
}

session_server::~session_server() noexcept {
  --link_->sessions;
  link_->servers.erase(number_);
  // The number may be that of another capability by now.
  if (exported_ && link_->exported[*exported_] == this) link_->exported[*exported_] = nullptr;
  if (link_->board) link_->board->release(number_);
}

void session_server::exported_as(std::uint32_t number) {
  if (exported_) return;  // a recipe's answer can look like one that gives a session
  auto& all = link_->exported;
  if (number >= all.size()) all.resize(std::size_t{number} + 1);
  all[number] = this;
  exported_ = number;
}

void session_server::run(std::vector<operation>&& operations,
                         std::unique_ptr<link_context::batch> to) {
  auto& board = link_->live();
  link_->outstanding_operations += operations.size();
  link_->unreported.requests += operations.size();
  board.submit(number_, std::move(operations), std::move(to));
}

void session_server::run(std::span<const plain_operation> operations,
                         std::unique_ptr<link_context::batch> to) {
  auto& board = link_->live();
  link_->outstanding_operations += operations.size();
  link_->unreported.requests += operations.size();
  board.submit(number_, operations, std::move(to));
}

kj::Promise<finished_batch> session_server::run(std::vector<operation> operations) {
  auto promise = kj::newPromiseAndFulfiller<finished_batch>();
  run(std::move(operations), std::make_unique<promised_batch>(*link_, kj::mv(promise.fulfiller)));
  return kj::mv(promise.promise);
}

kj::Promise<void> session_server::submit(SubmitContext context) {
  link_->live();
  const auto operations = context.getParams().getOperations();
  const auto& limits = *link_->limits;
  if (operations.size() > limits.batch_operations) {
    put(context.getResults().initOutcomes().initRefused(),
        too_many_operations(operations.size(), limits), {});
    return kj::READY_NOW;
  }
  return run(decode(operations, limits, has_watcher_))
      .then([context, most = limits.reply_bytes](finished_batch&& done) mutable {
        encode(context.getResults(expected_size(done)).initOutcomes(), done,
               context.getParams().getOperations(), most);
      });
}

namespace {

/// A call that is finished before its answer lives on for a few turns of the loop in the RPC
/// system; what a message dropped has to be known when the next one asks.
constexpr int turns_of_a_cancellation = 16;

/// When all is given back that the client dropped before now.
kj::Promise<void> released(std::shared_ptr<link_context> link, int turns) {
  if (turns == 0) return link->dropped.all();
  return kj::evalLater(
      [link = std::move(link), turns]() mutable { return released(std::move(link), turns - 1); });
}

}  // namespace

kj::Promise<void> session_server::keepAlive(KeepAliveContext context) {
  ++link_->unreported.requests;
  if (!link_->live().touch(number_)) return kj::NEVER_DONE;
  const capnp::MessageSize size{capnp::sizeInWords<api::Session::KeepAliveResults>(), 0};
  context.getResults(size).setZxid(link_->live().told().value);
  if (!context.getParams().getReleased()) return kj::READY_NOW;
  // Nobody was heard meanwhile.
  return released(link_, turns_of_a_cancellation).then([this, context]() mutable {
    context.getResults().setZxid(link_->live().told().value);
  });
}

kj::Promise<void> session_server::authenticate(AuthenticateContext context) {
  return when_verifiable(*link_, context.getParams().getCredential(),
                         [this, context] { return log_in(context); });
}

kj::Promise<void> session_server::log_in(AuthenticateContext context) {
  auto& board = link_->live();
  context.getResults().setZxid(board.told().value);
  const auto client = board.client(number_);
  const auto refused = take_credential(*link_, context.getParams().getCredential(), who_,
                                       client ? client->first : session_id{});
  link_->newest_login = who_.current();
  if (refused)
    put(context.getResults().initRefused(), *refused, {});
  else
    board.identify(number_, who_.current());
  return kj::READY_NOW;
}

kj::Promise<void> session_server::identities(IdentitiesContext context) {
  context.getResults().setZxid(link_->live().told().value);
  const auto all = who_.current();
  auto list = context.getResults().initAll(static_cast<unsigned>(all->size()));
  for (unsigned i = 0; i < all->size(); ++i) {
    list[i].setScheme(bytes_of((*all)[i].scheme));
    list[i].setId(bytes_of((*all)[i].id));
  }
  return kj::READY_NOW;
}

kj::Promise<void> session_server::close(CloseContext context) {
  std::vector<operation> batch(1);
  batch.front().what = write_op{close_session_op{close_cause::client}};
  return run(std::move(batch)).then([context](finished_batch&& done) mutable {
    auto results = context.getResults();
    results.setZxid(done.at.value);
    const auto& what = done.outcomes.front().what;
    if (const auto* why = std::get_if<problem>(&what)) put(results.initRefused(), *why, {});
    const auto* writes = std::get_if<std::vector<write_result>>(&what);
    if (writes && !writes->empty() && writes->front().error != error_code::ok)
      put(results.initRefused(), as_problem(writes->front().error), {});
  });
}

kj::Promise<void> session_server::recipe(RecipeContext context) {
  context.getResults().setZxid(link_->live().told().value);
  const auto mount = text_of(context.getParams().getMount());
  if (link_->recipes->mounts().contains(mount)) {
    capnp::Capability::Client made =
        kj::heap<recipe_server>(link_, number_, mount, recipe_capability{});
    context.getResults().setRecipe(kj::mv(made));
    return kj::READY_NOW;
  }
  auto why = as_problem(error_code::no_node);
  why.text = link_->recipes->mounts().failed().explain(mount).value_or(
      "no recipe is mounted at this path; `troupe recipe list` shows the mounts");
  put(context.getResults().initRefused(), why, mount);
  return kj::READY_NOW;
}

template <class Context>
kj::Promise<void> session_server::answer_in_json(Context context, role::api::manage_sessions action,
                                                 const char* audited_as) {
  ++link_->unreported.requests;
  const auto client = link_->live().client(number_);
  if (!client || link_->administration == nullptr) {
    const auto error = client ? error_code::unimplemented : error_code::session_expired;
    put(context.getResults().initRefused(), as_problem(error), {});
    return kj::READY_NOW;
  }
  return administer(*link_, action, client->first, client->second, audited_as, context);
}

kj::Promise<void> session_server::top(TopContext context) {
  return answer_in_json(context, {role::api::manage_sessions::kind::top}, "top");
}

kj::Promise<void> session_server::topOfMembers(TopOfMembersContext context) {
  return answer_in_json(context, {role::api::manage_sessions::kind::top_of_members}, "top");
}

kj::Promise<void> session_server::du(DuContext context) {
  const auto params = context.getParams();
  const auto path = params.getPath().asChars();
  return answer_in_json(context,
                        {.what = role::api::manage_sessions::kind::du,
                         .limit = params.getLimit(),
                         .path = {path.begin(), path.end()}},
                        "du");
}

kj::Promise<void> session_server::memberReports(MemberReportsContext context) {
  return answer_in_json(context, {role::api::manage_sessions::kind::member_reports},
                        "member_reports");
}

kj::Promise<void> session_server::quarantines(QuarantinesContext context) {
  return answer_in_json(context, {role::api::manage_sessions::kind::quarantines}, "quarantines");
}

kj::Promise<void> session_server::listSessions(ListSessionsContext context) {
  const session_id after{context.getParams().getAfter()};
  return answer_in_json(
      context, {role::api::manage_sessions::kind::list, after, client_exchange::max_clients},
      "list_sessions");
}

kj::Promise<void> session_server::closeSession(CloseSessionContext context) {
  const session_id session{context.getParams().getId()};
  return answer_in_json(context, {role::api::manage_sessions::kind::close, session}, nullptr);
}

kj::Promise<void> session_server::recipeTimers(RecipeTimersContext context) {
  const auto params = context.getParams();
  const timers_request request{text_of(params.getMount()), text_of(params.getAfter()),
                               text_of(params.getDrop())};
  return answer_in_json(
      context, {.what = role::api::manage_sessions::kind::manage_mount, .mount = request}, nullptr);
}

kj::Promise<void> session_server::purgeMount(PurgeMountContext context) {
  const auto params = context.getParams();
  const purge_request request{text_of(params.getMount()), params.getApply(), params.getForce()};
  return answer_in_json(
      context, {.what = role::api::manage_sessions::kind::manage_mount, .mount = request}, nullptr);
}

/// The caller judges the quorum, as `troupe recipe resume` does.
kj::Promise<void> session_server::resumeRecipe(ResumeRecipeContext context) {
  return answer_in_json(context,
                        {.what = role::api::manage_sessions::kind::resume_recipe,
                         .recipe = text_of(context.getParams().getName()),
                         .force = true},
                        nullptr);
}

}  // namespace troupe::rpc::codec
