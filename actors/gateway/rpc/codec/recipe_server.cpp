#include "actors/gateway/rpc/codec/recipe_server.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/debug.h>
#include <recipe.capnp.h>
#include <troupe/adapter/cancellable_call.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/recipe_codec.hpp>

#include "actors/gateway/rpc/codec/detached_calls.hpp"
#include "actors/gateway/rpc/codec/values.hpp"

namespace troupe::rpc::codec {

/// What a call came to. Capabilities that nobody takes are given back: the call may be cancelled
/// when its answer is here already.
struct recipe_outcome {
  recipe_outcome(std::shared_ptr<link_context> to, std::string at, role::recipe::answered&& with,
                 std::uint64_t given_in)
      : link(std::move(to)), mount(std::move(at)), what(std::move(with)), generation(given_in) {}
  recipe_outcome(recipe_outcome&& other) noexcept
      : link(std::move(other.link)), mount(std::move(other.mount)), what(std::move(other.what)),
        generation(other.generation), era(other.era) {
    other.what.capabilities.clear();
  }
  recipe_outcome& operator=(recipe_outcome&&) = delete;
  ~recipe_outcome() {
    if (!link || link->ending) return;
    for (const auto one : what.capabilities)
      link->recipes->release(mount, {one, generation}, link->new_release());
  }

  std::shared_ptr<link_context> link;
  std::string mount;
  role::recipe::answered what;
  std::uint64_t generation = 0;
  std::uint64_t era = link->recipes->mounts().era();
};

namespace {

/// A capability, with what the RPC system has for it.
constexpr std::size_t capability_bytes = 512;

/// The answer to a call; broken if the gateway ends before.
class call_sink final : public recipe_sink {
public:
  call_sink(std::shared_ptr<link_context> link, std::uint64_t session, std::string mount,
            kj::Own<kj::PromiseFulfiller<recipe_outcome>> to)
      : link_(std::move(link)), session_(session), mount_(std::move(mount)), to_(kj::mv(to)) {}
  ~call_sink() noexcept override {}  // NOLINT: KJ's objects may throw, and must not here
  void answered(role::recipe::answered&& with, std::uint64_t generation) override {
    to_->fulfill(recipe_outcome{link_, mount_, std::move(with), generation});
  }
  /// A session that has moved goes on: its client repeats the call there, and finds what it got.
  [[nodiscard]] bool keep_session() override {
    const auto end = link_->board ? link_->board->end_of(session_) : std::nullopt;
    return !end || *end == session_end::moved;
  }

private:
  const std::shared_ptr<link_context> link_;
  const std::uint64_t session_;
  const std::string mount_;
  kj::Own<kj::PromiseFulfiller<recipe_outcome>> to_;
};

/// A call that may be given up. When it goes without an answer, the recipe is told why. Its
/// parameters are kept until then.
class open_call {
public:
  open_call(std::shared_ptr<link_context> link, std::uint64_t number, std::size_t bytes)
      : link_(std::move(link)), number_(number), bytes_(bytes) {
    link_->recipe_bytes += bytes_;
  }
  ~open_call() {
    link_->recipe_bytes -= bytes_;
    if (!link_->ending)
      link_->recipes->cancel(number_, link_->new_release());
    else
      link_->recipes->forget(number_);
  }
  open_call(const open_call&) = delete;
  open_call& operator=(const open_call&) = delete;

private:
  const std::shared_ptr<link_context> link_;
  const std::uint64_t number_;
  const std::size_t bytes_;
};

/// Capabilities of the client itself stay here: recipes have no use for them.
blob copy_params(capnp::AnyPointer::Reader params) {
  const std::size_t size = params.targetSize().wordCount + 1;  // With the root pointer.
  return blob::filled((1 + size) * sizeof(capnp::word), [&](std::span<char> bytes) {
    std::memset(bytes.data(), 0, bytes.size());
    auto* const words = reinterpret_cast<std::uint64_t*>(bytes.data());
    words[0] = std::uint64_t{size} << 32;  // The table of one segment.
    capnp::FlatMessageBuilder message{{reinterpret_cast<capnp::word*>(words + 1), size}};
    capnp::BuilderCapabilityTable left_out;
    left_out.imbue(message.getRoot<capnp::AnyPointer>()).set(params);
  });
}

/// Of the first parameter, if those are a call's options; else nothing, or a number that means
/// nothing but stays the same.
std::uint64_t request_id_of(capnp::AnyPointer::Reader params) {
  std::uint64_t id = 0;
  const auto bad = kj::runCatchingExceptions([&] {
    const auto pointers = params.getAs<capnp::AnyStruct>().getPointerSection();
    if (pointers.size() > 0 && pointers[0].isStruct())
      id = pointers[0].getAs<api::CallOptions>().getRequestId();
  });
  return bad == nullptr ? id : 0;
}

kj::Exception::Type type_of(error_code error) {
  switch (error) {
  case error_code::unimplemented:
    return kj::Exception::Type::UNIMPLEMENTED;
  case error_code::throttled:
    return kj::Exception::Type::OVERLOADED;
  case error_code::not_leader:
  case error_code::operation_timeout:
  case error_code::session_moved:
    return kj::Exception::Type::DISCONNECTED;  // asking again, elsewhere or later, may help
  default:
    return kj::Exception::Type::FAILED;
  }
}

[[noreturn]] void fail(const role::recipe::answered& refused) {
  const auto text = formatted("{}: {}", to_string(refused.error), refused.why);
  const auto type =
      refused.about.result_gone ? kj::Exception::Type::FAILED : type_of(refused.error);
  kj::throwFatalException(kj::Exception(type, __FILE__, __LINE__, kj::heapString(text.c_str())));
}

/// Of the whole answer, so that no more memory than that is made zero for it.
capnp::MessageSize size_of(const role::recipe::answered& what) {
  constexpr std::size_t words_around = 32;
  // Large results get segments of their own, which the links share.
  const auto first = std::min(what.results.size(), sdk::large_payload_bytes);
  return {first / sizeof(capnp::word) + words_around, 0};
}

/// Many calls can end at once, and each copies its results into a message.
kj::Promise<recipe_outcome> paced(recipe_outcome&& outcome) {
  const auto bytes = outcome.what.results.size();
  const auto link = outcome.link;
  if (bytes < sdk::large_payload_bytes || !link->board || !link->pacer) return kj::mv(outcome);
  link->paced_bytes += bytes;
  return link->pacer->admit(bytes)
      .attach(kj::defer([link, bytes] { link->paced_bytes -= bytes; }))
      .then([admitted = kj::mv(outcome)]() mutable { return kj::mv(admitted); });
}

/// Why a call never comes to a recipe.
role::recipe::answered refused(error_code error, std::string why,
                               role::recipe::refusal_facts about = {}) {
  return {0, error, std::move(why), {}, {}, {}, std::move(about)};
}

void put_refusal(api::Error::Builder into, const role::recipe::answered& from) {
  problem why = as_problem(from.error);
  why.limit = from.about.limit;
  why.size = from.about.size;
  why.text = from.why;
  why.recipe_code = from.about.recipe_code;
  put(into, why, from.about.path);
  if (from.error == error_code::operation_timeout && !from.about.result_gone)
    into.setCode(api::ErrorCode::CALL_AGAIN);
}

}  // namespace

recipe_server::recipe_server(std::shared_ptr<link_context> link, std::uint64_t session,
                             std::string mount, recipe_capability capability)
    : link_(std::move(link)), session_(session), mount_(std::move(mount)), capability_(capability) {
  link_->capability_bytes += capability_bytes;
  if (capability_.number != 0 && link_->leases++ == 0)
    link_->lease_era = link_->recipes->mounts().era();
}

recipe_server::~recipe_server() noexcept {
  link_->capability_bytes -= capability_bytes;
  if (capability_.number != 0) --link_->leases;
  // With the connection alone nothing is dropped: the session may go on.
  if (capability_.number != 0 && !link_->ending)
    link_->recipes->release(mount_, capability_, link_->new_release());
}

capnp::Capability::Server::DispatchCallResult
recipe_server::dispatchCall(std::uint64_t interface_id, std::uint16_t method,
                            untyped_context context) {
  if (interface_id == capnp::typeId<api::Recipe>() && method == 0) return call_for_outcome(context);
  auto called = call(interface_id, method, context.getParams(), false);
  context.releaseParams();
  auto done = called.then([this, context](recipe_outcome&& with) mutable {
    if (with.what.error != error_code::ok) fail(with.what);
    take(std::move(with), context.getResults());
  });
  return adapter::cancellable_call(context, done.attach(thisCap()));
}

/// The same, as the interface `Recipe` has it.
capnp::Capability::Server::DispatchCallResult
recipe_server::call_for_outcome(untyped_context context) {
  const auto params = context.getParams().getAs<api::Recipe::CallParams>();
  auto called =
      call(params.getInterface(), params.getMethod(), params.getParams(), params.getRepeated());
  context.releaseParams();
  auto done = called.then([this, context](recipe_outcome&& with) mutable {
    auto outcome =
        context.getResults(size_of(with.what)).initAs<api::Recipe::CallResults>().initOutcome();
    outcome.setZxid(with.what.zxid.value);
    outcome.setEvents(link_->live().events_told(session_));
    if (with.what.error != error_code::ok)
      put_refusal(outcome.initRefused(), with.what);
    else
      take(std::move(with), outcome.initResults());
  });
  return adapter::cancellable_call(context, done.attach(thisCap()));
}

/// The interface `DetachedCalls`, which the gateway serves for every mount.
kj::Promise<recipe_outcome> recipe_server::call_detached(std::uint16_t method,
                                                         capnp::AnyPointer::Reader params,
                                                         bool is_repeated) {
  const auto outcome = [this](role::recipe::answered&& what) {
    return recipe_outcome{link_, mount_, std::move(what), 0};
  };
  if (method == detached_describe) {
    for (const auto& one : link_->recipes->mounts().list())
      if (one.mount == mount_ && one.recipe)
        return outcome({0, error_code::ok, {}, description_of(one), {}});
    // The recipe has failed to start. The refusal of a call gives the reason.
    return call(capnp::typeId<api::DetachedCalls>(), method, params, is_repeated);
  }
  const auto wanted = params.getAs<api::DetachedCalls::InvokeParams>();
  if (method != detached_invoke || wanted.getInterfaceId() == capnp::typeId<api::DetachedCalls>())
    return outcome(
        refused(error_code::unimplemented, "the recipe at this mount has no such method; check "
                                           "the mount and the plugin's version"));
  return call(wanted.getInterfaceId(), wanted.getMethod(), wanted.getParams(), is_repeated)
      .then([](recipe_outcome&& with) {
        if (with.what.error != error_code::ok) return kj::mv(with);
        with.what.capabilities.clear();  // so that nothing releases them
        with.what.results = wrapped_results(with.what.results);
        return kj::mv(with);
      });
}

kj::Promise<recipe_outcome> recipe_server::call(std::uint64_t interface_id, std::uint16_t method,
                                                capnp::AnyPointer::Reader params,
                                                bool is_repeated) {
  const auto never = [this](role::recipe::answered&& why) {
    return recipe_outcome{link_, mount_, std::move(why), 0};
  };
  const auto client = link_->live().client(session_);
  if (!client) {
    const bool moved = link_->live().end_of(session_) == session_end::moved;
    return never(
        moved ? refused(error_code::session_moved, "the session has moved to another connection; "
                                                   "use that connection")
              : refused(error_code::session_expired, "the session has ended; open a new one"));
  }
  if (!link_->live().touch(session_)) return kj::NEVER_DONE;
  if (!link_->recipes->mounts().contains(mount_))
    return never(refused(
        error_code::no_node,
        formatted("no recipe is mounted at {}; `troupe recipe list` shows the mounts", mount_),
        {mount_}));
  if (interface_id == capnp::typeId<api::DetachedCalls>())
    return call_detached(method, params, is_repeated);
  ++link_->unreported.requests;
  role::recipe::call made;
  made.interface_id = interface_id;
  made.method = method;
  made.params = copy_params(params);
  made.request_id = request_id_of(params);
  made.is_repeated = is_repeated;
  made.session = client->first;
  made.who = client->second;
  made.is_privileged = link_->is_local_admin && !link_->live().policy().requires_admin();
  const auto bytes = made.params.size();
  if (bytes > most_recipe_bytes)
    return never(refused(error_code::limit_exceeded,
                         formatted("the call's parameters have {} bytes; the limit for a recipe "
                                   "call is {} bytes, so send less",
                                   bytes, most_recipe_bytes),
                         {mount_, most_recipe_bytes, bytes}));
  if (const auto most = link_->limits->outstanding_bytes; link_->recipe_bytes + bytes > most)
    return never(refused(error_code::throttled,
                         "this call and the connection's waiting recipe calls exceed "
                         "max_outstanding_bytes; retry later, or send less",
                         {mount_, most, link_->recipe_bytes + bytes}));
  auto promise = kj::newPromiseAndFulfiller<recipe_outcome>();
  auto sink = std::make_unique<call_sink>(link_, session_, mount_, kj::mv(promise.fulfiller));
  const auto number = link_->recipes->start({caller_kind::native}, mount_, capability_,
                                            std::move(made), std::move(sink),
                                            link_->certificate_ids);
  return promise.promise.attach(kj::heap<open_call>(link_, number, bytes))
      .then([](recipe_outcome&& with) { return paced(kj::mv(with)); })
      .then([](recipe_outcome&& with) {
        if (!with.what.capabilities.empty() && with.era != with.link->recipes->mounts().era()) {
          with.what.error = error_code::operation_timeout;
          with.what.why = "a recipe has restarted or moved to a new leader; repeat the call with "
                          "the same request id";
        }
        return kj::mv(with);
      });
}

/// The results, with capabilities of this connection in place of their numbers.
void recipe_server::take(recipe_outcome&& with, capnp::AnyPointer::Builder into) {
  capnp::FlatArrayMessageReader reader{sdk::detail::words_of(with.what.results)};
  const auto given = std::exchange(with.what.capabilities, {});
  auto table = kj::heapArrayBuilder<kj::Maybe<kj::Own<capnp::ClientHook>>>(given.size());
  for (const auto one : given) {
    capnp::Capability::Client made_here =
        kj::heap<recipe_server>(link_, session_, mount_, recipe_capability{one, with.generation});
    table.add(capnp::ClientHook::from(kj::mv(made_here)));
  }
  capnp::ReaderCapabilityTable capabilities{table.finish()};
  into.set(capabilities.imbue(reader.getRoot<capnp::AnyPointer>()));
}

}  // namespace troupe::rpc::codec
