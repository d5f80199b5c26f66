#include <troupe/client/blocking_client.hpp>

#include <stdexcept>
#include <utility>

namespace troupe {

blocking_client::blocking_client(client::settings settings, client::listener listener)
    : servers_(std::move(settings)),
      transport_(client::open_transport(servers_, std::move(listener))) {}

client::blocking_session& blocking_client::session() {
  if (auto* const native = transport_->native()) return *native;
  throw std::logic_error{"a client of an embedded server has no native session; connect to the "
                         "server's native port for streams and mirrors"};
}

std::shared_ptr<void>
blocking_client::attachment(const std::string& key,
                            const std::function<std::shared_ptr<void>()>& make) const {
  const std::lock_guard guard{attachments_mutex_};
  auto& attached = attachments_[key];
  if (!attached) attached = make();
  return attached;
}

}  // namespace troupe
