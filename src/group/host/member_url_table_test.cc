#include "group/host/member_url_table.h"

#include <gtest/gtest.h>

namespace quorate::group {
namespace {

TEST(member_urls_book, tells_news_from_what_it_knew) {
  MemberUrlTable book;
  EXPECT_TRUE(book.learn({NodeId(2), "http://b:1"}));
  EXPECT_FALSE(book.learn({NodeId(2), "http://b:1"}));
  EXPECT_TRUE(book.learn({NodeId(1), "http://a:1"}));
  EXPECT_TRUE(book.learn({NodeId(2), "http://b:2"}));
  EXPECT_EQ(book.all(), (std::vector<consensus::MemberUrls>{{NodeId(1), "http://a:1"}, {NodeId(2), "http://b:2"}}));
  book.forget(NodeId(1));
  EXPECT_EQ(book.all().size(), 1U);
}

TEST(member_urls_book, an_address_is_host_and_port_of_the_first_url) {
  EXPECT_EQ(address_of({NodeId(1), "http://a:1,http://b:2"}), "a:1");
  EXPECT_EQ(address_of({NodeId(1), "[::1]:80"}), "[::1]:80");
  EXPECT_EQ(address_of({NodeId(1), "https://a:1"}), "tls:a:1");
}

TEST(members_reply, reads_back_what_it_wrote) {
  MembersReply response{ClusterId(0xC1),
                        {.membership = {.voters = {NodeId(1)}, .outgoing_voters = {}, .learners = {NodeId(2)}},
                         .member_urls = {{NodeId(1), "http://a:1"}, {NodeId(2), "http://b:1"}}}};
  const std::size_t plain = encode_members_reply(response).size();
  for (const quorum::PhaseSizes sizes : {quorum::PhaseSizes{}, quorum::PhaseSizes{4, 2}, quorum::PhaseSizes{0, 300}}) {
    response.quorum_sizes = sizes;
    const Buffer bytes = encode_members_reply(response);
    EXPECT_EQ(bytes.size(), plain + (sizes.are_majorities() ? 0 : 9))
        << "the same bytes as in versions without quorum sizes";
    const auto read = decode_members_reply(bytes.view());
    ASSERT_TRUE(read.has_value());
    EXPECT_EQ(read->cluster, response.cluster);
    EXPECT_EQ(read->configuration, response.configuration);
    EXPECT_EQ(read->quorum_sizes, sizes);
    for (std::size_t size = 0; size < bytes.size(); ++size) {
      EXPECT_FALSE(decode_members_reply(bytes.view().substr(0, size))) << size;
    }
  }
}

TEST(members_reply, tells_a_node_whether_it_is_added) {
  for (const quorum::PhaseSizes sizes : {quorum::PhaseSizes{}, quorum::PhaseSizes{4, 2}}) {
    const MembersReply response{
        ClusterId(0xC1), {.membership = {.voters = {NodeId(1)}}, .member_urls = {}}, sizes, JoinStatus::awaited};
    const auto read = decode_members_reply(encode_members_reply(response).view());
    ASSERT_TRUE(read.has_value());
    EXPECT_EQ(read->join_status, JoinStatus::awaited);
    EXPECT_EQ(read->quorum_sizes, sizes);
    EXPECT_EQ(read->configuration, response.configuration);
  }
}

TEST(members_reply, names_an_unknown_critical_field) {
  codec::Writer writer;
  const MembersReply response{ClusterId(0xC1), {.membership = {.voters = {NodeId(1)}}, .member_urls = {}}};
  writer.bytes(encode_members_reply(response).view());
  codec::write_critical_field(writer, 5, 9, "");
  codec::UnknownField unknown;
  EXPECT_FALSE(decode_members_reply(writer.view(), &unknown));
  EXPECT_EQ(unknown.number, 5U);
}

}  // namespace
}  // namespace quorate::group
