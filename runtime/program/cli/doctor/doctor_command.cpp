#include "runtime/program/cli/doctor/doctor_command.hpp"

#include <unistd.h>

#include <algorithm>
#include <memory>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/backup/support.hpp"
#include "runtime/program/cli/doctor/core/diagnosis.hpp"
#include "runtime/program/cli/doctor/examination.hpp"

namespace troupe::cli::doctor {
namespace {

std::string readable_headline(const finding& problem) {
  return problem.sentences.empty() ? headline_of(problem) : problem.sentences;
}

std::string readable_summary(const diagnosis& result) {
  if (result.findings.empty()) return result.summary;
  return summary_of(result, readable_headline(result.findings.front()));
}

std::string diagnosis_text(const diagnosis& result) {
  // A monitoring check reads the level, but a person must not take failing jobs for "OK".
  const bool needs_attention =
      result.level == severity::ok && !result.findings.empty() && ::isatty(STDOUT_FILENO) != 0;
  std::string text{needs_attention ? "attention" : name_of(result.level)};
  std::ranges::transform(text, text.begin(), ascii::to_upper);
  text += formatted(": {}\n", harmless(readable_summary(result)));
  // Without findings, the summary has the level.
  if (!result.findings.empty() && !result.level_text.empty())
    text += harmless(result.level_text) + "\n";
  for (const auto& problem : result.findings) {
    text += formatted("\n{} [{}] {}\n  do: {}\n", name_of(problem.level), name_of(problem.source),
                      harmless(readable_headline(problem)), harmless(problem.advice));
  }
  return text;
}

std::string diagnosis_json(const diagnosis& result) {
  using backup::json;
  auto findings = json::array();
  for (const auto& problem : result.findings) {
    auto members = json::array();
    for (const auto member : problem.members)
      members.push_back(member.value);
    findings.push_back(
        {{"severity", name_of(problem.level)},
         {"check", name_of(problem.source)},
         {"name", problem.name.empty() ? name_of(problem.source) : std::string_view{problem.name}},
         {"members", members},
         {"message", problem.message},
         {"advice", problem.advice}});
  }
  json document{
      {"status", name_of(result.level)}, {"summary", result.summary}, {"findings", findings}};
  if (result.ensemble_level) document["feature_level"] = *result.ensemble_level;
  return backup::json_line(document);
}

}  // namespace

void declare_doctor(command_host& host) {
  if (host.root.find_subcommand("doctor") != nullptr) return;
  const auto ignored = std::make_shared<std::vector<std::string>>();
  auto& command =
      *host.root.add_subcommand("doctor", "Check the whole ensemble, and say what to do");
  command.example("doctor --server db-1:2190,db-2:2190,db-3:2190");
  // Without the check `connection`, a server that is down would be ok.
  command.add_option("--ignore", *ignored, "Leave out the findings of this check; may be repeated")
      ->one_of({check_names.begin() + 1, check_names.end()})
      ->type_name("CHECK");
  command.footer("The first line is the summary. The exit code is that of a Nagios plugin: 0 ok, "
                 "1 warning, 2 critical, 3 unknown.");
  command.callback([take = host.take_standalone, ignored] {
    take([ignored](standalone_workplace& at) {
      const auto result = diagnose(examine(at.connection()).state, *ignored);
      at.show.record(diagnosis_json(result), diagnosis_text(result));
      return exit_code_of(result.level);
    });
  });
}

}  // namespace troupe::cli::doctor
