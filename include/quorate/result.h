#pragma once
// Errors as values. Only Result::value() throws; no other function of the library does.

#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace quorate {
/// Version 1 of the public interface. Write `quorate::Node`; the versioned namespace separates these names from
/// internal ones.
namespace v1 {}
#ifndef QUORATE_INTERNAL
using namespace v1;
#endif
}  // namespace quorate

namespace quorate::v1 {

/// Why a call failed. For a command, the code also says whether it may have been applied.
enum class ErrorCode {
  not_done,         ///< It had no effect and never will: no leader in time, or overload. It is safe to retry.
  unknown,          ///< It may have been applied, or may be applied later. Retry it only in a session.
  refused,          ///< It had no effect, and a retry will not help: an invalid argument, or `check` refused it.
  session_expired,  ///< The session has ended, or has forgotten this number. An earlier attempt may have been applied.
  stopped,          ///< It had no effect, because the group or the node has stopped on this member. Try another member.
  io,               ///< A file or socket operation failed, or data is corrupt. Never returned for a command.
};

/// A failure.
struct Error {
  ErrorCode code = ErrorCode::refused;  ///< The error category, for programs.
  std::string text;                     ///< A readable message: what failed, the value and the limit.

  /// True if the command may have been applied despite this error.
  [[nodiscard]] bool may_be_applied() const { return code == ErrorCode::unknown || code == ErrorCode::session_expired; }
};

namespace detail {
[[noreturn]] void throw_error(const Error& error);
}  // namespace detail

/// A value of type `T`, or an Error. Like any value, it belongs to one thread at a time.
template <class T>
class [[nodiscard]] Result {
 public:
  /// A success.
  Result(T value) : content_(std::in_place_index<0>, std::move(value)) {}
  /// A failure.
  Result(Error error) : content_(std::in_place_index<1>, std::move(error)) {}

  /// True for a success.
  explicit operator bool() const { return content_.index() == 0; }
  /// The value. Requires a success.
  T& operator*() { return *std::get_if<0>(&content_); }
  const T& operator*() const { return *std::get_if<0>(&content_); }
  T* operator->() { return &**this; }
  const T* operator->() const { return &**this; }
  /// The value. For a failure it throws std::runtime_error with the error's text.
  T value() && {
    if (!*this) detail::throw_error(error());
    return std::move(**this);
  }
  const T& value() const& {
    if (!*this) detail::throw_error(error());
    return **this;
  }
  /// The error. Requires a failure.
  [[nodiscard]] const Error& error() const { return *std::get_if<1>(&content_); }

 private:
  std::variant<T, Error> content_;
};

/// A success without a value, or an Error.
template <>
class [[nodiscard]] Result<void> {
 public:
  /// A success.
  Result() = default;
  /// A failure.
  Result(Error error) : error_(std::move(error)) {}

  /// True for a success.
  explicit operator bool() const { return !error_; }
  /// For a failure it throws std::runtime_error with the error's text.
  void value() const {
    if (error_) detail::throw_error(*error_);
  }
  /// The error. Requires a failure.
  [[nodiscard]] const Error& error() const { return *error_; }

 private:
  std::optional<Error> error_;
};

}  // namespace quorate::v1
