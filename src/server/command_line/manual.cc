#include "server/command_line/manual.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "base/text.h"

namespace quorate {
namespace {

/// One line of roff. Text between backticks is bold.
std::string roff_line(std::string_view text) {
  std::string line = text.starts_with('.') ? "\\&" : "";
  bool is_code = false;
  for (const char c : text) {
    switch (c) {
      case '\\': line += "\\e"; break;
      case '-': line += "\\-"; break;
      case '\'': line += "\\(aq"; break;
      case '~': line += "\\(ti"; break;
      case ',': line += ",\\:"; break;  // a long list may be broken here
      case '`':
        is_code = !is_code;
        line += is_code ? "\\fB" : "\\fR";
        break;
      default: line += c;
    }
  }
  return line + "\n";
}

std::string in_capitals(std::string text) {
  std::ranges::transform(text, text.begin(), [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  return text;
}

std::string manual_name(std::string command) {
  std::ranges::replace(command, ' ', '-');
  return command;
}

/// The SEE ALSO list: the man pages of the parent command and of the subcommands.
std::string related_pages(const Usage& usage) {
  const std::size_t space = usage.name.rfind(' ');
  std::vector<std::string> names{space == std::string::npos ? "etcdctl" : usage.name.substr(0, space)};
  for (const Usage& command : usage.commands) {
    names.push_back(command.name);
  }
  return join(names, ", ", [](const std::string& name) { return "`" + manual_name(name) + "`(1)"; });
}

std::string manual_page(const Usage& usage) {
  const std::string name = manual_name(usage.name);
  std::string page = ".TH " + in_capitals(name) + " 1 \"\" Quorate \"User Commands\"\n.nh\n.ad l\n";
  page += ".SH NAME\n" + name + " \\- " + usage.summary.substr(0, usage.summary.find(';')) + "\n";
  page += ".SH SYNOPSIS\n" + roff_line("`" + usage.name + "` " + usage.synopsis());
  page += ".SH DESCRIPTION\n" + roff_line(in_capitals(usage.summary.substr(0, 1)) + usage.summary.substr(1) + ".");
  for (const std::string_view paragraph : split_items(usage.notes, '\n')) {
    page += ".PP\n" + roff_line(paragraph);
  }
  for (const Usage::Section& section : usage.sections()) {
    page += ".SH " + in_capitals(section.title) + "\n";
    for (const Usage::Row& row : section.rows) {
      page += ".TP\n" + roff_line("`" + row.title + "`") + roff_line(row.text);
    }
  }
  return page + ".SH SEE ALSO\n" + roff_line(related_pages(usage));
}

}  // namespace

Status write_manual_pages(const Usage& usage, const std::string& folder) {
  std::error_code ignored;  // an error here makes the write below fail
  std::filesystem::create_directories(folder, ignored);
  const std::string path = folder + "/" + manual_name(usage.name) + ".1";
  if (std::ofstream file(path); !(file << manual_page(usage) << std::flush)) {
    return fail(ErrorCode::io, "cannot write '" + path + "': " + std::generic_category().message(errno));
  }
  for (const Usage& command : usage.commands) {
    QUORATE_TRY(write_manual_pages(command, folder));
  }
  return {};
}

}  // namespace quorate
