#pragma once
// ZooKeeper's four-letter words: plain-text status commands for operators and monitoring tools. Pure functions. The
// output matches ZooKeeper 3.9.5; docs/zookeeper/README.md lists what it omits.
//
// A client sends a word in place of the length of its first frame. An unknown word closes the connection.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "zookeeper/api/server_report.h"

namespace quorate::zookeeper {

/// The default of `4lw.commands.whitelist`.
[[nodiscard]] inline std::vector<std::string> default_allowed_words() { return {"srvr"}; }

/// Interprets the four bytes of a frame's length field as a four-letter word.
[[nodiscard]] std::string word_of(std::int32_t length);

[[nodiscard]] bool is_known_word(std::string_view word);
/// True if the word's output lists all connections, sessions or watches.
[[nodiscard]] bool may_have_long_text(std::string_view word);

/// The rejection message for a word, or empty if the word may be executed. `word` must be known.
[[nodiscard]] std::string rejection_for_word(std::string_view word, const std::vector<std::string>& allowed,
                                             bool is_serving);

/// Returns the response text for `word`. FrontEnd performs the side effects of `crst`, `srst` and `stmk`.
[[nodiscard]] std::string word_response(std::string_view word, const ServerReport& server);

/// The server's mode as `srvr` shows it: "leader", "follower", "observer", "standalone" or "read-only".
[[nodiscard]] std::string_view mode_of(const ServerReport& server, const EnsembleStatus& ensemble);

/// The abbreviation of an operation in the output of `cons`, such as "GETD".
[[nodiscard]] std::string_view short_name_of(std::int32_t operation);

}  // namespace quorate::zookeeper
