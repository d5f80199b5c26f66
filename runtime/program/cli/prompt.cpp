#include "runtime/program/cli/prompt.hpp"

#include <langinfo.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <clocale>
#include <cstdio>
#include <cstdlib>
#include <cwchar>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <utility>

#include <histedit.h>

#include "runtime/program/cli/interrupt.hpp"
#include "runtime/program/cli/shell/shell.hpp"

namespace troupe::cli {
namespace {

/// LF, CR and CRLF end a line. The LF of a CRLF is skipped by the next call, which may wait for it.
std::optional<std::string> read_script_line() {
  static bool follows_cr = false;
  int c = std::getchar();
  if (follows_cr && c == '\n') c = std::getchar();
  std::string line;
  for (; c != '\n' && c != '\r'; c = std::getchar()) {
    if (c == EOF) return line.empty() ? std::nullopt : std::optional{line};
    line += static_cast<char>(c);
  }
  follows_cr = c == '\r';
  return line;
}

/// libedit drops characters that the locale lacks, so an ASCII locale is replaced by UTF-8.
void select_character_set() {
  std::setlocale(LC_CTYPE, "");
  if (std::string_view{nl_langinfo(CODESET)} == "ANSI_X3.4-1968")
    std::setlocale(LC_CTYPE, "C.UTF-8");
}

/// Returns the longest prefix of all words that ends between two UTF-8 characters.
std::string common_prefix(const std::vector<std::string>& words) {
  const auto& first = words.front();
  auto end = first.end();
  for (const auto& word : words)
    end = std::mismatch(first.begin(), end, word.begin(), word.end()).first;
  while (end != first.begin() && end != first.end() && (*end & 0xC0) == 0x80)
    --end;
  return {first.begin(), end};
}

/// The typed lines. The file has one per line, which is not libedit's own format.
class line_history {
public:
  line_history() {
    ::history(lines_.get(), &event_, H_SETSIZE, max_lines);
    std::ifstream file{history_file()};
    for (std::string line; std::getline(file, line);)
      add(line);
  }

  /// The history is a convenience, so a file that cannot be written is no error.
  ~line_history() {
    const std::filesystem::path path{history_file()};
    if (path.empty()) return;
    std::error_code ignored;
    std::filesystem::create_directories(path.parent_path(), ignored);
    std::ofstream file{path};
    std::filesystem::permissions(path, std::filesystem::perms{0600}, ignored);
    for (int step = H_LAST; ::history(lines_.get(), &event_, step) == 0; step = H_PREV)
      file << event_.str << '\n';
  }

  void add(const std::string& line) { ::history(lines_.get(), &event_, H_ENTER, line.c_str()); }
  [[nodiscard]] History* get() const { return lines_.get(); }

private:
  static constexpr int max_lines = 1000;

  const std::unique_ptr<History, decltype(&history_end)> lines_{history_init(), history_end};
  HistEvent event_{};
};

}  // namespace

/// Edits lines at the terminal with libedit.
class prompt::line_editor {
public:
  line_editor(complete known, say_news news) : known_(std::move(known)), news_(std::move(news)) {
    auto* const editor = editor_.get();
    if (editor == nullptr) throw std::bad_alloc{};
    el_set(editor, EL_CLIENTDATA, this);
    el_set(editor, EL_EDITOR, "emacs");
    el_set(editor, EL_HIST, ::history, history_.get());
    el_set(
        editor, EL_PROMPT, +[](EditLine*) { return "troupe> "; });
    el_wset(
        editor, EL_GETCFN, +[](EditLine* self, wchar_t* c) { return of(self).read_key(c); });
    el_wset(
        editor, EL_ADDFN, L"complete", L"Complete a command or a path",
        +[](EditLine* self, wint_t) { return of(self).complete_word(); });
    constexpr const char* keys[][2] = {{"^I", "complete"},
                                       {"^R", "em-inc-search-prev"},
                                       {"^W", "ed-delete-prev-word"},
                                       {"\\e[3~", "ed-delete-next-char"}};
    for (const auto& [key, action] : keys)
      el_set(editor, EL_BIND, key, action, nullptr);
    el_source(editor, nullptr);
  }

  std::optional<std::string> read_line() {
    take_interrupt();  // A Ctrl-C during the previous command does not cancel this line.
    cancelled_ = false;
    el_resize(editor_.get());
    el_set(editor_.get(), EL_PREP_TERM, 1);  // Before the prompt, or early keys are echoed twice.
    int size = 0;
    const char* const typed = el_gets(editor_.get(), &size);
    if (typed == nullptr) {
      std::cout << (cancelled_ ? "^C" : "") << std::endl;
      return cancelled_ ? std::optional{std::string{}} : std::nullopt;
    }
    std::string line{typed};
    if (line.ends_with('\n')) line.pop_back();
    if (!line.empty() && !is_secret(line)) history_.add(line);
    return line;
  }

private:
  static line_editor& of(EditLine* editor) {
    void* self = nullptr;
    el_get(editor, EL_CLIENTDATA, &self);
    return *static_cast<line_editor*>(self);
  }

  /// The terminal is in line mode after Ctrl-Z and `fg`. libedit's own signal handlers would repair
  /// that, but they send every signal on to the whole process group.
  void restore_raw_mode() {
    termios mode{};
    if (::isatty(STDOUT_FILENO) != 1 || ::tcgetattr(STDIN_FILENO, &mode) != 0) return;
    if ((mode.c_lflag & ICANON) == 0 || ::tcgetpgrp(STDIN_FILENO) != ::getpgrp()) return;
    el_set(editor_.get(), EL_PREP_TERM, 0);
    el_set(editor_.get(), EL_PREP_TERM, 1);
  }

  /// Prints watch events above the line that is being typed.
  void print_news() {
    if (!news_([] { std::cout << "\r\x1b[K"; })) return;
    std::cout.flush();
    el_set(editor_.get(), EL_REFRESH);
  }

  /// Returns 1 for a character, 0 at the end of the input and -1 for an error or Ctrl-C.
  int read_key(wchar_t* key) {
    constexpr std::chrono::milliseconds news_interval{100};
    for (std::mbstate_t state{};;) {
      cancelled_ = cancelled_ || take_interrupt();
      if (cancelled_) return -1;
      if (!wait_readable(STDIN_FILENO, news_interval)) {
        restore_raw_mode();
        print_news();
        continue;
      }
      char byte = 0;
      const auto count = ::read(STDIN_FILENO, &byte, 1);
      if (count <= 0) return static_cast<int>(count);
      const auto length = std::mbrtowc(key, &byte, 1, &state);
      if (length <= 1) return 1;
      if (length == static_cast<std::size_t>(-2)) continue;
      state = {};
      el_beep(editor_.get());
    }
  }

  unsigned char complete_word() {
    const auto* const info = el_line(editor_.get());
    const std::string line{info->buffer, info->cursor};
    const auto typed = line.size() - (line.find_last_of(" \t") + 1);
    std::vector<std::string> words;
    try {
      words = known_(line);
    } catch (const std::exception&) {
      return CC_ERROR;  // Without a server there are no candidates.
    }
    if (words.empty()) return CC_ERROR;
    const bool is_whole = words.size() == 1 && !words.front().ends_with('=');
    const auto common = common_prefix(words) + (is_whole ? " " : "");
    if (common.size() > typed)
      return el_insertstr(editor_.get(), common.c_str() + typed) == 0 ? CC_REDISPLAY : CC_ERROR;
    constexpr std::size_t max_listed = 200;
    std::cout << '\n';
    for (std::size_t i = 0; i < std::min(words.size(), max_listed); ++i)
      std::cout << harmless(words[i]) << "  ";
    if (words.size() > max_listed) std::cout << "and " << words.size() - max_listed << " more";
    std::cout << std::endl;
    return CC_REDISPLAY;
  }

  const complete known_;
  const say_news news_;
  const interrupt_handler interrupts_;
  bool cancelled_ = false;  ///< Ctrl-C has discarded the current line.
  line_history history_;
  const std::unique_ptr<EditLine, decltype(&el_end)> editor_{
      el_init("troupe", stdin, stdout, stderr), el_end};
};

std::string history_file() {
  if (const auto* const state = std::getenv("XDG_STATE_HOME"); state != nullptr && *state != '\0')
    return std::string{state} + "/troupe/history";
  const auto* const home = std::getenv("HOME");
  return home == nullptr ? std::string{} : std::string{home} + "/.local/state/troupe/history";
}

prompt::prompt(complete known, say_news news) {
  if (isatty(STDIN_FILENO) != 1) return;
  select_character_set();
  editor_ = std::make_unique<line_editor>(std::move(known), std::move(news));
}

prompt::~prompt() = default;

std::optional<std::string> prompt::ask() {
  return editor_ ? editor_->read_line() : read_script_line();
}

}  // namespace troupe::cli
