#pragma once
// Checks that apply to the wire format of every protocol. `decode` is the protocol's decoder.

#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/bytes.h"
#include "base/version.h"
#include "codec/added_fields.h"
#include "codec/writer.h"

namespace quorate::consensus {

template <class Message>
using DecodeMessage = std::optional<Message> (*)(ByteView, Version, codec::UnknownField*);

/// A reader skips added fields of later versions. It rejects a critical one and reports its number.
template <class Message>
void expect_later_fields_are_skipped(const std::vector<Message>& messages, DecodeMessage<Message> decode) {
  for (const Message& message : messages) {
    codec::Writer writer;
    writer.bytes(encode(message).view());
    codec::write_added_field(writer, 50, "skipped");
    codec::UnknownField unknown;
    const std::optional<Message> read = decode(writer.view(), kNewestVersion, &unknown);
    ASSERT_TRUE(read.has_value()) << message.index();
    EXPECT_EQ(encode(*read), encode(message));
    codec::write_critical_field(writer, 52, 9, "");
    EXPECT_FALSE(decode(writer.view(), kNewestVersion, &unknown)) << message.index();
    EXPECT_EQ(unknown.number, 52U);
  }
}

/// Tries every value for every byte of every message. The result must either decode or be rejected.
template <class Message>
void expect_changed_bytes_are_read_or_refused(const std::vector<Message>& messages, DecodeMessage<Message> decode) {
  for (const Message& message : messages) {
    std::string bytes(encode(message).view());
    for (char& byte : bytes) {
      const char right = byte;
      for (int value = 0; value < 256; ++value) {
        byte = static_cast<char>(value);
        if (const std::optional<Message> decoded = decode(bytes, kNewestVersion, nullptr)) {
          EXPECT_LE(encode(*decoded).size(), bytes.size());
        }
      }
      byte = right;
    }
  }
}

}  // namespace quorate::consensus
