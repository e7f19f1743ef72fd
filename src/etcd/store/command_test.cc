#include "etcd/store/command.h"

#include <string>

#include <gtest/gtest.h>

#include "codec/added_fields.h"
#include "etcd/auth/caller.h"

namespace quorate::etcd::store {
namespace {

const group::CommandHeader kHeader{.kind = std::to_underlying(CommandKind::txn),
                                   .request = {NodeId(0x0102030405060708), Incarnation(9), 0xFFFFFFFFFFFFFFFF},
                                   .time = {-5},
                                   .decided = 77};

TEST(Command, has_the_documented_bytes) {
  const Buffer bytes = group::encode_command(kHeader, "request");
  ASSERT_EQ(bytes.size(), 42U + 7U);
  EXPECT_EQ(bytes.view().substr(0, 10), ByteView("\1\3\x08\x07\x06\x05\x04\x03\x02\x01", 10));
  EXPECT_EQ(bytes.view().substr(10, 8), ByteView("\x09\0\0\0\0\0\0\0", 8));
  EXPECT_EQ(bytes.view().substr(26, 8), ByteView("\xFB\xFF\xFF\xFF\xFF\xFF\xFF\xFF", 8));
  EXPECT_EQ(bytes.view().substr(34, 8), ByteView("\x4D\0\0\0\0\0\0\0", 8));
  EXPECT_EQ(bytes.view().substr(42), "request");
}

TEST(Command, is_read_back_unchanged) {
  const Buffer bytes = group::encode_command(kHeader, "request");
  const Result<group::Command> command = decode_command(bytes.view());
  ASSERT_TRUE(command.has_value());
  EXPECT_EQ(command->header.kind, kHeader.kind);
  EXPECT_EQ(command->header.request, kHeader.request);
  EXPECT_EQ(command->header.time.unix_ms, -5);
  EXPECT_EQ(expired_in(command->header), Term(77));
  EXPECT_EQ(command->request, "request");
  EXPECT_EQ(command->request.data(), bytes.data() + 42);
}

TEST(Command, short_bytes_are_corrupt_and_newer_ones_are_told_apart) {
  const Buffer bytes = group::encode_command(kHeader, {});
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    const Result<group::Command> command = decode_command(bytes.view().substr(0, size));
    ASSERT_FALSE(command.has_value()) << size;
    EXPECT_EQ(command.error().code, ErrorCode::corrupt) << size;
  }
  std::string newer(bytes.view());
  newer[0] = 3;
  EXPECT_EQ(decode_command(newer).error().code, ErrorCode::newer_format);
  newer[0] = 0;
  EXPECT_EQ(decode_command(newer).error().code, ErrorCode::corrupt);
  newer[0] = 1;
  newer[1] = 99;
  EXPECT_EQ(decode_command(newer).error().code, ErrorCode::newer_format);
}

/// A replica that skipped a command which others apply would diverge from them.
TEST(Command, what_is_unknown_inside_a_known_command_is_newer_too) {
  const auto code_of = [](CommandKind kind, ByteView request) {
    const Buffer bytes = group::encode_command({.kind = std::to_underlying(kind)}, request);
    const Result<Command> command = decode_command(bytes.view());
    return command ? std::nullopt : std::optional(command.error().code);
  };
  const auto by_node = [](CommandKind kind, ByteView request) {
    return auth::encode({.caller = auth::Caller::node(), .kind = std::to_underlying(kind), .request = request});
  };
  EXPECT_EQ(code_of(CommandKind::auth, "\1"), std::nullopt);
  EXPECT_EQ(code_of(CommandKind::auth, "\15"), ErrorCode::newer_format) << "an operation on users and roles";
  EXPECT_EQ(code_of(CommandKind::as_caller, by_node(CommandKind::auth, "\1").view()), std::nullopt);
  EXPECT_EQ(code_of(CommandKind::as_caller, by_node(CommandKind::auth, "\15").view()), ErrorCode::newer_format);
  std::string caller(by_node(CommandKind::put, {}).view());
  EXPECT_EQ(code_of(CommandKind::as_caller, caller), std::nullopt);
  caller[0] = 7;
  EXPECT_EQ(code_of(CommandKind::as_caller, caller), ErrorCode::newer_format) << "a kind of caller";
}

/// With authentication on, new commands also wait until all members know them.
TEST(Command, a_command_of_a_caller_is_as_new_as_the_one_inside) {
  const auto first = [](CommandKind inner) {
    const Buffer request =
        auth::encode({.caller = auth::Caller::node(), .kind = std::to_underlying(inner), .request = {}});
    return first_version_of(std::to_underlying(CommandKind::as_caller), request.view());
  };
  EXPECT_EQ(first(CommandKind::put), 1U);
  EXPECT_EQ(first(CommandKind::lease_checkpoint), 4U);
  EXPECT_EQ(first(CommandKind::as_caller), std::nullopt);
}

TEST(Command, added_fields_are_between_header_and_request) {
  for (const bool is_critical : {false, true}) {
    codec::Writer fields;
    codec::write_added_field(fields, 1, "skipped");
    if (is_critical) {
      codec::write_critical_field(fields, 5, 9, "");
    }
    codec::Writer writer;
    writer.bytes(group::encode_command(kHeader, {}).view());
    writer.sized_bytes(fields.view());
    writer.bytes("request");
    std::string bytes = writer.take();
    bytes[0] = 2;
    const Result<group::Command> command = decode_command(bytes);
    ASSERT_EQ(command.has_value(), !is_critical);
    if (is_critical) {
      EXPECT_EQ(command.error().code, ErrorCode::newer_format);
      EXPECT_NE(command.error().text.find("field 5, which version 9 has added"), std::string::npos);
    } else {
      EXPECT_EQ(command->header.request, kHeader.request);
      EXPECT_EQ(command->request, "request");
    }
    bytes.resize(42 + 3);
    EXPECT_EQ(decode_command(bytes).error().code, ErrorCode::corrupt);
  }
}

}  // namespace
}  // namespace quorate::etcd::store
