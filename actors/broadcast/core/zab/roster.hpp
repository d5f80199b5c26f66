/// Which members are in force on one server, while reconfigurations pass through its history.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <troupe/base/membership.hpp>

namespace troupe::broadcast::zab {

/// A reconfiguration takes effect when it enters the log. Until this server knows that it is
/// committed, a quorum must be one of the old members and one of the new members.
///
/// A record with version 0, or without text, leaves the members to the deployment file.
class roster {
public:
  /// `file` may be empty; then every server is admitted, and `file_voters` decide.
  roster(member_list file, quorum_system file_voters);

  /// The record has entered the log.
  void appended(membership_record record);
  /// The log ends at `last` now.
  void cut(zxid last);
  void committed(zxid through);
  /// The tree or another member knows the record to be committed. It may lie beyond the log.
  void learn(membership_record record);

  /// Decides everything that safety depends on.
  [[nodiscard]] const quorum_system& voters() const noexcept { return voters_; }
  /// The committed members. The election uses these, because all servers come to agree on them.
  [[nodiscard]] const member_list& current() const noexcept;
  [[nodiscard]] const quorum_system& current_voters() const noexcept { return current_voters_; }
  /// The committed members and those of pending records, with their newest addresses.
  [[nodiscard]] const member_list& everyone() const noexcept { return everyone_; }
  [[nodiscard]] const member_list& file() const noexcept { return file_; }
  [[nodiscard]] const membership_record& record() const noexcept { return committed_.record; }

  [[nodiscard]] bool admits(server_id server) const;
  /// Whether a reconfiguration, committed or not, has replaced the deployment file's members.
  [[nodiscard]] bool is_dynamic() const noexcept { return is_dynamic_; }
  [[nodiscard]] bool has_pending() const noexcept { return !pending_.empty(); }
  /// Whether the ensemble publishes its members, so that any member may become a voter.
  [[nodiscard]] bool is_published() const noexcept {
    return has_pending() || record().at != zxid{};
  }
  /// Grows whenever another function of this class may return something new.
  [[nodiscard]] std::uint64_t revision() const noexcept { return revision_; }

private:
  struct entry {
    membership_record record = {};
    member_list list = {};
    bool dynamic = false;
  };
  [[nodiscard]] static entry parse(membership_record record);
  void update();
  [[nodiscard]] bool is_joint() const;

  member_list file_;
  quorum_system file_voters_;
  entry committed_;
  std::vector<entry> pending_;  ///< Ascending, and all newer than `committed_`.
  quorum_system voters_, current_voters_;
  member_list everyone_;
  bool is_dynamic_ = false;
  std::uint64_t revision_ = 0;
};

}  // namespace troupe::broadcast::zab
