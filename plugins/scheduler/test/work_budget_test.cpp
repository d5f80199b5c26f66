#include "decisions/nodes/work_budget.hpp"

#include <catch2/catch.hpp>

namespace {

using scheduler::work_budget;
using scheduler::work_kind;

TEST_CASE("a budget allows one step above a share, and no second one", "[budget]") {
  work_budget budget;
  CHECK(budget.allows(work_kind::run_task, 2'000));
  budget.spend(work_kind::run_task, 600);
  CHECK(budget.allows(work_kind::run_task, 400));
  CHECK_FALSE(budget.allows(work_kind::run_task, 401));
}

TEST_CASE("all kinds of work draw on one total, which leaves the reserve", "[budget]") {
  work_budget budget;
  budget.spend(work_kind::batch_task, work_budget::share(work_kind::batch_task));
  CHECK(budget.allows(work_kind::run_task, 1'000));
  budget.spend(work_kind::eviction, work_budget::share(work_kind::eviction));
  while (budget.allows(work_kind::search))
    budget.spend(work_kind::search);
  CHECK(budget.spent(work_kind::search) == 1'000);
  CHECK_FALSE(budget.allows(work_kind::backlog_move));
  while (budget.allows_from_reserve(work_kind::announcement))
    budget.spend(work_kind::announcement);
  CHECK(budget.spent(work_kind::announcement) == work_budget::reserved_accesses);
  CHECK_FALSE(budget.allows_from_reserve(work_kind::search));
}

}  // namespace
