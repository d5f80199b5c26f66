// What a connection between servers carries, once they have greeted.
#include <string>

#include <troupe/base/check.hpp>

#include "actors/broadcast/codec/message_codec.hpp"
#include "actors/election/codec/notification_codec.hpp"
#include "actors/gateway/rpc/codec/recipe_link.hpp"
#include "test/fuzz/targets.hpp"

namespace troupe::fuzz {

void zab_message(std::string_view input) {
  using broadcast::codec::decode, broadcast::codec::encode, broadcast::codec::encode_in_chunks;
  const auto first = decode(blob{input});
  if (!first) {
    TROUPE_CHECK(!first.error().message.empty(), "a refusal says why");
    return;
  }
  const auto bytes = encode(*first);
  const auto second = decode(bytes);
  TROUPE_CHECK(second, "what was encoded decodes");
  TROUPE_CHECK(encode(*second) == bytes, "the encoding loses nothing");
  const auto chunks = encode_in_chunks(*first);
  std::string joined{chunks.head.view()};
  for (const auto& chunk : chunks.tail)
    joined += chunk.view();
  TROUPE_CHECK(joined == bytes.view(), "a message in chunks has the same bytes");
}

void election_notification(std::string_view input) {
  using election::codec::decode, election::codec::encode;
  const auto first = decode(blob{input});
  if (!first) {
    TROUPE_CHECK(!first.error().message.empty(), "a refusal says why");
    return;
  }
  const auto second = decode(encode(*first));
  TROUPE_CHECK(second && *second == *first, "what was encoded decodes to the same");
}

void recipe_message(std::string_view input) {
  using rpc::codec::decode, rpc::codec::encode;
  const auto first = decode(blob{input});
  if (!first) return;
  const auto bytes = encode(*first);
  const auto second = decode(bytes);
  TROUPE_CHECK(second, "what was encoded decodes");
  TROUPE_CHECK(encode(*second) == bytes, "the encoding loses nothing");
}

}  // namespace troupe::fuzz
