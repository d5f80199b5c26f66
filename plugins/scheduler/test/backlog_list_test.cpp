/// The list of one tenant's runs in a backlog.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "backlog_desk.hpp"

namespace scheduler_tests::backlog_lists {
namespace {

struct listed_backlog : backlog_desk {
  listed_backlog() : backlog_desk{1} { start("active"); }

  std::vector<run_facts> list(const std::optional<std::string>& tenant, std::size_t limit) {
    std::vector<run_facts> runs;
    run_query query;
    query.job = "j";
    query.limit = limit;
    query.backlog = true;
    query.tenant = tenant;
    pages = 0;
    do {
      const auto page = decide([&](book& with) { return list_runs(with, query); });
      REQUIRE(page.runs.size() <= limit);
      runs.insert(runs.end(), page.runs.begin(), page.runs.end());
      query.after = page.next;
      REQUIRE(++pages < 100);
    } while (!query.after.empty());
    return runs;
  }

  std::size_t pages = 0;
};

TEST_CASE("a tenant's list is the backlog's list without the other tenants", "[backlog]") {
  listed_backlog f;
  const std::vector<std::string> tenants{"", "a", "ab", "b"};
  for (std::int32_t i = 0; i < 60; ++i) {
    const auto& tenant = tenants[static_cast<std::size_t>(i) % tenants.size()];
    f.start({.job = "j",
             .inputs = {.key = std::to_string(i), .priority = i % 3 * 4, .tenant = tenant},
             .delay = i % 5 == 0 ? 60'000 : 0});
  }
  const auto all = f.list(std::nullopt, 100);
  const auto limit = GENERATE(1U, 4U, 12U, 15U, 100U);
  for (const auto& tenant : tenants) {
    std::vector<std::string> expected, listed;
    for (const auto& run : all)
      if (run.tenant == tenant) expected.push_back(run.run);
    for (const auto& run : f.list(tenant, limit))
      listed.push_back(run.run);
    CHECK(listed.size() == 15);
    CHECK(listed == expected);
  }
  CHECK(f.list("other", limit).empty());
  CHECK(f.list(std::string(1'000, 'a'), limit).empty());
}

TEST_CASE("a tenant's list reads no other line, and few booked runs in each page", "[backlog]") {
  listed_backlog f;
  f.start_many("line", 2'500, {.job = "j", .inputs = {.tenant = "large"}});
  f.start_many("booked", 2'500, {.job = "j", .inputs = {.tenant = "large"}, .delay = 60'000});
  f.start("1", "small");
  f.tree.stats.max_accesses = 0;
  CHECK(f.list("small", 100).size() == 1);
  CHECK(f.pages == 1);
  CHECK(f.tree.stats.max_accesses < 200);
  f.start({.job = "j", .inputs = {.key = "2", .tenant = "small"}, .delay = 90'000});
  CHECK(f.list("small", 100).size() == 2);
  CHECK(f.pages == 2);
}

}  // namespace
}  // namespace scheduler_tests::backlog_lists
