#include "runtime/server/compose/plan_files.hpp"
#include "runtime/base/internal/revocation_gaps.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <optional>

#include <troupe/base/text.hpp>
#include <troupe/sdk/file_option.hpp>
#include <troupe/sdk/named_options.hpp>
#include <troupe/sdk/tls_options.hpp>

#include "runtime/server/compose/findings.hpp"

namespace troupe::compose {
namespace {

constexpr std::size_t max_examined_bytes = std::size_t{64} * 1024;

/// Adds the contents of the file, or the error, to `values`.
void examine_file(const std::string& option, const std::filesystem::path& path,
                  sdk::option_values& values) {
  std::error_code ignored;  // Opening the file gives the same error.
  // Reading a pipe could block, or take the contents away from the server.
  if (std::filesystem::is_other(path, ignored)) return;
  std::string contents(max_examined_bytes, '\0');
  std::ifstream input{path, std::ios::binary};
  if (input) input.read(contents.data(), static_cast<std::streamsize>(contents.size()));
  if (!input.is_open() || input.bad()) {
    const std::string reason = std::strerror(errno);
    values.set(option + sdk::file_error_suffix,
               formatted("cannot read {}: {}", path.string(), reason));
    return;
  }
  contents.resize(static_cast<std::size_t>(input.gcount()));
  values.set(option + sdk::file_contents_suffix, std::move(contents));
}

void warn_about_missing_crls(const planned_component& component, const tls::files& files,
                             wall_time now, findings& found) {
  for (const auto& authority : tls::authorities_without_crl(files, now)) {
    found.add(sdk::severity::warning, component,
              {"tls_crl",
               formatted("{}.tls_crl has no revocation list from the CA ({}), so the server "
                         "rejects every certificate that this CA has signed",
                         component.name, authority),
               "append a list from that CA to the file, or remove the CA from tls_ca"});
  }
}

/// Loads the TLS files as a listener would at its start. Adds warnings to `found`.
std::optional<sdk::option_problem> check_tls_files(const planned_component& component,
                                                   const std::filesystem::path& data_dir,
                                                   findings& found) {
  const auto& values = component.options;
  auto options = sdk::tls_options::of(values);
  if (options.mode == sdk::tls_mode::off) return std::nullopt;
  for (const auto& [option, member] : sdk::tls_file_options)
    if (values.has(option)) options.files.*member = data_dir / values.text(option);
  const auto files = tls::read_files(options.files);
  const auto since_epoch = std::chrono::system_clock::now().time_since_epoch();
  const wall_time now{std::chrono::duration_cast<milliseconds>(since_epoch).count()};
  const auto loaded = files ? tls::context::load(*files, now) : files.error();
  if (loaded) {
    warn_about_missing_crls(component, *files, now, found);
    const bool as_client = options.client_certificates != tls::client_certificates::none;
    for (const auto& port : component.declared.ports) {
      if (port.member_host.empty()) continue;
      if (auto error = (*loaded)->member_error(port.member_host, as_client))
        return sdk::option_problem{"tls_certificate", *std::move(error), {}};
    }
    return std::nullopt;
  }
  sdk::option_problem problem{"tls", loaded.error().message, {}};
  // The message quotes the faulty file first.
  auto first_position = std::string::npos;
  for (const auto& [option, member] : sdk::tls_file_options) {
    const auto position = problem.message.find("'" + options.files.*member + "'");
    if (position >= first_position) continue;
    first_position = position;
    problem.option = option;
  }
  if (!files) problem.hint = "a relative path starts at node.data_dir";
  return problem;
}

bool has_listener_options(const sdk::component_type& type) {
  return std::any_of(type.options.begin(), type.options.end(),
                     [](const auto& spec) { return spec.name == "tls_client_certificates"; });
}

/// Returns the component's options together with the outcome of reading each file.
sdk::option_values with_examined_files(const planned_component& component,
                                       const std::filesystem::path& data_dir) {
  // Built-in components read through the disk port, whose root is the data directory.
  const auto base = component.type->plugin.empty() ? data_dir : std::filesystem::path{};
  auto values = component.options;
  for (const auto& spec : sdk::expand_entries(component.type->options, component.options)) {
    if (spec.kind != sdk::option_kind::text || !values.has(spec.name)) continue;
    const auto path = base / values.text(spec.name);
    if (spec.name.ends_with("_keytab"))
      values.set(spec.name + sdk::keytab_path_suffix, path.string());
    if (spec.name.ends_with("_file")) examine_file(spec.name, path, values);
  }
  return values;
}

void warn_about_unreadable_files(const planned_component& component,
                                 const sdk::option_values& values, findings& found) {
  for (const auto& spec : sdk::expand_entries(component.type->options, component.options)) {
    const auto contents = sdk::examined_file(values, spec.name);
    if (!contents || contents->ok()) continue;
    found.add(sdk::severity::warning, component,
              {spec.name,
               formatted("{}.{}: {}", component.name, spec.name, contents->error().message),
               "name a file that the server's user can read"});
  }
}

}  // namespace

void check_files(plan& checked, const config::deployment_file& file, named_files mode,
                 config::report& errors) {
  if (mode == named_files::ignore) return;
  findings found{file, errors, checked.warnings};
  const auto level = mode == named_files::check ? sdk::severity::error : sdk::severity::warning;
  for (const auto& component : checked.components) {
    if (mode == named_files::warn && !component.is_dispensable()) continue;
    const auto& type = *component.type;
    const auto values = with_examined_files(component, checked.data_dir);
    std::vector<sdk::option_problem> problems;
    if (type.check) problems = type.check(values);
    if (has_listener_options(type)) {
      if (auto problem = check_tls_files(component, checked.data_dir, found))
        problems.push_back(std::move(*problem));
    }
    if (problems.empty()) warn_about_unreadable_files(component, values, found);
    for (auto& problem : problems) {
      problem.message = formatted("component {} cannot start: {}", config::quoted(component.name),
                                  problem.message);
      found.add(level, component, std::move(problem));
    }
  }
}

}  // namespace troupe::compose
