#pragma once
// A small text file in the data directory whose existence records a fact for later starts.
//
// The functions block, and return when the change is durable. After a crash during a write, the text may be incomplete.

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "env/files.h"

namespace quorate::library {

/// The beginning of the file's text; nullopt if there is no such file.
[[nodiscard]] Result<std::optional<std::string>> read_marker(env::FileSystem& files, std::string_view name);
/// An existing file keeps its text.
[[nodiscard]] Status write_marker(env::FileSystem& files, std::string_view name, std::string_view text);
[[nodiscard]] Status remove_marker(env::FileSystem& files, std::string_view name);

}  // namespace quorate::library
