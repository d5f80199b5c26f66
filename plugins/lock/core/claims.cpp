#include "core/claims.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include <troupe/base/text.hpp>

#include "core/invariants.hpp"

namespace locks {

namespace {

/// A claim whose name is still in the list of children: cheap to sort.
struct unsorted {
  std::string* name;
  claim_name parsed;
};

/// A writer's own read claim copies its number and comes right after it.
bool comes_before(const unsorted& a, const unsorted& b) {
  if (a.parsed.sequence != b.parsed.sequence) return a.parsed.sequence < b.parsed.sequence;
  const auto place = [](const unsorted& one) {
    return std::pair{one.parsed.kind == claim_kind::read, std::string_view{*one.name}};
  };
  return place(a) < place(b);
}

}  // namespace

std::string below(std::string_view path, std::string_view name) {
  std::string whole;
  whole.reserve(path.size() + 1 + name.size());
  whole += path;
  whole += '/';
  whole += name;
  return whole;
}

answer_or_refusal<claims> claims::read(troupe::tree_view& tree, dialect how, std::string_view path,
                                       std::optional<claim_kind> kind) {
  auto found = among_others(tree, how, path);
  if (auto wrong = found.foreign()) return *std::move(wrong);
  if (!kind) return found;
  for (const auto& one : found.all_)
    if (!fit_together(how, one.parsed.kind, *kind))
      return refusal{refusal_kind::wrong_kind,
                     troupe::formatted(
                         "{} is in use as a lock of kind {} by {}: use that kind, or another path",
                         path, to_string(one.parsed.kind), one.name)};
  return found;
}

std::optional<refusal> claims::foreign() const {
  if (foreign_.empty()) return std::nullopt;
  return refusal{
      refusal_kind::foreign_node,
      below(path_, foreign_) +
          " is not named like a lock's holder or waiter (option `dialect`). If it is a lock, wait "
          "for its release. Otherwise use another path, or delete that znode if it is unused"};
}

claims claims::among_others(troupe::tree_view& tree, dialect how, std::string_view path) {
  claims found;
  auto names = tree.children(path);
  std::vector<unsorted> line;
  line.reserve(names.size());
  for (auto& name : names) {
    if (const auto parsed = parse_claim(how, name))
      line.push_back({&name, *parsed});
    else if (found.foreign_.empty())
      found.foreign_ = name;
  }
  std::sort(line.begin(), line.end(), [](auto& a, auto& b) { return comes_before(a, b); });
  found.path_ = path;
  found.all_.reserve(line.size());
  for (const auto& one : line)
    found.all_.push_back({std::move(*one.name), one.parsed, false});
  found.mark_holders();
  return found;
}

/// Whoever is first, and readers up to the first writer: just as the clients of the dialects see
/// it.
void claims::mark_holders() {
  auto first_writer = std::numeric_limits<std::int64_t>::max();
  for (auto& one : all_) {
    const bool reads = one.parsed.kind == claim_kind::read;
    one.holds = reads ? one.parsed.sequence <= first_writer : &one == &all_.front();
    if (!reads) first_writer = std::min<std::int64_t>(first_writer, one.parsed.sequence);
  }
  audit_queue(all_);
}

void claims::remove(std::string_view name) {
  std::erase_if(all_, [&](const claim& one) { return one.name == name; });
  mark_holders();
}

bool claims::free_for(claim_kind kind) const noexcept {
  if (kind != claim_kind::read) return all_.empty();
  return std::all_of(all_.begin(), all_.end(),
                     [](const claim& one) { return one.parsed.kind == claim_kind::read; });
}

const claim* claims::find(std::string_view id) const noexcept {
  const auto found =
      std::find_if(all_.begin(), all_.end(), [&](const claim& one) { return one.parsed.id == id; });
  return found == all_.end() ? nullptr : &*found;
}

std::vector<holder> claims::holders(troupe::tree_view& tree) const {
  std::vector<holder> all;
  for (const auto& one : all_) {
    if (!one.holds) continue;
    const auto node = tree.node(below(path_, one.name));
    if (node) all.push_back({one.name, node->stat.czxid, node->stat.ephemeral_owner});
  }
  return all;
}

}  // namespace locks
