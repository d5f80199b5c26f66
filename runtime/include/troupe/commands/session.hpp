/// What the commands that work on a tree need of a client.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/operation.hpp>
#include <troupe/client/blocking_session.hpp>

namespace troupe::cli {

/// There is no deployment that answers: cannot be reached, or the session is gone.
class not_connected : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// A server answers, and does not let this client in.
class not_admitted : public not_connected {
public:
  explicit not_admitted(const std::string& why) : not_connected(why) {}
};

/// A watch that fired.
struct change_seen {
  event_kind kind = event_kind::node_created;
  std::string path;
  troupe::zxid zxid;
};

/// What to tell of a subtree, which need not be there.
struct feed_wish {
  std::string path;
  bool contents = false;              ///< what is there first, and then what changes
  std::optional<troupe::zxid> after;  ///< what was committed after it; else from now on
  /// After this time, the feed no longer waits: it returns the event "deadline" instead.
  std::optional<std::chrono::steady_clock::time_point> deadline = std::nullopt;
};

/// A change of a subtree, in the order of the history.
struct change_told {
  std::string event;  ///< "contents": they begin, perhaps again, with what is "present"
  std::string path;
  troupe::zxid zxid;
  std::optional<blob> data;  ///< of that moment
  bool last = false;         ///< of its transaction
};

/// Nothing more comes; says why.
class feed_ended : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// Changes, over lost connections: nothing is missing and nothing comes twice.
class change_feed {
public:
  change_feed() = default;
  change_feed(const change_feed&) = delete;
  change_feed& operator=(const change_feed&) = delete;
  virtual ~change_feed() = default;
  /// Waits for one.
  /// @throws feed_ended
  /// @throws not_connected
  virtual change_told next() = 0;
  /// After `next` has thrown `not_connected`: the zxid behind which a new feed continues this one.
  /// Empty if this one had not begun.
  [[nodiscard]] virtual std::optional<troupe::zxid> position() const { return std::nullopt; }
};

/// A recipe has refused a call, or its parameters are invalid. `what()` is for people.
class recipe_refusal : public std::runtime_error {
public:
  recipe_refusal(error_code code, const std::string& why, std::string_view own_code = {})
      : std::runtime_error(why), error(code), recipe_code(own_code) {}
  error_code error;
  std::string recipe_code;  ///< As in `call_error`.
};

/// A session with a deployment. Every call waits for its answer, and throws `not_connected` if
/// there will be none.
class session {
public:
  session() = default;
  session(const session&) = delete;
  session& operator=(const session&) = delete;
  virtual ~session() = default;

  /// One result, or one for each operation of a multi.
  virtual std::vector<write_result> write(write_op op) = 0;
  virtual read_result read(read_op op) = 0;
  /// What the server said of the last refusal beside its code; often nothing.
  [[nodiscard]] virtual std::string why_refused() const { return {}; }
  /// An error says what is wrong with the secret.
  virtual error_code authenticate(const std::string& scheme, const std::string& secret) = 0;
  virtual std::vector<identity> identities() = 0;
  /// Waits for an event of a watch, at most so long, if that is given.
  virtual std::optional<change_seen> next_change(std::optional<milliseconds> at_most) = 0;
  /// Facts about the server that answers, in words: name and value.
  virtual std::vector<std::pair<std::string, std::string>> server_facts() = 0;
  /// Null if there is none.
  virtual std::unique_ptr<change_feed> follow(const feed_wish&) { return nullptr; }
  /// Returns the recipes that the server has mounted.
  virtual std::vector<client::mount> mounts() { return {}; }
  /// Returns the underlying native session, for calls to recipes.
  /// @throws not_connected if the session does not use the native protocol.
  virtual client::blocking_session& native() {
    throw not_connected("this command needs the native protocol; connect to a native port");
  }
  /// Opens another session with the same settings, for use after this one is lost.
  /// @param while_waiting is called several times a second, and may end the wait by throwing.
  /// @throws not_connected
  virtual std::unique_ptr<session> reopen(const std::function<void()>& /*while_waiting*/ = {}) {
    throw not_connected("this command needs the native protocol; connect to a native port");
  }
  /// @throws not_admitted if the session is lost because the server has rejected its credentials.
  virtual void throw_if_rejected() {}
  /// Calls a method of the recipe at `mount` in JSON (docs/use/json-calls.md), and returns the
  /// results.
  /// @throws recipe_refusal
  virtual std::string call(const std::string& /*mount*/, const std::string& /*method*/,
                           const std::string& /*params*/) {
    throw not_connected("this command needs the native protocol; connect to a native port");
  }
  /// Returns one result for each read, in one round trip if the protocol can. Repeat a failed read
  /// with `read`, which also handles a large answer and sets `why_refused`.
  virtual std::vector<read_result> read_all(const std::vector<read_op>& ops) {
    std::vector<read_result> results;
    results.reserve(ops.size());
    for (const auto& op : ops)
      results.push_back(read(op));
    return results;
  }
  /// Like `next_change` without a limit. It also returns an event with an empty path after a
  /// reconnect, because a persistent watch misses the changes between two connections.
  virtual std::optional<change_seen> next_change_or_reconnect() {
    return next_change(std::nullopt);
  }
};

}  // namespace troupe::cli
