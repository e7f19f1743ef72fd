#pragma once
// The handles of quorate/c.h, and the conversions that all of its functions share.
//
// Invariant: a function of c.h does everything that can throw inside guarded(), make_handle() or a try block.

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <exception>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "quorate/c.h"
#include "quorate/node.h"

namespace quorate::library::c {
class StateMachine;
}

struct quorate_node {
  quorate::v1::Node node;
};

struct quorate_group {
  quorate::v1::Group<quorate::library::c::StateMachine> group;
  quorate_state_machine functions;
};

struct quorate_pending {
  std::variant<quorate::v1::Pending<void>, quorate::v1::Pending<std::uint64_t>, quorate::v1::Pending<std::string>,
               quorate::v1::Pending<quorate::v1::MoveProgress>, quorate::v1::Pending<quorate::v1::RecoveryPlan>>
      call;
};

namespace quorate::library::c {

/// Fills the caller's result, which may be null. Returns `code`, or `on_no_memory` if the data cannot be copied.
quorate_code give(quorate_result* result, quorate_code code, std::string_view data, quorate_code on_no_memory) noexcept;
quorate_code give(quorate_result* result, const v1::Result<void>& outcome) noexcept;
quorate_code give(quorate_result* result, const v1::Result<std::string>& outcome) noexcept;

/// Members in the form of c.h. It refers to the memory of `members`.
class MemberList {
 public:
  explicit MemberList(const std::vector<v1::MemberStatus>& members);
  MemberList(const MemberList&) = delete;
  MemberList& operator=(const MemberList&) = delete;

  [[nodiscard]] const quorate_member_status* const* data() const { return list_.data(); }

 private:
  std::vector<quorate_member_status> converted_;
  std::vector<const quorate_member_status*> list_;
};

/// Runs `function`, which returns a v1::Result. An exception becomes QUORATE_IO.
template <class Function>
quorate_code guarded(quorate_result* error, const Function& function) noexcept {
  try {
    return give(error, function());
  } catch (const std::exception& exception) {
    return give(error, QUORATE_IO, exception.what(), QUORATE_IO);
  }
}

/// A new handle for the value of `function`. Null after an exception.
template <class Handle = quorate_pending, class Function>
Handle* make_handle(const Function& function) noexcept {
  try {
    return new Handle{function()};
  } catch (const std::exception&) {
    return nullptr;
  }
}

/// Copies a struct that the caller may have compiled with another version of c.h. Fields that the caller lacks are
/// zero. Fields that we lack must be zero. So that `size` tells the versions apart, a struct must not end in padding.
template <class Struct>
v1::Result<Struct> copy_sized(const Struct* given, const std::string& name) {
  if (given->size < sizeof given->size) {
    return v1::Error{v1::ErrorCode::refused, name + ".size must be sizeof(" + name + ")"};
  }
  const std::size_t known = std::min(given->size, sizeof(Struct));
  const std::span bytes(reinterpret_cast<const char*>(given), given->size);
  if (std::ranges::any_of(bytes.subspan(known), [](char byte) { return byte != 0; })) {
    return v1::Error{v1::ErrorCode::refused, name + " sets a field that needs a newer version of the library"};
  }
  Struct copy{};
  std::memcpy(&copy, given, known);
  return copy;
}

}  // namespace quorate::library::c
