// JSON in the form of etcd's gateway. tests/compat/test_gateway_answers.py compares whole responses with a real etcd.

#include "etcd/gateway/translate.h"

#include <gtest/gtest.h>

#include "etcd/gateway/long_message.h"
#include "etcd/gateway/routes.h"
#include "etcd/rpc.pb.h"

namespace quorate::etcd::gateway {
namespace {

namespace pb = etcdserverpb;

template <class Message>
Message from_json(std::string_view json) {
  std::string error;
  Message message;
  const std::optional<Buffer> bytes = message_from_json(*Message::descriptor(), json, error);
  EXPECT_TRUE(bytes.has_value()) << error;
  EXPECT_TRUE(message.ParseFromString(std::string(bytes.value_or(Buffer()).view())));
  return message;
}

std::string refusal_of(std::string_view json) {
  std::string error;
  EXPECT_FALSE(message_from_json(*pb::RangeRequest::descriptor(), json, error).has_value());
  return error;
}

TEST(Translate, ReadsNamesAndNumbersInAllForms) {
  const auto request = from_json<pb::RangeRequest>(
      R"({"key":"Zm9v","range_end":"Zm9w","limit":"3","revision":7,"sortOrder":"DESCEND","sort_target":2,"nonsense":[{}]})");
  EXPECT_EQ(request.key(), "foo");
  EXPECT_EQ(request.range_end(), "fop");
  EXPECT_EQ(request.limit(), 3);
  EXPECT_EQ(request.revision(), 7);
  EXPECT_EQ(request.sort_order(), pb::RangeRequest::DESCEND);
  EXPECT_EQ(request.sort_target(), pb::RangeRequest::CREATE);
  EXPECT_EQ(from_json<pb::LeaseGrantRequest>(R"({"TTL":"60","ID":5})").ttl(), 60);
  EXPECT_EQ(from_json<pb::RangeRequest>(R"({"key":"-_8="})").key(), "\xFB\xFF") << "the alphabet for URLs";
  EXPECT_EQ(from_json<pb::RangeRequest>(R"({"key":"Zg"})").key(), "f") << "without padding";
  EXPECT_EQ(from_json<pb::RangeRequest>(R"({"key":null})").key(), "");
}

TEST(Translate, SaysWhatIsWrong) {
  EXPECT_TRUE(refusal_of(R"({"key":5})").starts_with("proto: "));
  EXPECT_NE(refusal_of(R"({"limit":"x"})").find("limit"), std::string::npos);
  EXPECT_TRUE(refusal_of("[]").starts_with("proto: "));
}

TEST(Translate, WritesAsEtcdDoes) {
  pb::RangeResponse response;
  response.mutable_header()->set_cluster_id(14'841'639'068'965'178'418ULL);
  response.mutable_header()->set_revision(5);
  mvccpb::KeyValue& pair = *response.add_kvs();
  pair.set_key("a<\"");
  pair.set_create_revision(-2);
  EXPECT_EQ(
      json_from_message(*pb::RangeResponse::descriptor(), response.SerializeAsString()),
      R"({"header":{"cluster_id":"14841639068965178418","revision":"5"},"kvs":[{"key":"YTwi","create_revision":"-2"}]})");
  EXPECT_EQ(json_from_message(*pb::RangeResponse::descriptor(), ""), "{}");
}

TEST(Translate, MakesTheSameTextOfAMessageInParts) {
  pb::RangeResponse response;
  response.mutable_header()->set_revision(5);
  for (int i = 0; i < 5; ++i) {
    response.add_kvs()->set_key("key" + std::to_string(i));
  }
  response.set_more(true);
  response.set_count(9);
  const std::string bytes = response.SerializeAsString();
  const auto& type = *pb::RangeResponse::descriptor();
  for (std::size_t part = 1; part <= bytes.size(); ++part) {
    LongMessage message(type);
    std::string text;
    for (std::size_t at = 0; at < bytes.size(); at += part) {
      text += message.add(ByteView(bytes).substr(at, part)).value();
    }
    EXPECT_EQ(text + message.end(), json_from_message(type, bytes)) << part;
  }
  EXPECT_EQ(LongMessage(type).end(), "{}");
}

TEST(Translate, LargeMessagesInsideAMessageComeInPartsToo) {
  pb::TxnResponse response;
  response.mutable_header()->set_revision(5);
  response.set_succeeded(true);
  response.add_responses()->mutable_response_put();
  for (int range = 0; range < 2; ++range) {
    pb::RangeResponse& found = *response.add_responses()->mutable_response_range();
    for (int i = 0; i < 10'000; ++i) {
      found.add_kvs()->set_key("key" + std::to_string(i));
    }
    found.mutable_kvs(5000)->set_value(std::string(100'000, 'v'));
    found.set_count(10'000);
  }
  response.add_responses()->mutable_response_range();
  const std::string bytes = response.SerializeAsString();
  const auto& type = *pb::TxnResponse::descriptor();
  for (const std::size_t part : {999, 8192}) {
    LongMessage message(type);
    std::string text;
    for (std::size_t at = 0; at < bytes.size(); at += part) {
      const std::string next = message.add(ByteView(bytes).substr(at, part)).value();
      EXPECT_LT(next.size(), 200'000U);  // of 680,000
      text += next;
    }
    EXPECT_TRUE(text + message.end() == json_from_message(type, bytes)) << part;
  }
}

TEST(Routes, LeadToMethods) {
  EXPECT_EQ(all_routes().size(), 51U);
  ASSERT_NE(find_route("/v3/kv/range"), nullptr);
  EXPECT_EQ(find_route("/v3/kv/range")->method, "/etcdserverpb.KV/Range");
  EXPECT_EQ(find_route("/v3/kv/range")->output, pb::RangeResponse::descriptor());
  EXPECT_EQ(find_route("/v3/kv"), nullptr);
}

}  // namespace
}  // namespace quorate::etcd::gateway
