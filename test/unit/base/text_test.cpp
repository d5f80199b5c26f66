#include <catch2/catch.hpp>

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <format>
#include <fstream>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <kj/io.h>
#include <kj/string.h>

#include <troupe/base/ids.hpp>
#include <troupe/base/prng.hpp>
#include <troupe/base/text.hpp>

namespace troupe {
namespace {

/// A temporary folder with the path of one file.
class text_file_fixture {
public:
  text_file_fixture() {
    REQUIRE(::mkdtemp(folder_.data()) != nullptr);
    path = folder_ + "/file";
  }
  text_file_fixture(const text_file_fixture&) = delete;
  text_file_fixture& operator=(const text_file_fixture&) = delete;
  text_file_fixture(text_file_fixture&&) = delete;
  text_file_fixture& operator=(text_file_fixture&&) = delete;
  ~text_file_fixture() {
    std::error_code ignored;
    std::filesystem::remove_all(folder_, ignored);
  }

  void save(const std::string& bytes) const { std::ofstream{path, std::ios::binary} << bytes; }

  /// Returns the file's text, or the error after `error: `.
  [[nodiscard]] std::string outcome(std::size_t max_bytes) const {
    const auto text = read_text_file(path, max_bytes);
    return text ? *text : "error: " + text.error().message;
  }

  std::string path;

private:
  std::string folder_ = (std::filesystem::temp_directory_path() / "troupe-text-XXXXXX").string();
};

TEST_CASE("a message formats texts, numbers and specifiers", "[text]") {
  CHECK(formatted("{} {} {} {} {}", "a", std::string{"b"}, std::string_view{"c"},
                  kj::StringPtr{"d"}, 'e') == "a b c d e");
  CHECK(formatted("{} {} {}", std::uint8_t{7}, std::int16_t{-7}, true) == "7 -7 true");
  CHECK(formatted("{} {}", std::numeric_limits<std::int64_t>::min(),
                  std::numeric_limits<std::uint64_t>::max()) ==
        "-9223372036854775808 18446744073709551615");
  CHECK(formatted("{:#x} {:>3} {:.{}f}", 255, "a", 2.71828, 2) == "0xff   a 2.72");
  CHECK(formatted("{{{}}}", "{}") == "{{}}");
  CHECK(formatted("{}", std::string{"a\0b", 3}).size() == 3);
  CHECK_THROWS_AS(formatted("{:x}", "text"), std::format_error);
}

TEST_CASE("joining keeps empty parts, and takes integers and a projection", "[text]") {
  CHECK(joined(std::vector<std::string>{}, ", ").empty());
  CHECK(joined(std::vector<std::string>{"", "a", ""}, ",") == ",a,");
  CHECK(joined(std::array{"a", "b"}, " or ") == "a or b");
  CHECK(joined(std::array{-1, 2}, " ") == "-1 2");
  const std::array servers{server_id{3}, server_id{1}};
  CHECK(joined(servers, ", ", &server_id::value) == "3, 1");
  const auto name_of_server = [](server_id id) { return formatted("server {}", id.value); };
  CHECK(joined(servers, " and ", name_of_server) == "server 3 and server 1");
}

TEST_CASE("a number is parsed only if it is the whole text and fits its type", "[text]") {
  CHECK(parse_number<std::uint8_t>("255") == std::uint8_t{255});
  CHECK(parse_number<std::int8_t>("-128") == std::int8_t{-128});
  CHECK(parse_number<int>("010") == 10);
  CHECK(parse_number<int>("fF", 16) == 255);
  CHECK(parse_number<double>("-2.5e1") == -25.0);
  CHECK(parse_number<double>("inf") == std::numeric_limits<double>::infinity());
  for (const auto* text : {"", "256", "-1", "+1", " 1", "1 ", "1\n", "1.0", "1,0", "0x1", "a"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_number<std::uint8_t>(text).has_value());
  }
  CHECK_FALSE(parse_number<int>("0x1", 16).has_value());
  CHECK_FALSE(parse_number<double>("2,5").has_value());
}

TEST_CASE("taking a number removes it, and a failure removes nothing", "[text]") {
  std::string_view rest = "12:300";
  CHECK(take_number<int>(rest) == 12);
  CHECK_FALSE(take_number<int>(rest).has_value());
  REQUIRE(rest == ":300");
  rest.remove_prefix(1);
  CHECK_FALSE(take_number<std::uint8_t>(rest).has_value());
  CHECK(take_number<int>(rest, 16) == 0x300);
  CHECK(rest.empty());
}

TEST_CASE("a hexadecimal number is padded, and never cut", "[text]") {
  CHECK(hex_number(0) == "0");
  CHECK(hex_number(0xab, 4) == "00ab");
  CHECK(hex_number(0xabc, 2) == "abc");
  CHECK(hex_number(std::numeric_limits<std::uint64_t>::max(), 18) == "00ffffffffffffffff");
}

TEST_CASE("hexadecimal and base64 match the vectors of RFC 4648", "[text]") {
  const std::array<std::array<std::string, 3>, 7> vectors{{{"", "", ""},
                                                           {"f", "66", "Zg=="},
                                                           {"fo", "666f", "Zm8="},
                                                           {"foo", "666f6f", "Zm9v"},
                                                           {"foob", "666f6f62", "Zm9vYg=="},
                                                           {"fooba", "666f6f6261", "Zm9vYmE="},
                                                           {"foobar", "666f6f626172", "Zm9vYmFy"}}};
  for (const auto& row : vectors) {
    CHECK(to_hex(row[0]) == row[1]);
    CHECK(from_hex(row[1]) == row[0]);
    CHECK(to_base64(row[0]) == row[2]);
    CHECK(from_base64(row[2]) == row[0]);
  }
  const std::array<std::uint8_t, 3> high{0xfb, 0xff, 0x00};
  CHECK(to_hex(as_chars(high)) == "fbff00");
  CHECK(to_base64(as_chars(high)) == "+/8A");
}

TEST_CASE("hexadecimal is read in either case, and only as pairs of digits", "[text]") {
  CHECK(from_hex("6F6f") == "oo");
  for (const auto* text : {"6", "6g", "0x66", "-1", "-0", "+1", " 6", "66 6", "66\r\n"}) {
    CAPTURE(text);
    CHECK_FALSE(from_hex(text).has_value());
  }
  CHECK(is_lower_hex(""));
  CHECK(is_lower_hex("09af"));
  CHECK_FALSE(is_lower_hex("09aF"));
  CHECK_FALSE(is_lower_hex("g"));
}

TEST_CASE("base64 may have white space, and complete padding or none", "[text]") {
  for (const auto* text : {"Zm9vYg", " Zm9v\r\nYg==\n", "Zm\t9v\fYg= ="}) {
    CAPTURE(text);
    CHECK(from_base64(text) == "foob");
  }
  for (const auto* text :
       {"Z", "Zg=", "Zg===", "Zm8==", "Zm9v=", "=", "Zg==Zg==", "-_8A", "Zm9v!", "Zm9v\xff"}) {
    CAPTURE(text);
    CHECK_FALSE(from_base64(text).has_value());
  }
}

TEST_CASE("any bytes and any number survive their conversion to text", "[text]") {
  prng random{4648};
  for (std::size_t size = 0; size < 200; ++size) {
    std::string bytes(size, '\0');
    for (auto& byte : bytes)
      byte = static_cast<char>(random.below(256));
    const auto digits = to_hex(bytes);
    const auto base64 = to_base64(bytes);
    const auto number = random() >> (size % 64);
    CAPTURE(digits, number);
    REQUIRE(is_lower_hex(digits));
    REQUIRE(from_hex(digits) == bytes);
    REQUIRE(base64.size() == (size + 2) / 3 * 4);
    REQUIRE(from_base64(base64) == bytes);
    REQUIRE(parse_number<std::uint64_t>(hex_number(number, size % 20), 16) == number);
    REQUIRE(parse_number<std::uint64_t>(formatted("{}", number)) == number);
  }
}

TEST_CASE("decoding a text removes one byte order mark, and nothing else", "[text]") {
  const std::string mark = "\xEF\xBB\xBF";
  const auto text = mark + "caf\xc3\xa9 \r\n\t" + mark;
  const auto file = mark + text;
  CHECK(decode_text(file).value() == text);
  CHECK(decode_text(mark).value().empty());
  CHECK(decode_text("").value().empty());
  CHECK(without_byte_order_mark("\xEF\xBB") == "\xEF\xBB");
}

TEST_CASE("a text in another encoding is an error with its line", "[text]") {
  const std::vector<std::pair<std::string, std::size_t>> cases{
      {std::string{"\xff\xfex\0", 4}, 1},  // UTF-16, little-endian
      {std::string{"\0x\0\n", 4}, 1},      // UTF-16, big-endian, without a mark
      {"a\r\nb\ncaf\xe9\n", 3},            // ISO 8859-1
      {std::string{"a\nb\0", 4}, 2},
      {"\n\xe2\x82", 2}};
  for (const auto& [bytes, line] : cases) {
    const auto text = decode_text(bytes);
    REQUIRE_FALSE(text.ok());
    CHECK(text.error().line == line);
  }
}

TEST_CASE_METHOD(text_file_fixture, "a text file's limit does not count its mark", "[text]") {
  std::string text;
  for (int i = 0; i < 20'000; ++i)
    text += "\xe2\x82\xac";  // Some characters span two reads.
  save("\xEF\xBB\xBF" + text);
  CHECK(outcome(60'000) == text);
  CHECK(outcome(59'999) == "error: " + path + ": the file is larger than 59999 bytes");
  save("");
  CHECK(outcome(0).empty());
}

TEST_CASE_METHOD(text_file_fixture, "a text file's errors begin with its path", "[text]") {
  CHECK(outcome(100) == "error: " + path + ": cannot read the file: No such file or directory");
  save("a\ncaf\xe9\n");
  CHECK(outcome(100) == "error: " + path + ":2: the text is not UTF-8; save the file as UTF-8");
  std::filesystem::remove(path);
  std::filesystem::create_directory(path);
  CHECK(outcome(100) == "error: " + path + ": cannot read the file: Is a directory");
}

TEST_CASE("a pipe is read until its writer closes it, or up to the limit", "[text]") {
  std::array<int, 2> ends{};
  REQUIRE(::pipe2(ends.data(), O_CLOEXEC) == 0);
  const kj::AutoCloseFd reader{ends[0]};
  kj::AutoCloseFd writer{ends[1]};
  const auto path = troupe::formatted("/dev/fd/{}", reader.get());
  SECTION("the writer closes it") {
    const std::string text(200'000, 'x');  // More than a pipe holds.
    const std::jthread writing{
        [&] { kj::FdOutputStream{std::move(writer)}.write(text.data(), text.size()); }};
    CHECK(troupe::read_text_file(path, text.size()).value() == text);
  }
  SECTION("it stays open") {
    REQUIRE(::write(writer.get(), "12345", 5) == 5);
    CHECK(troupe::read_text_file(path, 4).error().message ==
          path + ": the file is larger than 4 bytes");
  }
}

TEST_CASE("UTF-8 is valid only in its shortest form, without surrogates", "[text]") {
  CHECK(is_utf8({"a\0\xc2\x80\xed\x9f\xbf\xee\x80\x80\xf4\x8f\xbf\xbf", 14}));
  CHECK(decode_utf8("\xe2\x82\xac!").code_point == U'\u20ac');
  for (const auto* text :
       {"\x80", "\xc1\xbf", "\xe0\x9f\xbf", "\xf0\x8f\xbf\xbf", "\xed\xa0\x80", "\xed\xbf\xbf",
        "\xf4\x90\x80\x80", "\xf8\x88\x80\x80", "a\xe2\x82", "\xe2\x82z"})
    CHECK_FALSE(is_utf8(text));
}

TEST_CASE("splitting keeps empty parts, and trimming keeps inner blanks", "[text]") {
  CHECK(split(",a;b,", ",;") == std::vector<std::string_view>{"", "a", "b", ""});
  CHECK(split("", ",").size() == 1);
  CHECK(trim_blanks("\t a b \r") == "a b");
  CHECK(trim_blanks(" \t").empty());
}

}  // namespace
}  // namespace troupe
