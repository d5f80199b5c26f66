#include <catch2/catch.hpp>

#include <troupe/testing/memory_tree.hpp>

#include "runtime/sdk/typed/call_memory.hpp"

TEST_CASE("a full tree sheds only the results of old calls") {
  using troupe::sdk::typed::call_memory;
  troupe::testing::memory_tree tree;
  troupe::sdk::txn txn{tree, "/recipe"};
  const troupe::blob results{std::string_view{"results"}};
  call_memory{txn, 1}.remember(results, 1 << 20);
  CHECK_FALSE(call_memory::shed(txn));
  tree.set_time({tree.now().ms + 60'000});
  call_memory{txn, 2}.remember(results, 1 << 20);
  CHECK(call_memory::shed(txn));
  CHECK_FALSE(call_memory{txn, 1}.recall());
  CHECK(call_memory{txn, 2}.recall());
}
