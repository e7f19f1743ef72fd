#include "server/config/flag.h"

#include <algorithm>
#include <cctype>
#include <numeric>

namespace quorate::server {

Flag Flag::require(std::function<bool()> holds, std::string expected) && {
  set = [read = std::move(set), holds = std::move(holds), expected = std::move(expected)](std::string_view own,
                                                                                          std::string_view value) {
    const Status status = read(own, value);
    return !status || holds() ? status : bad_value(own, value, expected);
  };
  return std::move(*this);
}

Flag Flag::one_of(std::vector<std::string> values, std::string expected) && {
  choices = values;
  set = [read = std::move(set), values = std::move(values), expected = std::move(expected)](
            std::string_view own, std::string_view value) -> Status {
    if (std::ranges::count(values, value) == 0) {
      return bad_value(own, value, expected);
    }
    if (read) {
      return read(own, value);
    }
    return Status();
  };
  return std::move(*this);
}

Flag Flag::at_least_one() && {
  set = [read = std::move(set)](std::string_view own, std::string_view value) {
    return parse_size(value) == 0U ? bad_value(own, value, "must be at least 1") : read(own, value);
  };
  return std::move(*this);
}

Status read_value(std::string_view /*flag*/, std::string_view value, std::string& option) {
  option = value;
  return {};
}

Status read_value(std::string_view flag, std::string_view value, bool& option) {
  const std::optional<bool> parsed = parse_bool(value);
  option = parsed.value_or(option);
  return parsed ? Status() : bad_value(flag, value, "must be true or false");
}

Status read_value(std::string_view flag, std::string_view value, std::chrono::nanoseconds& option) {
  const std::optional<std::chrono::nanoseconds> parsed = parse_duration(value);
  option = parsed.value_or(option);
  return parsed ? Status() : bad_value(flag, value, "must be a duration such as 10m, 5s or 100ms");
}

Status read_value(std::string_view /*flag*/, std::string_view value, std::vector<std::string>& option) {
  option = copies_of(split_items(value));
  return {};
}

Status read_value(std::string_view flag, std::string_view value, std::vector<Url>& option) {
  Result<std::vector<Url>> parsed = parse_urls(flag, value);
  QUORATE_TRY(parsed);
  option = std::move(*parsed);
  return {};
}

Result<std::uint64_t> read_magnitude(std::string_view flag, std::string_view value, std::size_t sign_bytes,
                                     std::uint64_t max) {
  const std::string_view digits = value.substr(sign_bytes);
  const bool is_size = flag.contains("-bytes");
  const std::optional<std::uint64_t> number = is_size ? parse_size(digits) : parse_whole_number(digits);
  if (number ? *number > max : is_whole_number(digits)) {
    return bad_value(flag, value, "must be at most " + std::to_string(max));
  }
  if (!number) {
    const bool is_time = flag == "heartbeat-interval" || flag == "election-timeout";
    const std::string unit = is_time ? " of milliseconds" : "";
    return bad_value(flag, value, "must be a whole number" + (is_size ? " of bytes, or a size such as 8GiB" : unit));
  }
  const bool may_be_octal =
      digits.starts_with('0') && digits.find_first_not_of("0123456789_") == std::string_view::npos;
  if (may_be_octal && *number > 7) {
    return bad_value(flag, value, "a leading zero is ambiguous, because etcd reads the number as octal; remove it");
  }
  return *number;
}

const Flag* find_flag(std::span<const Flag> flags, std::string_view name) {
  constexpr std::string_view kOldPrefix = "experimental-";
  auto found = std::ranges::find(flags, name, &Flag::name);
  if (found == flags.end() && name.starts_with(kOldPrefix)) {
    found = std::ranges::find(flags, name.substr(kOldPrefix.size()), &Flag::name);
  }
  return found == flags.end() ? nullptr : &*found;
}

const Flag* nearest_flag(std::span<const Flag> flags, std::string_view name) {
  const Flag* nearest = nullptr;
  std::size_t min = max_typo_distance(name) + 1;
  for (const Flag& flag : flags) {
    if (const std::size_t distance = edit_distance(name, flag.name); distance < min) {
      min = distance;
      nearest = &flag;
    }
  }
  return nearest;
}

bool is_default(const Flag& flag, std::string_view value) {
  if (value == flag.default_text) {
    return true;
  }
  switch (flag.type) {
    case FlagType::boolean: return parse_bool(value) == parse_bool(flag.default_text);
    case FlagType::duration: return parse_duration(value) == parse_duration(flag.default_text);
    case FlagType::number:
    case FlagType::text: break;
  }
  return false;
}

bool is_misspelling(std::string_view written, std::string_view name) {
  const auto letters_of = [](std::string_view text) {
    std::string letters = lower_case(text);
    std::erase_if(letters, [](unsigned char c) { return std::isalnum(c) == 0; });
    return letters;
  };
  return edit_distance(letters_of(written), letters_of(name)) <= 1;
}

std::size_t edit_distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> before;  // the rows of the matrix for i - 2, i - 1 and i
  std::vector<std::size_t> last;
  std::vector<std::size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), 0U);
  for (std::size_t i = 1; i <= a.size(); ++i) {
    before = std::exchange(last, row);
    row[0] = i;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      row[j] = std::min({last[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1), last[j] + 1, row[j - 1] + 1});
      const bool is_transposition = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (is_transposition) {
        row[j] = std::min(row[j], before[j - 2] + 1);
      }
    }
  }
  return row.back();
}

std::size_t max_typo_distance(std::string_view word) { return std::max<std::size_t>(1, word.size() / 4); }

}  // namespace quorate::server
