#pragma once
// The commands of `quorate range`. Each prints its result on stdout and its progress on stderr, and is safe to repeat.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "range/client.h"
#include "terminal/table.h"

namespace quorate::range_cli {

struct Options {
  std::string format = "simple";
  std::optional<ranges::KeySpaceKind> key_space;  ///< given by a flag or implied by the range id; unset: all
  bool is_hex = false;                            ///< keys in arguments are hexadecimal
  std::uint64_t range = 0;                        ///< the range id for show, merge and move
  std::string key;                                ///< the value of `show --at`, `list --from` or `split --prefix`
  std::uint64_t limit = ~0ULL;                    ///< list --limit
  std::vector<std::string> keys;                  ///< the KEY arguments of `split`
  std::string file;                               ///< the file of `split --file`
  std::uint32_t count = 0;                        ///< the value of `split --count`
  bool uses_digits = false;                       ///< set by `split --digits`
  std::string voters;                             ///< this field and the next three are options of `move`
  std::string from;
  std::string to;
  std::string leader;
  std::string node;      ///< for `drain`, and for a replica that is set aside
  bool removes = false;  ///< this field and the next are options of `drain`
  bool returns_at_once = false;
  std::vector<std::uint64_t> ranges;  ///< `ranges`, `lost` and `accepts_loss` are for the `recover` command
  std::string lost;
  bool accepts_loss = false;
  std::string released_service_id;  ///< the NAME of `release-safe-point`
  std::uint32_t keep_s = 0;         ///< the value of `gc --keep`

  [[nodiscard]] bool is_json() const { return format == "json"; }
};

// show.cc
/// list_ranges() and list_nodes() cover all key spaces of the client.
[[nodiscard]] Status list_ranges(RangeClient& client, const Options& options);
[[nodiscard]] Status show_range(RangeClient& client, const Options& options);
[[nodiscard]] Status list_nodes(RangeClient& client, const Options& options);
/// Parses a key from the command line.
[[nodiscard]] Result<std::string> parse_key(std::string_view text, const Options& options);
/// Formats the range's bounds, as in "[a, b)" or "[b, the end)".
[[nodiscard]] std::string interval_text(const ranges::Descriptor& range);

// split_merge_move.cc
[[nodiscard]] Status split_ranges(RangeClient& client, const Options& options);
[[nodiscard]] Status merge_range(RangeClient& client, const Options& options);
[[nodiscard]] Status move_range(RangeClient& client, const Options& options);

// These commands act on each key space in `client.key_spaces()`.
[[nodiscard]] Status drain_node(RangeClient& client, const Options& options);
[[nodiscard]] Status undrain_node(RangeClient& client, const Options& options);
[[nodiscard]] Status recover_ranges(RangeClient& client, const Options& options);

// set_aside.cc
[[nodiscard]] Status list_set_aside(RangeClient& client, const Options& options);
[[nodiscard]] Status read_set_aside(RangeClient& client, const Options& options);
[[nodiscard]] Status delete_set_aside(RangeClient& client, const Options& options);

// transactions.cc
[[nodiscard]] Status acknowledge_rollback(RangeClient& client, const Options& options);
[[nodiscard]] Status show_transactions(RangeClient& client, const Options& options);
[[nodiscard]] Status release_safe_point(RangeClient& client, const Options& options);
[[nodiscard]] Status collect_garbage(RangeClient& client, const Options& options);
/// Formats a timestamp as its number and its time in UTC.
[[nodiscard]] std::string timestamp_text(ranges::mvcc::Timestamp ts);

}  // namespace quorate::range_cli
