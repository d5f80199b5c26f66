// Protocol section 8: access control.
#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>

#include "actors/tree/core/state/access.hpp"
#include "test/unit/tree/fixture.hpp"

using namespace troupe;
using namespace troupe::tree::test;
using troupe::tree::fix_up;
using troupe::tree::is_allowed;
using troupe::tree::is_valid_id;
using troupe::tree::matches;
using troupe::tree::scheme_set;

TEST_CASE("tree: evaluation of access control lists", "[tree][acl]") {
  const acl list{{permission_read, {"world", "anyone"}},
                 {permission_write, {"digest", "u:h"}},
                 {permission_create, {"ip", "10.1.0.0/16"}},
                 {permission_delete, {"ip", "2001:db8::/33"}}};
  CHECK(is_allowed({}, permission_admin, {}));
  CHECK(is_allowed(list, permission_read, {}));
  CHECK_FALSE(is_allowed(list, permission_write, {}));
  CHECK(is_allowed(list, permission_write, who({{"digest", "u:h"}})));
  CHECK_FALSE(is_allowed(list, permission_write, who({{"digest", "u:i"}, {"ip", "u:h"}})));
  CHECK(is_allowed(list, permission_admin, who({{"super", ""}})));
  CHECK(is_allowed(list, permission_read | permission_admin, {}));
  CHECK(is_allowed(list, permission_create, who({{"ip", "10.1.255.3"}})));
  CHECK_FALSE(is_allowed(list, permission_create, who({{"ip", "10.2.0.1"}})));
  CHECK_FALSE(is_allowed(list, permission_create, who({{"ip", "::1"}})));
  CHECK(is_allowed(list, permission_delete, who({{"ip", "2001:db8:7fff::1"}})));
  CHECK_FALSE(is_allowed(list, permission_delete, who({{"ip", "2001:db8:8000::1"}})));
}

TEST_CASE("tree: ids that may stand in a list", "[tree][acl]") {
  const scheme_set all{true, true, true, true};
  const std::vector<std::tuple<const char*, const char*, bool>> table{
      {"digest", "u:h", true},
      {"digest", ":h", true},
      {"digest", "u:h:", true},
      {"digest", "u:", false},
      {"digest", ":", false},
      {"digest", "", false},
      {"digest", "u", false},
      {"digest", "u:h:x", false},
      {"digest", "::", false},
      {"ip", "127.0.0.1", true},
      {"ip", "127.0.0.1/0", true},
      {"ip", "10.0.0.0/32", true},
      {"ip", "127.0.0.1/", false},
      {"ip", "127.0.0.1/-1", false},
      {"ip", "127.0.0.1/33", false},
      {"ip", "127.0.0.1/x", false},
      {"ip", "1.2.3.4/8/8", false},
      {"ip", "1.2.3", false},
      {"ip", "1.2.3.4.5", false},
      {"ip", "1.2.3.256", false},
      {"ip", "fe80::1/128", true},
      {"ip", "fe80::1/129", false},
      {"ip", "", false},
      {"x509", "CN=a,O=b\\,c", true},
      {"x509", "cn = a, O=b+UID=\\ c\\ ", true},
      {"x509", "URI=spiffe://a/b,1.2.840.113549.1.9.1=#1601", true},
      {"x509", "CN=\"a\"", false},
      {"x509", "CN=a;O=b", false},
      {"x509", "CN=a,", false},
      {"x509", "CN=M\\C3\\BCller", false},
      {"x509", "EMAILADDRESS=a@b", false},
      {"x509", "CN", false},
      {"x509", "", false},
      {"x509", "CN=\"a", false},
      {"sasl", "user", true},
      {"sasl", "a/b@R", true},
      {"sasl", "a@b@c", false},
      {"sasl", "a/b/c@R", false},
      {"super", "", false},
      {"world", "x", false},
      {"auth", "", false},
      {"", "", false},
      {"unknown", "x", false}};
  for (const auto& [scheme, id, valid] : table) {
    INFO(scheme << ":" << id);
    CHECK(is_valid_id(all, scheme, id) == valid);
  }
  CHECK_FALSE(is_valid_id({}, "sasl", "user"));
  CHECK_FALSE(is_valid_id({}, "x509", "CN=a"));
}

TEST_CASE("tree: an x509 entry matches whatever its spaces, and no other name", "[tree][acl]") {
  prng random{GENERATE(range(std::uint64_t{1}, std::uint64_t{50}))};
  const std::vector<std::string> values{
      "a", "A", "a b", "a\\, b", "a\\,b", "\\ a", "a\\ ", "a\\\\"};
  const auto spaces = [&] { return std::string(random.below(3), ' '); };
  std::vector<std::pair<std::string, std::string>> names(8);  // As printed, and as typed.
  for (auto& [printed, typed] : names) {
    for (auto left = 1 + random.below(2); left > 0; --left) {
      const auto& value = values[random.below(values.size())];
      const std::string separator = left == 1 ? "" : random.chance(1, 2) ? "," : "+";
      printed += "CN=" + value + separator;
      typed += spaces() + (random.chance(1, 2) ? "CN" : "cn") + spaces() + "=" + spaces() + value +
               spaces() + separator;
    }
  }
  for (const auto& [printed, typed] : names) {
    CHECK(is_valid_id({.x509 = true}, "x509", typed));
    for (const auto& other : names) {
      CAPTURE(other.first, typed);
      CHECK(matches("x509", other.first, typed) == (other.first == printed));
    }
  }
}

TEST_CASE("tree: fix-up of lists", "[tree][acl]") {
  const scheme_set schemes;
  const acl_entry world{permission_read, {"world", "anyone"}};
  const acl_entry user{permission_all, {"digest", "u:h"}};
  const acl_entry auth{permission_all, {"auth", "ignored"}};
  CHECK_FALSE(fix_up({}, {}, schemes));
  CHECK(fix_up({world, user, world}, {}, schemes) == acl{world, user});
  CHECK_FALSE(fix_up({{1, {"world", "someone"}}}, {}, schemes));
  CHECK_FALSE(fix_up({{1, {"super", ""}}}, {}, schemes));
  CHECK_FALSE(fix_up({auth}, {}, schemes));
  CHECK_FALSE(fix_up({auth}, who({{"ip", "1.2.3.4"}, {"super", ""}}), schemes));
  const auto ids = who({{"ip", "1.2.3.4"}, {"digest", "u:h"}, {"digest", "v:i"}});
  CHECK(fix_up({auth}, ids, schemes) == acl{user, {permission_all, {"digest", "v:i"}}});
  // Duplicates go before `auth` is expanded; those that the expansion makes stay.
  CHECK(fix_up({user, auth}, who({{"digest", "u:h"}}), schemes) == acl{user, user});
  const acl odd{{-1, {"world", "anyone"}}, {0, {"ip", "1.2.3.4"}}, {1024, {"ip", "1.2.3.4"}}};
  CHECK(fix_up(odd, {}, schemes) == odd);
}

TEST_CASE("tree: a list has limits, also where auth makes it long", "[tree][acl]") {
  const auto list = [](int entries, const identity& whose) {
    acl made;
    for (int permissions = 1; permissions <= entries; ++permissions)
      made.push_back({permissions, whose});
    return made;
  };
  const troupe::tree::scheme_set schemes;
  CHECK(fix_up(list(1000, {"digest", "u:h"}), {}, schemes));
  CHECK_FALSE(fix_up(list(1001, {"digest", "u:h"}), {}, schemes));
  const auto two = who({{"digest", "u:h"}, {"digest", "v:h"}});
  CHECK(fix_up(list(500, {"auth", ""}), two, schemes));
  CHECK_FALSE(fix_up(list(501, {"auth", ""}), two, schemes));
  const auto long_name = who({{"digest", std::string(16'000, 'u') + ":h"}});
  CHECK(fix_up(list(8, {"auth", ""}), long_name, schemes));
  CHECK_FALSE(fix_up(list(9, {"auth", ""}), long_name, schemes));
}

TEST_CASE("tree: a long list is gone through once for a caller and a permission", "[tree][acl]") {
  acl list(20, {permission_all, {"digest", "other:h"}});
  list.back() = {permission_read, {"digest", "u:h"}};
  const auto user = who({{"digest", "u:h"}});
  troupe::tree::known_permissions known;
  CHECK_FALSE(known.allow(list, permission_write, user));
  CHECK(known.allow(list, permission_read | permission_admin, user));
  CHECK_FALSE(known.allow(list, permission_admin, user));
  CHECK_FALSE(known.allow(list, permission_read, {}));
  CHECK(known.allow(list, permission_read, user));
  list.back().permissions = 0;
  CHECK(known.allow(list, permission_read, user));
  known.forget(list);
  CHECK_FALSE(known.allow(list, permission_read, user));
}

TEST_CASE("tree: each operation of a request meets the long list that is there then",
          "[tree][acl]") {
  fixture f;
  f.one(create("/a"));
  const auto list = [](std::int32_t permissions) {
    acl made{{permissions, {"world", "anyone"}}};
    for (int i = 0; i < 20; ++i)
      made.push_back({permission_all, {"digest", std::to_string(i) + ":h"}});
    return made;
  };
  script_op steps;
  for (int i = 0; i < 3; ++i) {
    steps.steps.push_back({set_acl_op{"/a", list(permission_all)}});
    steps.steps.push_back({check_op{"/a"}});
  }
  steps.steps.push_back({set_acl_op{"/a", list(permission_admin)}});
  steps.steps.push_back({check_op{"/a"}});
  const auto results = f.write(steps);
  REQUIRE(results.size() == 8);
  CHECK(results.back().error == error_code::no_auth);
}

TEST_CASE("tree: equal lists are stored once", "[tree][acl]") {
  fixture f;
  auto op = create("/a");
  op.acl = {{permission_all, {"digest", "u:h"}}};
  const auto user = who({{"digest", "u:h"}});
  f.one(op);
  op.path = "/b";
  f.one(op);
  const auto& state = f.tree_.committed();
  CHECK(state.find("/a")->acl == state.find("/b")->acl);
  CHECK(state.acl_of(*state.find("/a")).users == 2);
  f.one(delete_op{"/a"});
  f.one(set_acl_op{"/b", open_acl}, alice, user);
  CHECK(state.find("/b")->acl == state.find("/")->acl);
}
