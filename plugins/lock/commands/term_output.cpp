#include "commands/term_output.hpp"

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>

namespace troupe::cli {

std::string term_as_text(const std::string& event, const std::string& path,
                         const locks::observe_result& term) {
  auto text = term.overrun ? formatted("overrun {}\n", path) : "";
  text += formatted("{} {} {}", event, path, term.token);
  if (term.session != 0) text += " " + to_string(session_id{term.session});
  if (!term.data.empty()) text += " " + harmless(term.data);
  return text + "\n";
}

std::string term_as_json(const std::string& event, const std::string& path,
                         const locks::observe_result& term) {
  using json = nlohmann::ordered_json;
  json object{{"event", event},
              {"path", path},
              {"token", std::to_string(term.token)},
              {"session", term.session != 0 ? json(to_string(session_id{term.session})) : json()},
              {"node", term.node},
              {"overrun", term.overrun}};
  if (term.version < 0)
    object["data"] = nullptr;
  else if (const auto encoded = base64_if_binary(term.data))
    object["data_base64"] = *encoded;
  else
    object["data"] = term.data;
  return object.dump(-1, ' ', false, json::error_handler_t::replace);
}

}  // namespace troupe::cli
