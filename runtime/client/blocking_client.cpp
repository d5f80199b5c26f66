#include <troupe/client/blocking_client.hpp>

#include <utility>

#include <troupe/client/blocking_session.hpp>
#include <troupe/client/send_call.hpp>

namespace troupe {

blocking_client::blocking_client(client::settings settings, client::listener listener)
    : session_(
          std::make_unique<client::blocking_session>(std::move(settings), std::move(listener))) {}

// If the close fails, the servers end the session at its timeout.
blocking_client::~blocking_client() { close(); }

std::optional<call_error> blocking_client::close() {
  if (state() == client::session_state::closed) return std::nullopt;
  const auto problem = session_->close();
  if (problem.what == client::fault::none) return std::nullopt;
  return to_call_error(problem);
}

client::session_state blocking_client::state() const { return session_->state(); }
session_id blocking_client::id() const { return session_->id(); }
zxid blocking_client::seen() const { return session_->seen(); }

client::answer blocking_client::send(tree_call call) {
  return session_->run(std::move(call.operation), call.freshness);
}

call_result<blob> blocking_client::send(const encoded_call& call) {
  return session_->call([&](client::session& session) { return client::send_call(session, call); });
}

}  // namespace troupe
