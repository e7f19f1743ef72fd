#pragma once
// One server flag. It is bound to the option that it sets, so the server and each product define their own lists:
//
//   flag("max-txn-ops", "128", "maximum operations per txn", options.max_txn_ops).at_least_one()

#include <chrono>
#include <concepts>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/text.h"
#include "server/config/flag_values.h"
#include "server/config/url.h"

namespace quorate::server {

/// The effect of setting a flag to a non-default value.
enum class FlagEffect : std::uint8_t {
  supported,  ///< the flag does what `description` says
  no_effect,  ///< accepted but ignored, because it only tunes etcd; `description` says what replaces it
  refused,    ///< an error, because ignoring it would risk security or data; `description` gives the alternative
};

enum class FlagType : std::uint8_t {
  text,
  number,
  boolean,   ///< on the command line, the flag without a value means true
  duration,  ///< in a configuration file, a whole number means nanoseconds
};

struct Flag {
  /// Receives the flag's name for use in error messages.
  using Setter = std::function<Status(std::string_view flag, std::string_view value)>;
  /// Returns the value in force, as on the command line. Empty: `default_text` describes it.
  using Getter = std::function<std::string()>;

  std::string name;
  std::string default_text;
  std::string description;
  Setter set{};  ///< only for supported flags
  FlagType type = FlagType::text;
  FlagEffect effect = FlagEffect::supported;
  bool is_common = false;              ///< shown in the short help
  bool is_preset = false;              ///< sets many options at once; all other flags override it
  std::vector<std::string> choices{};  ///< set by one_of()
  Getter get{};                        ///< may be null if only `set` changes the option
  bool is_critical = false;            ///< protects data, says where it is, or holds a version; is never dropped
  bool is_label = false;               ///< an empty value is valid, and means that there is no label

  /// Adds a check: a value is rejected unless `holds()` is true after it is set. `expected` ends the error message.
  [[nodiscard]] Flag require(std::function<bool()> holds, std::string expected) &&;
  /// Adds a check: only `values` are accepted.
  [[nodiscard]] Flag one_of(std::vector<std::string> values, std::string expected) &&;
  [[nodiscard]] Flag at_least_one() &&;
  [[nodiscard]] Flag common() && {
    is_common = true;
    return std::move(*this);
  }
  [[nodiscard]] Flag critical() && {
    is_critical = true;
    return std::move(*this);
  }
  [[nodiscard]] Flag label() && {
    is_label = true;
    return std::move(*this);
  }
  [[nodiscard]] Flag shown_by(Getter getter) && {
    get = std::move(getter);
    return std::move(*this);
  }
};

using Flags = std::vector<Flag>;

// Each overload parses `value` into `option`. An error names the flag.
[[nodiscard]] Status read_value(std::string_view flag, std::string_view value, std::string& option);
[[nodiscard]] Status read_value(std::string_view flag, std::string_view value, bool& option);
[[nodiscard]] Status read_value(std::string_view flag, std::string_view value, std::chrono::nanoseconds& option);
[[nodiscard]] Status read_value(std::string_view flag, std::string_view value, std::vector<std::string>& option);
[[nodiscard]] Status read_value(std::string_view flag, std::string_view value, std::vector<Url>& option);
/// Parses a number of at most `max`, after skipping `sign_bytes`. The flag takes a size if its name has the word
/// "bytes".
[[nodiscard]] Result<std::uint64_t> read_magnitude(std::string_view flag, std::string_view value,
                                                   std::size_t sign_bytes, std::uint64_t max);
template <std::integral Number>
[[nodiscard]] Status read_value(std::string_view flag, std::string_view value, Number& option) {
  const bool is_negative = std::is_signed_v<Number> && value.starts_with('-');
  const auto magnitude = read_magnitude(flag, value, is_negative ? 1 : 0, std::numeric_limits<Number>::max());
  QUORATE_TRY(magnitude);
  option = static_cast<Number>(is_negative ? 0 - *magnitude : *magnitude);
  return {};
}

// The inverses of read_value().
[[nodiscard]] inline std::string value_text(const std::string& option) { return option; }
[[nodiscard]] inline std::string value_text(bool option) { return option ? "true" : "false"; }
[[nodiscard]] inline std::string value_text(std::chrono::nanoseconds option) { return duration_text(option); }
[[nodiscard]] inline std::string value_text(const std::vector<std::string>& option) { return join(option, ","); }
[[nodiscard]] inline std::string value_text(const std::vector<Url>& option) { return urls_text(option); }
template <std::integral Number>
[[nodiscard]] std::string value_text(Number option) {
  return std::to_string(option);
}

template <class Option>
[[nodiscard]] constexpr FlagType flag_type_of() {
  if (std::is_same_v<Option, bool>) {
    return FlagType::boolean;
  }
  if (std::is_integral_v<Option>) {
    return FlagType::number;
  }
  return std::is_same_v<Option, std::chrono::nanoseconds> ? FlagType::duration : FlagType::text;
}

/// A flag that sets `option`, which must outlive it.
template <class Option>
[[nodiscard]] Flag flag(std::string_view name, std::string_view default_text, std::string_view description,
                        Option& option) {
  return Flag{std::string(name), std::string(default_text), std::string(description),
              [&option](std::string_view own, std::string_view value) { return read_value(own, value, option); },
              flag_type_of<Option>()}
      .shown_by([&option] { return value_text(option); });
}

/// Finds a flag by name, or by its former name with the prefix `experimental-`. Returns null if there is no such flag.
[[nodiscard]] const Flag* find_flag(std::span<const Flag> flags, std::string_view name);
/// The flag that `name` is probably a typo of, or null if none is close.
[[nodiscard]] const Flag* nearest_flag(std::span<const Flag> flags, std::string_view name);
/// True if `value` is equivalent to omitting the flag.
[[nodiscard]] bool is_default(const Flag& flag, std::string_view value);

/// True if `written` differs from `name` only in letter case, punctuation and at most one letter. This is stricter than
/// a typo that gets a suggestion, because it stops a start.
[[nodiscard]] bool is_misspelling(std::string_view written, std::string_view name);

/// The number of insertions, deletions, substitutions and adjacent transpositions needed to change `a` into `b`.
[[nodiscard]] std::size_t edit_distance(std::string_view a, std::string_view b);
/// The largest edit distance from `word` that still counts as a typo.
[[nodiscard]] std::size_t max_typo_distance(std::string_view word);

}  // namespace quorate::server
