// A native client for scripts: one command per line of the input, one line of output for each.
// Words are separated by single blanks.
#include <iostream>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include <sys/wait.h>
#include <unistd.h>

#include <troupe/client/blocking_session.hpp>
#include <troupe/client/token.hpp>

namespace client = troupe::client;

namespace {

std::string told(const client::answer& got) {
  if (!got.ok()) {
    return "error " + std::string{to_string(client::to_error_code(got.why.what))} + " " +
           got.why.path;
  }
  return "ok " + troupe::to_string(got.zxid);
}

troupe::create_op create_op(std::istringstream& words) {
  troupe::create_op op;
  std::string kind;
  std::string data;
  words >> op.path >> data >> kind;
  op.data = troupe::blob{data};
  op.acl = {{troupe::permission_all, {"world", "anyone"}}};
  if (kind == "ephemeral") op.kind = troupe::node_kind::ephemeral;
  op.sequential = kind == "sequential";
  return op;
}

/// Returns the wait status of a child that tries to close its copy of the session, and destroys it.
int close_in_child(client::blocking_session& session) {
  const auto child = ::fork();
  if (child == 0) {
    ::alarm(20);  // Ends a child that waits for the parent's thread.
    try {
      session.close();
    } catch (const std::logic_error&) {
      const bool is_closed = session.state() == client::session_state::closed;
      session.~blocking_session();
      ::_exit(is_closed ? 0 : 2);
    }
    ::_exit(1);
  }
  int status = -1;
  ::waitpid(child, &status, 0);
  return status;
}

std::string run(client::blocking_session& session, const std::string& line) {
  std::istringstream words{line};
  std::string verb;
  std::string path;
  words >> verb;
  if (verb == "create") {
    const auto got = session.run(troupe::write_op{create_op(words)});
    return got.ok() ? told(got) + " " + got.writes.front().path : told(got);
  }
  words >> path;
  if (verb == "get" || verb == "watch") {
    const auto got = session.run(troupe::read_op{troupe::get_data_op{path, verb == "watch"}},
                                 client::freshness::linearizable());
    return got.ok() ? told(got) + " " + std::string{got.read.data.view()} : told(got);
  }
  if (verb == "get_batch") {
    std::size_t count = 0;
    words >> count;
    const client::operation read{troupe::read_op{troupe::get_data_op{path}}};
    std::size_t fitting = 0;
    for (const auto& got : session.run_all(std::vector(count, read))) {
      if (got.ok()) {
        ++fitting;
      } else if (got.why.what != client::fault::too_large) {
        return told(got);
      }
    }
    return "ok " + std::to_string(fitting);
  }
  if (verb == "set") {
    std::string data;
    words >> data;
    return told(session.run(troupe::write_op{troupe::set_data_op{path, troupe::blob{data}}}));
  }
  if (verb == "delete") return told(session.run(troupe::write_op{troupe::delete_op{path}}));
  if (verb == "list") {
    auto line_out = std::string{"ok"};
    client::list_op asked{path};
    for (bool more = true; more;) {
      const auto got = session.run(asked, client::freshness::linearizable());
      if (!got.ok()) return told(got);
      for (const auto& one : got.page.entries)
        line_out += " " + one.name;
      more = got.page.more;
      if (more) asked.after = got.page.entries.back().name;
    }
    return line_out;
  }
  if (verb == "add") {
    std::int64_t amount = 0;
    words >> amount;
    troupe::script_op script;
    script.steps.push_back({troupe::add_op{path, amount}});
    const auto got = session.run(troupe::write_op{script});
    return got.ok() ? told(got) + " " + std::to_string(got.writes.front().number) : told(got);
  }
  if (verb == "session") return "ok " + troupe::to_string(session.id());
  if (verb == "rejected")
    return session.call([](client::session& inner) { return inner.is_rejected(); }) ? "yes" : "no";
  if (verb == "fork") return "ok " + std::to_string(close_in_child(session));
  if (verb == "close") {
    session.close();
    return "ok";
  }
  return "error unknown " + verb;
}

}  // namespace

/// Arguments: the servers.
int main(int count, char** arguments) {
  client::settings how;
  how.servers.assign(arguments + 1, arguments + count);
  how.session_timeout = std::chrono::seconds{10};
  client::listener told_events;
  told_events.on_event = [](const client::event& one) {
    std::cerr << "event " << static_cast<int>(one.kind) << " " << one.path << std::endl;
  };
  client::blocking_session session{client::with_token_from_environment(how), told_events};
  std::string why;
  if (!session.wait_until_connected(std::chrono::seconds{30}, &why)) {
    std::cout << "error not-connected " << why << std::endl;
    return 1;
  }
  for (std::string line; std::getline(std::cin, line);)
    std::cout << run(session, line) << std::endl;
  return 0;
}
