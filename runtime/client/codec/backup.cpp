#include "runtime/client/codec/backup.hpp"

#include <cstdint>
#include <utility>

#include "runtime/client/codec/answers.hpp"

namespace troupe::client::codec {
namespace {

struct backup_download {
  api::BackupFile::Client file = nullptr;
  backup_writer write;
  std::uint64_t missing_bytes = 0;
  answer result;
};

kj::Promise<void> download_chunks(backup_download& state) {
  if (state.missing_bytes == 0) return kj::READY_NOW;
  return state.file.nextRequest().send().then(
      [&state](capnp::Response<api::BackupFile::NextResults>&& response) -> kj::Promise<void> {
        if (response.hasRefused()) {
          state.result.why = decode(response.getRefused());
          return kj::READY_NOW;
        }
        const auto chunk = response.getChunk().asChars();
        if (chunk.size() == 0 || chunk.size() > state.missing_bytes) {
          state.result.why = {.what = fault::system_error,
                              .text = "the backup has another size than the server announced"};
          return kj::READY_NOW;
        }
        state.missing_bytes -= chunk.size();
        if (state.write({chunk.begin(), chunk.size()})) return download_chunks(state);
        state.result.why = {.what = fault::system_error, .text = "the backup was cancelled"};
        return kj::READY_NOW;
      });
}

}  // namespace

kj::Promise<answer> download_backup(api::Session::Client from, backup_writer write) {
  auto owned = kj::heap<backup_download>();
  auto& state = *owned;
  state.write = std::move(write);
  return from.backupRequest()
      .send()
      .then([&state](capnp::Response<api::Session::BackupResults>&& response) {
        if (response.hasRefused()) {
          state.result.why = decode(response.getRefused());
        } else {
          state.file = response.getFile();
          state.missing_bytes = response.getSize();
          state.result.zxid = {response.getZxid()};
        }
        return download_chunks(state);
      })
      .then([&state] { return std::move(state.result); })
      .attach(kj::mv(owned));
}

}  // namespace troupe::client::codec
