#include <troupe/sdk/typed_recipe.hpp>

#include <stdexcept>

#include <capnp/dynamic.h>

#include <troupe/base/text.hpp>

#include "runtime/sdk/json/annotations.hpp"
#include "runtime/sdk/typed/patrol.hpp"
#include "runtime/sdk/typed/session_marks.hpp"

namespace troupe::sdk {
namespace {

/// A reader that keeps its bytes alive.
class owned_message final : public capnp::FlatArrayMessageReader {
public:
  owned_message(const blob& bytes, capnp::ReaderOptions limits)
      : FlatArrayMessageReader(detail::words_of(bytes), limits), bytes_(bytes) {}

private:
  blob bytes_;
};

/// Follows each pointer as its schema declares it, which throws if the pointer has another type.
/// The reader's limits bound the depth and the work.
void follow_pointers(const capnp::DynamicValue::Reader& value) {
  if (value.getType() == capnp::DynamicValue::LIST) {
    const auto list = value.as<capnp::DynamicList>();
    const auto element = list.getSchema().getElementType();
    if (!element.isStruct() && !element.isList() && !element.isText() && !element.isData()) return;
    for (const auto item : list)
      follow_pointers(item);
  } else if (value.getType() == capnp::DynamicValue::STRUCT) {
    const auto fields = value.as<capnp::DynamicStruct>();
    for (const auto field : fields.getSchema().getFields())
      if (fields.has(field)) follow_pointers(fields.get(field));
  }
}

}  // namespace

recipe_method detail::method_with_params(capnp::InterfaceSchema interface,
                                         std::uint64_t params_id) {
  std::vector<recipe_method> found;
  for (const auto method : interface.getMethods()) {
    if (method.getProto().getParamStructType() != params_id) continue;
    found.push_back(method_from(method));
    found.back().is_read_only = json::annotation(method.getProto(), json::read_only_id).has_value();
    for (const auto field : method.getParamType().getFields()) {
      if (json::is_call_options(field.getType()))
        found.back().options_pointer = field.getProto().getSlot().getOffset();
    }
  }
  if (found.size() != 1) {
    throw std::logic_error{formatted(
        "several methods of {} share one parameter struct; give each its own parameter list",
        interface.getShortDisplayName())};
  }
  return found.front();
}

std::shared_ptr<capnp::MessageReader> detail::open_message(std::string_view bytes) {
  return open_message(blob{bytes});
}

std::shared_ptr<capnp::MessageReader> detail::open_message(const blob& bytes) {
  if (bytes.size() % sizeof(capnp::word) != 0) return nullptr;
  capnp::ReaderOptions limits;
  // A handler may read each field several times, but pointers must not multiply the size.
  limits.traversalLimitInWords = 64 * words_of(bytes).size() + 1024;
  std::shared_ptr<capnp::MessageReader> message;
  const auto error = kj::runCatchingExceptions([&] {
    message = std::make_shared<owned_message>(bytes, limits);
    static_cast<void>(message->getRoot<capnp::AnyStruct>().totalSize());
  });
  return error == nullptr ? message : nullptr;
}

std::shared_ptr<capnp::MessageReader> detail::open_message(const blob& bytes,
                                                           capnp::StructSchema schema) {
  const auto message = open_message(bytes);
  if (!message) return nullptr;
  const auto error = kj::runCatchingExceptions(
      [&] { follow_pointers(message->getRoot<capnp::DynamicStruct>(schema)); });
  return error == nullptr ? message : nullptr;
}

void recipe::add_method(served method) { handlers_.methods.push_back(std::move(method)); }

void recipe::serve_page(std::function<std::string(txn&, std::string_view)> handler) {
  serve_page_with_flags(
      [handler = std::move(handler)](txn& in, role::recipe::page_request request) {
        return handler(in, request.path());
      });
}

void recipe::serve_page_with_flags(
    std::function<std::string(txn&, role::recipe::page_request)> handler) {
  handlers_.methods.push_back({{role::recipe::page_interface, 0, "page"},
                               [](const blob&) { return call_options{}; },
                               [handler = std::move(handler)](txn& in, const blob& text) {
                                 return blob{std::string_view{handler(in, {text.view()})}};
                               }});
}

void recipe::on_timer(const std::string& name,
                      std::function<void(txn&, const std::string&)> handler) {
  if (name.find('\n') != std::string::npos ||
      !handlers_.timers.emplace(name, std::move(handler)).second)
    throw std::logic_error{formatted("the name of the timer or batch {} is invalid or taken; "
                                     "choose a unique name without a line end",
                                     name)};
}

void recipe::on_batch(const std::string& name,
                      std::function<progress(txn&, const std::string&)> step) {
  on_timer(name, [name, step = std::move(step)](txn& in, const std::string& key) {
    if (step(in, key) == progress::more) in.start_batch(name, key);
  });
}

void recipe::on_session_end(std::function<void(txn&, session_id)> handler) {
  on_timer(typed::session_end_timer,
           [handler = std::move(handler)](txn& in, const std::string& key) {
             handler(in, session_id{std::stoull(key)});
           });
}

void recipe::on_change(std::function<void(txn&, const change&)> handler,
                       std::function<void(txn&)> catch_up) {
  handlers_.change_handler = std::move(handler);
  handlers_.catch_up = catch_up ? std::move(catch_up) : [](txn&) {};
}

void recipe::on_tree_changes(std::function<std::size_t(txn&, std::span<const change>)> handler,
                             std::function<void(txn&, zxid, zxid)> gap) {
  on_tree_changes(
      [](txn&) { return std::set<std::string>{"/"}; }, std::move(handler),
      [gap = std::move(gap)](txn& in, zxid after, std::span<const role::tree::lost_changes> lost) {
        gap(in, after, lost.back().through);
      });
}

void recipe::on_tree_changes(
    std::function<std::set<std::string>(txn&)> subtrees,
    std::function<std::size_t(txn&, std::span<const change>)> handler,
    std::function<void(txn&, zxid, std::span<const role::tree::lost_changes>)> gap) {
  handlers_.subtrees = std::move(subtrees);
  handlers_.tree_handler = std::move(handler);
  handlers_.gap_handler = std::move(gap);
}

void recipe::on_message(std::function<void(txn&, const recipe_message&)> handler) {
  handlers_.message_handler = std::move(handler);
}

void recipe::while_leading(std::function<std::unique_ptr<leader_task>(leader_context&)> start) {
  handlers_.tasks.push_back(std::move(start));
}

void recipe::patrol(nanoseconds pause, std::function<std::string(txn&, const std::string&)> step) {
  const auto advance = [step = std::move(step)](txn& in, typed::patrol::pass& state) {
    state.position = step(in, state.position);
  };
  while_leading([pause, advance](leader_context& context) {
    return std::make_unique<typed::patrol>(context, pause, advance, std::vector<gauge>{});
  });
}

void recipe::measure(std::vector<gauge> gauges,
                     std::function<void(txn&, const std::string&, std::span<double>)> add) {
  const auto advance = [add = std::move(add)](txn& in, typed::patrol::pass& state) {
    constexpr std::size_t page = 16;
    const auto names = in.children(in.mount(), page, state.position);
    for (const auto& name : names)
      if (name.size() <= znode::max_name_bytes) add(in, name, state.values);
    state.position = names.size() < page ? "" : names.back();
  };
  while_leading([gauges = std::move(gauges), advance](leader_context& context) {
    return std::make_unique<typed::patrol>(context, std::chrono::seconds{5}, advance, gauges);
  });
}

}  // namespace troupe::sdk
