#pragma once
// Keeps text that users chose, such as names, labels and paths, from acting as a command or as a control code. Pure.

#include <string>
#include <string_view>

namespace quorate {

/// Returns `text` as one argument of a command that a person pastes into a POSIX shell. A plain word stays unchanged,
/// and other text is put in single quotes. Text that terminal_text() would change is written as $'...', with escapes.
[[nodiscard]] std::string shell_word(std::string_view text);

/// Returns `text` as part of one line on a terminal. Bytes become `\xNN` if they are not valid UTF-8, or encode a
/// control character (tabs and line breaks too) or a change of the writing direction. A second call changes nothing.
[[nodiscard]] std::string terminal_text(std::string_view text);

}  // namespace quorate
