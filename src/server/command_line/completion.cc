#include "server/command_line/completion.h"

#include <algorithm>

#include "base/text.h"

namespace quorate {
namespace {

constexpr std::string_view kBashScript = R"sh(# Completion of quorate for bash.
_quorate() {
  local line=${COMP_LINE:0:COMP_POINT} words word meaning
  # COMP_WORDS would split words at = and :. The x preserves an empty last word.
  IFS=$' \t' read -a words <<<"${line}x"
  words[-1]=${words[-1]%x}
  COMPREPLY=()
  while IFS=$'\t' read -r word meaning; do
    case $word in
      :FILE) compopt -o default ;;
      :DIR) compopt -o dirnames ;;
      *) [[ $COMP_WORDBREAKS == *=* ]] && COMPREPLY+=("${word#*=}") || COMPREPLY+=("$word") ;;
    esac
  done < <("${1/#\~/$HOME}" __complete "${words[@]:1}" 2>/dev/null)
}
complete -F _quorate quorate
)sh";

constexpr std::string_view kZshScript = R"sh(#compdef quorate
_quorate() {
  local -a offers
  offers=(${(f)"$(${~words[1]} __complete "${(@Q)words[2,CURRENT-1]}" "$PREFIX" 2>/dev/null)"})
  case $offers[1] in
    :FILE) compset -P 1 '--*='; _files ;;
    :DIR) compset -P 1 '--*='; _files -/ ;;
    *) offers=("${(@)offers/$'\t'/:}"); _describe quorate offers ;;
  esac
}
if [[ $funcstack[1] == _quorate ]]; then _quorate "$@"; else compdef _quorate quorate; fi
)sh";

constexpr std::string_view kFishScript = R"sh(# Completion of quorate for fish.
function __quorate_complete
    set -l words (commandline -opc)
    set -l last (commandline -ct)
    set -l program (string replace -r '^~' $HOME -- $words[1])
    set -e words[1]
    set -l offers ($program __complete $words "$last" 2>/dev/null)
    set -l flag (string match -r -- '^--[^=]*=' "$last")
    set -l path (string replace -r -- '^--[^=]*=' '' "$last")
    switch "$offers[1]"
        case :FILE
            set offers "$flag"(__fish_complete_path "$path")
        case :DIR
            set offers "$flag"(__fish_complete_directories "$path")
    end
    string join \n -- $offers
end
complete -c quorate -f -a '(__quorate_complete)'
)sh";

const Parameter* flag_called(const Usage& usage, std::string_view word) {
  const auto found = std::ranges::find_if(usage.flags, [word](const Parameter& flag) {
    return flag.name == word || (!word.empty() && flag.letter == word);
  });
  return found == usage.flags.end() ? nullptr : &*found;
}

/// Returns a completion line for `word` if it starts with `typed`.
std::string offer_word(std::string_view typed, const std::string& word, const std::string& description = "") {
  if (!word.starts_with(typed)) {
    return "";
  }
  return word + (description.empty() ? "" : "\t" + description.substr(0, description.find(';'))) + "\n";
}

/// Returns completion lines for the values of `parameter`. `before` is the part of the typed argument that precedes the
/// value, such as "--write-out=".
std::string offer_values(std::string_view typed, const Parameter& parameter, const std::string& before = "") {
  if (parameter.value == "FILE" || parameter.value == "DIR") {
    return ":" + parameter.value + "\n";
  }
  std::string lines;
  if (parameter.value.contains('|')) {
    for (const std::string_view choice : split(parameter.value, '|')) {
      lines += offer_word(typed, before + std::string(choice));
    }
  }
  return lines;
}

std::string offer_flags(const std::string& typed, const Usage& usage) {
  if (const std::size_t equals = typed.find('='); equals != std::string::npos) {
    const Parameter* const flag = flag_called(usage, typed.substr(0, equals));
    return flag == nullptr ? "" : offer_values(typed, *flag, typed.substr(0, equals + 1));
  }
  std::string lines;
  for (const Parameter& flag : usage.flags) {
    lines += offer_word(typed, flag.name, flag.description);
  }
  return lines + offer_word(typed, "--help", "show help");
}

}  // namespace

std::string complete_args(const Usage& usage, std::span<const std::string> args) {
  const Parameter* flag = nullptr;  // the flag whose value is the next argument
  std::size_t arguments = 0;
  for (; args.size() > 1; args = args.subspan(1)) {
    const std::string& word = args.front();
    const auto command = std::ranges::find(usage.commands, word, &Usage::last_word);
    if (word.starts_with('-')) {
      flag = flag_called(usage, word);
      flag = flag != nullptr && flag->value.empty() ? nullptr : flag;
    } else if (flag != nullptr) {
      flag = nullptr;
    } else if (command != usage.commands.end()) {
      return complete_args(*command, args.subspan(1));
    } else {
      ++arguments;
    }
  }
  const std::string& typed = args.front();
  if (typed.starts_with('-')) {
    return offer_flags(typed, usage);
  }
  if (flag != nullptr) {
    return offer_values(typed, *flag);
  }
  if (arguments < usage.arguments.size() || (!usage.arguments.empty() && usage.arguments.back().repeats)) {
    return offer_values(typed, usage.arguments[std::min(arguments, usage.arguments.size() - 1)]);
  }
  if (usage.commands.empty() || arguments > 0) {
    return offer_flags(typed, usage);
  }
  return join(usage.commands, "",
              [&typed](const Usage& one) { return offer_word(typed, one.last_word(), one.summary); });
}

std::string_view completion_script(std::string_view shell) {
  if (shell == "bash") {
    return kBashScript;
  }
  if (shell == "zsh") {
    return kZshScript;
  }
  return kFishScript;
}

}  // namespace quorate
