#include <string>

#include <catch2/catch.hpp>

#include "decisions/archive/eviction.hpp"
#include "fed_desk.hpp"
#include "forwarding_tree.hpp"

namespace scheduler {
namespace {

/// Counts the children that a new leader's tree would have to sort.
class sort_counting_tree final : public scheduler_tests::forwarding_tree {
public:
  using forwarding_tree::forwarding_tree;

  std::vector<std::string> children_after(std::string_view path, std::string_view after,
                                          std::size_t limit) override {
    if (const auto parent = node(path)) sorted += parent->stat.num_children;
    return forwarding_tree::children_after(path, after, limit);
  }

  std::int64_t sorted = 0;
};

}  // namespace

TEST_CASE("eviction: the estimate of many finished runs sorts none of them") {
  constexpr std::size_t runs = 6'000, result_bytes = 2'000;
  scheduler_tests::desk desk;
  desk.decide([](book& with) {
    define_job(with, scheduler_tests::job("j", {scheduler_tests::task("a")}));
  });
  for (std::size_t run = 0; run < runs; ++run)
    desk.put_node("/tasks/eu/runs/j/k-" + std::to_string(run) + "/a",
                  std::string(result_bytes, 'x'));

  desk.transact([&](troupe::decision_tree& tree) {
    sort_counting_tree counting{tree};
    book with{counting, desk.common, 1};
    measure_past(with, "j");
    CHECK(counting.sorted < 100);
  });
  const auto estimate = desk.common.retention->of("j").bytes;
  CHECK(estimate > runs * result_bytes);
  CHECK(estimate < 2 * runs * result_bytes);
}

}  // namespace scheduler
