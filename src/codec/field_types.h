#pragma once
// The kinds of values in a field list (field_list.h), and the rules that a list may choose.

#include <concepts>
#include <cstddef>
#include <type_traits>
#include <variant>

#include "base/bytes.h"

namespace quorate::codec {

/// Selects a message's list in an overloaded one. The encoder passes a const message, and the decoder does not:
///
///   constexpr Match kFields{[](auto& field, Is<Query> auto& query) { field(1, query.filters); },
///                           [](auto& field, Is<Filter> auto& filter) { field(1, filter.key); }};
template <class Given, class Message>
concept Is = std::same_as<std::remove_const_t<Given>, Message>;

/// A list that is a class chooses other rules with a static member `kRules`.
struct FieldRules {
  bool omits_zeros = false;  ///< as proto3 does: an optional value and the elements of a vector are still written
  bool refuses_other_wire_types = false;
};

template <class Fields>
[[nodiscard]] constexpr FieldRules rules_of() {
  if constexpr (requires { Fields::kRules; }) {
    return Fields::kRules;
  } else {
    return {};
  }
}

template <class Value>
concept IdValue = requires(const Value& id) {
  id.is_none();
  id.value();
};
template <class Value>
concept DurationValue = requires { typename Value::period; };
template <class Value>
concept VarintValue = std::is_integral_v<Value> || std::is_enum_v<Value> || IdValue<Value> || DurationValue<Value>;
template <class Value>
concept BytesValue = std::same_as<Value, Buffer> || std::convertible_to<const Value&, ByteView>;
template <class Value>
concept OptionalValue = requires(const Value& optional) { optional.has_value(); };
template <class Value>
concept RepeatedValue = !BytesValue<Value> && requires(const Value& values) { values.begin(); };

/// Gives `one` a default value of its alternative number `index`, counted from 0. False if there is no such
/// alternative.
template <std::size_t kFrom = 0, class... Kinds>
[[nodiscard]] bool select_alternative(std::variant<Kinds...>& one, std::size_t index) {
  if constexpr (kFrom < sizeof...(Kinds)) {
    if (index != kFrom) {
      return select_alternative<kFrom + 1>(one, index);
    }
    one.template emplace<kFrom>();
    return true;
  } else {
    return false;
  }
}

}  // namespace quorate::codec
