#include "server/command_line/help.h"

#include <algorithm>

#include "base/text.h"

namespace quorate {
namespace {

constexpr std::size_t kHelpColumns = 100;
constexpr std::size_t kLongestHelpTitle = 28;  // a longer title gets its own line

/// Wraps `text`, indented by `indent` columns. The first line starts with `line`.
std::string wrap_words(std::string line, std::size_t indent, std::string_view text) {
  std::string lines;
  line.resize(indent, ' ');
  for (const std::string_view word : split_items(text, ' ')) {
    if (line.size() > indent && line.size() + 1 + word.size() > kHelpColumns) {
      lines += line + "\n";
      line.assign(indent, ' ');
    }
    line.append(line.size() > indent ? " " : "").append(word);
  }
  return lines + line + "\n";
}

std::string help_section(const Usage::Section& section) {
  std::size_t width = 0;
  for (const Usage::Row& row : section.rows) {
    width = std::max(width, std::min(row.title.size(), kLongestHelpTitle));
  }
  std::string text = "\n" + section.title + ":\n";
  for (const Usage::Row& row : section.rows) {
    const std::string title = "  " + row.title;
    text += row.title.size() > width ? title + "\n" + wrap_words("", width + 4, row.text)
                                     : wrap_words(title, width + 4, row.text);
  }
  return text;
}

}  // namespace

std::string help_text(const Usage& usage) {
  std::string text = wrap_words("", 0, usage.name + ": " + usage.summary) + "\n" +
                     wrap_words("Usage:", 7, usage.name + " " + usage.synopsis());
  for (const Usage::Section& section : usage.sections()) {
    text += help_section(section);
  }
  for (const std::string_view paragraph : split_items(usage.notes, '\n')) {
    text += "\n" + wrap_words("", 0, paragraph);
  }
  return text;
}

}  // namespace quorate
