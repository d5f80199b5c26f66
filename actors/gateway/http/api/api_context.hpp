/// The settings and the budgets that all requests to one gateway's API share.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include <troupe/sdk/pacer.hpp>
#include <troupe/sdk/ports.hpp>

#include "actors/gateway/http/api/input_budget.hpp"
#include "actors/gateway/http/api/message.hpp"
#include "actors/gateway/http/api/output_budget.hpp"
#include "actors/gateway/http/api/recipe_catalog.hpp"
#include "actors/gateway/http/api/waiting_requests.hpp"
#include "actors/gateway/http/public_url.hpp"

namespace troupe::http {

struct api_settings {
  api_limits limits;
  std::size_t max_waiting = 0;     ///< The limit of watches and blocking calls together.
  std::size_t max_held_bytes = 0;  ///< Half is for input, and half for output.
  public_url proxy = {};           ///< Empty without the option `public_url`.
};

struct api_context {
  api_context(api_settings configured, sdk::ports& ports, sdk::metrics& metrics);

  api_settings settings;
  recipe_catalog recipes = {};
  waiting_requests waiting;
  sdk::pacer pacer;
  encoding_cache encodings;
  input_budget input;
  output_budget output;
};

}  // namespace troupe::http
