// Converts between call_error and caf::error.
#include <cstdint>
#include <string>

#include <caf/sec.hpp>

#include <troupe/embed/session.hpp>

#include "runtime/server/embed/session/transport.hpp"

namespace troupe {

// The context has only built-in types, so CAF can print the error and send it to another node.
caf::error to_caf_error(const call_error& error) {
  const auto make = [&](const auto&... more) {
    return caf::make_error(caf::sec::runtime_error, error.code, error.message, error.path,
                           static_cast<std::uint16_t>(error.kind), error.limit, error.size,
                           more...);
  };
  // An application of 0.8.0 reads only the form without `recipe_code`.
  return error.recipe_code.empty() ? make() : make(error.recipe_code);
}

call_error to_call_error(const caf::error& error) {
  if (error == caf::sec::request_receiver_down)
    return actor_api::session_lost_error(
        "the session's actor has ended, or the pattern that got the request; see its exit reason "
        "or the log, and spawn a new one");
  if (error == caf::sec::request_timeout) {
    return to_call_error({.what = client::fault::no_answer,
                          .text = "the request's CAF timeout has passed; the call continues and "
                                  "may take effect, so check that before you repeat it"});
  }
  if (error == caf::sec::runtime_error) {
    const auto& context = error.context();
    using text = std::string;
    const bool has_recipe_code =
        context
            .match_elements<text, text, text, std::uint16_t, std::uint64_t, std::uint64_t, text>();
    if (has_recipe_code ||
        context.match_elements<text, text, text, std::uint16_t, std::uint64_t, std::uint64_t>()) {
      return {.kind = static_cast<client::fault>(context.get_as<std::uint16_t>(3)),
              .code = context.get_as<std::string>(0),
              .message = context.get_as<std::string>(1),
              .path = context.get_as<std::string>(2),
              .limit = context.get_as<std::uint64_t>(4),
              .size = context.get_as<std::uint64_t>(5),
              .recipe_code = has_recipe_code ? context.get_as<text>(6) : text{}};
    }
  }
  return {.message = adapter::error_text(error)};
}

}  // namespace troupe
