#pragma once
// Expected failures as values. An error code exists only if some caller reacts to it differently. The text is
// human-readable: it names what failed, the value and the limit. No decision reads the text
// (docs/internals/design/code.md#error-codes).

#include <cstdint>
#include <expected>
#include <string>
#include <utility>

namespace quorate {

/// The values are sent in the responses to operator calls: add new ones at the end.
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

  // A call to a server got no response.
  connection_refused,  ///< no process listens at the address
  no_response,         ///< the server closed the connection, or was silent for too long

  // The server responded with a refusal.
  refused,            ///< for a reason that has no code of its own
  unknown_service,    ///< the server does not have the service
  login_required,     ///< the call names no user
  login_expired,      ///< the token is no longer valid
  wrong_password,     ///< or an unknown user
  permission_denied,  ///< the user lacks a permission
  auth_disabled,      ///< a login was tried, but none is needed
  name_taken,         ///< a user or role with this name exists
  too_many_learners,  ///< the cluster accepts no further learner
};

/// A failure. Its text has the form "context: cause; advice", in which context and advice are optional.
struct Error {
  ErrorCode code = ErrorCode::invalid;
  /// The whole message. The parts share this string, so that code that prints or wraps an error cannot lose one.
  std::string text;
  std::uint32_t context_bytes = 0;  ///< set by with_context()
  std::uint32_t advice_bytes = 0;   ///< set by with_advice(); includes the separator

  /// This error, with `context` and ": " in front.
  [[nodiscard]] Error with_context(const std::string& context) const;
  /// This error, with `advice` instead of its own. Advice says what the user can do. It may be empty.
  [[nodiscard]] Error with_advice(const std::string& advice) const;
  /// The text for a reader to whom the advice does not apply.
  [[nodiscard]] std::string without_advice() const;
  /// The text without context and advice.
  [[nodiscard]] std::string cause() const;

  /// True if a server responded, and refused the call.
  [[nodiscard]] bool is_refusal() const { return code >= ErrorCode::refused && code <= ErrorCode::too_many_learners; }
  /// True if a system call or a call to a server failed, in whatever way.
  [[nodiscard]] bool is_io() const { return (code >= ErrorCode::io && code <= ErrorCode::no_response) || is_refusal(); }
  /// True if the call needs another user or password, so that a retry cannot help.
  [[nodiscard]] bool lacks_rights() const {
    return code == ErrorCode::login_required || code == ErrorCode::wrong_password ||
           code == ErrorCode::permission_denied;
  }
};

template <class T>
using Result = std::expected<T, Error>;
using Status = std::expected<void, Error>;

[[nodiscard]] inline std::unexpected<Error> fail(ErrorCode code, std::string text) {
  return std::unexpected<Error>(Error{code, std::move(text)});
}

[[nodiscard]] inline std::unexpected<Error> fail(ErrorCode code, std::string text, const std::string& advice) {
  return std::unexpected<Error>(Error{code, std::move(text)}.with_advice(advice));
}

}  // namespace quorate

/// If `expression` holds an error, the enclosing function returns that error. `expression` is not moved from.
#define QUORATE_TRY(expression)                                          \
  do {                                                                   \
    if (const auto& quorate_status_ = (expression); !quorate_status_)    \
      return std::unexpected<::quorate::Error>(quorate_status_.error()); \
  } while (false)
