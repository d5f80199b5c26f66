#include "dns_message.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdlib>
#include <new>
#include <set>
#include <utility>

#include <kj/encoding.h>
#include <ldns/ldns.h>

namespace dns {
namespace {

constexpr std::size_t plain_udp_bytes = 512, max_udp_bytes = 4096, max_tcp_bytes = 65535;
/// No record is smaller, so more than so many never fit into a message.
constexpr std::size_t min_record_bytes = 16;
constexpr std::size_t ipv4_bytes = 4, ipv6_bytes = 16;

template <class T, auto release>
struct releaser {
  void operator()(T* object) const { release(object); }
};
template <class T, auto release>
using owned = std::unique_ptr<T, releaser<T, release>>;

/// Returns the 4 or 16 bytes of an IP address, or none for a host name.
std::string ip_bytes(const std::string& address) {
  std::array<char, ipv6_bytes> bytes{};
  if (::inet_pton(AF_INET, address.c_str(), bytes.data()) == 1) return {bytes.data(), ipv4_bytes};
  if (::inet_pton(AF_INET6, address.c_str(), bytes.data()) == 1) return {bytes.data(), ipv6_bytes};
  return {};
}

std::optional<endpoint> address_in(const std::string& hex) {
  const auto bytes = kj::decodeHex(kj::arrayPtr(hex.data(), hex.size()));
  if (bytes.hadErrors || (bytes.size() != ipv4_bytes && bytes.size() != ipv6_bytes))
    return std::nullopt;
  std::array<char, INET6_ADDRSTRLEN> text{};
  ::inet_ntop(bytes.size() == ipv4_bytes ? AF_INET : AF_INET6, bytes.begin(), text.data(),
              text.size());
  return endpoint{text.data()};
}

/// Adds records to a response, each once.
class record_writer {
public:
  record_writer(ldns_pkt& response, const zone& served) : response_(response), zone_(served) {}

  /// Adds nothing if the address is not of the wanted type.
  void add_address(ldns_pkt_section section, const ldns_rdf& owner, const std::string& ip,
                   ldns_rr_type wanted) {
    const bool is_ipv4 = ip.size() == ipv4_bytes;
    const auto type = is_ipv4 ? LDNS_RR_TYPE_A : LDNS_RR_TYPE_AAAA;
    if (ip.empty() || (wanted != type && wanted != LDNS_RR_TYPE_ANY) || !added_.insert(ip).second)
      return;
    add(section, owner, type,
        {ldns_rdf_new_frm_data(is_ipv4 ? LDNS_RDF_TYPE_A : LDNS_RDF_TYPE_AAAA, ip.size(),
                               ip.data())});
  }

  /// The target must be a name, so an IP address gets one below `addr`.
  void add_service(const ldns_rdf& owner, const endpoint& instance) {
    const auto ip = ip_bytes(instance.address);
    const auto name = ip.empty()
                          ? instance.address
                          : kj::encodeHex(kj::arrayPtr(ip.data(), ip.size()).asBytes()).cStr() +
                                (".addr." + zone_.domain);
    const owned<ldns_rdf, ldns_rdf_deep_free> target{ldns_dname_new_frm_str(name.c_str())};
    if (!target) return;
    const auto number = [](std::uint64_t value) {
      return ldns_native2rdf_int16(
          LDNS_RDF_TYPE_INT16, static_cast<std::uint16_t>(std::min<std::uint64_t>(value, 65535)));
    };
    add(LDNS_SECTION_ANSWER, owner, LDNS_RR_TYPE_SRV,
        {number(1), number(std::uint64_t{instance.weight} * zone_.weight_scale),
         number(instance.port), ldns_rdf_clone(target.get())});
    add_address(LDNS_SECTION_ADDITIONAL, *target, ip, LDNS_RR_TYPE_ANY);
  }

private:
  void add(ldns_pkt_section section, const ldns_rdf& owner, ldns_rr_type type,
           std::initializer_list<ldns_rdf*> fields) {
    auto* const record = ldns_rr_new();
    ldns_rr_set_owner(record, ldns_rdf_clone(&owner));
    ldns_rr_set_type(record, type);
    ldns_rr_set_ttl(record, zone_.ttl_s);
    for (auto* const field : fields)
      ldns_rr_push_rdf(record, field);
    ldns_pkt_push_rr(&response_, section, record);
  }

  ldns_pkt& response_;
  const zone& zone_;
  std::set<std::string> added_;
};

/// Null unless there is exactly one.
const ldns_rr* question_of(const ldns_pkt& packet) {
  return ldns_pkt_qdcount(&packet) == 1 ? ldns_rr_list_rr(ldns_pkt_question(&packet), 0) : nullptr;
}

}  // namespace

std::optional<query> query::parse(std::string_view bytes, const zone& served, bool over_udp) {
  ldns_pkt* parsed = nullptr;
  if (ldns_wire2pkt(&parsed, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()) !=
      LDNS_STATUS_OK)
    return std::nullopt;
  std::shared_ptr<ldns_pkt> packet{parsed, ldns_pkt_free};
  if (ldns_pkt_qr(parsed)) return std::nullopt;
  return query{std::move(packet), served, over_udp};
}

query::query(std::shared_ptr<ldns_pkt> packet, const zone& served, bool over_udp)
    : packet_(std::move(packet)), zone_(&served),
      max_bytes_(over_udp ? std::clamp<std::size_t>(ldns_pkt_edns_udp_size(packet_.get()),
                                                    plain_udp_bytes, max_udp_bytes)
                          : max_tcp_bytes) {
  const auto* const question = question_of(*packet_);
  if (ldns_pkt_get_opcode(packet_.get()) != LDNS_PACKET_QUERY)
    code_ = LDNS_RCODE_NOTIMPL;
  else if (question == nullptr)
    code_ = LDNS_RCODE_FORMERR;
  else if (ldns_rr_get_class(question) != LDNS_RR_CLASS_IN)
    code_ = LDNS_RCODE_REFUSED;
  else
    classify();
}

void query::classify() {
  const owned<char, std::free> text{ldns_rdf2str(ldns_rr_owner(question_of(*packet_)))};
  auto name = "." + std::string{text ? text.get() : ""};
  for (auto& character : name)
    character = static_cast<char>(std::tolower(static_cast<unsigned char>(character)));
  const auto strip = [&](const std::string& suffix) {
    const bool found = name.ends_with(suffix);
    if (found) name.resize(name.size() - suffix.size());
    return found;
  };
  if (!strip("." + zone_->domain + ".")) {
    code_ = LDNS_RCODE_REFUSED;
  } else if (name.empty() || name == ".service" || name == ".addr" || name == "._tcp.service") {
    code_ = LDNS_RCODE_NOERROR;  // NXDOMAIN would deny all names below it.
  } else if (strip(".addr")) {
    address_ = address_in(name.substr(1));
    code_ = address_ ? LDNS_RCODE_NOERROR : LDNS_RCODE_NXDOMAIN;
  } else {
    code_ = LDNS_RCODE_NXDOMAIN;
    if (!strip(".service") || name.find_first_of("/\\") != std::string::npos) return;
    service_ = name.substr(name.starts_with("._") && strip("._tcp") ? 2 : 1);
  }
}

std::string query::respond(const lookup& known) const {
  if (address_) return encode(code_, {&*address_, 1}, false);
  if (service_.empty() || known.result == lookup::outcome::missing) return encode(code_, {}, false);
  if (known.result == lookup::outcome::failed) return encode(LDNS_RCODE_SERVFAIL, {}, false);
  auto count = std::min(known.endpoints.size(), max_bytes_ / min_record_bytes);
  for (;;) {
    auto bytes = encode(LDNS_RCODE_NOERROR, known.endpoints.first(count),
                        count < known.endpoints.size() && max_bytes_ != max_tcp_bytes);
    if (bytes.size() <= max_bytes_) return bytes;
    count = std::min(count - 1, count * max_bytes_ / bytes.size());
  }
}

std::string query::encode(int code, std::span<const endpoint> endpoints, bool truncated) const {
  const owned<ldns_pkt, ldns_pkt_free> response{ldns_pkt_new()};
  ldns_pkt_set_id(response.get(), ldns_pkt_id(packet_.get()));
  ldns_pkt_set_opcode(response.get(), ldns_pkt_get_opcode(packet_.get()));
  ldns_pkt_set_qr(response.get(), true);
  ldns_pkt_set_rd(response.get(), ldns_pkt_rd(packet_.get()));
  ldns_pkt_set_aa(response.get(), code == LDNS_RCODE_NOERROR || code == LDNS_RCODE_NXDOMAIN);
  ldns_pkt_set_tc(response.get(), truncated);
  ldns_pkt_set_rcode(response.get(), static_cast<std::uint8_t>(code));
  if (ldns_pkt_edns(packet_.get())) ldns_pkt_set_edns_udp_size(response.get(), max_udp_bytes);
  if (const auto* const question = question_of(*packet_)) {
    ldns_pkt_push_rr(response.get(), LDNS_SECTION_QUESTION, ldns_rr_clone(question));
    record_writer records{*response, *zone_};
    const auto type = ldns_rr_get_type(question);
    for (const auto& instance : endpoints) {
      if (type == LDNS_RR_TYPE_SRV && !address_)
        records.add_service(*ldns_rr_owner(question), instance);
      else
        records.add_address(LDNS_SECTION_ANSWER, *ldns_rr_owner(question),
                            ip_bytes(instance.address), type);
    }
  }
  std::uint8_t* wire = nullptr;
  std::size_t size = 0;
  if (ldns_pkt2wire(&wire, response.get(), &size) != LDNS_STATUS_OK) throw std::bad_alloc{};
  const owned<std::uint8_t, std::free> bytes{wire};
  return {reinterpret_cast<const char*>(wire), size};
}

}  // namespace dns
