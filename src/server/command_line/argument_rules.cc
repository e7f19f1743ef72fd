#include "server/command_line/argument_rules.h"

#include <algorithm>
#include <cstdlib>
#include <optional>

#include "base/quoting.h"
#include "base/text.h"
#include "server/config/flag_values.h"

namespace quorate {
namespace {

constexpr const char* kMayBeEmpty = "may be empty";
constexpr const char* kMayBeUrl = "may be a URL";

CLI::Validator option_mark(const char* name) {
  return CLI::Validator([](std::string&) { return std::string(); }, "", name);
}

bool has_option_mark(CLI::Option& option, const char* name) {
  try {
    return option.get_validator(name) != nullptr;
  } catch (const CLI::OptionNotFound&) {
    return false;
  }
}

/// Replaces a value by its number. A value that `parse` refuses gets the error `rule`, or stays if that is empty.
CLI::Validator plain_number(std::optional<std::uint64_t> (*parse)(std::string_view), const std::string& rule) {
  const auto convert = [parse, rule](std::string& value) {
    const std::optional<std::uint64_t> number = parse(value);
    if (number) {
      value = std::to_string(*number);
    }
    if (number || rule.empty()) {
      return std::string();
    }
    return "`" + value + (server::is_whole_number(value) ? "` is too large" : "` must be " + rule);
  };
  return CLI::Validator(convert, "");
}

std::optional<std::uint64_t> parse_whole_seconds(std::string_view text) {
  const std::optional<std::chrono::nanoseconds> duration = server::parse_duration(text);
  if (duration && (*duration % std::chrono::seconds(1)).count() == 0) {
    return static_cast<std::uint64_t>(*duration / std::chrono::seconds(1));
  }
  return server::parse_whole_number(text);
}

/// The length of the time of day with which `text` begins, including its seconds and UTC offset. 0 if there is none.
std::size_t time_of_day_length(std::string_view text) {
  // In a form, a digit is the highest one for its place, and "+" is either sign.
  const auto fits = [](char one, char form) {
    const bool is_digit = form != ':' && form != '+';
    return is_digit ? one >= '0' && one <= form : one == form || (form == '+' && one == '-');
  };
  for (const std::string_view form : {"29:59:59+29:59", "29:59+29:59", "29:59:59", "29:59"}) {
    if (std::ranges::equal(text.substr(0, form.size()), form, fits) &&
        text.find_first_of("0123456789", form.size()) != form.size()) {
      return form.size();
    }
  }
  return 0;
}

/// As for scp and rsync, a colon before the first slash follows a host or a scheme. That in a time of day does not.
bool looks_remote(std::string_view path) {
  const std::string_view first = path.substr(0, path.find('/'));
  for (std::size_t at = 0; at < first.size();) {
    if (first[at] == ':') {
      return true;
    }
    const bool is_inside_number = at > 0 && std::string_view("0123456789.").contains(first[at - 1]);
    at += is_inside_number ? 1 : std::max<std::size_t>(time_of_day_length(first.substr(at)), 1);
  }
  return first.starts_with("\\\\");
}

std::string local_path_error(const std::string& path, bool takes_url) {
  const std::string advice = ". For a local path of that name, write " + shell_word("./" + path);
  if (trim(path).empty()) {
    return "must not be blank; is a shell variable unset?";
  }
  if (path.starts_with('~') || path.starts_with('$')) {
    return "the shell has not expanded `" + path + "`; write the full path" + advice;
  }
  if (!looks_remote(path) || (takes_url && path.contains("://"))) {
    return {};
  }
  return "`" + path + "` looks like a remote address, but must be a local path" +
         (takes_url ? " or s3://BUCKET/PREFIX" : "") + advice;
}

}  // namespace

CLI::Validator may_be_empty() { return option_mark(kMayBeEmpty); }

CLI::Validator may_be_url() { return option_mark(kMayBeUrl); }

CLI::Validator whole_number() { return plain_number(server::parse_whole_number, "a whole number, 0 or greater"); }

CLI::Validator whole_seconds() { return plain_number(parse_whole_seconds, "whole seconds, such as 90 or 2m"); }

CLI::Validator byte_size() { return plain_number(server::parse_size, "a size, such as 1000000 or 2GiB"); }

void add_argument_rules(CLI::Option& option, const std::string& placeholder) {
  if (placeholder == "FILE" || placeholder == "DIR") {
    const bool takes_url = has_option_mark(option, kMayBeUrl);
    option.check([takes_url](const std::string& path) { return local_path_error(path, takes_url); });
  }
  if (const std::string type = option.get_type_name(); type.starts_with("INT") || type.starts_with("UINT")) {
    // The option's own checks run between these two, because their errors name its limits.
    option.transform(plain_number(server::parse_whole_number, ""))->check(whole_number());
  }
  if (!has_option_mark(option, kMayBeEmpty)) {
    const auto refuse_empty = [](std::string& value) {
      return std::string(value.empty() ? "must not be empty; is a shell variable unset?" : "");
    };
    option.transform(CLI::Validator(refuse_empty, ""));  // unlike a check, it runs first
  }
}

std::vector<std::string> separate_empty_values(std::span<const std::string> args) {
  std::vector<std::string> words;
  bool may_be_flag = true;
  for (const std::string& word : args) {
    may_be_flag = may_be_flag && word != "--";
    if (may_be_flag && word.starts_with("--") && word.find('=') == word.size() - 1) {
      words.push_back(word.substr(0, word.size() - 1));
      words.emplace_back();
    } else {
      words.push_back(word);
    }
  }
  return words;
}

void check_no_variable_is_empty(const CLI::App& command) {
  for (const CLI::Option* option : command.get_options()) {
    const std::string& name = option->get_envname();
    const char* const value = name.empty() || name.starts_with("ETCDCTL_") ? nullptr : std::getenv(name.c_str());
    if (value != nullptr && *value == '\0' && option->count() == 0) {
      throw CLI::ValidationError("$" + name, "must not be empty; give it a value, or unset it");
    }
  }
  for (const CLI::App* typed : command.get_subcommands()) {
    check_no_variable_is_empty(*typed);
  }
}

}  // namespace quorate
