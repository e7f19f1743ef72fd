#pragma once
// The flags of `quorate serve`: all flags of etcd 3.7, some that older tools still use, and a few of Quorate's own.
// Each row says what the flag does here. `./dev fix references` writes docs/reference/flags.md from them.

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "server/config/options.h"

namespace quorate::server {

/// The effect of a value that is not the default.
enum class FlagEffect : std::uint8_t {
  acts,       ///< it does what `meaning` says
  no_effect,  ///< accepted but ignored, because it only tunes etcd; `meaning` says what replaces it
  refused,    ///< an error, because ignoring it would cost security or data; `meaning` says what to do instead
};

enum class FlagForm : std::uint8_t {
  text,
  boolean,   ///< on the command line, the flag without a value means true
  duration,  ///< in a configuration file, a whole number means nanoseconds
};

struct FlagSpec {
  std::string name;
  std::string default_text;
  std::string meaning;
  FlagForm form = FlagForm::text;
  FlagEffect effect = FlagEffect::acts;
  /// Only for flags that act.
  std::function<Status(ServeOptions&, std::string_view value)> set;
};

/// Part of serve_flags(): the flags of logs, metrics and checks.
[[nodiscard]] std::vector<FlagSpec> monitoring_flags();

/// All flags, in the order of the documentation.
[[nodiscard]] std::span<const FlagSpec> serve_flags();

/// Also finds a flag by its older name with `experimental-`. Null if there is no such flag. `of_services`: the flags of
/// hosted services, which are searched too.
[[nodiscard]] const FlagSpec* find_flag(std::string_view name, std::span<const FlagSpec> of_services = {});
/// The flag that `name` probably means. Null if none is similar.
[[nodiscard]] const FlagSpec* nearest_flag(std::string_view name, std::span<const FlagSpec> of_services = {});

/// True if `value` has the same meaning as leaving the flag out.
[[nodiscard]] bool is_default(const FlagSpec& flag, std::string_view value);

/// The text of docs/reference/configuration.md.
[[nodiscard]] std::string flags_as_markdown();

/// The number of letters to insert, remove or replace, or of neighbours to swap.
[[nodiscard]] std::size_t edit_distance(std::string_view a, std::string_view b);
/// The largest edit distance from `word` to what its writer probably meant.
[[nodiscard]] std::size_t largest_typo(std::string_view word);

}  // namespace quorate::server
