// What an operator reads about a corrupt file `identity`.
#include <catch2/catch.hpp>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>

#include <troupe/testing/sim_disk.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/server_files.hpp"
#include "actors/storage/files/small_file.hpp"
#include "runtime/server/offline/restore.hpp"
#include "runtime/server/reactor/posix_disk.hpp"

namespace troupe::storage {

TEST_CASE("identity file: the error names the corruption in every format version", "[storage]") {
  testing::sim_disk disk{1};
  const auto level =
      static_cast<feature_level>(GENERATE(0, range(3, static_cast<int>(program_level) + 1)));
  REQUIRE_FALSE(write_identity(disk, {{3}, 7, level}));
  const auto stored = read_small_file(disk, identity_file);
  auto text = (*stored).value();
  text.replace(text.find("server 3"), 8, "server 4");
  disk.put(identity_file, text);

  const auto found = read_identity(disk);
  REQUIRE_FALSE(found);
  CHECK_THAT(found.error().message,
             Catch::Contains("checksum does not match") && !Catch::Contains("NOT DAMAGED"));
}

TEST_CASE("identity file: the frozen sample of level 4 is read and written", "[storage][level]") {
  std::ifstream in{"test/frozen/level/identity"};
  const std::string sample{std::istreambuf_iterator<char>{in}, {}};
  testing::sim_disk disk{1};
  disk.put(identity_file, sample);
  const auto found = read_identity(disk);
  REQUIRE(found);
  CHECK(found->value().required_level == feature_level::v0_4);
  REQUIRE_FALSE(write_identity(disk, found->value()));
  CHECK(disk.content(identity_file) == sample);
}

TEST_CASE("identity file: a restored old backup has the lowest level", "[storage][level]") {
  offline::restore_options options;
  options.directory = (std::filesystem::temp_directory_path() / "troupe-level-XXXXXX").string();
  REQUIRE(::mkdtemp(options.directory.data()) != nullptr);
  options.file = "test/frozen/backup/with-source.backup";
  options.now = wall_time{1'800'000'000'000};
  REQUIRE(offline::restore(options).ok());
  reactor::posix_disk disk{options.directory};
  CHECK(read_identity(disk)->value().required_level == min_level);
  std::filesystem::remove_all(options.directory);
}

}  // namespace troupe::storage
