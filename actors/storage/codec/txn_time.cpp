#include "actors/storage/codec/txn_time.hpp"

#include <cstdint>
#include <cstring>
#include <vector>

#include <capnp/serialize.h>
#include <kj/exception.h>
#include <txn.capnp.h>

namespace troupe::storage {

std::optional<wall_time> time_of_transaction(std::string_view body) {
  if (body.empty() || body.size() % sizeof(capnp::word) != 0) return {};
  // The library requires aligned words.
  std::vector<std::uint64_t> words(body.size() / sizeof(capnp::word));
  std::memcpy(words.data(), body.data(), body.size());
  std::optional<wall_time> time;
  const auto error = kj::runCatchingExceptions([&] {
    capnp::FlatArrayMessageReader reader{
        {reinterpret_cast<const capnp::word*>(words.data()), words.size()}};
    time = wall_time{reader.getRoot<wire::Txn>().getTimeMs()};
  });
  return error == nullptr ? time : std::nullopt;
}

}  // namespace troupe::storage
