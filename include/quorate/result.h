#pragma once
// Errors are returned as values. Result::value() is the only function in the library that throws.

#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace quorate {
/// Version 1 of the public API. Refer to its names without the version, as in `quorate::Node`. The versioned namespace
/// keeps them separate from internal names.
namespace v1 {}
#ifndef QUORATE_INTERNAL
using namespace v1;
#endif
}  // namespace quorate

namespace quorate::v1 {

/// The reason a call failed. For a command, the code also indicates whether the command may have been applied.
enum class ErrorCode {
  not_done,         ///< The call had no effect and never will (leader unavailable or overload). It is safe to retry.
  unknown,          ///< The command may have been applied, or may be applied later. Retry only within a session.
  refused,          ///< The call had no effect and should not be retried: an argument is invalid or `check` failed.
  session_expired,  ///< The session has ended or no longer tracks this number. An earlier attempt may have succeeded.
  stopped,          ///< The call had no effect because the group or node has stopped locally. Try another member.
  io,               ///< A file or socket operation failed, or data is corrupt. Never returned for a command.
};

/// Describes why a call failed.
struct Error {
  ErrorCode code = ErrorCode::refused;  ///< The machine-readable error category.
  std::string text;                     ///< A human-readable message, including any relevant value and limit.

  /// True if the command may have been applied despite this error.
  [[nodiscard]] bool may_be_applied() const { return code == ErrorCode::unknown || code == ErrorCode::session_expired; }
};

namespace detail {
[[noreturn]] void throw_error(const Error& error);
}  // namespace detail

/// Holds either a value of type `T` or an Error. It is not thread-safe.
template <class T>
class [[nodiscard]] Result {
 public:
  /// Constructs a successful result.
  Result(T value) : content_(std::in_place_index<0>, std::move(value)) {}
  /// Constructs a failed result.
  Result(Error error) : content_(std::in_place_index<1>, std::move(error)) {}

  /// True if the call succeeded.
  explicit operator bool() const { return content_.index() == 0; }
  /// Returns the value. The result must hold a value.
  T& operator*() { return *std::get_if<0>(&content_); }
  const T& operator*() const { return *std::get_if<0>(&content_); }
  T* operator->() { return &**this; }
  const T* operator->() const { return &**this; }
  /// Returns the value. If the call failed, throws std::runtime_error with the error text.
  T value() && {
    if (!*this) detail::throw_error(error());
    return std::move(**this);
  }
  const T& value() const& {
    if (!*this) detail::throw_error(error());
    return **this;
  }
  /// Returns the error. The result must hold an error.
  [[nodiscard]] const Error& error() const { return *std::get_if<1>(&content_); }

 private:
  std::variant<T, Error> content_;
};

/// The result of a call that returns no value: either success or an Error.
template <>
class [[nodiscard]] Result<void> {
 public:
  /// Constructs a successful result.
  Result() = default;
  /// Constructs a failed result.
  Result(Error error) : error_(std::move(error)) {}

  /// True if the call succeeded.
  explicit operator bool() const { return !error_; }
  /// Throws std::runtime_error with the error text if the call failed.
  void value() const {
    if (error_) detail::throw_error(*error_);
  }
  /// Returns the error. The result must hold an error.
  [[nodiscard]] const Error& error() const { return *error_; }

 private:
  std::optional<Error> error_;
};

}  // namespace quorate::v1
