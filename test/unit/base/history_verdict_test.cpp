#include <catch2/catch.hpp>

#include <fstream>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <troupe/base/history_verdict.hpp>
#include <troupe/base/prng.hpp>

namespace troupe::history_verdict_test {
namespace {

using evidence::contact;
using enum history_action;

struct row {
  std::string rule;
  history_action action;
  history_evidence found;
  std::string says = {};
};

constexpr std::uint64_t old_id = 0xa, new_id = 0xb;
constexpr evidence::zookeeper_position earlier{zxid::of(5, 3), 5}, later{zxid::of(6, 1), 6};

history_info established(std::uint64_t id, history_origin origin = {}) {
  return {id, false, true, id, false, origin};
}

history_info founder(std::uint64_t id, origin_kind kind, std::uint64_t supersedes = 0) {
  return {id, false, false, id, true, {kind, wall_time{86'400'000}, zxid{7}, old_id, supersedes}};
}

history_info empty(origin_kind kind = origin_kind::ordinary) {
  history_info info;
  info.empty = true;
  info.origin.kind = kind;
  return info;
}

history_info imported(evidence::zookeeper_position at, std::uint32_t replaced_epoch = 0) {
  history_info info;
  info.origin = {origin_kind::imported, {}, at.newest, 0, 0, at.epoch, replaced_epoch};
  return info;
}

history_info with_lineage(history_info info, std::uint64_t lineage) {
  info.lineage = lineage;
  return info;
}

evidence::member peer(const history_info& info, contact how = contact::answered) {
  return {{}, how, info};
}

evidence::member proven(const history_info& info) { return {{}, contact::answered, info, true}; }
evidence::member silent(contact how) { return {{}, how, {}}; }

/// This server is server 1, and the others follow.
evidence::ensemble members(const history_info& own, std::vector<evidence::member> others) {
  std::uint32_t id = 1;
  for (auto& other : others)
    other.server = server_id{++id};
  return {server_id{1}, own, std::move(others)};
}

/// This server is empty, and server 3 is an observer.
evidence::ensemble observed(std::vector<evidence::member> others) {
  auto found = members(empty(), std::move(others));
  found.observers = {server_id{3}};
  return found;
}

template <class Evidence, class Change>
Evidence with(Change change) {
  Evidence found;
  change(found);
  return found;
}

std::vector<row> migration_rows() {
  const auto start = [](auto change) { return with<evidence::migration>(change); };
  return {
      {"", proceed, start([](auto& e) { e.is_new = true; })},
      {"", proceed, start([](auto& e) { e.is_new = true, e.files = earlier; })},
      {"", proceed,
       start([](auto& e) { e.is_new = e.has_marker = true, e.marker = earlier, e.files = later; })},
      {"", proceed, start([](auto& e) { e.has_history = e.has_marker = true; })},
      {"", proceed, start([](auto& e) { e.has_history = true, e.files = e.imported = earlier; })},
      {"moved_directory", refuse, start([](auto& e) { e.newer_directory = "/a"; }), "but /a does"},
      {"moved_directory", refuse,
       start([](auto& e) { e.has_history = true, e.newer_directory = "/a"; }), "older copy of /a"},
      {"repeated_import", refuse,
       start([](auto& e) { e.is_new = true, e.marker = later, e.files = earlier; })},
      {"zookeeper_member_alone", refuse, start([](auto& e) {
         e.is_new = e.standalone = true, e.files = earlier, e.member_myid = "myid";
       })},
      {"zookeeper_has_run", refuse, start([](auto& e) { e.files = later, e.imported = earlier; })},
      {"zookeeper_has_run", refuse,
       start([](auto& e) { e.files = {earlier.newest, 6}, e.imported = earlier; }),
       "loses nothing"},
      {"repeated_import", refuse,
       start([](auto& e) { e.is_new = true, e.files = {earlier.newest, 6}, e.marker = earlier; })},
      {"", proceed, start([](auto& e) { e.expects_data = e.has_history = true; })},
      {"", proceed, start([](auto& e) { e.expects_data = e.is_new = true, e.files = earlier; })},
      {"missing_data", refuse, start([](auto& e) { e.expects_data = e.standalone = true; })},
      {"must_join", wait, start([](auto& e) { e.expects_data = true; })},
      {"missing_log_disk", refuse,
       start([](auto& e) { e.has_marker = true, e.missing_log_dir = "/logs"; }), "/logs"},
      {"lost_directory", refuse, start([](auto& e) { e.has_marker = e.standalone = true; })},
      {"must_join", wait, start([](auto& e) { e.is_new = e.has_marker = true; })},
      {"must_join", wait, start([](auto& e) { e.has_marker = true; })},
  };
}

std::vector<row> directory_rows() {
  const auto open = [](auto change) { return with<evidence::directory>(change); };
  const auto alone = [](auto change) { return with<evidence::single_server>(change); };
  return {
      {"", proceed, open([](auto& e) { e.is_new = e.superseded = true; })},
      {"", proceed, open([](auto& e) { e.has_history = true, e.nearby_data = "/a"; })},
      {"superseded_directory", refuse, open([](auto& e) { e.has_history = e.superseded = true; })},
      {"zookeeper_directory", refuse,
       open([](auto& e) { e.is_new = e.has_zookeeper_data = true; })},
      {"nearby_data", refuse, open([](auto& e) { e.nearby_data = "/a"; }), "but /a does"},
      {"zookeeper_files", warn, open([](auto& e) { e.zookeeper_files = "myid"; })},
      {"trial_directory", refuse, evidence::trial{"/a", true, trial_ensemble, false}},
      {"trial_on_history", refuse, evidence::trial{"/a", true, old_id, true}},
      {"", proceed, evidence::trial{"/a", true, trial_ensemble, true}},
      {"", proceed, evidence::trial{"/a", false, 0, true}},
      {"", proceed, evidence::single_server{}},
      {"quarantined_alone", refuse, alone([](auto& e) { e.quarantined = true; })},
      {"supersede_without_data", refuse, alone([](auto& e) { e.supersede = old_id; })},
      {"supersede_other", refuse,
       alone([](auto& e) { e.has_history = true, e.ensemble = old_id, e.supersede = new_id; })},
      {"leaving_ensemble", warn, alone([](auto& e) { e.is_member = e.leave_ensemble = true; })},
      {"leaving_ensemble", warn, alone([](auto& e) {
         e.is_member = e.has_history = true, e.ensemble = e.supersede = old_id;
       })},
      {"member_alone", refuse, alone([](auto& e) { e.is_member = true; })},
  };
}

std::vector<row> peer_rows() {
  // `newcomer` took part only in the second of two migrations. `witness` took part in both.
  const auto newcomer = with_lineage(imported(later), 2);
  const auto leftover = peer(with_lineage(imported(earlier), 1));
  const auto witness = peer(imported(later, 5), contact::linked);
  const auto old = established(old_id);
  const auto restored = founder(new_id, origin_kind::restored);
  const auto replacing = founder(new_id, origin_kind::recovered, old_id);
  const auto gone = silent(contact::unreachable);
  return {
      {"", proceed, evidence::link{old, old}},
      {"", proceed, evidence::link{old, empty()}},
      {"", proceed, evidence::link{old, history_info{}, true}},
      {"", proceed, evidence::link{imported(earlier), imported(later)}},
      {"", proceed, evidence::link{imported(earlier, 5), imported(later, 5)}},
      {"foreign_peer", refuse, evidence::link{old, restored, true}},
      {"foreign_peer", refuse, evidence::link{old, history_info{}}, "no ensemble id"},
      {"foreign_peer", refuse, evidence::link{restored, imported(earlier)}},
      {"foreign_peer", refuse, evidence::link{imported(earlier), imported(later, 5)}},

      {"", proceed, members(empty(), {silent(contact::untried), peer(empty())})},
      {"", proceed, members(empty(), {peer(old), silent(contact::untried)})},
      {"", proceed, members(empty(), {peer(restored), gone})},
      {"", proceed, members(empty(), {peer(restored, contact::unreachable), peer(old)})},
      {"", proceed, members(empty(origin_kind::lost), {peer(old), gone})},
      {"", proceed, members(restored, {peer(empty()), gone})},
      {"", proceed, members(old, {peer(history_info{}, contact::linked), gone})},
      {"incomplete_survey", delay, members(restored, {peer(empty()), silent(contact::untried)})},
      {"incomplete_survey", delay, members(empty(), {peer(restored), silent(contact::loading)})},
      {"no_member_has_data", wait, members(empty(origin_kind::lost), {peer(empty()), gone})},
      {"founder_meets_ensemble", wait, members(restored, {peer(empty()), peer(old)}),
       "server 1 (this server) was restored at 1970-01-02T00:00:00Z from a backup of ensemble "
       "000000000000000a (zxid 0x7), but server 3 belongs to ensemble 000000000000000a"},
      {"founder_meets_ensemble", wait, members(restored, {peer(empty()), peer(old)}),
       "only empty members can join. To undo the restore, stop server 1"},
      {"founder_meets_ensemble", wait, members(restored, {gone, peer(old, contact::unreachable)}),
       "If server 3 is gone for good"},
      {"founder_meets_ensemble", wait, members(empty(), {peer(old), peer(restored)}),
       "stop server 3"},
      {"founder_meets_ensemble", warn, members(old, {proven(restored), gone}), "stop server 2"},
      {"several_founders", wait, members(restored, {peer(founder(0xc, origin_kind::restored))}),
       "keep the data of server 1, stop server 2"},
      {"several_founders", wait, members(restored, {peer(founder(0xc, origin_kind::recovered))}),
       "keep the data of server 2, stop server 1"},
      {"two_ensembles", warn, members(old, {proven(established(new_id))}), "Change no data"},
      {"two_ensembles", wait, members(empty(), {peer(old), peer(established(new_id))})},
      {"leftover_import", warn, members(imported(later, 5), {peer(imported(earlier))}),
       "stop server 2"},
      {"leftover_import", wait, members(imported(earlier), {peer(imported(later, 5))}),
       "stop server 1"},
      {"leftover_import", wait,
       members(empty(), {peer(imported(later, 5)), peer(imported(earlier))}), "stop server 3"},
      {"leftover_import", warn, members(newcomer, {leftover, witness}), "stop server 2"},
      {"leftover_import", wait, members(empty(), {peer(newcomer), leftover, witness}),
       "stop server 3"},
      {"two_ensembles", warn, members(newcomer, {leftover, gone})},
      {"import_meets_ensemble", wait,
       members(imported(earlier), {peer(imported(earlier)), peer(old, contact::unreachable)}),
       "Leave the data of server 3 as it is. Stop server 1"},
      {"import_meets_ensemble", warn, members(old, {peer(imported(earlier))}), "Stop server 2"},
      {"incomplete_survey", delay, members(imported(earlier), {silent(contact::untried)})},
      {"", proceed, members(imported(earlier), {silent(contact::loading)})},
      {"incomplete_survey", delay, observed({peer(empty()), silent(contact::untried)})},
      {"only_observer_has_data", wait, observed({peer(empty()), peer(old)}), "server 3 does"},
      {"", proceed, observed({peer(empty()), gone})},
      {"", proceed, observed({peer(old), peer(old)})},
      {"superseded", refuse, members(old, {gone, proven(replacing)}), "writes after zxid 0x7"},
      {"superseded_member", warn, members(old, {gone, peer(replacing)}), "stop server 1"},
      {"superseded_member", warn, members(replacing, {gone, proven(old)}), "stop server 3"},
      {"superseded_member", wait, members(empty(), {proven(replacing), proven(old)})},

      {"", proceed, evidence::election{true, true, true, true, {}}},
      {"first_start", wait, evidence::election{false, true, false, false, {}}},
      {"no_quorum", wait, evidence::election{false, false, false, true, {}}},
      {"empty_voters", wait, evidence::election{true, true, false, true, {{1}, {2}}},
       "(server 1, server 2)"},
  };
}

std::vector<row> all_rows() {
  auto rows = migration_rows();
  for (const auto& more : {directory_rows(), peer_rows()})
    rows.insert(rows.end(), more.begin(), more.end());
  return rows;
}

std::string file_text(const char* path) {
  std::ifstream file{path};
  REQUIRE(file.is_open());
  return {std::istreambuf_iterator<char>{file}, {}};
}

}  // namespace

TEST_CASE("history verdict: each case", "[history_verdict]") {
  std::size_t index = 0;
  for (const auto& expected : all_rows()) {
    const auto judged = judge_history(expected.found);
    INFO("row " << index++ << ": " << judged.reason);
    CHECK(std::string{judged.rule} == expected.rule);
    CHECK(judged.action == expected.action);
    CHECK(judged.reason.empty() == (expected.action == proceed));
    CHECK(judged.reason.find(expected.says) != std::string::npos);
  }
}

TEST_CASE("history verdict: the manual has the same table", "[history_verdict]") {
  const std::map<history_action, std::string> names{
      {warn, "warn"}, {delay, "delay"}, {wait, "wait"}, {refuse, "refuse"}};
  std::map<std::string, std::set<history_action>> actions;
  for (const auto& expected : all_rows()) {
    if (expected.action != proceed) actions[expected.rule].insert(expected.action);
  }
  const auto manual = file_text("runtime/base/history/README.md");
  for (const auto& [rule, some] : actions) {
    std::string line = "\n| `" + rule + "` | ";
    for (const auto action : some)
      line.append(action == *some.begin() ? "" : ", ").append(names.at(action));
    INFO(line);
    CHECK(manual.find(line + " |") != std::string::npos);
  }
  std::size_t documented = 0;
  for (auto at = manual.find("\n| `"); at != std::string::npos; at = manual.find("\n| `", at + 1))
    ++documented;
  CHECK(documented == actions.size());
}

TEST_CASE("history origin: the frozen sample", "[history_verdict]") {
  const history_origin expected{origin_kind::recovered, wall_time{1'798'459'200'000},
                                zxid::of(3, 0x2a), 0x5f0c2a9e4b7d1c36, 0x5f0c2a9e4b7d1c36};
  CHECK(decode_origin(file_text("test/frozen/origin/v1")) == expected);
}

TEST_CASE("history origin: only encoded texts are decoded", "[history_verdict]") {
  prng random{7};
  for (int round = 0; round < 2000; ++round) {
    const history_origin origin{static_cast<origin_kind>(random.below(5)),
                                wall_time{static_cast<std::int64_t>(random())},
                                zxid{random()},
                                random(),
                                random(),
                                static_cast<std::uint32_t>(random()),
                                static_cast<std::uint32_t>(random())};
    auto text = encode_origin(origin);
    REQUIRE(decode_origin(text) == origin);
    REQUIRE_FALSE(decode_origin(text.substr(0, random.below(text.size()))));
    text[random.below(text.size())] = static_cast<char>(random());
    const auto changed = decode_origin(text);
    REQUIRE((!changed || encode_origin(*changed) == text));
  }
  CHECK(parse_ensemble_id("000000000000000A") == 0xa);
  for (const auto* bad : {"", "a", "0000000000000000", "0x0000000000000a", "-00000000000000a"})
    CHECK_FALSE(parse_ensemble_id(bad));
}

}  // namespace troupe::history_verdict_test
