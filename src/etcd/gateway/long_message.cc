#include "etcd/gateway/long_message.h"

#include <google/protobuf/descriptor.h>

#include "codec/varint.h"
#include "etcd/gateway/translate.h"

namespace quorate::etcd::gateway {
namespace {

constexpr std::size_t kLargeMessageBytes = 64U << 10;

enum WireType : std::uint8_t { varint = 0, fixed64 = 1, sized = 2, fixed32 = 5 };

}  // namespace

LongMessage::Fields LongMessage::complete_fields(ByteView bytes) {
  Fields fields;
  while (true) {
    const ByteView rest = bytes.substr(fields.size);
    std::uint64_t tag = 0;
    std::size_t size = codec::read_varint(rest, tag);
    if (size == 0) {
      return fields;
    }
    std::uint64_t value = 0;
    const std::size_t value_size = codec::read_varint(rest.substr(size), value);
    switch (tag & 7U) {
      case varint: size = value_size == 0 ? 0 : size + value_size; break;
      case fixed64: size += 8; break;
      case fixed32: size += 4; break;
      default: size = value_size == 0 || value > rest.size() ? 0 : size + value_size + value;
    }
    if (size == 0 || size > rest.size()) {
      return fields;
    }
    fields.size += size;
    fields.last = static_cast<std::uint32_t>(tag >> 3U);
    fields.first = fields.first == 0 ? fields.last : fields.first;
  }
}

std::optional<std::string> LongMessage::add(ByteView bytes) {
  bytes_.append(bytes);
  std::string text;
  do {
    const Fields fields = complete_fields(ByteView(bytes_).substr(0, open_.back().left));
    if (fields.size > 0 && !put_fields(fields, text)) {
      return std::nullopt;
    }
  } while (end_large_message(text) || begin_large_message(text));
  text.shrink_to_fit();  // it may wait long for its client, and only its size counts as client memory
  return text;
}

std::string_view LongMessage::separator(const Open& message, std::uint32_t next) {
  if (!message.has_fields) {
    return "{";
  }
  if (message.list != 0 && message.list != next) {
    return "],";
  }
  return ",";
}

std::string LongMessage::end_of(const Open& message) {
  if (!message.has_fields) {
    return "{}";
  }
  if (message.list != 0) {
    return "]}";
  }
  return "}";
}

void LongMessage::take(std::size_t size) {
  bytes_.substr(size).swap(bytes_);  // erase() would keep the capacity of a large value, which nobody counts
  open_.back().left -= size;
}

bool LongMessage::put_fields(const Fields& fields, std::string& text) {
  Open& message = open_.back();
  const std::optional<std::string> whole = json_from_message(*message.type, ByteView(bytes_).substr(0, fields.size));
  if (!whole.has_value()) {
    return false;
  }
  take(fields.size);
  std::string_view inner = *whole;  // a JSON object; its outer braces are removed below
  inner.remove_prefix(1);
  inner.remove_suffix(1);
  text += separator(message, fields.first);
  if (message.list == fields.first) {
    inner.remove_prefix(inner.find('[') + 1);
  }
  message.has_fields = true;
  const google::protobuf::FieldDescriptor* last = message.type->FindFieldByNumber(static_cast<int>(fields.last));
  message.list = last != nullptr && last->is_repeated() ? fields.last : 0;
  if (message.list != 0) {
    inner.remove_suffix(1);
  }
  text += inner;
  return true;
}

bool LongMessage::end_large_message(std::string& text) {
  if (open_.back().left != 0) {
    return false;
  }
  text += end_of(open_.back());
  open_.pop_back();
  return true;
}

bool LongMessage::begin_large_message(std::string& text) {
  std::uint64_t tag = 0;
  const std::size_t tag_size = codec::read_varint(bytes_, tag);
  std::uint64_t size = 0;
  const std::size_t size_size = codec::read_varint(ByteView(bytes_).substr(tag_size), size);
  const auto number = static_cast<std::uint32_t>(tag >> 3U);
  Open& message = open_.back();
  const google::protobuf::FieldDescriptor* field = message.type->FindFieldByNumber(static_cast<int>(number));
  if (tag_size == 0 || size_size == 0 || (tag & 7U) != sized) {
    return false;
  }
  if (size < kLargeMessageBytes) {
    return false;
  }
  if (field == nullptr || field->message_type() == nullptr || field->is_map()) {
    return false;
  }
  text += separator(message, number);
  if (message.list != number) {
    text.append("\"").append(field->name()).append(field->is_repeated() ? "\":[" : "\":");
  }
  message.has_fields = true;
  message.list = field->is_repeated() ? number : 0;
  take(tag_size + size_size);
  message.left -= size;
  open_.push_back({.type = field->message_type(), .left = size});
  return true;
}

}  // namespace quorate::etcd::gateway
