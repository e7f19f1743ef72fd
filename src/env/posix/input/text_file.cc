#include "env/posix/input/text_file.h"

#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>

#include "base/text.h"
#include "env/posix/system_error.h"

namespace quorate::posix {
namespace {

/// Converts UTF-16 that begins with a byte order mark, as Windows PowerShell writes it.
Result<std::string> utf8_of_utf16(std::string_view bytes) {
  const std::size_t high = bytes.starts_with("\xFE") ? 0 : 1;
  const auto byte = [bytes](std::size_t at) { return static_cast<unsigned char>(bytes[at]); };
  std::u16string units;
  for (std::size_t at = 0; at + 1 < bytes.size(); at += 2) {
    units += static_cast<char16_t>(byte(at + high) << 8U | byte(at + 1 - high));
  }
  const auto malformed = fail(ErrorCode::invalid, "the text is not valid UTF-16", "save it as UTF-8");
  try {
    // A path is the standard library's only conversion that is neither deprecated nor dependent on the locale.
    return bytes.size() % 2 == 0 ? Result<std::string>(std::filesystem::path(units).string()) : malformed;
  } catch (const std::filesystem::filesystem_error&) {
    return malformed;
  }
}

}  // namespace

Result<std::string> read_small_file(const std::string& path) {
  const auto close = [](std::FILE* stream) { std::fclose(stream); };
  const std::string what = "read '" + path + "'";
  const std::unique_ptr<std::FILE, decltype(close)> file(std::fopen(path.c_str(), "rbe"));
  if (file == nullptr) {
    return std::unexpected(system_error(what, errno));
  }
  std::string bytes;
  std::array<char, 16'384> block{};
  while (const std::size_t size = std::fread(block.data(), 1, block.size(), file.get())) {
    if (bytes.append(block.data(), size).size() > kMaxSmallFileBytes) {
      return fail(ErrorCode::invalid,
                  "cannot " + what + ": it is larger than " + std::to_string(kMaxSmallFileBytes >> 20) + " MiB");
    }
  }
  if (std::ferror(file.get()) != 0) {
    return std::unexpected(system_error(what, errno));
  }
  return bytes;
}

Result<std::string> read_text_file(const std::string& path) {
  const Result<std::string> bytes = read_small_file(path);
  QUORATE_TRY(bytes);
  const Result<std::string> text = normalize_text(*bytes);
  return text ? text : std::unexpected(text.error().with_context("cannot read '" + path + "'"));
}

Result<std::string> normalize_text(std::string_view bytes) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  const bool is_utf16 = bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF");
  const Result<std::string> utf8 = is_utf16 ? utf8_of_utf16(bytes) : std::string(bytes);
  QUORATE_TRY(utf8);
  if (utf8->contains('\0')) {
    return fail(ErrorCode::invalid, "it contains a NUL byte, so it is not text", "save it as UTF-8");
  }
  std::string text;
  for (std::size_t at = utf8->starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0; at < utf8->size(); ++at) {
    const char letter = (*utf8)[at];
    if (letter != '\r') {
      text += letter;
    } else if ((*utf8)[at + 1] != '\n') {
      text += '\n';
    }
  }
  return text;
}

std::vector<TextLine> content_lines(std::string_view text) {
  std::vector<TextLine> lines;
  std::size_t number = 0;
  for (const std::string_view written : split(text, '\n')) {
    const TextLine line{++number, trim(written)};
    if (!line.text.empty() && !line.text.starts_with('#')) {
      lines.push_back(line);
    }
  }
  return lines;
}

}  // namespace quorate::posix
