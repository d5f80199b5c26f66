#include "actors/peer/codec/greeting.hpp"

#include <cstring>

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/exception.h>
#include <peer.capnp.h>

namespace troupe::peer {
namespace {

/// Far more than a greeting needs.
constexpr capnp::ReaderOptions small_message{2048, 8};

template <class Fill, class Root = wire::PeerHello>
std::string encoded(Fill fill) {
  capnp::MallocMessageBuilder message{64};
  fill(message);
  const auto words = capnp::messageToFlatArray(message);
  const auto bytes = words.asBytes();
  return {reinterpret_cast<const char*>(bytes.begin()), bytes.size()};
}

/// Translates bytes, which need not be aligned, and takes every exception for "not understood".
template <class Root, class Translate>
auto decoded(std::string_view bytes, Translate translate)
    -> decltype(translate(std::declval<typename Root::Reader>())) {
  if (bytes.size() % sizeof(capnp::word) != 0) return std::nullopt;
  auto words = kj::heapArray<capnp::word>(bytes.size() / sizeof(capnp::word));
  if (!bytes.empty()) std::memcpy(words.begin(), bytes.data(), bytes.size());
  decltype(translate(std::declval<typename Root::Reader>())) result;
  const auto failure = kj::runCatchingExceptions([&] {
    capnp::FlatArrayMessageReader message{words, small_message};
    result = translate(message.getRoot<Root>());
  });
  if (failure != nullptr) return std::nullopt;
  return result;
}

void write_history(const history_info& history, wire::PeerHello::Builder root) {
  root.setEnsemble(history.ensemble);
  root.setEmpty(history.empty);
  root.setLineage(history.lineage);
  root.setStrict(history.strict);
  root.setFounder(history.founder);
  if (history.origin == history_origin{}) return;
  auto origin = root.initOrigin();
  origin.setKind(static_cast<std::uint8_t>(history.origin.kind));
  origin.setTimeMs(history.origin.time.ms);
  origin.setZxid(history.origin.last.value);
  origin.setSource(history.origin.source);
  origin.setSupersedes(history.origin.supersedes);
  origin.setImportEpoch(history.origin.import_epoch);
  origin.setReplacedEpoch(history.origin.replaced_epoch);
}

history_info read_history(wire::PeerHello::Reader root) {
  const auto origin = root.getOrigin();
  const auto kind = static_cast<origin_kind>(origin.getKind());
  return {root.getEnsemble(),
          root.getEmpty(),
          root.getStrict(),
          root.getLineage(),
          root.getFounder(),
          {kind <= origin_kind::lost ? kind : origin_kind::ordinary, wall_time{origin.getTimeMs()},
           zxid{origin.getZxid()}, origin.getSource(), origin.getSupersedes(),
           origin.getImportEpoch(), origin.getReplacedEpoch()}};
}

}  // namespace

std::string encode(const hello& what) {
  return encoded([&](capnp::MessageBuilder& message) {
    auto root = message.initRoot<wire::PeerHello>();
    root.setLeastVersion(what.least_version);
    root.setNewestVersion(what.newest_version);
    root.setFrom(what.from.value);
    root.setTo(what.to.value);
    root.setChannel(static_cast<wire::PeerChannel>(what.channel));
    root.setHasSecret(what.has_secret);
    root.setOffersSecret(what.offers_secret);
    root.setInstance(what.instance);
    root.setNonce({reinterpret_cast<const kj::byte*>(what.nonce.data()), what.nonce.size()});
    write_history(what.history, root);
    root.setProbe(what.probe);
    root.setLevel(static_cast<std::uint8_t>(what.level));
    // Only earlier releases read these two flags.
    root.setHasEnsembleIds(true);
    root.setTakesReports(true);
    if (!what.fault.empty())
      root.setFault({reinterpret_cast<const kj::byte*>(what.fault.data()), what.fault.size()});
  });
}

std::string encode(const refusal& what) {
  return encoded([&](capnp::MessageBuilder& message) {
    auto root = message.initRoot<wire::PeerRefusal>();
    root.setReason(static_cast<wire::PeerRefusalReason>(what.reason));
    root.setLeastVersion(what.least_version);
    root.setNewestVersion(what.newest_version);
    root.setServer(what.server.value);
    root.setEnsemble(what.ensemble);
    if (!what.proof.empty())
      root.setProof({reinterpret_cast<const kj::byte*>(what.proof.data()), what.proof.size()});
  });
}

std::optional<hello> decode_hello(std::string_view bytes) {
  return decoded<wire::PeerHello>(bytes, [](wire::PeerHello::Reader root) -> std::optional<hello> {
    const auto nonce = root.getNonce();
    const auto fault = root.getFault().asChars();
    const auto number = static_cast<std::uint16_t>(root.getChannel());
    const auto level = static_cast<feature_level>(root.getLevel());
    if (nonce.size() != nonce_bytes || number >= role::peer::channels) return std::nullopt;
    return hello{
        root.getLeastVersion(),       root.getNewestVersion(),
        server_id{root.getFrom()},    server_id{root.getTo()},
        static_cast<channel>(number), root.getHasSecret(),
        root.getInstance(),           {reinterpret_cast<const char*>(nonce.begin()), nonce.size()},
        level,                        read_history(root),
        root.getProbe(),              {fault.begin(), fault.end()},
        root.getOffersSecret()};
  });
}

std::optional<refusal> decode_refusal(std::string_view bytes) {
  return decoded<wire::PeerRefusal>(
      bytes, [](wire::PeerRefusal::Reader root) -> std::optional<refusal> {
        const auto number = static_cast<std::uint16_t>(root.getReason());
        if (number >= refusal_reasons) return std::nullopt;
        const auto proof = root.getProof().asChars();
        return refusal{static_cast<refusal_reason>(number), root.getLeastVersion(),
                       root.getNewestVersion(), server_id{root.getServer()}, root.getEnsemble(),
                       {proof.begin(), proof.end()}};
      });
}

}  // namespace troupe::peer
