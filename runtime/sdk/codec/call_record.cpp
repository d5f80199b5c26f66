#include <troupe/sdk/call_record.hpp>

#include <algorithm>
#include <array>
#include <cstring>
#include <string>
#include <utility>
#include <vector>

#include <capnp/any.h>
#include <capnp/message.h>
#include <capnp/serialize.h>
#include <recipe.capnp.h>
#include <txn.capnp.h>
#include <xxhash.h>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "runtime/sdk/call_key.hpp"

namespace troupe::sdk {
namespace {

/// The longest wait of the HTTP API. A client with a connection notices its loss sooner.
constexpr std::int64_t max_unnoticed_ms = 300'000;
/// A larger answer without an effect is that of a read, which can run again.
constexpr std::size_t max_no_effect_bytes = 4096;

/// Calls `read` with the root of a flat message, without a copy.
template <class Read>
void read_in_place(const blob& message, Read read) {
  const auto bytes = message.view();
  TROUPE_CHECK(reinterpret_cast<std::uintptr_t>(bytes.data()) % alignof(capnp::word) == 0,
               "the bytes of a blob are aligned");
  const auto words = kj::arrayPtr(reinterpret_cast<const capnp::word*>(bytes.data()),
                                  bytes.size() / sizeof(capnp::word));
  try {
    capnp::ReaderOptions limits;
    limits.traversalLimitInWords = 8 * words.size() + 1024;
    capnp::FlatArrayMessageReader reader{words, limits};
    read(reader.getRoot<capnp::AnyStruct>());
  } catch (const kj::Exception& error) {
    txn::refuse(error_code::bad_arguments,
                formatted("the call cannot be read: {}; check how the client encodes it",
                          error.getDescription().cStr()));
  }
}

/// Passes the contents of a message to `visit(bytes, tag)`, independently of its layout. The tags
/// describe the structure. Fields with default values at the end of a struct do not count.
template <class Visit>
class content_walk {
public:
  explicit content_walk(Visit visit) : visit_(std::move(visit)) {}

  void of_struct(capnp::AnyStruct::Reader value, std::optional<std::uint32_t> skipped = {}) {
    const auto data = view_of(capnp::Data::Reader{value.getDataSection()});
    visit_(data.substr(0, data.find_last_not_of('\0') + 1), 0);
    of_pointers(value.getPointerSection(), skipped);
  }

private:
  void of_pointers(capnp::List<capnp::AnyPointer>::Reader pointers,
                   std::optional<std::uint32_t> skipped = {}) {
    for (unsigned i = 0; i < pointers.size(); ++i) {
      if (i == skipped || pointers[i].isNull()) continue;
      visit_({}, i + 2);
      if (pointers[i].isStruct()) of_struct(pointers[i].template getAs<capnp::AnyStruct>());
      if (pointers[i].isList()) of_list(pointers[i].template getAs<capnp::AnyList>());
    }
    visit_({}, 1);
  }

  void of_list(capnp::AnyList::Reader list) {
    if (list.getElementSize() == capnp::ElementSize::INLINE_COMPOSITE) {
      for (const auto element : list.as<capnp::List<capnp::AnyStruct>>())
        of_struct(element);
    } else if (list.getElementSize() == capnp::ElementSize::POINTER) {
      of_pointers(list.as<capnp::List<capnp::AnyPointer>>());
    } else {
      visit_(view_of(capnp::Data::Reader{list.getRawBytes()}), 0);
    }
    visit_({}, list.size());
  }

  Visit visit_;
};

std::uint64_t hash_of_bytes(std::string_view bytes, std::uint64_t seed = 0) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

/// A field of the results that a znode also holds.
struct copied_field {
  std::string_view bytes;  ///< Inside the results.
  const txn::payload* source = nullptr;
  std::size_t offset = 0;
};

/// Returns the offset of `field` in the payload, from `from` on.
std::optional<std::size_t> find_field(const txn::payload& source, std::string_view field,
                                      std::size_t from = 0) {
  const auto data = source.data.view();
  const auto* const at = static_cast<const char*>(
      ::memmem(data.data() + from, data.size() - from, field.data(), field.size()));
  if (at == nullptr) return std::nullopt;
  return static_cast<std::size_t>(at - data.data());
}

bool is_still_stored(decision_tree& tree, const txn::payload& source) {
  const auto now = tree.node(source.path);
  return now && now->data == source.data;
}

/// Handlers build their results in the order of their accesses, so each search begins behind the
/// previous match: in the same znode, which may hold a whole batch, and then in the next ones. The
/// first search begins in the last znode, to which a handler may have moved such a batch. The work
/// is linear, even if that leaves a copy undetected.
std::vector<copied_field> find_copies(decision_tree& tree, const blob& results,
                                      std::span<const txn::payload> payloads) {
  constexpr std::size_t max_checks = 2000, searches_per_payload = 8;
  std::vector<copied_field> copies;
  if (results.size() < txn::payload::min_bytes || payloads.empty()) return copies;
  std::size_t next = 0, checks = 0, searches = searches_per_payload * payloads.size();
  const auto* likely = &payloads.back();  // Null after a miss, until another search succeeds.
  std::size_t behind = 0;                 // The end of the previous match in `likely`.
  const auto add_copy = [&](std::string_view field, const txn::payload& source, std::size_t from) {
    const auto offset = find_field(source, field, from);
    if (!offset) return false;
    ++checks;
    if (from == 0 && !is_still_stored(tree, source)) return false;
    copies.push_back({field, &source, *offset});
    likely = &source;
    behind = *offset + field.size();
    return true;
  };
  content_walk walk{[&](std::string_view field, std::uint64_t) {
    if (field.size() < txn::payload::min_bytes || checks >= max_checks) return;
    if (field.back() == '\0') field.remove_suffix(1);  // A znode has no terminator for its text.
    if (likely != nullptr && add_copy(field, *likely, behind)) return;
    likely = nullptr;
    for (auto left = payloads.size(); left > 0 && searches > 0 && checks < max_checks; --left) {
      --searches;
      if (add_copy(field, payloads[next++ % payloads.size()], 0)) return;
    }
  }};
  read_in_place(results, [&](auto root) { walk.of_struct(root); });
  std::ranges::sort(copies, {}, [](const copied_field& copy) { return copy.bytes.data(); });
  return copies;
}

blob pack_results(const blob& results, const std::vector<copied_field>& copies,
                  std::span<const required_grant> grants) {
  std::array<capnp::word, 64> scratch{};
  capnp::MallocMessageBuilder message{kj::arrayPtr(scratch.data(), scratch.size())};
  auto root = message.initRoot<wire::CallResults>();
  auto references = root.initReferences(static_cast<unsigned>(copies.size()));
  std::string rest;
  const char* from = results.view().data();
  for (unsigned i = 0; i < references.size(); ++i) {
    const auto& [bytes, source, offset] = copies[i];
    TROUPE_CHECK(from <= bytes.data(), "the fields of a built message do not overlap");
    rest.append(from, bytes.data());
    from = bytes.data() + bytes.size();
    references[i].setPosition(static_cast<std::uint32_t>(rest.size()));
    references[i].setPath(data_of(source->path));
    references[i].setOffset(static_cast<std::uint32_t>(offset));
    references[i].setLength(static_cast<std::uint32_t>(bytes.size()));
    references[i].setHash(hash_of_bytes(bytes));
  }
  if (!grants.empty()) root.initGrants(static_cast<unsigned>(grants.size()));
  for (unsigned i = 0; i < grants.size(); ++i) {
    root.getGrants()[i].setPath(data_of(grants[i].path));
    root.getGrants()[i].setWanted(grants[i].wanted);
  }
  root.setRest(data_of(rest.append(from, results.view().data() + results.size())));
  return blob{view_of(capnp::Data::Reader{capnp::messageToFlatArray(message).asBytes()})};
}

blob unpack_results(decision_tree& tree, const blob& packed, const identities& caller,
                    std::vector<required_grant>& grants) {
  std::string results;
  read_in_place(packed, [&](capnp::AnyStruct::Reader root) {
    const auto stored = root.as<wire::CallResults>();
    for (const auto grant : stored.getGrants()) {
      tree.require(view_of(grant.getPath()), {}, grant.getWanted(), caller);
      grants.push_back({std::string{view_of(grant.getPath())}, grant.getWanted()});
    }
    const auto rest = view_of(stored.getRest());
    std::size_t used = 0;
    for (const auto reference : stored.getReferences()) {
      const auto node = tree.node(view_of(reference.getPath()));
      const auto data = node ? node->data.view() : std::string_view{};
      const auto field = data.substr(std::min<std::size_t>(reference.getOffset(), data.size()),
                                     reference.getLength());
      if (hash_of_bytes(field) != reference.getHash()) {
        throw decision_refused{error_code::operation_timeout,
                               "the request has taken effect, but the data in its results has "
                               "since been changed, moved or deleted; do not repeat the request",
                               {.result_gone = true}};
      }
      results.append(rest.substr(used, reference.getPosition() - used)).append(field);
      used = reference.getPosition();
    }
    results.append(rest.substr(used));
  });
  return blob{std::string_view{results}};
}

/// `refusal` is null for a call that has succeeded.
blob pack_answer(const blob& results, const decision_refused* refusal) {
  capnp::MallocMessageBuilder message;
  auto root = message.initRoot<wire::CallAnswer>();
  root.setResults(data_of(results.view()));
  if (refusal != nullptr) {
    const auto& about = refusal->about();
    root.setError(static_cast<std::int32_t>(refusal->error()));
    root.setReason(data_of(std::string_view{refusal->what()}));
    root.setPath(data_of(about.path));
    root.setLimit(about.limit);
    root.setSize(about.size);
    root.setObject(data_of(about.object));
    root.setNeedsAdmin(about.needs_admin);
    root.setRecipeCode(data_of(about.recipe_code));
  }
  return blob{view_of(capnp::Data::Reader{capnp::messageToFlatArray(message).asBytes()})};
}

/// Returns the packed results, or throws the refusal.
blob unpack_answer(const blob& packed) {
  blob results;
  read_in_place(packed, [&](capnp::AnyStruct::Reader root) {
    const auto stored = root.as<wire::CallAnswer>();
    results = blob{view_of(stored.getResults())};
    if (stored.getError() == 0) return;
    throw decision_refused{static_cast<error_code>(stored.getError()),
                           std::string{view_of(stored.getReason())},
                           {.path = std::string{view_of(stored.getPath())},
                            .limit = stored.getLimit(),
                            .size = stored.getSize(),
                            .results = results,
                            .object = std::string{view_of(stored.getObject())},
                            .needs_admin = stored.getNeedsAdmin(),
                            .recipe_code = std::string{view_of(stored.getRecipeCode())}}};
  });
  return results;
}

recipe::call_options call_options_of(const recipe_method& method, const recipe_call& call) {
  recipe::call_options found;
  if (!method.options_pointer) return found;
  read_in_place(call.params, [&](capnp::AnyStruct::Reader root) {
    const auto pointers = root.getPointerSection();
    if (*method.options_pointer >= pointers.size()) return;
    const auto options = pointers[*method.options_pointer].getAs<api::CallOptions>();
    found = {options.getRequestId(), options.getTimeoutMs()};
  });
  return found;
}

std::optional<retry_key> retry_key_of(const recipe_call& call, std::uint64_t options_id) {
  const auto id = call.scope ? call.request_id : options_id;
  if (id == 0) return std::nullopt;
  const auto scope = call.scope.value_or(call.session ? retry_scope::session : retry_scope::caller);
  return make_retry_key(scope, call.session, call.who, id);
}

std::uint64_t fingerprint_of_call(const recipe_method& method, const recipe_call& call) {
  std::uint64_t hash = method.interface_id + method.ordinal;
  content_walk walk{
      [&](std::string_view bytes, std::uint64_t tag) { hash = hash_of_bytes(bytes, hash + tag); }};
  read_in_place(call.params, [&](auto root) { walk.of_struct(root, method.options_pointer); });
  return hash;
}

}  // namespace

std::optional<call_key> key_of(const recipe_method& method, const recipe_call& call) {
  try {
    const auto key = retry_key_of(call, call_options_of(method, call).request_id);
    if (!key) return std::nullopt;
    return call_key{key->scope, key->account, key->id, fingerprint_of_call(method, call)};
  } catch (const decision_refused&) {
    return std::nullopt;  // The call's decision reports the unreadable parameters.
  }
}

call_record::call_record(decision_tree& tree, std::string_view mount, const recipe_method& method,
                         const recipe_call& call)
    : tree_(tree), store_(tree.retries()), method_(method), call_(call) {
  const auto options = call_options_of(method, call);
  options_id_ = options.request_id;
  wait_ = milliseconds{std::clamp<std::int64_t>(options.timeout_ms, 0, max_unnoticed_ms)};
  if (store_ != nullptr) key_ = retry_key_of(call, options_id_);
  // Each mount has its own ids. A sum keeps consecutive ids consecutive, which the store exploits.
  if (key_) key_->id += hash_of_bytes(mount);
}

std::uint64_t call_record::fingerprint() const { return fingerprint_of_call(method_, call_); }

std::optional<blob> call_record::recall() {
  const auto first = key_ ? store_->find(*key_) : std::nullopt;
  if (!first) return std::nullopt;
  if (!first->is_evicted && first->fingerprint != fingerprint()) {
    txn::refuse(error_code::key_reused, "the idempotency key or request id belongs to a different "
                                        "request; use a new one for each request");
  }
  if (first->has_effect) return unpack_results(tree_, first->reply, call_.who, recalled_grants_);
  is_spent_ = true;
  if (first->reply.size() == 0) return std::nullopt;
  return unpack_results(tree_, unpack_answer(first->reply), call_.who, recalled_grants_);
}

void call_record::require_unspent() const {
  if (!is_spent_) return;
  txn::refuse(error_code::key_reused,
              "another attempt with this idempotency key or request id was answered without an "
              "effect, so this one has none either; to try again, use a new one");
}

std::span<const required_grant>
call_record::grants_to_keep(std::span<const required_grant> grants) const {
  if (tree_.policy().mode() != access_mode::off) return grants;
  // The audit log still has to learn of a retry that the call has needed `admin`.
  const auto admin = std::ranges::find(grants, grant_admin, &required_grant::wanted);
  return {admin, admin == grants.end() ? admin : std::next(admin)};
}

void call_record::remember(const blob& results, std::span<const txn::payload> payloads,
                           std::span<const required_grant> grants) {
  if (!key_) return;
  require_unspent();
  store_->add(
      {*key_, fingerprint(), wait_,
       pack_results(results, find_copies(tree_, results, payloads), grants_to_keep(grants))});
}

bool call_record::needs_no_effect_record() const {
  return call_.is_repeated && key_ && !is_spent_ && has_level(feature_level::v0_9);
}

void call_record::add_no_effect_record(blob answer) {
  if (answer.size() == 0 || answer.size() > max_no_effect_bytes) answer = blob{std::string_view{}};
  store_->add({key_.value(), fingerprint(), wait_, std::move(answer), false});
}

void call_record::remember_no_effect(const blob& results, std::span<const required_grant> grants) {
  if (!needs_no_effect_record()) return;
  // Most methods without options are reads, and a read should see the present state.
  if (!method_.options_pointer || results.size() == 0 || results.size() > max_no_effect_bytes)
    return add_no_effect_record({});
  add_no_effect_record(pack_answer(pack_results(results, {}, grants_to_keep(grants)), nullptr));
}

void call_record::remember_refusal(const decision_refused& refusal) {
  if (needs_no_effect_record())
    add_no_effect_record(pack_answer(refusal.about().results, &refusal));
}

bool call_record::is_final(error_code error, const refusal_facts& about) noexcept {
  // A full disk has the code of a full tree, but no path or limit.
  if (error == error_code::not_read_only) return about.limit != 0 || !about.path.empty();
  return is_final_refusal(error);
}

}  // namespace troupe::sdk
