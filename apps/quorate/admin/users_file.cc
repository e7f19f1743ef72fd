#include "admin/users_file.h"

#include <algorithm>
#include <vector>

#include "base/quoting.h"
#include "base/text.h"
#include "env/posix/input/text_file.h"
#include "etcd/auth/auth_state.h"

namespace quorate {
namespace {

constexpr std::string_view kUserLineForm = "NAME read|write|readwrite [PREFIX], or NAME backup";

/// Fails for characters that the writer of the file has probably not seen.
Status check_is_visible(std::string_view text) {
  // The no-break spaces, the zero-width space and the byte order mark.
  constexpr std::string_view kInvisible[] = {"\u00A0", "\u202F", "\u200B", "\uFEFF"};
  if (terminal_text(text) != text || std::ranges::any_of(kInvisible, [text](auto one) { return text.contains(one); })) {
    return fail(ErrorCode::invalid, "it has an invisible character, or is not UTF-8");
  }
  return {};
}

bool begins_with_quote(std::string_view text) { return text.starts_with('"') || text.starts_with('\''); }

/// Removes the first word from `rest`, which is trimmed and not empty.
Result<std::string> take_user_word(std::string_view& rest) {
  const bool is_quoted = begins_with_quote(rest);
  const std::size_t end = is_quoted ? rest.find(rest.front(), 1) : std::min(rest.find_first_of(" \t"), rest.size());
  if (end == std::string_view::npos) {
    return fail(ErrorCode::invalid, "a quote is not closed");
  }
  const std::string_view word = is_quoted ? rest.substr(1, end - 1) : rest.substr(0, end);
  rest = trim(rest.substr(end + (is_quoted ? 1 : 0)));
  if (word.empty()) {
    return fail(ErrorCode::invalid, "a word is empty", "to grant all keys, omit the prefix");
  }
  constexpr std::string_view kUnclearBeginnings[] = {"#", "`", "\u2018", "\u201C", "\u201E"};
  if (!is_quoted && std::ranges::any_of(kUnclearBeginnings, [word](auto one) { return word.starts_with(one); })) {
    return fail(ErrorCode::invalid, "a word begins like a comment or with a typographic quote",
                "remove that, or put the word in straight quotes");
  }
  QUORATE_TRY(check_is_visible(word));
  return std::string(word);
}

Status add_user_line(std::string_view line, ListedUsers& users) {
  const std::map<std::string, authpb::Permission::Type> types = {{"read", authpb::Permission::READ},
                                                                 {"write", authpb::Permission::WRITE},
                                                                 {"readwrite", authpb::Permission::READWRITE}};
  std::vector<std::string> words;
  while (!line.empty() && words.size() < 3) {
    const Result<std::string> word = take_user_word(line);
    QUORATE_TRY(word);
    words.push_back(*word);
  }
  if (words.size() == 2 && lower_case(words[1]) == "backup" && words.front() != "root") {
    users[words.front()].may_back_up = true;
    return {};
  }
  if (words.front() == etcd::auth::kBackupRole) {
    return fail(ErrorCode::invalid, "a user of that name gets the role that reads all data", "choose another name");
  }
  const bool has_more_words = !line.empty() && !line.starts_with('#');
  if (words.size() < 2 || has_more_words || !types.contains(lower_case(words[1])) || words.front() == "root") {
    return fail(ErrorCode::invalid,
                "it must have the form " + std::string(kUserLineForm) + ", for a user other than root");
  }
  const authpb::Permission::Type type = types.at(lower_case(words[1]));
  const auto entry = users[words.front()].permissions.emplace(words.size() == 3 ? words[2] : "", type).first;
  entry->second = entry->second == type ? type : authpb::Permission::READWRITE;
  return {};
}

}  // namespace

Result<std::string> read_password(const std::string& path) {
  const Result<std::string> text = posix::read_text_file(path);
  QUORATE_TRY(text);
  std::vector<std::string_view> lines = split(*text, '\n');
  std::erase_if(lines, [](std::string_view line) { return trim(line).empty(); });
  if (lines.empty()) {
    return fail(ErrorCode::invalid, "it is empty");
  }
  const std::string_view password = lines.front();
  if (trim(password) != password) {
    return fail(ErrorCode::invalid, "its line begins or ends with white space", "remove that");
  }
  if (password.size() > 1 && begins_with_quote(password) && password.back() == password.front()) {
    return fail(ErrorCode::invalid, "its line is in quotes", "remove them");
  }
  if (lines.size() > 1 && password.starts_with('#')) {
    return fail(ErrorCode::invalid, "its first line may be a comment", "keep only the line with the password");
  }
  QUORATE_TRY(check_is_visible(password));
  return std::string(password);
}

Result<ListedUsers> read_users(const std::string& path, const std::string& passwords) {
  const Result<std::string> text = posix::read_text_file(path);
  QUORATE_TRY(text);
  ListedUsers users{{"root", {}}};
  for (const posix::TextLine& line : posix::content_lines(*text)) {
    if (const Status added = add_user_line(line.text, users); !added) {
      return std::unexpected(added.error().with_context("'" + path + "', line " + std::to_string(line.number) + ": `" +
                                                        std::string(line.text) + "`"));
    }
  }
  for (auto& [name, user] : users) {
    const std::string file = passwords + "/" + name;
    const Result<std::string> password = read_password(file);
    if (!password) {
      return std::unexpected(password.error().with_context("'" + file + "' must contain the password of user " + name));
    }
    user.password = *password;
  }
  return users;
}

}  // namespace quorate
