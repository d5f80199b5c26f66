#include "actors/gateway/zookeeper/codec/keeper.hpp"

#include <algorithm>
#include <utility>

namespace troupe::zk {
namespace {

/// A choice is many times larger than its request, in memory and in the message to the leader.
constexpr std::size_t max_keeper_choices = 100'000;

bool is_keeper_list(opcode type) {
  return type == opcode::filtered_list || type == opcode::detailed_list;
}

get_children_op decode_keeper_list(opcode type, jute_reader& in) {
  get_children_op list{in.string(), in.boolean()};
  const auto filter = in.byte();
  if (filter > static_cast<std::uint8_t>(child_filter::ephemeral)) in.fail();
  list.filter = static_cast<child_filter>(filter);
  if (type != opcode::detailed_list) return list;
  if (in.boolean()) list.details |= get_children_op::with_stats;
  if (in.boolean()) list.details |= get_children_op::with_data;
  return list;
}

/// The tree ignores the watch flags, as Keeper does without MULTI_WATCHES.
std::optional<operation> decode_keeper_reads(jute_reader& in) {
  multi_read_op reads;
  result_types types;
  while (const auto type = next_multi_type(in)) {
    if (is_keeper_list(*type))
      reads.items.emplace_back(decode_keeper_list(*type, in));
    else if (*type == opcode::exists)
      reads.items.emplace_back(exists_op{in.string(), in.boolean()});
    else if (*type == opcode::get_data)
      reads.items.emplace_back(get_data_op{in.string(), in.boolean()});
    else if (*type == opcode::get_children || *type == opcode::get_children2)
      reads.items.emplace_back(get_children_op{in.string(), in.boolean()});
    else
      in.fail();
    types.push_back(*type == opcode::filtered_list ? opcode::get_children2 : *type);
  }
  if (!in.ok()) return std::nullopt;
  return operation{read_op{std::move(reads)}, std::move(types)};
}

/// Collects the operations of one write as the steps of a script.
class script_builder {
public:
  void add(opcode type, jute_reader& in) {
    if (type == opcode::check_not_exists) {
      check_not_exists({in.string(), in.int32()});
    } else if (type == opcode::create_if_not_exists) {
      auto node = decode_create(type, in);
      layout_.push_back({type, 0, node.path});
      script_.steps.push_back({create_if_absent_op{std::move(node)}});
    } else if (type == opcode::remove_recursive) {
      remove_recursive({in.string(), static_cast<std::uint32_t>(in.int32())});
    } else if (type == opcode::check_stat) {
      check_stat(in);
    } else if (auto item = decode_multi_item(type, in)) {
      layout_.push_back({item->second});
      std::visit([this](auto& plain) { script_.steps.push_back({std::move(plain)}); }, item->first);
    } else {
      in.fail();
    }
    if (choices_ > max_keeper_choices) in.fail();
  }

  std::optional<operation> finish(const jute_reader& in) {
    if (!in.ok()) return std::nullopt;
    result_types types;
    for (const auto& part : layout_)
      types.push_back(part.type);
    return operation{write_op{std::move(script_)}, std::move(types), std::move(layout_)};
  }

private:
  /// With a version, a znode of another version passes too.
  void check_not_exists(const check_op& check) {
    const script_step absent{check_absent_op{check.path}};
    if (check.version == any_version) {
      layout_.push_back({opcode::check_not_exists});
      script_.steps.push_back(absent);
      return;
    }
    // The condition also fails if the ACL denies the check. The second check reports that.
    const script_step readable{check_op{check.path}};
    if_present(opcode::check_not_exists, check.path,
               {choose_op{{script_step{check}}, {absent}, {readable}}}, 2);
  }

  /// A field of -1 is not compared. A script can compare only the czxid and the version, which is
  /// all that ClickHouse's transactions ask for, so any other field fails the request.
  void check_stat(jute_reader& in) {
    const check_op check{in.string(), in.int32()};
    const auto czxid = in.int64();
    const auto unsupported = [&in](std::int64_t field) {
      if (field != -1) in.fail();
    };
    for (int field = 0; field < 3; ++field)  // mzxid, ctime, mtime
      unsupported(in.int64());
    const auto version = in.int32();
    unsupported(in.int32());  // cversion
    unsupported(in.int32());  // aversion
    unsupported(in.int64());  // ephemeralOwner
    unsupported(in.int32());  // dataLength
    unsupported(in.int32());  // numChildren
    unsupported(in.int64());  // pzxid

    const auto first = script_.steps.size();
    script_.steps.push_back({check});
    if (version != any_version) script_.steps.push_back({check_op{check.path, version}});
    if (czxid != -1) {
      const zxid created{static_cast<std::uint64_t>(czxid)};
      script_.steps.push_back({guard_op{check.path, created, true}});
    }
    const auto further = static_cast<std::uint8_t>(script_.steps.size() - first - 1);
    layout_.push_back({opcode::check_stat, further});
  }

  /// No subtree fits a limit of 0, which `delete_tree_op` would refuse as an argument.
  void remove_recursive(const delete_tree_op& removal) {
    if_present(
        opcode::remove_recursive, removal.path,
        removal.most == 0 ? script_step{check_absent_op{removal.path}} : script_step{removal}, 1);
  }

  /// Adds an operation that succeeds if `path` is missing, and otherwise runs `step`.
  void if_present(opcode type, const std::string& path, script_step step, std::uint8_t results) {
    ++choices_;
    choose_op choice;
    choice.when.push_back({check_absent_op{path}});
    choice.otherwise.push_back(std::move(step));
    layout_.push_back({type, results});
    script_.steps.push_back({std::move(choice)});
  }

  script_op script_;
  script_layout layout_;
  std::size_t choices_ = 0;
};

/// After NOTEMPTY, ClickHouse removes the subtree in smaller requests, which helps with any limit.
error_code keeper_error(opcode type, error_code error) {
  const bool over_limit = error == error_code::limit_exceeded;
  if (type == opcode::remove_recursive &&
      (over_limit || error == error_code::throttled || error == error_code::node_exists))
    return error_code::not_empty;
  return over_limit ? error_code::quota_exceeded : error;
}

}  // namespace

read_result keeper_flags() {
  read_result flags;
  flags.data = blob{std::string_view{"\xfa\x20"}};  // The first flag is the most significant bit.
  flags.stat.data_length = 2;
  return flags;
}

std::optional<operation> decode_keeper_operation(opcode op, jute_reader& in) {
  if (op == opcode::multi_read) return decode_keeper_reads(in);
  if (is_keeper_list(op)) {
    auto list = decode_keeper_list(op, in);
    if (!in.ok()) return std::nullopt;
    return operation{read_op{std::move(list)}, {}};
  }
  script_builder script;
  if (is_keeper_extension(op)) {
    script.add(op, in);
    return script.finish(in);
  }
  // A multi without extensions stays a multi, to which the budget of scripts does not apply.
  auto first_attempt = in;
  if (auto plain = decode_operation(op, first_attempt); plain || op != opcode::multi) return plain;
  while (const auto type = next_multi_type(in))
    script.add(*type, in);
  return script.finish(in);
}

std::vector<write_result> results_by_operation(const script_layout& layout,
                                               std::span<const write_result> results) {
  std::vector<write_result> by_operation;
  by_operation.reserve(layout.size());
  for (const auto& part : layout) {
    if (results.empty()) break;
    // A choice has the number 0 if the znode exists. An error is always the script's last result.
    const std::size_t further = results.front().number == 0 ? part.results_if_present : 0U;
    const auto count = std::min(results.size(), 1 + further);
    auto& result = by_operation.emplace_back(results[count - 1]);
    results = results.subspan(count);
    result.error = keeper_error(part.type, result.error);
    if (part.type == opcode::create_if_not_exists) result.path = part.path;
  }
  return by_operation;
}

}  // namespace troupe::zk
