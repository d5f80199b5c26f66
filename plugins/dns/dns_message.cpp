#include "dns_message.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <new>
#include <set>
#include <utility>
#include <vector>

#include <ldns/ldns.h>
// ldns defines these keywords as macros, which would break the later sources of the module.
#undef bool
#undef false
#undef true

#include <troupe/base/prng.hpp>
#include <troupe/base/text.hpp>

namespace dns {
namespace {

constexpr std::size_t plain_udp_bytes = 512, max_udp_bytes = 65507, max_tcp_bytes = 65535;
constexpr std::uint16_t advertised_udp_bytes = 4096;
/// A record without its data, if its owner is a pointer to the question.
constexpr std::size_t record_head_bytes = 12;
/// The priority, the weight and the port.
constexpr std::size_t srv_number_bytes = 6;
/// The header, the question's type and class, and the record of EDNS.
constexpr std::size_t envelope_bytes = 12 + 4 + 11;
/// The upper bits of this code travel in the record of EDNS.
constexpr int bad_version_code = 16;

template <class T, auto release>
struct releaser {
  void operator()(T* object) const { release(object); }
};
template <class T, auto release>
using owned = std::unique_ptr<T, releaser<T, release>>;

std::optional<endpoint> address_in(const std::string& hex) {
  const auto bytes = troupe::from_hex(hex).value_or("");
  if (bytes.size() != ipv4_bytes && bytes.size() != ipv6_bytes) return std::nullopt;
  std::array<char, INET6_ADDRSTRLEN> text{};
  ::inet_ntop(bytes.size() == ipv4_bytes ? AF_INET : AF_INET6, bytes.data(), text.data(),
              text.size());
  return endpoint{text.data()};
}

using owned_name = owned<ldns_rdf, ldns_rdf_deep_free>;

/// The target of an SRV record must be a name, so an IP address gets one below `addr`. Returns null
/// for a host that DNS cannot name.
owned_name target_of(const endpoint& instance, const zone& served) {
  const auto ip = ip_bytes(instance.address);
  if (ip.empty() && instance.address.find(':') != std::string::npos) return nullptr;
  const auto name = ip.empty() ? instance.address : troupe::to_hex(ip) + ".addr." + served.domain;
  return owned_name{ldns_dname_new_frm_str(name.c_str())};
}

bool is_address_of_type(const std::string& ip, ldns_rr_type wanted) {
  const auto type = ip.size() == ipv4_bytes ? LDNS_RR_TYPE_A : LDNS_RR_TYPE_AAAA;
  return !ip.empty() && (wanted == type || wanted == LDNS_RR_TYPE_ANY);
}

struct selection {
  std::vector<endpoint> endpoints;
  bool is_cut = false;
};

/// Returns the first endpoints that each add a record of `type`, and whose records fit into `room`.
selection select_fitting(std::span<const endpoint> all, ldns_rr_type type, const zone& served,
                         std::size_t room) {
  selection chosen;
  std::set<std::pair<std::string, std::uint16_t>> seen;
  const bool is_srv = type == LDNS_RR_TYPE_SRV;
  for (const auto& instance : all) {
    const auto ip = ip_bytes(instance.address);
    const auto target = is_srv ? target_of(instance, served) : nullptr;
    if (is_srv ? !target : !is_address_of_type(ip, type)) continue;
    if (!seen.emplace(ip.empty() ? lower_case(instance.address) : ip, is_srv ? instance.port : 0)
             .second)
      continue;
    const auto size =
        record_head_bytes + (is_srv ? srv_number_bytes + ldns_rdf_size(target.get()) : ip.size());
    chosen.is_cut = size > room;
    if (chosen.is_cut) break;
    room -= size;
    chosen.endpoints.push_back(instance);
  }
  return chosen;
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
    if (!is_address_of_type(ip, wanted) || !added_.insert(ip).second) return;
    add(section, owner, type,
        {ldns_rdf_new_frm_data(is_ipv4 ? LDNS_RDF_TYPE_A : LDNS_RDF_TYPE_AAAA, ip.size(),
                               ip.data())});
  }

  void add_service(const ldns_rdf& owner, const endpoint& instance, bool with_address) {
    const auto target = target_of(instance, zone_);
    const auto number = [](std::uint64_t value) {
      return ldns_native2rdf_int16(
          LDNS_RDF_TYPE_INT16, static_cast<std::uint16_t>(std::min<std::uint64_t>(value, 65535)));
    };
    add(LDNS_SECTION_ANSWER, owner, LDNS_RR_TYPE_SRV,
        {number(1), number(std::uint64_t{instance.weight} * zone_.weight_scale),
         number(instance.port), ldns_rdf_clone(target.get())});
    if (with_address)
      add_address(LDNS_SECTION_ADDITIONAL, *target, ip_bytes(instance.address), LDNS_RR_TYPE_ANY);
  }

  /// The last field is the TTL of negative answers (RFC 2308). No server transfers the zone.
  void add_soa(ldns_pkt_section section) {
    const auto number = [](std::uint32_t value) {
      return ldns_native2rdf_int32(LDNS_RDF_TYPE_INT32, value);
    };
    add(section, *name_in_zone(""), LDNS_RR_TYPE_SOA,
        {name_in_zone("ns.").release(), name_in_zone("hostmaster.").release(), number(1),
         number(3600), number(600), number(86400), number(zone_.ttl_s)});
  }

  void add_name_server() {
    add(LDNS_SECTION_ANSWER, *name_in_zone(""), LDNS_RR_TYPE_NS, {name_in_zone("ns.").release()});
  }

private:
  [[nodiscard]] owned_name name_in_zone(const char* prefix) const {
    return owned_name{ldns_dname_new_frm_str((prefix + zone_.domain).c_str())};
  }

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

/// ldns takes the OPT and TSIG records out of the additional section, and keeps only the last OPT.
bool has_repeated_opt(const ldns_pkt& packet, const std::uint8_t* wire) {
  const std::size_t others = ldns_rr_list_rr_count(ldns_pkt_additional(&packet)) +
                             (ldns_pkt_tsig(&packet) == nullptr ? 0U : 1U);
  return std::size_t{LDNS_ARCOUNT(wire)} > others + 1;
}

}  // namespace

std::optional<query> query::parse(std::string_view bytes, const zone& served, bool over_udp) {
  ldns_pkt* parsed = nullptr;
  const auto* const wire = reinterpret_cast<const std::uint8_t*>(bytes.data());
  if (ldns_wire2pkt(&parsed, wire, bytes.size()) != LDNS_STATUS_OK) return std::nullopt;
  std::shared_ptr<ldns_pkt> packet{parsed, ldns_pkt_free};
  if (ldns_pkt_qr(parsed)) return std::nullopt;
  return query{std::move(packet), served, over_udp, has_repeated_opt(*parsed, wire)};
}

/// The records of a response, beside those that follow from the question alone.
struct query::contents {
  std::span<const endpoint> endpoints = {};
  bool with_addresses = false;  ///< The additional section resolves the targets of SRV records.
  bool truncated = false;
};

query::query(std::shared_ptr<ldns_pkt> packet, const zone& served, bool over_udp, bool is_malformed)
    : packet_(std::move(packet)), zone_(&served), over_udp_(over_udp),
      max_bytes_(over_udp ? std::clamp<std::size_t>(ldns_pkt_edns_udp_size(packet_.get()),
                                                    plain_udp_bytes, max_udp_bytes)
                          : max_tcp_bytes) {
  const auto* const question = question_of(*packet_);
  if (is_malformed) {
    code_ = LDNS_RCODE_FORMERR;  // RFC 6891, section 6.1.1.
    return;
  }
  if (ldns_pkt_edns_version(packet_.get()) != 0)
    code_ = bad_version_code;
  else if (ldns_pkt_get_opcode(packet_.get()) != LDNS_PACKET_QUERY)
    code_ = LDNS_RCODE_NOTIMPL;
  else if (question == nullptr)
    code_ = LDNS_RCODE_FORMERR;
  else if (ldns_rr_get_class(question) != LDNS_RR_CLASS_IN ||
           ldns_rr_get_type(question) == LDNS_RR_TYPE_AXFR ||
           ldns_rr_get_type(question) == LDNS_RR_TYPE_IXFR)
    code_ = LDNS_RCODE_REFUSED;
  else
    classify();
}

void query::classify() {
  const owned<char, std::free> text{ldns_rdf2str(ldns_rr_owner(question_of(*packet_)))};
  auto name = "." + lower_case(text ? text.get() : "");
  const auto strip = [&](const std::string& suffix) {
    const bool found = name.ends_with(suffix);
    if (found) name.resize(name.size() - suffix.size());
    return found;
  };
  if (!strip("." + zone_->domain + ".")) {
    code_ = LDNS_RCODE_REFUSED;
  } else if (name.empty() || name == ".service" || name == ".addr" || name == "._tcp.service") {
    code_ = LDNS_RCODE_NOERROR;  // NXDOMAIN would deny all names below it.
    is_apex_ = name.empty();
  } else if (name == ".ns") {
    address_ = endpoint{zone_->server_address};
  } else if (strip(".addr")) {
    address_ = address_in(name.substr(1));
    code_ = address_ ? LDNS_RCODE_NOERROR : LDNS_RCODE_NXDOMAIN;
  } else {
    code_ = LDNS_RCODE_NXDOMAIN;
    if (!strip(".service") || name.find_first_of("/\\") != std::string::npos) return;
    relative_name_ = name.substr(1);
    service_ = name.substr(name.starts_with("._") && strip("._tcp") ? 2 : 1);
  }
}

bool query::wants_addresses() const {
  const auto* const question = question_of(*packet_);
  const auto type = question == nullptr ? LDNS_RR_TYPE_NULL : ldns_rr_get_type(question);
  return type == LDNS_RR_TYPE_A || type == LDNS_RR_TYPE_AAAA || type == LDNS_RR_TYPE_ANY;
}

std::string query::respond(const lookup& known) const {
  if (address_) return encode(code_, {.endpoints = {&*address_, 1}});
  if (service_.empty() || known.result == lookup::outcome::missing) return encode(code_, {});
  if (known.result == lookup::outcome::failed) return encode(LDNS_RCODE_SERVFAIL, {});
  return respond_with_instances(known);
}

std::string query::respond_with_instances(const lookup& known) const {
  const auto* const question = question_of(*packet_);
  const auto type = ldns_rr_get_type(question);
  const auto room = max_bytes_ - envelope_bytes - ldns_rdf_size(ldns_rr_owner(question));
  auto [endpoints, is_cut] = select_fitting(known.endpoints, type, *zone_, room);
  // Many clients use the first record.
  std::shuffle(endpoints.begin(), endpoints.end(), troupe::prng{known.seed});
  // Additional records are optional, so omitting them truncates nothing (RFC 2181, section 9).
  if (type == LDNS_RR_TYPE_SRV && !is_cut) {
    auto bytes = encode(LDNS_RCODE_NOERROR, {.endpoints = endpoints, .with_addresses = true});
    if (bytes.size() <= max_bytes_) return bytes;
  }
  return encode(LDNS_RCODE_NOERROR, {.endpoints = endpoints, .truncated = is_cut && over_udp_});
}

std::string query::encode(int code, const contents& records) const {
  const owned<ldns_pkt, ldns_pkt_free> response{ldns_pkt_new()};
  const bool is_authoritative = code == LDNS_RCODE_NOERROR || code == LDNS_RCODE_NXDOMAIN;
  ldns_pkt_set_id(response.get(), ldns_pkt_id(packet_.get()));
  ldns_pkt_set_opcode(response.get(), ldns_pkt_get_opcode(packet_.get()));
  ldns_pkt_set_qr(response.get(), true);
  ldns_pkt_set_rd(response.get(), ldns_pkt_rd(packet_.get()));
  ldns_pkt_set_cd(response.get(), ldns_pkt_cd(packet_.get()));
  ldns_pkt_set_aa(response.get(), is_authoritative);
  ldns_pkt_set_tc(response.get(), records.truncated);
  ldns_pkt_set_rcode(response.get(), static_cast<std::uint8_t>(code % 16));
  if (ldns_pkt_edns(packet_.get()) || code == bad_version_code) {
    ldns_pkt_set_edns_udp_size(response.get(), advertised_udp_bytes);
    ldns_pkt_set_edns_extended_rcode(response.get(), static_cast<std::uint8_t>(code / 16));
    ldns_pkt_set_edns_do(response.get(), ldns_pkt_edns_do(packet_.get()));
  }
  if (const auto* const question = question_of(*packet_)) {
    ldns_pkt_push_rr(response.get(), LDNS_SECTION_QUESTION, ldns_rr_clone(question));
    record_writer writer{*response, *zone_};
    const auto type = ldns_rr_get_type(question);
    const auto& owner = *ldns_rr_owner(question);
    for (const auto& instance : records.endpoints) {
      if (type == LDNS_RR_TYPE_SRV && !address_)
        writer.add_service(owner, instance, records.with_addresses);
      else
        writer.add_address(LDNS_SECTION_ANSWER, owner, ip_bytes(instance.address), type);
    }
    if (is_apex_ && (type == LDNS_RR_TYPE_SOA || type == LDNS_RR_TYPE_ANY))
      writer.add_soa(LDNS_SECTION_ANSWER);
    if (is_apex_ && type == LDNS_RR_TYPE_NS) writer.add_name_server();
    if (is_authoritative && !records.truncated && ldns_pkt_ancount(response.get()) == 0)
      writer.add_soa(LDNS_SECTION_AUTHORITY);
  }
  std::uint8_t* wire = nullptr;
  std::size_t size = 0;
  if (ldns_pkt2wire(&wire, response.get(), &size) != LDNS_STATUS_OK) throw std::bad_alloc{};
  const owned<std::uint8_t, std::free> bytes{wire};
  return {reinterpret_cast<const char*>(wire), size};
}

}  // namespace dns
