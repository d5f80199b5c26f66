#include "test/simulation/accidents/zookeeper_files.hpp"

#include <fstream>

#include "actors/gateway/zookeeper/codec/jute.hpp"
#include "actors/learner/readers/buffered_input.hpp"
#include "actors/learner/readers/znodes.hpp"

namespace troupe::test::accidents {
namespace {

namespace stored = zk_data;

std::string empty_zookeeper_snapshot() {
  constexpr std::size_t stat_bytes = 60;
  std::string bytes;
  zk::jute_writer out{bytes};
  out.int32(stored::snapshot_magic);
  out.int32(stored::file_version);
  out.int64(-1);  // The database id.
  out.int32(0);   // No sessions.
  out.int32(0);   // No ACLs.
  for (const auto* path : {"", "/zookeeper", "/zookeeper/quota"}) {
    out.buffer(path);
    out.buffer("");
    out.int64(-1);  // The open ACL.
    out.raw(std::string(stat_bytes, '\0'));
  }
  out.buffer("/");
  out.int64(stored::adler32_of(bytes));
  out.buffer("/");
  return bytes;
}

std::string create_transaction(const zookeeper_write& write, std::int32_t parent_cversion) {
  std::string bytes;
  zk::jute_writer out{bytes};
  out.int64(1);                // The session.
  out.int32(parent_cversion);  // The client's request number.
  out.int64(static_cast<std::int64_t>(write.at.value));
  out.int64(1'600'000'000'000);  // The time.
  out.int32(1);                  // A create.
  out.buffer("/" + write.name);
  out.buffer("");
  out.acl({{permission_all, {"world", "anyone"}}});
  out.boolean(false);  // Not ephemeral.
  out.int32(parent_cversion);
  return bytes;
}

std::string zookeeper_log(const std::vector<zookeeper_write>& writes) {
  std::string bytes = "ZKLG";
  zk::jute_writer out{bytes};
  out.int32(stored::file_version);
  out.int64(0);  // The database id.
  std::int32_t created = 0;
  for (const auto& write : writes) {
    const auto transaction = create_transaction(write, ++created);
    out.int64(stored::adler32_of(transaction));
    out.buffer(transaction);
    out.raw("B");
  }
  return bytes;
}

}  // namespace

void write_real_file(const std::filesystem::path& path, const std::string& content) {
  std::ofstream file;
  file.exceptions(std::ios::failbit | std::ios::badbit);
  file.open(path, std::ios::binary);
  file << content;
  file.close();
}

void write_zookeeper_files(const std::filesystem::path& data_dir, server_id server,
                           const std::vector<zookeeper_write>& writes) {
  const auto directory = data_dir / "version-2";
  std::filesystem::remove_all(directory);
  std::filesystem::create_directories(directory);
  write_real_file(data_dir / "myid", std::to_string(server.value));
  write_real_file(directory / "snapshot.0", empty_zookeeper_snapshot());
  write_real_file(directory / ("log." + to_string(writes.front().at).substr(2)),
                  zookeeper_log(writes));
  for (const auto* name : {"currentEpoch", "acceptedEpoch"})
    write_real_file(directory / name, std::to_string(writes.back().at.epoch()));
}

}  // namespace troupe::test::accidents
