#pragma once
// The JSON of one message that comes in parts. It is made while they come, so the message is never whole in memory.
//
// Invariant: the texts together are the same JSON as that of the whole message.
// Owned by the call that sends it.

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace google::protobuf {
class Descriptor;
}

namespace quorate::gateway {

class LongMessage {
 public:
  explicit LongMessage(const google::protobuf::Descriptor& type) : open_({{.type = &type}}) {}

  /// Returns the next part of the JSON, which may be empty. None if the bytes are not of the message's type.
  [[nodiscard]] std::optional<std::string> add(ByteView bytes);
  /// The end of the text, when all bytes were added.
  [[nodiscard]] std::string end() const { return end_of(open_.front()); }

 private:
  /// A message that has begun and not ended.
  struct Open {
    const google::protobuf::Descriptor* type = nullptr;
    std::size_t left = std::numeric_limits<std::size_t>::max();  ///< bytes of the message that are not translated yet
    bool has_fields = false;
    std::uint32_t list = 0;  ///< number of the repeated field whose list the text has not closed
  };
  struct Fields {
    std::size_t size = 0;  ///< bytes of the complete fields at the front
    std::uint32_t first = 0;
    std::uint32_t last = 0;  ///< `first` and `last` are field numbers
  };
  [[nodiscard]] static Fields complete_fields(ByteView bytes);
  [[nodiscard]] static std::string end_of(const Open& message);
  /// The text between the fields before and the field `next`, up to its list if that is open.
  [[nodiscard]] static std::string_view separator(const Open& message, std::uint32_t next);
  /// False if the bytes are not of the message's type.
  [[nodiscard]] bool put_fields(const Fields& fields, std::string& text);
  /// Begins the message at the front, if it is so large that its text must not wait for its end. False if it is not.
  [[nodiscard]] bool begin_large_message(std::string& text);
  /// False if the innermost message has not ended.
  [[nodiscard]] bool end_large_message(std::string& text);
  void take(std::size_t size);

  std::vector<Open> open_;  ///< the whole message, and the large ones inside it that have begun
  std::string bytes_;       ///< the beginning of an incomplete field
};

}  // namespace quorate::gateway
