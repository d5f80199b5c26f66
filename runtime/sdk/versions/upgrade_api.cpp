// The functions with which a recipe changes its stored records between releases.
#include <stdexcept>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "runtime/sdk/versions/stored_version.hpp"

namespace troupe::sdk {
namespace {

/// Calls wait behind a step, and a transaction has a budget.
constexpr std::size_t max_children_per_step = 200, max_writes_per_step = 400;
constexpr std::size_t max_bytes_per_step = std::size_t{512} << 10U;

bool is_step_full(const txn& in) {
  std::size_t bytes = 0;
  for (const auto& payload : in.payloads())
    bytes += payload.data.size();
  return bytes >= max_bytes_per_step || in.writes() >= max_writes_per_step;
}

}  // namespace

bool txn::has_data_version(std::uint32_t version) {
  return versions::read_version(tree_, versions::version_path(mount_.path())).number >= version;
}

void recipe::data_version(std::uint32_t version, upgrade_step step) {
  if (const auto next = handlers_.upgrades.size() + 2; version != next) {
    throw std::logic_error{formatted("the recipe declares data version {} in place of {}; declare "
                                     "each version from 2 on, in order",
                                     version, next)};
  }
  handlers_.upgrades.push_back(std::move(step));
}

upgrade_step for_each_child(std::function<void(txn&, const znode&)> convert,
                            std::function<znode(txn&)> parent) {
  return [each = std::move(convert), find_parent = std::move(parent)](txn& in,
                                                                      const std::string& after) {
    const auto top = find_parent ? find_parent(in) : in.mount();
    const auto names = in.children(top, max_children_per_step, after);
    for (const auto& name : names) {
      each(in, znode{top.path() + "/" + name});
      if (is_step_full(in)) return name;
    }
    return names.size() < max_children_per_step ? std::string{} : names.back();
  };
}

void detail::update_message(txn& in, const znode& node,
                            const std::function<void(capnp::AnyPointer::Builder)>& edit) {
  constexpr std::size_t spare_words = 64;
  const auto found = in.find(node);
  const auto stored = found ? found->data : blob{};
  capnp::MallocMessageBuilder edited{
      static_cast<unsigned>(stored.size() / sizeof(capnp::word) + spare_words)};
  auto root = edited.getRoot<capnp::AnyPointer>();
  if (!stored.view().empty()) {
    const auto message = open_message(stored);
    if (!message)
      txn::refuse(error_code::marshalling_error, node.path() + " holds no valid record; delete it");
    root.set(message->getRoot<capnp::AnyPointer>());
  }
  edit(root);
  // A replaced text or list leaves a hole in its message, which a copy omits.
  capnp::MallocMessageBuilder compact{static_cast<unsigned>(root.targetSize().wordCount + 1)};
  compact.getRoot<capnp::AnyPointer>().set(root.asReader());
  in.put(node, flat_blob(compact).view());
}

}  // namespace troupe::sdk
