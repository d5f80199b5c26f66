#include "runtime/client/cpp/codec/refusal.hpp"

#include <string>
#include <string_view>

#include <troupe/base/text.hpp>
#include <troupe/client/request.hpp>

namespace troupe::client {
namespace {

/// Stands as the file in a context of such exceptions; the line is the fault's number.
constexpr std::string_view mark = "troupe::client::problem";

kj::Exception::Type type_of(fault what) {
  switch (what) {
  case fault::unimplemented:
    return kj::Exception::Type::UNIMPLEMENTED;
  case fault::throttled:
    return kj::Exception::Type::OVERLOADED;
  case fault::not_leader:
  case fault::call_again:
  case fault::session_moved:
    return kj::Exception::Type::DISCONNECTED;
  default:
    return kj::Exception::Type::FAILED;
  }
}

/// "limit 5, size 9, code job_full, path /a b": for people, too.
std::string fields_of(const problem& why) {
  return formatted("limit {}, size {}{}{}, path {}", why.limit, why.size,
                   why.recipe_code.empty() ? "" : ", code ", why.recipe_code, why.path);
}

/// What follows `name` in `text`, which goes on behind that.
std::uint64_t take_refusal_field(std::string_view& text, std::string_view name) {
  text.remove_prefix(std::min(text.size(), text.find(name) + name.size()));
  return take_number<std::uint64_t>(text).value_or(0);
}

}  // namespace

kj::Exception codec::as_exception(const problem& why) {
  const auto text = formatted("{}: {}", to_string(to_error_code(why.what)), why.text);
  kj::Exception made{type_of(why.what), __FILE__, __LINE__, kj::heapString(text.c_str())};
  made.wrapContext(mark.data(), static_cast<int>(why.what), kj::heapString(fields_of(why).c_str()));
  return made;
}

problem codec::unknown_outcome(const problem& refusal) {
  return {fault::connection_lost, refusal.path, 0, 0,
          "an earlier attempt of the request may have taken effect, so check that before you "
          "repeat it; the last attempt was refused with " +
              to_string(to_call_error(refusal))};
}

problem codec::as_problem(const kj::Exception& why) {
  problem found{fault::unknown, {}, 0, 0, why.getDescription().cStr()};
  const kj::Exception::Context* context = nullptr;
  KJ_IF_MAYBE (first, why.getContext()) context = first;
  while (context != nullptr && context->file != mark) {
    const auto* const former = context;
    context = nullptr;
    KJ_IF_MAYBE (next, former->next) context = next->get();
  }
  if (context == nullptr) return found;
  found.what = static_cast<fault>(context->line);
  std::string_view fields{context->description.begin(), context->description.size()};
  found.limit = take_refusal_field(fields, "limit ");
  found.size = take_refusal_field(fields, "size ");
  if (constexpr std::string_view code = ", code "; fields.starts_with(code)) {
    const auto end = fields.find(", path ");
    found.recipe_code = fields.substr(code.size(), end - code.size());
    fields.remove_prefix(end);
  }
  fields.remove_prefix(std::string_view{", path "}.size());
  found.path = fields;
  // What stands before it is the name of the fault.
  found.text.erase(0, found.text.find(": ") + 2);
  return found;
}

}  // namespace troupe::client
