#include "server/command_line/old_spellings.h"

#include <algorithm>
#include <filesystem>
#include <optional>

#include "base/text.h"
#include "server/command_line/output.h"
#include "server/command_line/usage.h"

namespace quorate {
namespace {

using CommandWords = std::vector<std::string>;

/// The first word that is neither a flag nor its value. Common flags may precede a verb, as in `range --hex nodes`.
CommandWords::const_iterator first_operand(const CommandWords& words) {
  auto word = words.begin();
  while (word != words.end() && word->starts_with('-')) {
    const bool is_switch = *word == "--hex" || *word == "--json" || word->starts_with("--insecure-");
    const bool includes_value = word->starts_with("--") ? word->contains('=') : word->size() > 2;
    std::ranges::advance(word, is_switch || includes_value ? 1 : 2, words.end());
  }
  return word;
}

bool lacks_verb(const CommandWords& rest) {
  return rest.empty() || (rest[0].starts_with('-') && rest[0] != "--help" && rest[0] != "-h");
}

/// A mistyped verb must not start a backup, so the operand must be a path or an existing directory.
bool names_backup_folder(const CommandWords& rest) {
  constexpr std::string_view kVerbs[] = {"create", "run", "list", "verify", "prune", "diff", "undo"};
  const auto word = first_operand(rest);
  std::error_code ignored;
  return word != rest.end() && std::ranges::count(kVerbs, *word) == 0 &&
         (word->contains('/') || std::filesystem::is_directory(*word, ignored));
}

struct OldSpelling {
  std::string_view command;
  std::string_view flag;     ///< the flag that chose the command, if any. With "=", its value is appended to `current`
  std::string_view current;  ///< replaces both
  bool (*applies_to)(const CommandWords& rest) = nullptr;  ///< a condition on the words after `command`
};

/// The first matching row applies. Delete these rows after the release of 0.5.
constexpr OldSpelling kOldSpellings[] = {
    {"backup", "--keep=", "backup create --keep", names_backup_folder},
    {"backup", "", "backup create --keep 7", names_backup_folder},
    {"check-history", "", "sim check-history"},
    {"explore", "", "sim explore"},
    {"import etcd", "--dry-run", "migrate etcd check"},
    {"import etcd", "--take-over", "migrate etcd cutover"},
    {"import etcd", "--give-up", "migrate etcd abort"},
    {"import etcd", "--from=", "migrate etcd start --from"},
    {"import zookeeper", "--take-over", "migrate zookeeper cutover"},
    {"import zookeeper", "--from=", "migrate zookeeper start --from"},
    {"manual", "", "man generate"},
    {"protocols", "", "protocol list"},
    {"range drain", "--undo", "range undrain"},
    {"range nodes", "", "range list-nodes"},
    {"range transactions", "--release=", "range release-safe-point"},
    {"range transactions", "", "range show-transactions"},
    {"replicas", "", "replica"},
    {"sim", "--list", "sim list", lacks_verb},
    {"sim", "--serve=", "sim serve --listen", lacks_verb},
    {"sim", "--serve", "sim serve", lacks_verb},
    {"sim", "--scenario=", "sim play", lacks_verb},
    {"sim", "--shrink", "sim shrink", lacks_verb},
    {"sim", "--scenario", "sim run --trace", lacks_verb},
    {"sim", "", "sim run", lacks_verb},
    {"ui", "", "ui serve", lacks_verb},
    {"users", "", "user apply"},
};

/// Removes an OldSpelling::flag from `words`, and moves its value to their front. Returns false if it is absent.
bool take_old_flag(std::string_view flag, CommandWords& words) {
  if (!flag.ends_with('=')) {
    return flag.empty() || std::erase(words, flag) > 0;
  }
  for (auto word = words.begin(); word != words.end(); ++word) {
    if (word->starts_with(flag)) {
      word->erase(0, flag.size());
    } else if (*word + "=" == flag && word + 1 != words.end() && !word[1].starts_with('-')) {
      word = words.erase(word);
    } else {
      continue;
    }
    std::rotate(words.begin(), word, word + 1);
    return true;
  }
  return false;
}

/// Returns the words that follow `old.current` in the translation, or nullopt if the row does not match.
std::optional<CommandWords> match_spelling(const OldSpelling& old, CommandWords words) {
  for (const std::string_view name : split(old.command, ' ')) {
    const auto word = first_operand(words);
    if (word == words.end() || *word != name) {
      return std::nullopt;
    }
    words.erase(word);
  }
  const bool matches = (old.applies_to == nullptr || old.applies_to(words)) && take_old_flag(old.flag, words);
  return matches ? std::optional(words) : std::nullopt;
}

}  // namespace

std::vector<std::string> in_current_spelling(std::vector<std::string> args) {
  if (args.empty() || args[0].starts_with('-') || is_usage_query(std::span(args).subspan(1))) {
    return args;
  }
  for (const OldSpelling& old : kOldSpellings) {
    if (const std::optional<CommandWords> rest = match_spelling(old, args)) {
      // The other arguments are not printed, because they may include a password.
      print_error("quorate", "this spelling is deprecated; use `quorate " + std::string(old.current) + "`");
      args = copies_of(split(old.current, ' '));
      args.insert(args.end(), rest->begin(), rest->end());
      break;
    }
  }
  return args;
}

}  // namespace quorate
