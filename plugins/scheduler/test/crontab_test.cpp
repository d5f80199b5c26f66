/// Crontabs as people write them.
#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>

#include "client/commands/crontab.hpp"
#include "client/commands/job_source.hpp"
#include "fuzz/targets.hpp"

namespace {

std::vector<scheduler::job_definition> crontab_jobs(const std::string& text, bool users = false) {
  const auto table = troupe::cli::parse_crontab(text, users);
  INFO(text << (table.errors.empty() ? "" : table.errors.front().text));
  REQUIRE(table.errors.empty());
  std::vector<scheduler::job_definition> jobs;
  for (const auto& entry : table.entries)
    jobs.push_back(entry.job);
  return jobs;
}

scheduler::task_definition crontab_task(const std::string& text, bool users = false) {
  return crontab_jobs(text, users).at(0).tasks.at(0);
}

troupe::cli::loaded_jobs loaded_crontab(const std::string& text, const std::string& name = "tab") {
  troupe::cli::loaded_jobs loaded;
  troupe::cli::load_crontab(name, text, false, loaded);
  return loaded;
}

}  // namespace

TEST_CASE("crontab: a variable applies to the lines below it", "[crontab]") {
  const auto jobs = crontab_jobs("0 1 * * * first\n"
                                 "CRON_TZ=Europe/Berlin\nMAILTO=\nRANDOM_DELAY=2\n"
                                 "A = ' x '\nB=$A # kept\nC=\n"
                                 "@daily second # for the shell\n");
  REQUIRE(jobs.size() == 2);
  CHECK((jobs[0].zone.empty() && jobs[0].env.empty()));
  CHECK(jobs[1].zone == "Europe/Berlin");
  CHECK(jobs[1].spread == 120'000);
  CHECK(jobs[1].env == scheduler::variables{{"A", " x "}, {"B", "$A # kept"}, {"C", ""}});
  CHECK(jobs[1].tasks[0].command == "second # for the shell");
  CHECK(jobs[1].tasks[0].retry.most_attempts == 1);
  CHECK(crontab_task("SHELL=/bin/bash\n@daily echo 'a'").command ==
        R"(exec '/bin/bash' -c 'echo '\''a'\''')");
}

TEST_CASE("crontab: a percent sign starts the input unless it is escaped", "[crontab]") {
  CHECK(crontab_task(R"(@daily date +\%F \n)").command == R"(date +%F \n)");
  const auto task = crontab_task(R"(@daily mail ops%Hello,%%5\% done)");
  CHECK(task.command == "mail ops");
  CHECK(task.payload == "Hello,\n\n5% done\n");
  const auto entry = troupe::cli::parse_crontab(R"(@daily a\\b%c\\d\\%e)").entries.at(0);
  CHECK(entry.job.tasks.at(0).command == R"(a\b)");
  CHECK(entry.job.tasks.at(0).payload == "c\\\\d\\%e\n");
}

TEST_CASE("crontab: a system crontab has a user before each command", "[crontab]") {
  CHECK(crontab_task("@daily backup --all").command == "backup --all");
  CHECK(crontab_task("@daily backup run", true).command == "run");
  CHECK(crontab_task("@daily backup run").needs.labels.empty());
  const auto jobs = crontab_jobs("@daily www-data a\n@daily ann.lee a");
  CHECK(jobs.at(0).tasks.at(0).needs.labels == std::vector<std::string>{"user-www-data"});
  CHECK(jobs.at(1).tasks.at(0).needs.labels == std::vector<std::string>{"user-ann_lee"});
  CHECK(crontab_task("@daily backup run\n17 *\t* * *\troot\tother").command == "run");
  CHECK(loaded_crontab("@daily backup run", "cron.d/a").jobs.at(0).job.tasks[0].command == "run");
}

TEST_CASE("crontab: a name depends only on the command", "[crontab]") {
  const std::string command = " cd /srv && nice ./backup.sh --all\n";
  const auto jobs = crontab_jobs("@daily other\n0 1 * * *" + command + "@weekly" + command);
  CHECK(jobs.at(1).name == "backup-56c7614a");
  CHECK(jobs.at(2).name == "backup-56c7614a-2");
  CHECK(crontab_jobs("A=1\n@hourly" + command).at(0).name == "backup-56c7614a");
}

TEST_CASE("crontab: errors and differences from cron are named with their line", "[crontab]") {
  const std::vector<std::pair<std::string, std::string>> mistakes{
      {"0 25 * * * a", "\"25\""},       {"0 0 3 * * * a", "sixth"},
      {"0 0 3 * * MON-FRI a", "sixth"}, {"0 3 * * *", "no command"},
      {"0 3 * * a", "\"a\""},           {"export A=1", "export"},
      {"  --all", "neither"},           {"@daily caf\xE9", "UTF-8"},
      {"@daily root", "needs a user"},  {"CRON_TZ=UTC # here", "CRON_TZ"}};
  for (const auto& mistake : mistakes)
    CHECK_THAT(loaded_crontab("# caf\xE9\r\n" + mistake.first).errors,
               Catch::StartsWith("tab:2: error: ") && Catch::Contains(mistake.second));
  const std::string utf16{"\xFF\xFE#\0\r\0\n\0#\0\r\0\n\0", 14};
  CHECK(loaded_crontab(utf16).errors ==
        "tab:1: error: the text is not UTF-8; save the file as UTF-8\n");
  CHECK_THAT(loaded_crontab("CRON_TZ=Mars/Base\n@daily a").errors, Catch::Contains("Mars/Base"));
  const auto loaded = loaded_crontab("MAILTO=ops\n@reboot a\n@daily date +%F\n");
  CHECK(loaded.jobs.size() == 1);
  CHECK_THAT(loaded.errors, Catch::Contains("tab:1: error: a job sends no mail") &&
                                Catch::Contains("tab:2: error: @reboot"));
  CHECK_THAT(loaded.warnings, Catch::Contains("tab:3: warning: as in cron, %"));
}

TEST_CASE("crontab: check tells it from YAML", "[crontab]") {
  using troupe::cli::looks_like_crontab;
  CHECK(looks_like_crontab("MAILTO=a\n*/5 * * * * echo a: b\n"));
  CHECK(looks_like_crontab("0 25 * * * a"));
  CHECK_FALSE(looks_like_crontab("name: a\nx-old: |\n  0 3 * * * a\n"));
  CHECK_FALSE(looks_like_crontab("1: { a: b, c: d, e: f }"));
  CHECK_FALSE(looks_like_crontab("4lw.commands.whitelist=stat, ruok, conf, isro, mntr, srvr"));
}

TEST_CASE("crontab: the layout of a file does not change its jobs", "[crontab]") {
  const std::vector<std::vector<std::string>> lines{
      {"CRON_TZ", "=", "UTC"}, {"*/5", "1-3", "*", "JAN", "0,6", "a  b\\%c"}, {"@daily", "d%e"}};
  const auto expected = crontab_jobs("CRON_TZ=UTC\n*/5 1-3 * JAN 0,6 a  b\\%c\n@daily d%e\n");
  REQUIRE(expected.size() == 2);
  for (std::uint64_t seed = 0; seed < 300; ++seed) {
    troupe::prng random{seed};
    const auto pick = [&](const std::vector<std::string>& choices) {
      return choices[random.below(choices.size())];
    };
    auto text = pick({"", "\xEF\xBB\xBF"});
    for (const auto& words : lines) {
      text += pick({"", "\n", "# 0 1 * * * old\n", " \t# A=\xE9\r\n"});
      text += pick({"", " ", "\t"});
      for (const auto& word : words)
        text += word + pick({" ", "\t", "  \t"});
      text += pick({"\n", "\r\n", "\r"});
    }
    if (random.below(2) == 0) text.pop_back();
    INFO("seed " << seed << ": " << text);
    REQUIRE(crontab_jobs(text) == expected);
  }
}

TEST_CASE("crontab: mutated files keep the fuzz target's properties", "[crontab]") {
  constexpr std::string_view alphabet = "05*/-,@%\\#='\" \t\r\n\xC3";
  for (std::uint64_t seed = 0; seed < 2000; ++seed) {
    troupe::prng random{seed};
    std::string text = "SHELL=/bin/bash\n*/5 1 * * MON root cd / && a.sh\\%%é\n@daily root b\n";
    for (auto edits = random.below(6); edits > 0; --edits)
      text.replace(random.below(text.size()), random.below(3), random.below(2),
                   alphabet[random.below(alphabet.size())]);
    INFO("seed " << seed << ": " << text);
    REQUIRE_NOTHROW(scheduler_tests::fuzz_crontab(text));
  }
}

TEST_CASE("crontab: only wildcard lines fire in a repeated hour, as in cron", "[crontab]") {
  const auto repeats = [](const std::string& schedule) {
    return crontab_jobs("CRON_TZ=Europe/Berlin\n" + schedule + " true").at(0).repeat_dst;
  };
  for (const auto* const schedule : {"0 * * * *", "*/5 2 * * *", "0 */2 * * *", "@hourly"})
    CHECK(repeats(schedule));
  for (const auto* const schedule : {"30 2 * * *", "0 0-23 * * *", "@daily", "@every 1h"})
    CHECK_FALSE(repeats(schedule));
  CHECK_FALSE(crontab_jobs("@hourly true").at(0).repeat_dst);
}

TEST_CASE("crontab: a run is stale when its line is due again", "[crontab]") {
  const auto minutes = [](const std::string& schedule) {
    return crontab_task(schedule + " true").limits.schedule_to_start / 60'000;
  };
  CHECK(minutes("* * * * *") == 1);
  CHECK(minutes("0 3,5 * * *") == 120);
  CHECK(minutes("30 2 * * MON-FRI") == 24 * 60);
}

TEST_CASE("crontab: a first word that is no program may be a user", "[crontab]") {
  const auto warns = [](const std::string& command) {
    return loaded_crontab("@daily " + command).warnings.find("--user-column") != std::string::npos;
  };
  CHECK(warns("librenms /opt/librenms/daily.sh"));
  for (const auto* const command : {"cd /opt && a", "sh /opt/a", "./a b", "A=1 b", "absent"})
    CHECK_FALSE(warns(command));
}
