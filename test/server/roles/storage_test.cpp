/// The storage contract accepts correct storages, and finds planted faults.
#include <catch2/catch.hpp>

#include <deque>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/component_type.hpp>
#include <troupe/sdk/history_hash.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/testing/role_contract.hpp>

namespace troupe::testing {
namespace {

namespace messages = role::storage;
namespace recovery = messages::recovery;

enum class file_fault : std::uint8_t {
  none,
  acknowledges_early,  ///< It writes transactions with the next other change, or when it exits.
  truncates_too_much,
  truncates_in_memory,
  hashes_without_chain,
  forgets_epochs,
  forgets_accepted_epoch,  ///< It takes the current epoch for the accepted one.
  forgets_offered,
  forgets_level,
  cuts_bodies,  ///< At 64 KiB, in the file.
  cuts_snapshots,
  never_sets_gone,
  drops_held_log,
};

/// Rewrites one real file for each change.
class file_storage final : public sdk::pinned_actor {
public:
  file_storage(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context,
               file_fault fault)
      : sdk::pinned_actor(config, home, context.number, context.supervisor),
        path_(context.deployment.data_dir + "/state"), fault_(fault) {}

  caf::behavior make_behavior() override {
    return handlers<messages::actor, role::component::actor>(
        [this](messages::attach_log& m) { broadcast_ = m.client; },
        [this](messages::attach_history& m) { reader_ = m.client; },
        [this](messages::attach_snapshots& m) { tree_ = m.client; },
        [this](messages::recover_next&) {
          broadcast_.send(replay_.front());
          replay_.pop_front();
        },
        [this](messages::append& m) {
          level_ = static_cast<int>(m.required_level);
          for (const auto& txn : m.txns)
            log_.push_back({txn, sdk::extend_history(hash_base(), txn)});
          if (fault_ != file_fault::acknowledges_early) save();
          broadcast_.send(messages::persisted{last().zxid});
        },
        [this](messages::write_epochs& m) {
          epochs_ = m.epochs;
          if (fault_ != file_fault::forgets_epochs) save();
          broadcast_.send(messages::epochs_written{m.epochs});
        },
        [this](messages::read_range& m) { reader_.send(read_range(m)); },
        [this](messages::locate& m) {
          messages::located found{m.token, m.zxid, {}};
          if (const auto point = point_at(m.zxid); point.zxid == m.zxid) found.hash = point.hash;
          reader_.send(found);
        },
        [this](messages::describe& m) { reader_.send(describe(m.token)); },
        [this](messages::truncate& m) { truncate(m.after); },
        [this](messages::install_begin& m) {
          next_ = {{m.zxid, m.tree_digest, m.history_hash}, {}};
          reader_.send(messages::install_progress{});
        },
        [this](messages::install_chunk& m) {
          next_.bytes += m.bytes.view();
          reader_.send(messages::install_progress{});
        },
        [this](messages::install_end&) {
          log_.clear();
          start_ = {next_.header.zxid, next_.header.history_hash};
          adopt_snapshot();
          reader_.send(messages::installed{describe(0).last});
        },
        [](messages::install_abandon&) {},
        [this](messages::read_snapshot& m) {
          is_held_ = fault_ != file_fault::drops_held_log;
          unread_ = {{m.token, recovery::snapshot_chunk{blob{base_.bytes}}},
                     {m.token, messages::reading::end{}}};
          reader_.send(messages::snapshot_piece{m.token, base_.header});
        },
        [this](messages::next_snapshot_chunk&) {
          reader_.send(unread_.front());
          unread_.pop_front();
        },
        [this](messages::release_snapshot&) { is_held_ = false; },
        [this](messages::snapshot_begin& m) {
          next_ = {{m.zxid, m.tree_digest, point_at(m.zxid).hash}, {}};
          tree_.send(messages::snapshot_progress{});
        },
        [this](messages::snapshot_chunk& m) {
          next_.bytes += m.bytes.view();
          tree_.send(messages::snapshot_progress{});
        },
        [this](messages::snapshot_end&) {
          adopt_snapshot();
          tree_.send(messages::snapshot_progress{.finished = true});
        },
        [this](role::component::start&) { open(); }, [this](role::component::stop&) { finish(); },
        [this](role::component::report_status& m) {
          supervisor_.send(role::component::status_report{m.token, number_, {}});
        });
  }

  void on_exit() override {
    save();
    broadcast_.reset();
    reader_.reset();
    tree_.reset();
  }

private:
  struct snapshot {
    recovery::snapshot_begin header;
    std::string bytes;
  };

  struct entry {
    encoded_txn txn;
    messages::history_point point;
  };

  [[nodiscard]] messages::history_point point_at(zxid id) const {
    auto point = start_;
    for (const auto& logged : log_)
      if (logged.txn.zxid <= id) point = logged.point;
    return point;
  }

  [[nodiscard]] messages::history_point last() const {
    return log_.empty() ? start_ : log_.back().point;
  }

  [[nodiscard]] messages::history_point hash_base() const {
    return fault_ == file_fault::hashes_without_chain ? messages::history_point{} : last();
  }

  [[nodiscard]] std::vector<encoded_txn> txns_after(zxid id) const {
    std::vector<encoded_txn> txns;
    for (const auto& logged : log_)
      if (logged.txn.zxid > id) txns.push_back(logged.txn);
    return txns;
  }

  [[nodiscard]] messages::range read_range(const messages::read_range& request) const {
    const auto after = point_at(request.after);
    if (after.zxid != request.after && fault_ != file_fault::never_sets_gone)
      return {request.token, {}, {request.after, 0}, false, true, start_.zxid};
    return {request.token, txns_after(request.after), after, false, false, start_.zxid};
  }

  [[nodiscard]] messages::described describe(std::uint64_t token) const {
    return {token, last(), start_.zxid, {last()}};
  }

  void truncate(zxid after) {
    std::erase_if(log_, [&](const entry& logged) {
      const auto id = logged.txn.zxid;
      return fault_ == file_fault::truncates_too_much ? id >= after : id > after;
    });
    if (fault_ != file_fault::truncates_in_memory) save();
    reader_.send(messages::truncated{describe(0).last});
  }

  void adopt_snapshot() {
    base_ = next_;
    if (!is_held_) start_ = {base_.header.zxid, base_.header.history_hash};
    std::erase_if(log_, [this](const entry& logged) { return logged.txn.zxid <= start_.zxid; });
    save();
  }

  void write_bytes(std::ostream& out, std::string_view bytes, file_fault cutting_fault) const {
    if (fault_ == cutting_fault) bytes = bytes.substr(0, std::size_t{64} << 10U);
    out << ' ' << bytes.size() << ':' << bytes;
  }

  static std::string read_bytes(std::istream& in) {
    std::size_t size = 0;
    (in >> size).ignore();
    std::string bytes(size, '\0');
    in.read(bytes.data(), static_cast<std::streamsize>(size));
    return bytes;
  }

  void save() const {
    std::filesystem::remove(path_);  // Some file systems sync a file that is overwritten.
    std::ofstream out{path_};
    out << starts_ << ' ' << epochs_.accepted << ' ' << epochs_.current << ' ' << epochs_.member
        << ' ' << epochs_.shared << ' ' << epochs_.offered << ' ' << level_ << ' '
        << base_.header.zxid.value << ' ' << base_.header.tree_digest << ' '
        << base_.header.history_hash;
    write_bytes(out, base_.bytes, file_fault::cuts_snapshots);
    for (const auto& txn : txns_after(base_.header.zxid))
      write_bytes(out << txn.zxid.value, txn.body.view(), file_fault::cuts_bodies);
  }

  void load() {
    std::ifstream in{path_};
    in >> starts_ >> epochs_.accepted >> epochs_.current >> epochs_.member >> epochs_.shared >>
        epochs_.offered >> level_ >> base_.header.zxid.value >> base_.header.tree_digest >>
        base_.header.history_hash;
    base_.bytes = read_bytes(in);
    start_ = {base_.header.zxid, base_.header.history_hash};
    for (zxid id; in >> id.value;) {
      const encoded_txn txn{id, blob{read_bytes(in)}};
      log_.push_back({txn, sdk::extend_history(hash_base(), txn)});
    }
    if (fault_ == file_fault::forgets_accepted_epoch) epochs_.accepted = epochs_.current;
    if (fault_ == file_fault::forgets_offered) epochs_.offered = false;
    if (fault_ == file_fault::forgets_level) level_ = 0;
  }

  void open() {
    load();
    ++starts_;
    save();
    if (base_.header.zxid != zxid{}) {
      replay_.push_back({base_.header});
      replay_.push_back({recovery::snapshot_chunk{blob{base_.bytes}}});
    }
    replay_.push_back({recovery::uncommitted{txns_after({})}});
    const auto all = describe(0);
    const auto level = static_cast<feature_level>(level_);
    replay_.push_back({recovery::end{epochs_, all.last.zxid, starts_, all.last.hash, all.log_after,
                                     all.epoch_ends, !epochs_.member, level}});
    report_ready();
  }

  const std::string path_;
  const file_fault fault_;
  messages::log_client broadcast_;
  messages::history_client reader_;
  messages::snapshot_client tree_;
  std::uint32_t starts_ = 0;
  messages::epochs epochs_;
  snapshot base_, next_;
  int level_ = 0;
  messages::history_point start_;  ///< The log follows it.
  std::vector<entry> log_;
  bool is_held_ = false;  ///< A reader needs the log after its snapshot.
  std::deque<messages::recovered> replay_;
  std::deque<messages::snapshot_piece> unread_;
};

composition file_storage_with(file_fault fault) {
  const auto add = [fault](sdk::catalog& types) {
    types.add({.name = "storage.file",
               .summary = "Keeps everything in one file.",
               .gives = {messages::name, messages::version},
               .factory = [fault](sdk::component_context& context) {
                 return sdk::component_instance{
                     sdk::spawn_pinned<file_storage>(context.unit, context, fault)};
               }});
  };
  return {.components = "  log: { type: storage.file }\n", .add = add};
}

std::string first_storage_violation(const composition& storage, std::uint64_t seeds = 10) {
  sdk::log::set_level(sdk::log::level::none);
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    const auto found = storage_violations(storage, seed);
    if (!found.empty()) return "seed " + std::to_string(seed) + ": " + found.front();
  }
  return "none";
}

}  // namespace

TEST_CASE("storage.wal keeps the storage contract") {
  CHECK(first_storage_violation({}, 20) == "none");
}

TEST_CASE("a storage on real files keeps the storage contract") {
  CHECK(first_storage_violation(file_storage_with(file_fault::none)) == "none");
}

TEST_CASE("the storage contract finds planted faults") {
  const std::map<file_fault, std::string> findings{
      {file_fault::acknowledges_early, "was acknowledged, but is lost"},
      {file_fault::truncates_too_much, "truncate: the end of the history is at"},
      {file_fault::truncates_in_memory, "was truncated"},
      {file_fault::hashes_without_chain, "use sdk::extend_history"},
      {file_fault::forgets_epochs, "the epochs are"},
      {file_fault::forgets_accepted_epoch, "the epochs are (accepted 0, current 0"},
      {file_fault::forgets_offered, ", offered)"},
      {file_fault::forgets_level, "required_level is 0 instead of"},
      {file_fault::cuts_bodies, "has a body of 65536 bytes instead of"},
      {file_fault::cuts_snapshots, "has other bytes"},
      {file_fault::never_sets_gone, "`gone` is not set"},
      {file_fault::drops_held_log, "read_range while a reader holds the snapshot"}};
  for (const auto& [fault, finding] : findings)
    CHECK_THAT(first_storage_violation(file_storage_with(fault)), Catch::Contains(finding));
}

}  // namespace troupe::testing
