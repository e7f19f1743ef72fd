#include "group/snapshot/message.h"

#include <string>

#include <gtest/gtest.h>

#include "codec/added_fields.h"
#include "codec/crc32c.h"
#include "consensus/contract/membership_codec.h"

namespace quorate::group {
namespace {

Buffer joined(const SnapshotMessage& message) {
  std::string bytes;
  for (const Buffer& part : encode_snapshot_message(message)) {
    bytes.append(part.view());
  }
  return Buffer::adopt(std::move(bytes));
}

SnapshotChunk some_chunk() {
  return {.session = 300,
          .number = 5,
          .sizes = {{3, 4}, {1, 0}},
          .bytes = Buffer::copy_of("keyvalu!"),
          .whole = SnapshotChunk::Trailer{.sum = 0xDEADBEEF, .records = 1000}};
}

TEST(SnapshotMessage, ReadsBackWhatWasWritten) {
  SnapshotOffer offer{.session = 1, .id = {LogIndex(70'000), Term(3)}};
  offer.membership.voters = {NodeId(1), NodeId(2)};
  offer.membership.learners = {NodeId(9)};
  const auto offered = decode_snapshot_message(joined(offer));
  ASSERT_TRUE(offered.has_value());
  EXPECT_EQ(std::get<SnapshotOffer>(*offered).id, offer.id);
  EXPECT_EQ(std::get<SnapshotOffer>(*offered).membership, offer.membership);

  const auto wanted =
      decode_snapshot_message(joined(SnapshotChunkRequest{.session = 2, .next = 3, .end = 19, .again = true}));
  ASSERT_TRUE(wanted.has_value());
  EXPECT_EQ(std::get<SnapshotChunkRequest>(*wanted).end, 19U);
  EXPECT_TRUE(std::get<SnapshotChunkRequest>(*wanted).again);

  const auto read = decode_snapshot_message(joined(some_chunk()));
  ASSERT_TRUE(read.has_value());
  const auto& chunk = std::get<SnapshotChunk>(*read);
  EXPECT_EQ(chunk.number, 5U);
  EXPECT_EQ(chunk.bytes.view(), "keyvalu!");
  EXPECT_EQ(chunk.sizes[0].value, 4U);
  EXPECT_EQ(chunk.sum, chunk_checksum(chunk.sizes, chunk.bytes.view()));
  EXPECT_EQ(chunk.whole->records, 1000U);
  EXPECT_EQ(chunk.whole->sum, 0xDEADBEEF);

  const auto ended =
      decode_snapshot_message(joined(SnapshotEnd{.session = 4, .outcome = SnapshotEnd::Outcome::succeeded}));
  ASSERT_TRUE(ended.has_value());
  EXPECT_EQ(std::get<SnapshotEnd>(*ended).outcome, SnapshotEnd::Outcome::succeeded);
}

TEST(SnapshotMessage, SkipsAddedFieldsAndNamesACriticalOne) {
  SnapshotOffer offer{.session = 1, .id = {LogIndex(7), Term(3)}};
  offer.membership.voters = {NodeId(1)};
  for (const bool is_critical : {false, true}) {
    codec::Writer fields;
    codec::write_added_field(fields, 1, "skipped");
    if (is_critical) {
      codec::write_critical_field(fields, 6, 9, "");
    }
    for (const SnapshotMessage& message :
         {SnapshotMessage(offer), SnapshotMessage(SnapshotChunkRequest{.session = 2, .next = 3, .end = 19}),
          SnapshotMessage(SnapshotEnd{.session = 4})}) {
      codec::UnknownField unknown;
      const std::string bytes = std::string(joined(message).view()) + std::string(fields.view());
      const auto read = decode_snapshot_message(Buffer::copy_of(bytes), &unknown);
      EXPECT_EQ(read.has_value(), !is_critical) << message.index();
      EXPECT_EQ(unknown.number, is_critical ? 6U : 0U);
    }
    // The checksum of a chunk covers its added fields. It is the last of the four bytes before the records.
    std::string bytes(joined(some_chunk()).view());
    const std::size_t at = bytes.size() - some_chunk().bytes.size();
    bytes += fields.view();
    const std::uint32_t sum =
        codec::crc32c(ByteView(bytes).substr(at), codec::crc32c(ByteView(bytes).substr(0, at - 4)));
    for (std::size_t i = 0; i < 4; ++i) {
      bytes[at - 4 + i] = static_cast<char>(static_cast<unsigned char>(sum >> (8 * i)));
    }
    codec::UnknownField unknown;
    const auto read = decode_snapshot_message(Buffer::copy_of(bytes), &unknown);
    ASSERT_EQ(read.has_value(), !is_critical);
    EXPECT_EQ(unknown.number, is_critical ? 6U : 0U);
    if (read) {
      EXPECT_EQ(std::get<SnapshotChunk>(*read).bytes.view(), "keyvalu!");
    }
  }
}

TEST(SnapshotMessage, NamesACriticalFieldOfTheMembershipInAnOffer) {
  codec::Writer membership;
  membership.bytes(consensus::encode_membership({.voters = {NodeId(1)}, .outgoing_voters = {}, .learners = {}}).view());
  codec::write_critical_field(membership, 6, 9, "");
  codec::Writer offer;
  offer.u8(1);
  for (const std::uint64_t number : {1U, 7U, 3U}) {  // session, index and term
    offer.varint(number);
  }
  offer.sized_bytes(membership.view());
  codec::UnknownField unknown;
  EXPECT_FALSE(decode_snapshot_message(offer.take_buffer(), &unknown));
  EXPECT_EQ(unknown.number, 6U);
}

// N-06: a chunk with any change does not decode.
TEST(SnapshotMessage, AChunkWithAnyByteChangedDoesNotDecode) {
  const Buffer whole = joined(some_chunk());
  for (std::size_t at = 0; at < whole.size(); ++at) {
    for (const int bit : {0, 3, 7}) {
      std::string bytes(whole.view());
      bytes[at] = static_cast<char>(bytes[at] ^ (1 << bit));
      const auto read = decode_snapshot_message(Buffer::adopt(bytes));
      EXPECT_FALSE(read.has_value() && std::holds_alternative<SnapshotChunk>(*read)) << at;
    }
    EXPECT_FALSE(decode_snapshot_message(whole.slice(0, at)).has_value()) << at;
  }
}

TEST(SnapshotMessage, ACompressedChunkIsCheckedBeforeItIsExpanded) {
  CompressedChunk chunk{
      .session = 3, .number = 5, .plain_bytes = kMaxExpandedChunkBytes, .bytes = Buffer::copy_of("z")};
  const Buffer whole = joined(chunk);
  EXPECT_EQ(joined(decode_snapshot_message(whole).value()).view(), whole.view());
  for (std::size_t at = 0; at < whole.size(); ++at) {
    std::string bytes(whole.view());
    bytes[at] = static_cast<char>(bytes[at] ^ 1);
    EXPECT_FALSE(decode_snapshot_message(Buffer::adopt(bytes))) << at;
    EXPECT_FALSE(decode_snapshot_message(whole.slice(0, at))) << at;
  }
  ++chunk.plain_bytes;
  EXPECT_FALSE(decode_snapshot_message(joined(chunk)));
}

TEST(SnapshotMessage, TheChecksumOfAllChunksDependsOnTheirOrder) {
  const std::uint32_t ab = extend_checksum(extend_checksum(0, 1), 2);
  const std::uint32_t ba = extend_checksum(extend_checksum(0, 2), 1);
  EXPECT_NE(ab, ba);
}

}  // namespace
}  // namespace quorate::group
