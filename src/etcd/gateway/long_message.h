#pragma once
// Translates one message to JSON while its parts arrive, so the message is never entirely in memory.
//
// Invariant: the returned texts, joined, equal the JSON of the whole message.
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

namespace quorate::etcd::gateway {

class LongMessage {
 public:
  explicit LongMessage(const google::protobuf::Descriptor& type) : open_({{.type = &type}}) {}

  /// Returns the next part of the JSON, which may be empty. Returns nullopt if the bytes are not of the message's type.
  [[nodiscard]] std::optional<std::string> add(ByteView bytes);
  /// Returns the end of the JSON. Call it after all bytes are added.
  [[nodiscard]] std::string end() const { return end_of(open_.front()); }

 private:
  /// A message whose translation is in progress.
  struct Open {
    const google::protobuf::Descriptor* type = nullptr;
    std::size_t left = std::numeric_limits<std::size_t>::max();  ///< bytes of the message that are not translated yet
    bool has_fields = false;
    std::uint32_t list = 0;  ///< number of the repeated field whose JSON array is still open
  };
  struct Fields {
    std::size_t size = 0;     ///< total size of the complete fields at the start of the input
    std::uint32_t first = 0;  ///< field number of the first complete field
    std::uint32_t last = 0;   ///< field number of the last complete field
  };
  [[nodiscard]] static Fields complete_fields(ByteView bytes);
  [[nodiscard]] static std::string end_of(const Open& message);
  /// Returns the JSON punctuation that must precede field `next`: an opening brace, a comma, or a bracket and a comma
  /// if another field's array is still open.
  [[nodiscard]] static std::string_view separator(const Open& message, std::uint32_t next);
  /// Appends the JSON of the complete fields to `text`. Returns false if the bytes are not of the message's type.
  [[nodiscard]] bool put_fields(const Fields& fields, std::string& text);
  /// Begins the next nested message if it is too large to be translated whole. Returns false otherwise.
  [[nodiscard]] bool begin_large_message(std::string& text);
  /// Closes the innermost message if all its bytes are translated. Returns false otherwise.
  [[nodiscard]] bool end_large_message(std::string& text);
  void take(std::size_t size);

  std::vector<Open> open_;  ///< a stack: the top-level message, then the unfinished large messages nested in it
  std::string bytes_;       ///< the beginning of an incomplete field
};

}  // namespace quorate::etcd::gateway
