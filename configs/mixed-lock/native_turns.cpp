// A program that takes turns with others by Troupe's own protocol: a call each for taking and
// giving back, and no watches, races or retries of its own.
// Usage: native_turns HOSTS PATH KIND NAME STORE_PORT TURNS
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <troupe/client/blocking_session.hpp>
#include <troupe/client/lock.hpp>

namespace client = troupe::client;

namespace {

constexpr std::uint32_t permits = 2;

/// The store, line by line.
class store_link {
public:
  explicit store_link(std::uint16_t port) : socket_(::socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(port);
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    if (::connect(socket_, reinterpret_cast<const sockaddr*>(&to), sizeof to) != 0)
      throw std::runtime_error("there is no store");
  }
  ~store_link() { ::close(socket_); }
  store_link(const store_link&) = delete;
  store_link& operator=(const store_link&) = delete;

  /// Whether the store took it.
  bool write(const std::string& line) {
    if (::send(socket_, line.data(), line.size(), MSG_NOSIGNAL) < 0) return false;
    std::string answer;
    for (char c = 0; ::recv(socket_, &c, 1, 0) == 1 && c != '\n';)
      answer.push_back(c);
    return answer == "ok";
  }

private:
  const int socket_;
};

client::lock_kind kind_of(std::string_view word) {
  if (word == "write") return client::lock_kind::write;
  if (word == "read") return client::lock_kind::read;
  if (word == "latch" || word == "leader") return client::lock_kind::leader;
  return client::lock_kind::exclusive;
}

std::vector<std::string> split(const std::string& text) {
  std::vector<std::string> parts;
  std::istringstream from{text};
  for (std::string part; std::getline(from, part, ',');)
    parts.push_back(part);
  return parts;
}

/// A session with its locks, which live on the session's thread.
class caller {
public:
  caller(const std::string& hosts, const std::string& mount)
      : session_({.servers = split(hosts), .session_timeout = troupe::milliseconds{4000}}) {
    session_.call([&](client::session& inner) { locks_.emplace(inner, mount); });
  }
  ~caller() {
    session_.call([this](client::session&) {
      held_.reset();
      locks_.reset();
    });
    session_.close();
  }
  caller(const caller&) = delete;
  caller& operator=(const caller&) = delete;

  /// Waits for its turn; gives the token, or says why there is none.
  std::optional<troupe::zxid> acquire(const std::string& kind, const std::string& path) {
    // A new owner makes this call exclude the session's other calls. The same owner would re-enter.
    const client::lock_terms terms{.owner = "turn-" + std::to_string(++turns_)};
    const auto request = [&] {
      if (kind == "permit") return locks_->acquire_permits(path, 1, permits, terms);
      return locks_->acquire({{path, kind_of(kind)}}, terms);
    };
    const auto why = session_.call([&](client::session&) {
      return request().then([this](client::acquired&& what) {
        held_ = std::move(what.got);
        return std::move(what.why);
      });
    });
    if (why.ok()) return session_.call([this](client::session&) { return held_->token(); });
    std::cerr << why.text << "\n";
    return std::nullopt;
  }
  void release() {
    const auto why = session_.call([this](client::session&) { return held_->release(); });
    if (!why.ok()) std::cerr << why.text << "\n";
  }
  [[nodiscard]] bool lost() const { return session_.state() == client::session_state::lost; }

private:
  client::blocking_session session_;
  std::optional<client::locks> locks_;
  std::optional<client::lease> held_;
  std::uint64_t turns_ = 0;
};

/// Two writes: in between others may have found that we are gone, but we do not know it yet.
void work(store_link& store, const std::string& kind, const std::string& name, troupe::zxid token) {
  const auto rest = " " + kind + " " + std::to_string(token.value) + " " + name + "\n";
  if (store.write("begin" + rest)) store.write("end" + rest);
}

int take_turns(const std::vector<std::string>& words) {
  const auto &hosts = words[0], &path = words[1], &kind = words[2], &name = words[3];
  store_link store{static_cast<std::uint16_t>(std::stoi(words[4]))};
  const auto mount = path.substr(0, path.find('/', 1));
  std::optional<caller> us;
  for (int left = std::stoi(words[5]); left > 0; --left) {
    if (!us || us->lost()) us.emplace(hosts, mount);
    const auto token = us->acquire(kind, path);
    if (!token) continue;
    work(store, kind, name, *token);
    us->release();
  }
  return EXIT_SUCCESS;
}

}  // namespace

int main(int count, char** words) {
  if (count != 7) {
    std::cerr << "usage: native_turns HOSTS PATH KIND NAME STORE_PORT TURNS\n";
    return EXIT_FAILURE;
  }
  try {
    return take_turns({words + 1, words + count});
  } catch (const std::exception& wrong) {
    std::cerr << words[4] << ": " << wrong.what() << "\n";
    return EXIT_FAILURE;
  }
}
