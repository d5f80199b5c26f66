#include "actors/learner/readers/transaction.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>

#include "actors/gateway/zookeeper/codec/jute.hpp"
#include "actors/learner/readers/buffered_input.hpp"
#include "actors/learner/readers/znodes.hpp"

namespace troupe::zk_data {
namespace {

using zk::jute_reader;

enum class opcode : std::int32_t {
  close_session = -11,
  create_session = -10,
  error = -1,
  create = 1,
  remove = 2,
  set_data = 5,
  set_acl = 7,
  check = 13,
  multi = 14,
  create2 = 15,
  reconfig = 16,
  create_container = 19,
  remove_container = 20,
  create_ttl = 21,
};

constexpr std::size_t digest_bytes = 12;
constexpr std::size_t min_text_bytes = 4;
constexpr std::size_t min_operation_bytes = 4 + min_text_bytes;

struct transaction_header {
  session_id session;
  std::int32_t xid = 0;
  zxid at;
  std::int64_t time_ms = 0;
  opcode type = opcode::error;
};

/// Returns `value`, the last field read, if `input` has not failed. A failed reader returns zeros,
/// which must not reach the tree.
template <class Value>
Value checked(const jute_reader& input, Value value) {
  if (!input.ok()) throw read_error{"the transaction is invalid or incomplete"};
  return value;
}

/// A null string is empty.
std::string_view read_text(jute_reader& input) {
  return checked(input, input.buffer().value_or(""));
}

transaction_header read_header(jute_reader& input) {
  transaction_header header;
  header.session = {input.uint64()};
  header.xid = input.int32();
  header.at = {input.uint64()};
  header.time_ms = input.int64();
  header.type = static_cast<opcode>(input.int32());
  return checked(input, header);
}

/// Whether exactly a digest remains. No list of paths has that length and those first bytes.
bool is_at_digest(jute_reader input) {
  return input.remaining() == digest_bytes && input.int32() == digest_version;
}

void apply_create(jute_reader& input, const transaction_header& header, data_tree& tree) {
  const auto path = read_text(input);
  stored_node node;
  node.data = input.buffer();
  node.acl = tree.number_of(input.acl());
  node.czxid = node.mzxid = node.pzxid = header.at;
  node.ctime_ms = node.mtime_ms = header.time_ms;
  if (header.type == opcode::create_container)
    node.owner = container_owner;
  else if (header.type != opcode::create_ttl && input.boolean())
    node.owner = header.session.value;
  const auto parent_cversion = input.remaining() == 0 ? -1 : input.int32();
  if (header.type == opcode::create_ttl) node.owner = ttl_owner | (input.uint64() & ttl_mask);
  tree.create(path, node, checked(input, parent_cversion));
}

/// Applies an operation that may be part of a multi. Returns whether it changes znodes.
bool apply_operation(jute_reader& input, const transaction_header& header, data_tree& tree) {
  switch (header.type) {
  case opcode::create:
  case opcode::create2:
  case opcode::create_container:
  case opcode::create_ttl:
    apply_create(input, header, tree);
    return true;
  case opcode::remove:
  case opcode::remove_container:
    tree.remove(read_text(input), header.at);
    return true;
  case opcode::set_data:
  case opcode::reconfig: {
    const auto path = read_text(input);
    const auto data = input.buffer();
    tree.set_data(path, data, checked(input, input.int32()), header.at, header.time_ms);
    return true;
  }
  case opcode::set_acl: {
    const auto path = read_text(input);
    const auto number = tree.number_of(input.acl());
    tree.set_acl(path, number, checked(input, input.int32()));
    return true;
  }
  case opcode::check:
    tree.check(read_text(input));
    checked(input, input.int32());
    return false;
  default:
    throw read_error{formatted("the transaction has the unknown type {}",
                               static_cast<std::int32_t>(header.type))};
  }
}

error_code read_refusal(jute_reader& input) {
  return static_cast<error_code>(checked(input, input.int32()));
}

/// Returns the errors of a multi that has failed.
std::vector<error_code> apply_multi(jute_reader& input, transaction_header header,
                                    data_tree& tree) {
  std::vector<std::pair<opcode, std::string_view>> operations;
  for (auto count = checked(input, input.count(min_operation_bytes)); count > 0; --count) {
    const auto type = static_cast<opcode>(input.int32());
    operations.emplace_back(type, read_text(input));
  }
  // A failed multi keeps the operations before the error, but none takes effect.
  const bool has_failed =
      std::ranges::any_of(operations, [](const auto& op) { return op.first == opcode::error; });
  std::vector<error_code> errors;
  for (const auto& [type, bytes] : operations) {
    jute_reader operation{bytes};
    header.type = type;
    if (has_failed)
      errors.push_back(type == opcode::error ? read_refusal(operation) : error_code::ok);
    else
      apply_operation(operation, header, tree);
  }
  return errors;
}

txn_kind kind_of_type(opcode type) {
  switch (type) {
  case opcode::create_session:
    return txn_kind::create_session;
  case opcode::close_session:
    return txn_kind::close_session;
  case opcode::remove:
    return txn_kind::remove;
  case opcode::set_data:
  case opcode::reconfig:
    return txn_kind::set_data;
  case opcode::set_acl:
    return txn_kind::set_acl;
  case opcode::multi:
  case opcode::check:
    return txn_kind::multi;
  case opcode::remove_container:
  case opcode::error:
    return txn_kind::reap;
  default:
    return txn_kind::create;
  }
}

/// Since ZooKeeper 3.6 the transaction can list the session's ephemeral znodes.
void apply_close_session(jute_reader& input, const transaction_header& header, data_tree& tree) {
  if (input.remaining() != 0 && !is_at_digest(input)) {
    for (auto count = checked(input, input.count(min_text_bytes)); count > 0; --count)
      tree.remove(read_text(input), header.at);
  }
  tree.close_session(header.session, header.at);
}

}  // namespace

zxid zxid_of(std::string_view transaction) {
  jute_reader input{transaction};
  return read_header(input).at;
}

applied_transaction apply_transaction(std::string_view transaction, data_tree& tree) {
  jute_reader input{transaction};
  const auto header = read_header(input);
  applied_transaction applied;
  applied.session = header.session;
  applied.xid = header.xid;
  applied.time = {header.time_ms};
  applied.kind = kind_of_type(header.type);
  applied.is_reconfig = header.type == opcode::reconfig;
  if (header.type == opcode::error) {
    applied.errors = {read_refusal(input)};
  } else if (header.type == opcode::create_session) {
    tree.open_session(header.session, checked(input, input.int32()));
  } else if (header.type == opcode::close_session) {
    apply_close_session(input, header, tree);
    applied.changed_znodes = true;
  } else if (header.type == opcode::multi) {
    applied.errors = apply_multi(input, header, tree);
    applied.changed_znodes = applied.errors.empty();
  } else {
    applied.changed_znodes = apply_operation(input, header, tree);
  }
  if (is_at_digest(input)) {
    input.int32();
    applied.digest = input.uint64();
  }
  return applied;
}

}  // namespace troupe::zk_data
