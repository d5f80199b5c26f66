/// DNS queries and their responses. ldns reads and writes the wire format.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "endpoints.hpp"

struct ldns_struct_pkt;

namespace dns {

struct zone {
  std::string domain;  ///< In lower case, without a dot at its end.
  std::uint32_t ttl_s = 0;
  std::uint32_t weight_scale = 1;
  std::string server_address = {};  ///< Of the name `ns`; empty if the gateway listens on all.
};

/// What the gateway knows of the service that a query names.
struct lookup {
  enum class outcome : std::uint8_t { found, missing, failed };
  outcome result = outcome::missing;
  std::span<const endpoint> endpoints = {};
  std::uint64_t seed = 0;  ///< Decides the order of the records.
};

class query {
public:
  /// Returns nothing for bytes that get no response: a response, or no DNS message at all.
  [[nodiscard]] static std::optional<query> parse(std::string_view bytes, const zone& served,
                                                  bool over_udp);

  /// The service to look up, in lower case. Empty if the response does not depend on one.
  [[nodiscard]] const std::string& service() const noexcept { return service_; }
  /// The labels before `service.DOMAIN`, in lower case.
  [[nodiscard]] const std::string& relative_name() const noexcept { return relative_name_; }
  /// Whether the response has the addresses of instances, not their names.
  [[nodiscard]] bool wants_addresses() const;
  /// Returns the response, with as many endpoints as fit, beginning with the first.
  [[nodiscard]] std::string respond(const lookup& known) const;

private:
  struct contents;

  query(std::shared_ptr<ldns_struct_pkt> packet, const zone& served, bool over_udp,
        bool is_malformed);
  void classify();
  [[nodiscard]] std::string respond_with_instances(const lookup& known) const;
  [[nodiscard]] std::string encode(int code, const contents& records) const;

  std::shared_ptr<ldns_struct_pkt> packet_;
  const zone* zone_;
  bool over_udp_;
  std::size_t max_bytes_;
  int code_ = 0;  ///< The response code of a query that names no service.
  bool is_apex_ = false;
  std::string service_, relative_name_;
  std::optional<endpoint> address_;  ///< Set for `ns`, and for a name below `addr`.
};

}  // namespace dns
