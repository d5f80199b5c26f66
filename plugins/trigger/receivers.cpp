#include "receivers.hpp"

#include <algorithm>
#include <fstream>
#include <stdexcept>

#include <troupe/base/text.hpp>
#include <troupe/sdk/file_option.hpp>
#include <troupe/sdk/named_options.hpp>

namespace triggers {
namespace {

troupe::result<http_url> parse_url_file(std::string text) {
  text.erase(text.find_last_not_of(" \t\r\n") + 1);
  return http_url::parse(text);
}

template <class Parse>
void check_receiver_file(const sdk::option_values& options, const std::string& option, Parse parse,
                         std::vector<sdk::option_problem>& problems) {
  const auto contents = sdk::examined_file(options, option);
  if (!contents) return;
  if (!contents->ok()) {
    problems.push_back({option, troupe::formatted("{}: {}", option, contents->error().message),
                        "give the absolute path of a file that the server's user can read"});
  } else if (const auto parsed = parse(contents->value()); !parsed) {
    problems.push_back({option, troupe::formatted("{}: {}", option, parsed.error().message),
                        "correct " + options.text(option)});
  }
}

template <class Parse>
auto load_receiver_file(const sdk::option_values& options, const std::string& option, Parse parse) {
  const auto parsed = parse(read_option_file(options, option));
  if (parsed) return *parsed;
  throw std::runtime_error{troupe::formatted("{}: {}; correct {}", option, parsed.error().message,
                                             options.text(option))};
}

}  // namespace

std::vector<sdk::option_spec> receiver_options() {
  using sdk::option_spec;
  return {
      option_spec::text("receivers.*.url_file", "A file with the URL of a named receiver.")
          .for_example("/etc/troupe/ops.url"),
      option_spec::choice("receivers.*.format",
                          {body_format_names.begin(), body_format_names.end()},
                          "The body that the receiver gets: the event, or a chat message.")
          .must_agree()
          .by_default("json"),
      option_spec::text("receivers.*.headers_file",
                        "A file with further request headers, such as Authorization, one a line.")
          .for_example("/etc/troupe/ops.headers")
          .not_required(),
      option_spec::boolean("receivers.*.shared",
                           "Lets every team use the receiver, and not only the one of its name.")
          .must_agree()
          .by_default(false),
      option_spec::boolean("receivers.*.direct", "Connects to the receiver without the proxy.")
          .by_default(false),
      option_spec::text("proxy", "The HTTP proxy for all receivers and webhooks. The URL may have "
                                 "a user and a password.")
          .for_example("http://proxy:3128")
          .secret()
          .not_required(),
      option_spec::text("findings_to", "The receiver that gets each finding when it has lasted a "
                                       "minute, and when it ends.")
          .for_example("ops")
          .must_agree()
          .not_required()};
}

void check_receivers(const sdk::option_values& options,
                     std::vector<sdk::option_problem>& problems) {
  const auto names = sdk::entry_names(options, "receivers");
  for (const auto& name : names) {
    check_receiver_file(options, "receivers." + name + ".url_file", parse_url_file, problems);
    check_receiver_file(options, "receivers." + name + ".headers_file", parse_headers, problems);
  }
  if (options.has("findings_to") && !names.contains(options.text("findings_to")))
    problems.push_back({"findings_to", "there is no such receiver", "add it below `receivers`"});
  if (!options.has("proxy")) return;
  if (const auto proxy = http_proxy::parse(options.text("proxy")); !proxy) {
    problems.push_back({"proxy", proxy.error().message,
                        "write http://HOST:PORT or http://USER:PASSWORD@HOST:PORT"});
  }
}

std::map<std::string, receiver> load_receivers(const sdk::option_values& options) {
  std::map<std::string, receiver> receivers;
  for (const auto& name : sdk::entry_names(options, "receivers")) {
    const auto prefix = "receivers." + name + '.';
    auto& loaded = receivers[name];
    loaded.url = load_receiver_file(options, prefix + "url_file", parse_url_file);
    if (options.has(prefix + "headers_file"))
      loaded.headers = load_receiver_file(options, prefix + "headers_file", parse_headers);
    const std::string_view format = options.text(prefix + "format");
    loaded.format = static_cast<body_format>(std::ranges::find(body_format_names, format) -
                                             body_format_names.begin());
    loaded.is_shared = options.boolean(prefix + "shared");
    loaded.is_direct = options.boolean(prefix + "direct");
  }
  return receivers;
}

std::string read_option_file(const sdk::option_values& options, const std::string& option) {
  std::ifstream file{options.text(option), std::ios::binary};
  if (!file) {
    throw std::runtime_error{
        troupe::formatted("{} {}: cannot open the file; check its path and its permissions", option,
                          options.text(option))};
  }
  std::string text(std::size_t{64} << 10U, '\0');
  file.read(text.data(), std::ssize(text));
  text.resize(static_cast<std::size_t>(file.gcount()));
  return text;
}

std::string unknown_receiver(const std::string& name) {
  return troupe::formatted("the leader has no receiver {}; add it to `receivers` of recipe.trigger "
                           "on every member, and reload",
                           name);
}

}  // namespace triggers
