#include "actors/gateway/rpc/codec/recipe_link.hpp"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <recipe_link.capnp.h>

#include <troupe/sdk/recipe_codec.hpp>

#include "actors/gateway/rpc/codec/values.hpp"

namespace troupe::rpc::codec {
namespace {

void put(wire::RecipeMessage::Builder into, const remote_call& from) {
  auto call = into.initCall();
  call.setNumber(from.number);
  put_text([&](unsigned n) { return call.initMount(n); }, from.mount);
  if (from.scope == retry_scope::caller && from.session)
    put_text([&](unsigned n) { return call.initKeyedMount(n); }, from.mount);
  if (from.scope) call.setScope(static_cast<std::uint8_t>(static_cast<int>(*from.scope) + 1));
  call.setCapability(from.target.number);
  call.setGeneration(from.target.generation);
  call.setInterface(from.interface_id);
  call.setMethod(from.method);
  call.setParams(bytes_of(from.params.view()));
  call.setSession(from.session.value);
  call.setAnonymous(!from.who);
  call.setRequestId(from.request_id);
  call.setKeepsResults(true);
  call.setArrival(from.arrival);
  call.setCancelled(from.is_cancelled);
  call.setPrivileged(from.is_privileged);
  call.setRepeated(from.is_repeated);
  if (!from.session_password.empty()) call.setSessionPassword(bytes_of(from.session_password));
  if (!from.who) return;
  auto who = call.initWho(static_cast<unsigned>(from.who->size()));
  for (unsigned i = 0; i < who.size(); ++i) {
    who[i].setScheme(bytes_of((*from.who)[i].scheme));
    who[i].setId(bytes_of((*from.who)[i].id));
  }
}
void put(wire::RecipeMessage::Builder into, const remote_cancel& from) {
  into.setCancel(from.number);
}
void put(wire::RecipeMessage::Builder into, const remote_forget& from) {
  into.setForget(from.number);
}
void put(wire::RecipeMessage::Builder into, const remote_release& from) {
  auto release = into.initRelease();
  release.setNumber(from.number);
  put_text([&](unsigned n) { return release.initMount(n); }, from.mount);
  release.setCapability(from.target.number);
  release.setGeneration(from.target.generation);
}
void put(wire::RecipeMessage::Builder into, const remote_answer& from) {
  auto answer = into.initAnswer();
  answer.setNumber(from.what.call);
  answer.setError(static_cast<std::int32_t>(from.what.error));
  put_text([&](unsigned n) { return answer.initWhy(n); }, from.what.why);
  answer.setResults(bytes_of(from.what.results.view()));
  auto capabilities = answer.initCapabilities(static_cast<unsigned>(from.what.capabilities.size()));
  for (unsigned i = 0; i < capabilities.size(); ++i)
    capabilities.set(i, from.what.capabilities[i]);
  answer.setGeneration(from.generation);
  answer.setSlot(from.slot);
  answer.setZxid(from.what.zxid.value);
  const auto& about = from.what.about;
  if (!about.path.empty()) put_text([&](unsigned n) { return answer.initPath(n); }, about.path);
  answer.setLimit(about.limit);
  answer.setSize(about.size);
  answer.setResultGone(about.result_gone);
  answer.setAfterLookup(about.after_lookup);
  answer.setNeedsAdmin(about.needs_admin);
  if (!about.recipe_code.empty())
    put_text([&](unsigned n) { return answer.initRecipeCode(n); }, about.recipe_code);
  if (!about.object.empty())
    put_text([&](unsigned n) { return answer.initObject(n); }, about.object);
}

identities who_of(wire::RecipeCall::Reader from) {
  if (from.getAnonymous()) return nullptr;
  auto all = std::make_shared<std::vector<identity>>();
  for (const auto one : from.getWho())
    all->push_back({std::string{view_of(one.getScheme())}, std::string{view_of(one.getId())}});
  return all;
}

remote_call call_of(wire::RecipeCall::Reader from) {
  std::optional<retry_scope> scope;
  if (from.getScope() != 0 && from.getScope() - 1 <= static_cast<int>(retry_scope::member))
    scope = static_cast<retry_scope>(from.getScope() - 1);
  // With `keyedMount`, a member of release 0.8.0 sends a `mount` that names no recipe.
  return {from.getNumber(),
          text_of(from.hasKeyedMount() ? from.getKeyedMount() : from.getMount()),
          {from.getCapability(), from.getGeneration()},
          from.getInterface(),
          from.getMethod(),
          blob{view_of(from.getParams())},
          {from.getSession()},
          who_of(from),
          from.getRequestId(),
          scope,
          std::string{view_of(from.getSessionPassword())},
          from.getArrival(),
          from.getCancelled(),
          from.getPrivileged(),
          from.getRepeated()};
}

remote_answer answer_of(wire::RecipeAnswer::Reader from) {
  remote_answer answer;
  answer.what.call = from.getNumber();
  answer.what.error = static_cast<error_code>(from.getError());
  answer.what.why = text_of(from.getWhy());
  answer.what.results = blob{view_of(from.getResults())};
  for (const auto one : from.getCapabilities())
    answer.what.capabilities.push_back(one);
  answer.generation = from.getGeneration();
  answer.slot = from.getSlot();
  answer.what.zxid = {from.getZxid()};
  answer.what.about = {text_of(from.getPath()), from.getLimit(), from.getSize()};
  answer.what.about.object = text_of(from.getObject());
  answer.what.about.result_gone = from.getResultGone();
  answer.what.about.after_lookup = from.getAfterLookup();
  answer.what.about.needs_admin = from.getNeedsAdmin();
  answer.what.about.recipe_code = text_of(from.getRecipeCode());
  return answer;
}

std::optional<recipe_message> message_of(wire::RecipeMessage::Reader from) {
  switch (from.which()) {
  case wire::RecipeMessage::CALL:
    return call_of(from.getCall());
  case wire::RecipeMessage::CANCEL:
    return remote_cancel{from.getCancel()};
  case wire::RecipeMessage::FORGET:
    return remote_forget{from.getForget()};
  case wire::RecipeMessage::RELEASE: {
    const auto release = from.getRelease();
    return remote_release{release.getNumber(),
                          text_of(release.getMount()),
                          {release.getCapability(), release.getGeneration()}};
  }
  case wire::RecipeMessage::ANSWER:
    return answer_of(from.getAnswer());
  }
  return std::nullopt;
}

}  // namespace

blob encode(const recipe_message& message) {
  capnp::MallocMessageBuilder builder;
  std::visit([&](const auto& one) { put(builder.initRoot<wire::RecipeMessage>(), one); }, message);
  return sdk::detail::flat_blob(builder);
}

std::optional<recipe_message> decode(const blob& bytes) {
  if (bytes.size() % sizeof(capnp::word) != 0) return std::nullopt;
  const auto words = sdk::detail::words_of(bytes);
  std::optional<recipe_message> result;
  const auto failed = kj::runCatchingExceptions([&] {
    // Each byte may be looked at once or twice; more is an attack on time and memory.
    capnp::ReaderOptions limits;
    limits.traversalLimitInWords = words.size() * 4 + 1024;
    capnp::FlatArrayMessageReader reader{words, limits};
    result = message_of(reader.getRoot<wire::RecipeMessage>());
  });
  if (failed != nullptr) return std::nullopt;
  return result;
}

/// One more word behind the message, which readers of the message alone do not look at.
blob with_wait(const blob& params, milliseconds waited) {
  const auto number = static_cast<std::uint64_t>(waited.count());
  return blob::filled(params.size() + sizeof number, [&](std::span<char> bytes) {
    const auto end = params.view().copy(bytes.data(), params.size());
    for (unsigned i = 0; i < sizeof number; ++i)
      bytes[end + i] = static_cast<char>(number >> (8 * i));
  });
}

}  // namespace troupe::rpc::codec
