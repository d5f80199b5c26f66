#include "actors/broadcast/codec/txn_origin.hpp"

#include <cstdint>
#include <cstring>

#include <capnp/serialize.h>
#include <kj/exception.h>
#include <txn.capnp.h>

#include <troupe/base/membership.hpp>

namespace troupe::broadcast::codec {
namespace {

/// Returns what `read` makes of the transaction, or the default value if `body` is not one.
template <class Read>
auto read_txn(const blob& body, Read read) -> decltype(read(wire::Txn::Reader{})) {
  const auto bytes = body.view();
  if (bytes.empty() || bytes.size() % sizeof(capnp::word) != 0 ||
      reinterpret_cast<std::uintptr_t>(bytes.data()) % alignof(capnp::word) != 0)
    return {};
  try {
    capnp::FlatArrayMessageReader message{
        {reinterpret_cast<const capnp::word*>(bytes.data()), bytes.size() / sizeof(capnp::word)}};
    return read(message.getRoot<wire::Txn>());
  } catch (const kj::Exception&) {
    return {};
  }
}

}  // namespace

origin origin_of(const blob& body) {
  return read_txn(body, [](wire::Txn::Reader txn) -> origin {
    return {{txn.getOriginServer()},
            txn.getOriginStart(),
            txn.getOriginLane(),
            txn.getOriginSequence()};
  });
}

std::optional<std::string> members_in(const blob& body) {
  // Every member asks this of every transaction. A path is stored verbatim, and searching for it
  // costs far less than decoding, unless the transaction is large.
  constexpr std::size_t max_searched_bytes = 16 * 1024;
  const auto bytes = body.view();
  if (bytes.empty()) return std::nullopt;
  if (bytes.size() <= max_searched_bytes &&
      ::memmem(bytes.data(), bytes.size(), config_path.data(), config_path.size()) == nullptr)
    return std::nullopt;
  return read_txn(body, [](wire::Txn::Reader txn) -> std::optional<std::string> {
    if (txn.getKind() != wire::TxnKind::SET_DATA) return std::nullopt;
    for (const auto change : txn.getChanges()) {
      if (!change.isSetData() || change.getSetData().getVersion() != config_stat_version) continue;
      const auto path = change.getSetData().getPath().asChars();
      const auto data = change.getSetData().getData().asChars();
      if (std::string_view{path.begin(), path.size()} == config_path)
        return std::string{data.begin(), data.size()};
    }
    return std::nullopt;
  });
}

}  // namespace troupe::broadcast::codec
