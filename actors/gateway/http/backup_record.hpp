/// The record of `GET /commands/snapshot`: an online backup, as ZooKeeper 3.9 serves it.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include <troupe/roles/backup.hpp>

#include "actors/gateway/http/connection/request_record.hpp"

namespace troupe::http {

[[nodiscard]] bool is_snapshot_path(std::string_view path) noexcept;

/// A failure after the head closes the connection, so the client gets fewer bytes than announced.
class backup_record final : public request_record {
public:
  [[nodiscard]] static bool serves(std::string_view method, std::string_view path) noexcept {
    return is_snapshot_path(path) && (method == "GET" || method == "HEAD");
  }

  backup_record(connection_parts& connection, request_head& head, target&& requested)
      : request_record(connection, head, std::move(requested)) {}

private:
  void route() override;
  void on_backup(role::backup::reply& reply) override;
  void on_written() override { request_chunk(); }
  void on_timeout() override;
  [[nodiscard]] bool is_backup() const noexcept override { return true; }

  [[nodiscard]] bool is_local_admin() const;
  void refuse(error_code code, std::string reason);
  void begin_download(std::shared_ptr<const role::backup::file> opened);
  void request_chunk();

  std::shared_ptr<const role::backup::file> file_;  ///< Set while its chunks are sent.
  blob chunk_;                                      ///< The socket borrows it.
  std::uint64_t sent_bytes_ = 0;                    ///< Including `chunk_`.
};

}  // namespace troupe::http
