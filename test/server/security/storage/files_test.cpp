// The files of format version 2: keys, torn writes, truncation, rewriting and frozen samples.
#include <catch2/catch.hpp>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>

#include <troupe/base/prng.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/housekeeper.hpp"
#include "actors/storage/files/log_cut.hpp"
#include "actors/storage/files/recovery.hpp"
#include "actors/storage/files/snapshot_writer.hpp"
#include "test/server/security/storage/disk_files.hpp"

namespace troupe::storage::test {
namespace {

using Catch::Contains;
using testing::sim_disk;

constexpr std::uint64_t sample_instance = 0x1234;
constexpr std::string_view body_marker = "a secret transaction";
constexpr std::string_view snapshot_content = "the secret tree";
const std::string key_a(64, 'a'), key_b(64, 'b');

file_format format_of(bool compress, const std::string& key_file = "", std::uint64_t seed = 1) {
  if (key_file.empty()) return {compress};
  return {compress, key_ring::parse(key_file).value(),
          [random = std::make_shared<prng>(seed)](std::size_t size) {
            std::string bytes(size, '\0');
            for (auto& byte : bytes)
              byte = static_cast<char>((*random)());
            return bytes;
          }};
}

std::vector<file_format> packed_formats() {
  return {format_of(true), format_of(false, key_a), format_of(true, key_a)};
}

std::string body_of(zxid at) { return std::string{body_marker} + " " + to_text(at); }

/// Starts on the disk. Returns the counter of the last transaction, after checking all content.
result<std::uint32_t> start_on(sim_disk& disk, const file_format& format) {
  auto opened = recovery::open(disk, {1}, sample_instance, on_damage::stop, format);
  if (!opened) return opened.error();
  zxid last;
  while (const auto piece = (*opened)->next().value()) {
    if (const auto* header = std::get_if<snapshot_header>(&*piece)) last = header->zxid;
    if (const auto* chunk = std::get_if<blob>(&*piece))
      REQUIRE((chunk->view() == snapshot_content));
    const auto* replayed = std::get_if<recovered_transactions>(&*piece);
    if (replayed == nullptr) continue;
    for (const auto& txn : replayed->txns) {
      REQUIRE((follows(last, txn.zxid) && txn.body.view() == body_of(txn.zxid)));
      last = txn.zxid;
    }
  }
  return last.counter();
}

/// One run of a server, which writes one segment and ends without a clean shutdown.
struct server_run {
  server_run(sim_disk& on, const file_format& wanted)
      : disk(on), format(wanted),
        facts(recovery::open(disk, {1}, sample_instance, on_damage::stop, format).value()->facts()),
        writer(disk, sample_instance, facts.log.end, facts.log.last, false, facts.tail, format),
        last(facts.log.last) {
    REQUIRE_FALSE(write_epochs(disk, {1, 1, facts.epochs.start_number}, facts.epochs));
    segment =
        housekeeper{disk, sample_instance, 1}.prepare({facts.log.highest + 1, 2048, {}}).value();
  }

  written_batch write(std::uint32_t count) {
    batch next{{}, last.zxid, std::exchange(segment, std::nullopt)};
    for (std::uint32_t i = 1; i <= count; ++i) {
      const auto at = zxid::of(1, last.zxid.counter() + i);
      next.txns.push_back({at, blob{body_of(at)}});
    }
    auto written = writer.commit(next).value();
    if (!written.points.empty()) last = written.points.back();
    end = written.end;
    return written;
  }

  void write_snapshot() {
    snapshot_writer to{disk, sample_instance, last.zxid, 7, own_snapshot(last.zxid), format};
    REQUIRE_FALSE((to.begin() || to.add(snapshot_content) || to.finish(last.hash)));
  }

  sdk::io_result<log_place> cut_after(std::uint32_t counter) {
    const log_extent extent{{{end.segment, facts.log.last}}, end, last.zxid};
    return cut_log_after(disk, sample_instance, format, extent, zxid::of(1, counter));
  }

  sim_disk& disk;
  file_format format;
  recovered_facts facts;
  log_writer writer;
  history_point last;
  position end;
  std::optional<prepared_segment> segment;
};

/// Nine transactions in two segments, and snapshots after the third and the sixth.
void write_sample(sim_disk& disk, const file_format& format) {
  {
    server_run first{disk, format};
    first.write(3);
    first.write_snapshot();
  }
  server_run second{disk, format};
  second.write(3);
  second.write_snapshot();
  second.write(3);
}

void put_files(sim_disk& disk, const disk_files& files) {
  for (const auto& [path, content] : files)
    disk.put(path, content);
}

disk_files frozen_files(const std::string& name) {
  const std::filesystem::path root = "test/frozen/storage/" + name;
  disk_files files;
  for (const auto& entry : std::filesystem::recursive_directory_iterator{root}) {
    if (!entry.is_regular_file()) continue;
    std::ifstream file{entry.path(), std::ios::binary};
    files[entry.path().lexically_relative(root).string()] =
        std::string{std::istreambuf_iterator<char>{file}, {}};
  }
  return files;
}

/// The bodies of a segment's records of one kind, by offset.
std::map<std::uint64_t, std::string> bodies_in(sim_disk& disk, std::uint64_t segment,
                                               record_kind kind) {
  std::map<std::uint64_t, std::string> bodies;
  const auto bytes = disk.content(segment_path(segment));
  const record_codec codec{sample_instance, segment};
  std::size_t offset = segment_header_size;
  while (const auto found = codec.decode(std::string_view{bytes}.substr(offset))) {
    if (found->kind == kind) bodies[offset] = found->body;
    offset += found->size;
  }
  return bodies;
}

}  // namespace

TEST_CASE("a key file may have comments, spaces, capitals, CRLF and a byte order mark") {
  prng random{1};
  const auto pick = [&](std::vector<std::string> texts) {
    return texts[random.below(texts.size())];
  };
  for (int run = 0; run < 200; ++run) {
    auto text = pick({"", "\xef\xbb\xbf"});
    for (const auto& key : {pick({key_a, std::string(64, 'A')}), key_b}) {
      text += pick({"", "\n", "# " + key_b + "\r\n", " \t\r\n"});
      text += pick({"", "  ", "\t"});
      text += key;
      text += pick({"", " ", " # old", "#"});
      text += key == key_b ? pick({"", "\n", "\r\n"}) : pick({"\n", "\r\n"});
    }
    INFO(text);
    // The ids are those of sha256sum.
    REQUIRE(key_ring::parse(text).value()->list_ids() == "ffe054fe7ae0cb6d, a0fab1377f49a759");
  }
}

TEST_CASE("an error in a key file names the line but not its content") {
  const auto error_of = [](const std::string& text) {
    return key_ring::parse(text).error().message;
  };
  CHECK(error_of("# none\n") == "it contains no key");
  CHECK(error_of(key_a + "\n" + key_b + "b") == "line 2 must have 64 digits, but has 65");
  CHECK(error_of("0x" + key_a) == "line 1 has a character that is not a hexadecimal digit");
  CHECK(error_of("\xff\xfe" + key_a) == "line 1: the text is not UTF-8; save the file as UTF-8");
  CHECK(error_of(key_a + std::string(40'000, '\n')) == "it is longer than 32768 bytes");
}

TEST_CASE("a flipped bit is a torn write in the last batch and corruption before it") {
  for (const auto& format : packed_formats()) {
    sim_disk original{1};
    server_run run{original, format};
    const auto last_batch = run.write(3).end.offset;
    const auto end = run.write(3).end.offset;
    const auto files = files_of(original);
    for (std::uint64_t offset = 0; offset < end; offset += 3) {
      INFO("offset " << offset);
      sim_disk disk{1};
      put_files(disk, files);
      REQUIRE(disk.flip_bit(segment_path(1), offset, static_cast<unsigned>(offset % 8)));
      const auto started = start_on(disk, format);
      if (offset >= last_batch) {
        REQUIRE(started.value() == 3);
      } else {
        REQUIRE_THAT(started.error().message, Contains("corrupt"));
      }
    }
  }
}

TEST_CASE("an altered last batch with a valid checksum is corruption") {
  const auto format = format_of(false, key_a);
  sim_disk disk{1};
  server_run{disk, format}.write(3);
  auto [offset, body] = *bodies_in(disk, 1, record_kind::packed).begin();
  body[40] = static_cast<char>(~body[40]);
  auto bytes = disk.content(segment_path(1)).substr(0, offset);
  record_codec{sample_instance, 1}.add_packed(bytes, zxid::of(1, 3), body);
  bytes.resize(2048);
  disk.put(segment_path(1), bytes);
  CHECK_THAT(start_on(disk, format).error().message,
             Contains("corruption at offset " + std::to_string(offset)) &&
                 Contains("cannot be decrypted"));
}

TEST_CASE("a write that runs out of space keeps its batch whole or not at all") {
  for (const auto& format : packed_formats()) {
    std::set<std::size_t> outcomes;
    for (std::uint64_t space = 0; space <= 2048; space += 512) {
      sim_disk disk{1};
      server_run run{disk, format};
      while (run.end.offset < 300)
        run.write(1);
      disk.limit_writes(space);
      outcomes.insert(run.write(20).points.size());
      disk.set_capacity(1'000'000);
      disk.crash();
      REQUIRE(start_on(disk, format).value() == run.last.zxid.counter());
    }
    CHECK(outcomes == std::set<std::size_t>{0, 20});
  }
}

TEST_CASE("a cut inside a batch is atomic at every crash, and can be retried after an error") {
  for (const auto& format : packed_formats()) {
    bool finished = false;
    for (std::uint64_t step = 0; !finished; ++step) {
      INFO("step " << step);
      sim_disk crashing{step}, failing{step};
      server_run crashed{crashing, format}, retried{failing, format};
      for (auto* run : {&crashed, &retried}) {
        run->write(5);
        run->write(2);
      }
      crashing.crash_after_writes(step);
      finished = crashed.cut_after(3).ok();
      crashing.crash();
      const auto last = start_on(crashing, format).value();
      REQUIRE((last == 3 || (last == 7 && !finished)));

      failing.limit_writes(step * 64);
      const bool cut = retried.cut_after(3).ok();
      failing.set_capacity(1'000'000);
      REQUIRE((cut || retried.cut_after(3).ok()));
      REQUIRE(start_on(failing, format).value() == 3);
    }
  }
}

TEST_CASE("no nonce repeats under a data key, and no data key under a segment number") {
  const auto format = format_of(false, key_a);
  sim_disk disk{1};
  std::set<std::string> nonces;
  const auto collect_nonces = [&] {
    for (const auto& [offset, body] : bodies_in(disk, 1, record_kind::packed))
      nonces.insert(body.substr(packed_prefix_size, nonce_size));
  };
  server_run run{disk, format};
  run.write(4);
  run.write(4);
  collect_nonces();
  for (const std::uint32_t last : {7U, 6U}) {
    run.end = run.cut_after(last).value().at;
    collect_nonces();
  }
  CHECK(nonces.size() == 4);

  // A number comes again when a segment's first write is lost.
  std::set<std::string> envelopes;
  for (int attempt = 0; attempt < 2; ++attempt) {
    sim_disk again{1};
    server_run{again, format}.write(1);
    envelopes.insert(bodies_in(again, 1, record_kind::key).at(segment_header_size));
  }
  CHECK(envelopes.size() == 2);
}

TEST_CASE("rewriting a history survives a crash at every step and leaves no outdated file") {
  struct conversion {
    file_format before, during, after;
  };
  const conversion conversions[] = {
      {{}, format_of(false, key_a), format_of(false, key_a)},
      {format_of(true, key_a), format_of(true, key_b + "\n" + key_a), format_of(true, key_b)},
      {format_of(true), {}, {}},
  };
  for (const auto& [before, during, after] : conversions) {
    sim_disk original{1};
    write_sample(original, before);
    REQUIRE(needs_rewrite(original, during));
    const auto files = files_of(original);
    bool finished = false;
    for (std::uint64_t step = 0; !finished; ++step) {
      INFO("step " << step);
      sim_disk disk{step};
      put_files(disk, files);
      disk.crash_after_writes(step);
      finished = recovery::open(disk, {1}, sample_instance, on_damage::stop, during).ok();
      disk.crash();
      if (!finished) REQUIRE(start_on(disk, during).value() == 9);
      REQUIRE(find_outdated_files(disk, after).empty());
      REQUIRE(any_contains(files_of(disk), body_marker) == !after.keys);
      REQUIRE(any_contains(files_of(disk), snapshot_content) == !after.keys);
      REQUIRE(start_on(disk, after).value() == 9);
    }
  }
}

TEST_CASE("a rewrite on a full disk fails and loses nothing") {
  sim_disk disk{1};
  write_sample(disk, {});
  REQUIRE(start_on(disk, {}).value() == 9);
  disk.set_capacity(disk.used_bytes() + 100);
  CHECK_THAT(start_on(disk, format_of(false, key_a)).error().message,
             Contains("free space for a copy"));
  disk.set_capacity(1'000'000);
  CHECK(start_on(disk, {}).value() == 9);
}

TEST_CASE("a missing key is never taken for corruption") {
  sim_disk disk{1};
  write_sample(disk, format_of(false, key_a));
  const auto before = files_of(disk);
  for (const auto& format : {file_format{}, format_of(false, key_b)}) {
    CHECK_THAT(recovery::open(disk, {1}, 1, on_damage::replace, format).error().message,
               Contains("0000000000000001.log is encrypted with the key ffe054fe7ae0cb6d"));
  }
  CHECK(files_of(disk) == before);
}

TEST_CASE("the frozen files of format version 2 are read") {
  // The last sample is a directory after a crash in the middle of a cut.
  for (const auto& [name, format, last] : {std::tuple{"v2-compressed", format_of(true), 9U},
                                           std::tuple{"v2-encrypted", format_of(false, key_a), 9U},
                                           std::tuple{"v2-cut", format_of(true, key_a), 8U}}) {
    INFO(name);
    sim_disk disk{1};
    put_files(disk, frozen_files(name));
    CHECK_FALSE(needs_rewrite(disk, format));
    CHECK(start_on(disk, format).value() == last);
  }
}

TEST_CASE("an encrypted log is written byte for byte as the frozen one") {
  sim_disk disk{1};
  write_sample(disk, format_of(false, key_a));
  const auto frozen = frozen_files("v2-encrypted");
  for (const auto& path : {segment_path(1), segment_path(2)})
    CHECK(disk.content(path) == frozen.at(path));
}

}  // namespace troupe::storage::test
