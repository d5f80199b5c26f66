// What an operator reads about a corrupt file `identity`.
#include <catch2/catch.hpp>

#include <troupe/testing/sim_disk.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/server_files.hpp"
#include "actors/storage/files/small_file.hpp"

namespace troupe::storage {

TEST_CASE("identity file: the error names the corruption in both format versions", "[storage]") {
  testing::sim_disk disk{1};
  REQUIRE_FALSE(write_identity(disk, {{3}, 7, GENERATE(false, true)}));
  const auto stored = read_small_file(disk, identity_file);
  auto text = (*stored).value();
  text.replace(text.find("server 3"), 8, "server 4");
  disk.put(identity_file, text);

  const auto found = read_identity(disk);
  REQUIRE_FALSE(found);
  CHECK_THAT(found.error().message,
             Catch::Contains("checksum does not match") && !Catch::Contains("NOT DAMAGED"));
}

}  // namespace troupe::storage
