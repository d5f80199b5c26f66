#include "runtime/testing/safety/linearizability.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <string>
#include <vector>

#include <troupe/base/prng.hpp>

#include "runtime/testing/safety/registers.hpp"

using namespace troupe::test;
using linear = linearizability::answer_t;
using op = register_op;
using kind = register_op::kind_t;
using fate = register_op::fate_t;

namespace {

linear check(const std::vector<op>& all) { return check_register(all, 100'000).answer; }

op create(op::value_t value, std::uint64_t called, std::uint64_t returned) {
  return {kind::create, fate::done, value, called, returned, 0};
}
op set(op::value_t value, std::uint64_t called, std::uint64_t returned) {
  return {kind::set, fate::done, value, called, returned, 0};
}
op remove(std::uint64_t called, std::uint64_t returned) {
  return {kind::remove, fate::done, op::empty, called, returned, 0};
}
op read(op::value_t value, std::uint64_t called, std::uint64_t returned) {
  return {kind::read, fate::done, value, called, returned, 0};
}
op refused(op what) {
  what.fate = fate::refused;
  return what;
}
op lost(op what) {
  what.fate = fate::unknown;
  what.returned = op::never;
  return what;
}

}  // namespace

TEST_CASE("linearizability: one after another") {
  CHECK(check({}) == linear::yes);
  CHECK(check({read(op::empty, 1, 2), create(1, 3, 4), read(1, 5, 6), set(2, 7, 8), read(2, 9, 10),
               remove(11, 12), read(op::empty, 13, 14)}) == linear::yes);
  CHECK(check({create(1, 1, 2), read(op::empty, 3, 4)}) == linear::no);
  CHECK(check({create(1, 1, 2), set(2, 3, 4), read(1, 5, 6)}) == linear::no);
  CHECK(check({read(1, 1, 2), create(1, 3, 4)}) == linear::no);
  CHECK(check({read(7, 1, 2)}) == linear::no);
}

TEST_CASE("linearizability: at the same time, in either order") {
  const std::vector<op> writes{create(1, 1, 2), set(2, 3, 10), set(3, 4, 9)};
  auto with = [&](op::value_t last) {
    auto all = writes;
    all.push_back(read(last, 11, 12));
    return check(all);
  };
  CHECK(with(2) == linear::yes);
  CHECK(with(3) == linear::yes);
  CHECK(with(1) == linear::no);
}

TEST_CASE("linearizability: a value that was seen does not go away again") {
  // Both reads are during the change; the first sees it, the second begins after that and does not.
  CHECK(check({create(1, 1, 2), set(2, 3, 20), read(2, 4, 5), read(1, 6, 7)}) == linear::no);
  CHECK(check({create(1, 1, 2), set(2, 3, 20), read(1, 4, 5), read(2, 6, 7)}) == linear::yes);
  CHECK(check({create(1, 1, 2), set(2, 3, 20), read(2, 4, 8), read(1, 6, 7)}) == linear::yes);
}

TEST_CASE("linearizability: refusals are reads") {
  CHECK(check({refused(set(1, 1, 2)), create(2, 3, 4), refused(create(3, 5, 6)), read(2, 7, 8)}) ==
        linear::yes);
  CHECK(check({refused(create(3, 1, 2))}) == linear::no);
  CHECK(check({create(2, 1, 2), refused(remove(3, 4))}) == linear::no);
  CHECK(check({create(2, 1, 2), create(3, 3, 4)}) == linear::no);
  CHECK(check({create(2, 1, 4), remove(2, 5), create(3, 3, 6), read(3, 7, 8)}) == linear::yes);
}

TEST_CASE("linearizability: what was not answered may have happened, later, or never") {
  const auto gone = lost(set(2, 3, 0));
  CHECK(check({create(1, 1, 2), gone, read(1, 4, 5)}) == linear::yes);
  CHECK(check({create(1, 1, 2), gone, read(2, 4, 5)}) == linear::yes);
  CHECK(check({create(1, 1, 2), gone, read(1, 4, 5), read(2, 6, 7)}) == linear::yes);
  CHECK(check({create(1, 1, 2), gone, read(2, 4, 5), read(1, 6, 7)}) == linear::no);
  CHECK(check({create(1, 1, 2), read(2, 3, 4), lost(set(2, 5, 0))}) == linear::no);
  // Only a removal that was lost explains the second creation.
  CHECK(check({create(1, 1, 2), lost(remove(3, 0)), create(3, 4, 5)}) == linear::yes);
  CHECK(check({create(1, 1, 2), create(3, 4, 5), lost(remove(6, 0))}) == linear::no);
}

TEST_CASE("linearizability: the answer names what has no place") {
  const std::vector<op> all{create(1, 1, 2), set(2, 3, 4), read(1, 5, 6), read(2, 7, 8)};
  const auto found = check_register(all, 1000);
  CHECK(found.answer == linear::no);
  CHECK(found.culprit == 2);
}

TEST_CASE("linearizability: a stale read after many overlapping writes is a violation") {
  const auto writers = GENERATE(14, 200);
  const auto is_each_value_read = GENERATE(false, true);
  register_log log;
  log.done(log.begin(0, "/shared-0", kind::create, "old"));
  const auto start = log.tick();
  std::vector<std::size_t> writes;
  for (int i = 0; i < writers; ++i)
    writes.push_back(log.begin(i, "/shared-0", kind::set, "new " + std::to_string(i)));
  for (int i = 0; i < writers && is_each_value_read; ++i)
    log.read(i, "/shared-0", start, true, "new " + std::to_string(i));
  for (const auto write : writes)
    log.done(write);
  REQUIRE(log.check().empty());

  SECTION("of the old value") { log.read(7, "/shared-0", log.tick(), true, "old"); }
  SECTION("of no value") { log.read(7, "/shared-0", log.tick(), false, {}); }
  const auto violations = log.check();
  REQUIRE(violations.size() == 1);
  CHECK_THAT(violations.front(), Catch::Contains("not linearizable: no place for client 7's read"));
}

TEST_CASE("linearizability: an undecided search is a violation") {
  register_log log;
  for (int i = 0; i < 20; ++i)
    log.done(log.begin(0, "/shared-0", i == 0 ? kind::create : kind::set, std::to_string(i)));
  CHECK(log.check().empty());
  const auto violations = log.check(10);
  REQUIRE(violations.size() == 1);
  CHECK_THAT(violations.front(), Catch::Contains("undecided after 10 steps"));
}

namespace {

/// A history that was made by a real register: each operation takes effect at a moment between call
/// and return; some answers get lost.
std::vector<op> made_history(troupe::prng& random, std::size_t length, std::size_t spacing = 20) {
  struct moment {
    std::uint64_t called, happened, returned;
  };
  std::vector<moment> moments;
  for (std::size_t i = 0; i < length; ++i) {
    const auto called = random.below(length * spacing) * 3;
    const auto happened = called + 1 + random.below(60) * 3;
    moments.push_back({called, happened, happened + 1 + random.below(60) * 3});
  }
  std::sort(moments.begin(), moments.end(),
            [](const auto& a, const auto& b) { return a.happened < b.happened; });
  std::vector<op> all;
  op::value_t value = op::empty;
  for (std::uint32_t i = 0; i < length; ++i) {
    op one{static_cast<kind>(random.below(4)), fate::done, i + 1, moments[i].called * 1000 + i,
           moments[i].returned * 1000 + i,     0};
    const bool full = value != op::empty;
    if (one.kind == kind::read) {
      one.value = value;
    } else if (full == (one.kind == kind::create)) {
      one.fate = fate::refused;
    } else {
      value = one.kind == kind::remove ? op::empty : one.value;
    }
    all.push_back(random.chance(1, 10) && one.kind != kind::read ? lost(one) : one);
  }
  return all;
}

/// The definition of linearizability, which tries every order.
bool has_valid_order(const std::vector<op>& left, op::value_t value) {
  if (std::ranges::all_of(left, [](const op& one) { return one.fate == fate::unknown; }))
    return true;
  for (std::size_t i = 0; i < left.size(); ++i) {
    const auto& next = left[i];
    if (std::ranges::any_of(left, [&](const op& other) { return other.returned < next.called; }))
      continue;
    const bool is_full = value != op::empty;
    const bool is_refused = next.kind != kind::read && is_full == (next.kind == kind::create);
    if (is_refused != (next.fate == fate::refused)) continue;
    if (next.kind == kind::read && next.value != value &&
        !(is_full && next.value == op::some_value))
      continue;
    auto rest = left;
    rest.erase(rest.begin() + static_cast<std::ptrdiff_t>(i));
    const auto written = next.kind == kind::remove ? op::empty : next.value;
    if (has_valid_order(rest, next.kind == kind::read || is_refused ? value : written)) return true;
  }
  return false;
}

}  // namespace

TEST_CASE("linearizability: the search agrees with trying every order") {
  std::size_t valid = 0, invalid = 0;
  for (std::uint64_t seed = 1; seed <= 5'000; ++seed) {
    CAPTURE(seed);
    troupe::prng random{seed};
    auto all = made_history(random, 9, 5 + random.below(30));
    for (auto& one : all) {
      if (one.kind == kind::read && random.chance(1, 6)) one.value = op::some_value;
      if (!random.chance(1, 8)) continue;
      one.kind = kind::read;
      one.value = static_cast<op::value_t>(random.below(all.size()));
      if (one.fate == fate::refused) one.fate = fate::done;
    }
    const bool is_valid = has_valid_order(all, op::empty);
    REQUIRE(check(all) == (is_valid ? linear::yes : linear::no));
    ++(is_valid ? valid : invalid);
  }
  CHECK(valid > 1'000);
  CHECK(invalid > 1'000);
}

TEST_CASE(
    "linearizability: what a real register did is linearizable, and one changed read is not") {
  std::size_t reads_changed = 0, found = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    troupe::prng random{seed};
    auto all = made_history(random, 5 + random.below(60));
    CAPTURE(seed);
    REQUIRE(check(all) == linear::yes);
    // A value that nobody wrote, or one from before: the first is always found, the second often.
    for (auto& one : all) {
      if (one.kind != kind::read || one.value == op::empty) continue;
      auto changed = one;
      changed.value = 5000;
      std::swap(one, changed);
      REQUIRE(check(all) == linear::no);
      one = changed;
      one.value = op::empty;
      ++reads_changed;
      if (check(all) == linear::no) ++found;
      break;
    }
  }
  CHECK(reads_changed > 100);
  CHECK(found > 20);
}
