/// The commands that work on a tree, against a small tree in memory.
#include <catch2/catch.hpp>

#include <deque>
#include <map>
#include <sstream>

#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/shell/acl_words.hpp"
#include "runtime/program/cli/shell/shell.hpp"
#include "runtime/program/cli/shell/words.hpp"
#include "runtime/program/commands/invocation.hpp"

using namespace troupe;
using namespace troupe::cli;

namespace {
const std::string no_znode = ": there is no such znode; check the path (NONODE)\n";
const std::string znode_exists = ": the znode already exists; use another path (NODEEXISTS)\n";

/// The server's part, as far as these tests go: versions, children, and all or nothing.
class small_tree final : public session {
public:
  std::vector<write_result> write(write_op op) override {
    written.push_back(op);
    nodes.erase(vanishes);
    if (const auto* multi = std::get_if<multi_op>(&op)) {
      const auto before = nodes;
      std::vector<write_result> results;
      for (const auto& item : multi->items) {
        results.push_back(std::visit([&](const auto& one) { return apply(one); }, item));
        if (results.back().error != error_code::ok) nodes = before;
      }
      return results;
    }
    if (const auto* script = std::get_if<script_op>(&op)) return run_script(*script);
    return {std::visit([&](const auto& one) { return apply(one); }, op)};
  }

  read_result read(read_op op) override {
    read_result answer;
    std::visit([&](const auto& one) { fill(one, answer); }, op);
    return answer;
  }

  error_code authenticate(const std::string& scheme, const std::string& secret) override {
    if (scheme != "digest") return error_code::auth_failed;
    who.push_back({scheme, secret});
    return error_code::ok;
  }
  std::vector<identity> identities() override { return who; }
  std::optional<change_seen> next_change(std::optional<milliseconds>) override {
    if (changes.empty()) return std::nullopt;
    const auto one = changes.front();
    changes.pop_front();
    return one;
  }
  std::vector<std::pair<std::string, std::string>> server_facts() override {
    return {{"server", "1"}, {"mode", "standalone"}};
  }

  struct node {
    std::string data;
    std::int32_t version = 0;
    troupe::acl access;
  };
  std::map<std::string, node> nodes{{"/", {}}};
  std::vector<write_op> written;
  std::vector<identity> who;
  std::deque<change_seen> changes;
  std::string reason;    ///< said of every refusal
  std::string vanishes;  ///< somebody else deletes this node before a write

private:
  std::vector<write_result> run_script(const script_op& script) {
    const auto before = nodes;
    std::vector<write_result> results;
    for (const auto& step : script.steps) {
      results.push_back(std::visit([&](const auto& one) { return apply(one); }, step.what));
      if (results.back().error == error_code::ok) continue;
      nodes = before;
      break;
    }
    return results;
  }
  write_result apply(const create_op& op) {
    if (nodes.contains(op.path)) return {error_code::node_exists, {}, {}};
    nodes[op.path] = {std::string{op.data.view()}, 0, op.acl};
    return {error_code::ok, op.sequential ? op.path + "0000000007" : op.path, {}};
  }
  write_result apply(const delete_op& op) {
    if (!nodes.contains(op.path)) return {error_code::no_node, {}, {}};
    if (!children(op.path).empty()) return {error_code::not_empty, {}, {}};
    nodes.erase(op.path);
    return {};
  }
  write_result apply(const set_data_op& op) {
    const auto found = nodes.find(op.path);
    if (found == nodes.end()) return {error_code::no_node, {}, {}};
    if (op.version != any_version && op.version != found->second.version)
      return {error_code::bad_version, {}, {}};
    found->second.data = op.data.view();
    ++found->second.version;
    return {};
  }
  write_result apply(const check_op& op) {
    return {nodes.contains(op.path) ? error_code::ok : error_code::no_node, {}, {}};
  }
  write_result apply(const set_acl_op& op) {
    nodes.at(op.path).access = op.acl;
    return {};
  }
  /// This tree has no access control, and lists no quotas.
  static write_result apply(const access_op&) { return {error_code::unimplemented, {}, {}}; }
  template <class Op>
  write_result apply(const Op&) {
    return {};
  }

  std::vector<std::string> children(const std::string& path) {
    std::vector<std::string> names;
    const auto prefix = path == "/" ? path : path + "/";
    for (const auto& [other, what] : nodes)
      if (other.size() > prefix.size() && other.starts_with(prefix) &&
          other.find('/', prefix.size()) == std::string::npos)
        names.push_back(other.substr(prefix.size()));
    return names;
  }

  template <class Op>
  void fill(const Op& op, read_result& answer) {
    if constexpr (requires { op.path; }) {
      const auto found = nodes.find(op.path);
      if (found == nodes.end()) {
        answer.error = error_code::no_node;
        return;
      }
      answer.data = blob{found->second.data};
      answer.acl = found->second.access;
      answer.stat.version = found->second.version;
      for (const auto& name : children(op.path))
        answer.names.push_back(name);
    }
  }
  /// One on each page.
  void fill(const list_sessions_op& op, read_result& answer) {
    if (op.after == session_id{2}) return;
    answer.number = op.after ? 0 : 1;
    answer.sessions.push_back(op.after ? session_facts{{2}, milliseconds{8000}, 3, {1}, {5}}
                                       : session_facts{{1}, milliseconds{4000}, 0, {}, {}});
  }
};

/// A session with the tree that others have sessions with, too.
class visit final : public session {
public:
  explicit visit(small_tree& tree) : tree_(tree) {}
  std::vector<write_result> write(write_op op) override { return tree_.write(std::move(op)); }
  read_result read(read_op op) override { return tree_.read(std::move(op)); }
  std::string why_refused() const override { return tree_.reason; }
  error_code authenticate(const std::string& scheme, const std::string& secret) override {
    return tree_.authenticate(scheme, secret);
  }
  std::vector<identity> identities() override { return tree_.identities(); }
  std::optional<change_seen> next_change(std::optional<milliseconds> at_most) override {
    return tree_.next_change(at_most);
  }
  std::vector<std::pair<std::string, std::string>> server_facts() override {
    return tree_.server_facts();
  }

private:
  small_tree& tree_;
};

/// A shell that is told lines.
struct terminal {
  explicit terminal(bool as_json = false)
      : commands{[this](const std::string& servers) {
                   if (servers == "nowhere:1") throw not_connected("nobody is there");
                   sessions.push_back(servers);
                   return std::make_unique<visit>(tree);
                 },
                 as_json ? static_cast<printer&>(json) : text, out, err} {
    this_invocation().prints_json = as_json;
  }

  int operator()(const std::string& line) {
    out.str("");
    err.str("");
    const auto code = commands.run_line(line).code;
    commands.say_changes();
    return code;
  }
  std::string said(const std::string& line) {
    const auto code = (*this)(line);
    return std::to_string(code) + " " + out.str() + err.str();
  }

  small_tree tree;
  std::vector<std::string> sessions;  ///< where they were begun
  std::ostringstream out, err;
  text_printer text{out};
  json_printer json{out};
  shell commands;
};
}  // namespace

TEST_CASE("shell: words and quotes", "[cli][shell]") {
  using list = std::vector<std::string>;
  CHECK(words_of("  get  /a\t") == list{"get", "/a"});
  CHECK(words_of(R"(set /a 'two words' "a \"quote\"" '' a\b x"y"z)") ==
        list{"set", "/a", "two words", "a \"quote\"", "", "a\\b", "x\"y\"z"});
  CHECK(words_of("").empty());
  CHECK_THROWS_AS(words_of("get '/a"), bad_line);
  CHECK_THROWS_AS(words_of("get 'a'b"), bad_line);
}

TEST_CASE("shell: access control lists in words", "[cli][shell]") {
  const auto read = read_acl("world:anyone:r,digest:u:hash=:cdrwa");
  REQUIRE(read);
  CHECK(*read ==
        acl{{permission_read, {"world", "anyone"}}, {permission_all, {"digest", "u:hash="}}});
  CHECK(permission_letters(permission_all) == "cdrwa");
  for (const auto* const wrong : {"", "world", "world:anyone", "world:anyone:x", "a:b:r,,"})
    CHECK_FALSE(read_acl(wrong));
}

TEST_CASE("shell: all sessions are listed, page by page", "[cli][shell]") {
  terminal run;
  CHECK(run.said("sessions") == "0 session  timeout_ms  ephemerals  server  wrote\n"
                                "0x1      4000        0                   \n"
                                "0x2      8000        3           1       0x5\n");
  CHECK(terminal{true}.said("sessions").find(R"("session":"0x2")") != std::string::npos);
}

TEST_CASE("shell: nodes are created, shown, changed and deleted", "[cli][shell]") {
  terminal run;
  CHECK(run.said("create /a 'some data'") == "0 /a\n");
  CHECK(run.said("get /a") == "0 some data\n");
  CHECK(run.said("create /a") == "3 troupe: /a" + znode_exists);
  CHECK(run.said("set /a new -v 7") ==
        "3 troupe: /a: the znode has another version; `stat` shows the current one (BADVERSION)\n");
  CHECK(run.said("set /a new -v 0") == "0 ");
  CHECK(run.said("create -s /a/n-") == "0 /a/n-0000000007\n");
  CHECK(run.said("ls /") == "0 a\n");
  CHECK(run.said("delete /a") ==
        "3 troupe: /a: the znode has children; delete them first (NOTEMPTY)\n");
  CHECK(run.said("get /none") == "3 troupe: /none" + no_znode);
  CHECK(run.said("get a") == "3 troupe: a: a path must begin with / (NONODE)\n");
  run.tree.reason = "what the server says";
  CHECK(run.said("get /none") == "3 troupe: /none: what the server says (NONODE)\n");
  CHECK(run.said("tree /") == "0 /\n  a\n    n-\n");
  CHECK(run.said("ls -R /a") == "0 /a\n/a/n-\n");
  CHECK(run.said("deleteall /a") == "0 2\n");
  CHECK(run.tree.nodes.size() == 1);
}

TEST_CASE("shell: deleteall goes on when somebody else deletes a node", "[cli][shell]") {
  terminal run;
  for (const auto* const path : {"/a", "/a/1", "/a/2", "/a/3"})
    run.tree.nodes[path] = {};
  run.tree.vanishes = "/a/2";
  CHECK(run.said("deleteall /a") == "0 3\n");
  CHECK(run.tree.nodes.size() == 1);
}

TEST_CASE("shell: kinds of nodes, and what does not go together", "[cli][shell]") {
  terminal run;
  const auto kind = [&](const std::string& line) {
    REQUIRE(run(line) == exit_ok);
    return std::get<create_op>(run.tree.written.back()).kind;
  };
  CHECK(kind("create /1") == node_kind::persistent);
  CHECK(kind("create -e /2") == node_kind::ephemeral);
  CHECK(kind("create -c /3") == node_kind::container);
  CHECK(kind("create -t 500 /4 data world:anyone:r") == node_kind::ttl);
  const auto& last = std::get<create_op>(run.tree.written.back());
  CHECK(last.ttl_ms == 500);
  CHECK(last.acl == acl{{permission_read, {"world", "anyone"}}});
  CHECK(run("create -e -c /5") == exit_usage);
  CHECK(run("create -t -5 /5") == exit_usage);
  CHECK(run("create /5 data nonsense") == exit_usage);
  CHECK(run.err.str().find("SCHEME:ID:PERMISSIONS") != std::string::npos);
}

TEST_CASE("shell: a multi is all or nothing", "[cli][shell]") {
  terminal run;
  CHECK(run.said("multi create /a x , create /b , set /a y") == "0 /a\n/b\n");
  CHECK(run.tree.nodes["/a"].data == "y");
  CHECK(run.said("multi delete /a , check /c") == "3 troupe: /c" + no_znode);
  CHECK(run.tree.nodes.contains("/a"));
  CHECK(run("multi create /x , explode /y") == exit_usage);
  CHECK(run("multi create /x ,") == exit_usage);
  CHECK(run.tree.written.size() == 2);
}

TEST_CASE("shell: a mistake in a multi is said with its place", "[cli][shell]") {
  terminal run;
  std::string too_deep;
  for (std::size_t i = 0; i <= script_op::deepest; ++i)
    too_deep += "if check /a , then ";
  const std::pair<std::string, std::string> mistakes[] = {
      {"", "at its end: an operation is missing"},
      {"check /a , , check /b", R"(operation 2, at ",": an operation is missing)"},
      {"check /a , gard /b 1", R"(2, at "gard": there is no such operation; write one of create,)"},
      {"set /a", R"(operation 1, at "set": DATA is required)"},
      {"guard /locks/a ''", "guard needs the PATH of a lock and a TOKEN"},
      {"guard /locks/a f1.7.1.ab", R"("f1.7.1.ab" is not a token; write the number)"},
      {"add /n 9223372036854775808", "is not an amount"},
      {"deleteall /a", "such as --most 100"},
      {"create --if-absent -s /a", "excludes"},
      {"create --if-absent -p /a", "excludes"},
      {"check --absent -v 1 /a", "excludes"},
      {"check /a --json", "write --json before `multi`"},
      {"--server=a:1 check /a", "write --server before `multi`"},
      {"if check /a , set /a x , end", R"(operation 2, at "set": only check and guard are)"},
      {"check /a , if check /a , then set /a x",
       "at its end: the `if` of operation 2 is not closed"},
      {"if check /a , then end", R"(at "end": an operation is missing before this word; add one)"},
      {"if check /a , then set /a x , end set /a y", R"(at "set": write a comma before this word)"},
      {"check /a , else set /a x", R"(operation 2, at "else": no `if` is open here)"},
      {too_deep, R"(operation 9, at "if": `if` can be nested at most 8 deep; use fewer levels)"}};
  for (const auto& [words, why] : mistakes)
    CHECK_THAT(run.said("multi " + words),
               Catch::StartsWith("2 troupe: multi, ") && Catch::Contains(why));
  CHECK(run.tree.written.empty());
}

TEST_CASE("shell: help and completion know the words of a multi", "[cli][shell]") {
  using list = std::vector<std::string>;
  terminal run;
  CHECK(run.commands.completions("multi gu") == list{"guard"});
  CHECK(run.commands.completions("multi set /a 'x , del") == list{"delete", "deleteall"});
  CHECK(run.commands.completions("multi if ") == list{"check", "guard"});
  CHECK(run.commands.completions("multi if check /a , then set /a x , e") == list{"else", "end"});
  CHECK(run.commands.completions("multi check /a , e").empty());
  CHECK(run.commands.completions("multi set /a gu").empty());
  CHECK(run.commands.completions("set , gu").empty());
  const auto help = run.said("multi guard --help");
  for (const auto& name : run.commands.completions("multi "))
    CHECK_THAT(help, Catch::StartsWith("0 ") && Catch::Contains("\n  " + name + " "));
}

TEST_CASE("shell: quotas are nodes", "[cli][shell]") {
  terminal run;
  run("create /a");
  run("create /a/b");
  CHECK(run("quota /a/b") == exit_refused);
  CHECK(run("quota-set /a/b") == exit_usage);  // of what?
  run.tree.nodes["/zookeeper/quota"] = {};
  CHECK(run("setquota -n 5 /a/b") == exit_ok);
  CHECK(run.tree.nodes["/zookeeper/quota/a/b/zookeeper_limits"].data == "count=5,bytes=-1");
  CHECK(run("quota-set -n 5 --hard-bytes 100 /a/b") == exit_ok);
  CHECK(run.said("quota /a/b") ==
        "0 limits  count=5,bytes=-1=;byteHardLimit=100;countHardLimit=-1\nused    \n");
  CHECK(run("setquota -N 9 /a/b") == exit_ok);
  CHECK(run("delquota -n /a/b") == exit_ok);
  CHECK(run.tree.nodes["/zookeeper/quota/a/b/zookeeper_limits"].data ==
        "count=-1,bytes=-1=;byteHardLimit=100;countHardLimit=9");
  CHECK(run("quota-remove /a/b") == exit_ok);
  CHECK(run("quota /a/b") == exit_refused);
  CHECK(run("quota-remove /a/b") == exit_refused);
}

TEST_CASE("shell: programs get JSON", "[cli][shell]") {
  terminal run{true};
  CHECK(run.said("create /a text") == "0 {\"created\":\"/a\"}\n");
  CHECK(run.said("get /a") == "0 {\"path\":\"/a\",\"data\":\"text\"}\n");
  run.tree.nodes["/a"].data = "\xff\xfe";
  CHECK(run.said("get /a").starts_with("0 {\"path\":\"/a\",\"data_base64\":\"//4=\"}\n"));
  CHECK(run.said("ls /") == "0 {\"path\":\"/\",\"children\":[\"a\"]}\n");
  CHECK(run.said("delete /a") == "0 {}\n");
  CHECK(run.said("status") == "0 {\"server\":\"1\",\"mode\":\"standalone\"}\n");
  run.tree.changes = {{event_kind::node_created, "/w", zxid{5}}};
  CHECK(run.said("watch / -n 3") == "0 {\"event\":\"created\",\"path\":\"/w\",\"zxid\":\"0x5\"}\n");
  CHECK(run.said("printwatches") == "0 {\"printwatches\":\"on\"}\n");
}

TEST_CASE("shell: what is not understood is said, and does no harm", "[cli][shell]") {
  terminal run;
  CHECK(run.said("") == "0 ");
  CHECK(run.said("# a comment") == "0 ");
  CHECK(run.said("gett /a").starts_with(R"(2 troupe: there is no command "gett"; did you mean)"));
  CHECK(run.said("get '/a") == "2 troupe: the quote ' is not closed; add the closing quote\n");
  CHECK(run("get") == exit_usage);
  CHECK(run("help") == exit_ok);
  CHECK(run.out.str().find("deleteall") != std::string::npos);
  CHECK(run("get --help") == exit_ok);
  CHECK(run.said("addauth ip 1") == "3 troupe: ip: the server does not accept this identity; check "
                                    "the scheme and the secret (AUTHFAILED)\n");
  CHECK(run.tree.written.empty());
}

TEST_CASE("shell: every command has help with a valid example", "[cli][shell]") {
  terminal run;
  CHECK(run.said("help --check") == "0 Every command has a valid example.\n");
  CHECK(run.tree.written.empty());
  CHECK(run.sessions.size() == 1);
  CHECK_THAT(run.said("help rm"), Catch::EndsWith("Example:\n  delete /app/mode\n"));
}

TEST_CASE("shell: a failure ends the lines, unless the shell keeps going", "[cli][shell]") {
  terminal run;
  std::deque<std::string> lines{"get /none", "get /none", "create /a",
                                "get /none", "quit",      "create /never"};
  const auto ask = [&]() -> std::optional<std::string> {
    if (lines.empty()) return std::nullopt;
    auto line = lines.front();
    lines.pop_front();
    return line;
  };
  CHECK(run.commands.run(ask, false) == exit_refused);
  CHECK(lines.size() == 5);
  CHECK(run.commands.run(ask, true) == exit_refused);
  CHECK(run.tree.nodes.contains("/a"));
  CHECK(lines.size() == 1);
}

TEST_CASE("shell: commands and paths are completed", "[cli][shell]") {
  using list = std::vector<std::string>;
  terminal run;
  run.tree.nodes["/apple"] = run.tree.nodes["/apple/seed"] = run.tree.nodes["/axe"] = {};
  CHECK(run.commands.completions("wat") == list{"watch"});
  CHECK(run.commands.completions("get /a") == list{"/apple", "/axe"});
  CHECK(run.commands.completions("get /apple/") == list{"/apple/seed"});
  CHECK(run.commands.completions("get x").empty());
  CHECK(run.commands.completions("watch --rec") == list{"--recursive"});
  CHECK(run.commands.completions("addWatch -m persistent_") == list{"persistent_recursive"});
}

TEST_CASE("shell: lines are done again, but not those with secrets", "[cli][shell]") {
  terminal run;
  run("create /a one");
  run("addauth digest ann:secret");
  CHECK(run.said("history") == "0 number  line\n1       create /a one\n2       history\n");
  CHECK(run.said("redo 1") == "3 troupe: /a" + znode_exists);
  CHECK(run.said("redo 7") == "2 troupe: there is no line 7; `history` lists them\n");
  CHECK(run("redo 3") == exit_refused);  // what was done again is a line of its own
}

TEST_CASE("shell: one session after the other", "[cli][shell]") {
  terminal run;
  CHECK(run.said("connect nowhere:1") == "4 troupe: nobody is there\n");
  CHECK(run("ls /") == exit_ok);  // the former session is still there
  CHECK(run("connect") == exit_ok);
  CHECK(run("connect other:2190") == exit_ok);
  CHECK(run("close") == exit_ok);
  CHECK(run.said("ls /") == "4 troupe: there is no session; open one with `connect`\n");
  CHECK(run.commands.completions("ls /").empty());
  CHECK(run("connect") == exit_ok);
  CHECK(run("ls /") == exit_ok);
  CHECK(run.sessions == std::vector<std::string>{"", "", "other:2190", "other:2190"});
}

TEST_CASE("shell: what watches see is told behind the line that was done", "[cli][shell]") {
  terminal run;
  const auto happens = [&] { run.tree.changes = {{event_kind::node_created, "/w", zxid{5}}}; };
  CHECK(run.said("addWatch -m PERSISTENT /") == "0 ");
  happens();
  CHECK(run.said("get -w /") == "0 \ncreated /w\n");  // without waiting
  CHECK(run.said("") == "0 ");
  CHECK(run.said("printwatches off") == "0 off\n");
  happens();
  CHECK(run.said("ls /") == "0 ");
  CHECK(run("printwatches maybe") == exit_usage);
  CHECK(run("addWatch -m sometimes /") == exit_usage);
  CHECK(run.err.str().find("{persistent,persistent_recursive}") != std::string::npos);
  CHECK(run("removewatches / -d") == exit_ok);
  CHECK(run("removewatches /none") == exit_refused);
}

TEST_CASE("shell: a watch that ends counts its own changes only", "[cli][shell]") {
  terminal run;
  run("create /w");
  for (const auto* const path : {"/other", "/w", "/w"})
    run.tree.changes.push_back({event_kind::node_data_changed, path, zxid{5}});
  CHECK(run.commands.run_line("watch -n 1 /w").code == exit_ok);
  CHECK(run.tree.changes.size() == 1);
}

TEST_CASE("shell: who may do what, with a whole subtree", "[cli][shell]") {
  terminal run;
  for (const auto* const line : {"create /a", "create /a/b", "create /a/b/c", "create /d"})
    run(line);
  CHECK(run.said("setAcl -R /a world:anyone:r") == "0 3\n");
  CHECK(run.said("getAcl /a/b/c") == "0 world:anyone  r\n");
  CHECK(run.said("acl /d") == "0 world:anyone  cdrwa\n");
  CHECK(run("setacl -R -s /a world:anyone:r") == exit_usage);
}

TEST_CASE("shell: reconfig checks its arguments; config may be empty", "[cli][shell]") {
  terminal run;
  CHECK(run("reconfig -remove") == exit_usage);
  CHECK(run.err.str().find("cannot use -remove alone") != std::string::npos);
  run.tree.nodes["/zookeeper/config"] = {};
  CHECK(run.said("config").find("deployment file") != std::string::npos);
}
