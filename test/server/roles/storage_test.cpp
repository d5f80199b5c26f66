/// The storage contract accepts correct storages, and finds planted faults.
#include <catch2/catch.hpp>

#include <deque>
#include <filesystem>
#include <fstream>
#include <iomanip>
#include <map>
#include <string>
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
          log_.insert(log_.end(), m.txns.begin(), m.txns.end());
          if (fault_ != file_fault::acknowledges_early) save();
          broadcast_.send(messages::persisted{describe(0).last.zxid});
        },
        [this](messages::write_epochs& m) {
          epochs_ = m.epochs;
          if (fault_ != file_fault::forgets_epochs) save();
          broadcast_.send(messages::epochs_written{m.epochs});
        },
        [this](messages::read_range& m) {
          messages::range found{m.token, log_, point_at(m.after), false, false, base_.header.zxid};
          std::erase_if(found.txns, [&](const auto& txn) { return txn.zxid <= m.after; });
          reader_.send(found);
        },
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
          adopt_snapshot();
          reader_.send(messages::installed{describe(0).last});
        },
        [](messages::install_abandon&) {},
        [this](messages::read_snapshot& m) {
          unread_ = {{m.token, recovery::snapshot_chunk{blob{base_.bytes}}},
                     {m.token, messages::reading::end{}}};
          reader_.send(messages::snapshot_piece{m.token, base_.header});
        },
        [this](messages::next_snapshot_chunk&) {
          reader_.send(unread_.front());
          unread_.pop_front();
        },
        [](messages::release_snapshot&) {},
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

  [[nodiscard]] messages::history_point point_at(zxid last) const {
    messages::history_point point{base_.header.zxid, base_.header.history_hash};
    for (const auto& txn : log_) {
      if (txn.zxid > last) break;
      if (fault_ == file_fault::hashes_without_chain) point = {};
      point = sdk::extend_history(point, txn);
    }
    return point;
  }

  [[nodiscard]] messages::described describe(std::uint64_t token) const {
    const auto last = point_at(zxid{~std::uint64_t{0}});
    return {token, last, base_.header.zxid, {last}};
  }

  void truncate(zxid after) {
    std::erase_if(log_, [&](const auto& txn) {
      return fault_ == file_fault::truncates_too_much ? txn.zxid >= after : txn.zxid > after;
    });
    if (fault_ != file_fault::truncates_in_memory) save();
    reader_.send(messages::truncated{describe(0).last});
  }

  void adopt_snapshot() {
    base_ = next_;
    std::erase_if(log_, [this](const auto& txn) { return txn.zxid <= base_.header.zxid; });
    save();
  }

  void save() const {
    std::filesystem::remove(path_);  // Some file systems sync a file that is overwritten.
    std::ofstream out{path_};
    out << starts_ << ' ' << epochs_.accepted << ' ' << epochs_.current << ' ' << epochs_.member
        << ' ' << epochs_.shared << ' ' << base_.header.zxid.value << ' '
        << base_.header.tree_digest << ' ' << base_.header.history_hash << std::quoted(base_.bytes);
    for (const auto& txn : log_)
      out << txn.zxid.value << std::quoted(txn.body.view());
  }

  void open() {
    std::ifstream in{path_};
    in >> starts_ >> epochs_.accepted >> epochs_.current >> epochs_.member >> epochs_.shared >>
        base_.header.zxid.value >> base_.header.tree_digest >> base_.header.history_hash >>
        std::quoted(base_.bytes);
    zxid id;
    for (std::string body; in >> id.value >> std::quoted(body);)
      log_.push_back({id, blob{body}});
    ++starts_;
    save();
    if (base_.header.zxid != zxid{}) {
      replay_.push_back({base_.header});
      replay_.push_back({recovery::snapshot_chunk{blob{base_.bytes}}});
    }
    replay_.push_back({recovery::uncommitted{log_}});
    const auto all = describe(0);
    replay_.push_back({recovery::end{epochs_, all.last.zxid, starts_, all.last.hash, all.log_after,
                                     all.epoch_ends, !epochs_.member}});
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
  std::vector<encoded_txn> log_;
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
      {file_fault::forgets_epochs, "the epochs are"}};
  for (const auto& [fault, finding] : findings)
    CHECK_THAT(first_storage_violation(file_storage_with(fault)), Catch::Contains(finding));
}

}  // namespace troupe::testing
