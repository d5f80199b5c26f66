#include "actors/gateway/http/connection/gateway_context.hpp"

#include <utility>

#include <troupe/sdk/http_client.hpp>

namespace troupe::http {

const std::string& date_cache::at(wall_time now) {
  const auto seconds = now.ms / 1000;
  if (std::exchange(seconds_, seconds) != seconds) text_ = sdk::http_date(seconds);
  return text_;
}

}  // namespace troupe::http
