#pragma once
// Expected failures as values. An error code exists only if some caller reacts to it differently. The text is
// human-readable: it names what failed, the value and the limit.

#include <cstdint>
#include <expected>
#include <string>
#include <utility>

namespace quorate {

enum class ErrorCode : std::uint8_t {
  invalid,         ///< invalid input; the text names the field and the limit
  not_found,       ///< the requested object does not exist
  already_exists,  ///< the object to be created already exists
  corrupt,         ///< a checksum or structure is wrong: do not use the data
  newer_format,    ///< written by a newer version than this one
  foreign,         ///< belongs to another cluster or node
  no_space,        ///< the disk or a quota is full
  busy,            ///< a bounded queue is full or a lock is held: try later
  io,              ///< the operating system reported an error; the text has its reason
};

struct Error {
  ErrorCode code = ErrorCode::invalid;
  std::string text;
};

template <class T>
using Result = std::expected<T, Error>;
using Status = std::expected<void, Error>;

[[nodiscard]] inline std::unexpected<Error> fail(ErrorCode code, std::string text) {
  return std::unexpected<Error>(Error{code, std::move(text)});
}

}  // namespace quorate

/// If `expression` holds an error, the enclosing function returns that error. `expression` is not moved from.
#define QUORATE_TRY(expression)                                          \
  do {                                                                   \
    if (const auto& quorate_status_ = (expression); !quorate_status_)    \
      return std::unexpected<::quorate::Error>(quorate_status_.error()); \
  } while (false)
