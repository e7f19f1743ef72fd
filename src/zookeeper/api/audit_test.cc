#include "zookeeper/api/audit.h"

#include <gtest/gtest.h>

#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/stat.h"
#include "zookeeper/tree/write_request.h"

namespace quorate::zookeeper {
namespace {

using znode::ErrorCode;
using znode::MultiHeader;
using znode::Operation;

void write_create(codec::JuteWriter& out, std::string_view path, std::int32_t flags) {
  out.string(path);
  out.buffer("data");
  out.count(1);
  out.int32(31);
  out.string("world");
  out.string("anyone");
  out.int32(flags);
}

std::string text_of(const std::vector<AuditEvent>& events) {
  std::string text;
  for (const AuditEvent& event : events) {
    text += std::string(event.operation) + " " + event.path + " " + std::string(event.type) + " " + event.access +
            (event.has_failed ? "failed" : "") + "\n";
  }
  return text;
}

std::string text_of(Operation operation, const codec::JuteWriter& request, ErrorCode error = ErrorCode::ok,
                    ByteView answer = {}) {
  return text_of(audit_events(std::to_underlying(operation), request.view(), error, answer));
}

TEST(audit, names_what_a_write_has_changed) {
  codec::JuteWriter create;
  write_create(create, "/a-", 3);
  codec::JuteWriter created;
  created.string("/a-0000000007");
  EXPECT_EQ(text_of(Operation::create, create, ErrorCode::ok, created.view()),
            "create /a-0000000007 ephemeral_sequential \n");
  EXPECT_EQ(text_of(Operation::create, create, ErrorCode::no_auth), "create /a- ephemeral_sequential failed\n");

  codec::JuteWriter access;
  access.string("/a");
  access.count(2);
  access.int32(31);
  access.string("world");
  access.string("anyone");
  access.int32(3);
  access.string("sasl");
  access.string("bob");
  access.int32(-1);
  EXPECT_EQ(text_of(Operation::set_acl, access), "setAcl /a  world:anyone:cdrwasasl:bob:rw\n");

  codec::JuteWriter path;
  path.string("/a");
  path.int32(-1);
  EXPECT_EQ(text_of(Operation::erase, path), "delete /a  \n");
  EXPECT_EQ(text_of(Operation::exists, path), "");
  EXPECT_EQ(text_of(Operation::reconfigure, path, ErrorCode::no_auth), "reconfig   failed\n");
}

TEST(audit, names_each_node_of_a_multi) {
  codec::JuteWriter request;
  MultiHeader{std::to_underlying(Operation::create_with_stat), false, -1}.write(request);
  write_create(request, "/s-", 2);
  MultiHeader{std::to_underlying(Operation::check), false, -1}.write(request);
  request.string("/c");
  request.int32(0);
  MultiHeader{std::to_underlying(Operation::set_data), false, -1}.write(request);
  request.string("/d");
  request.buffer("x");
  request.int32(-1);
  MultiHeader{.is_last = true}.write(request);

  codec::JuteWriter answer;
  MultiHeader{std::to_underlying(Operation::create_with_stat), false, 0}.write(answer);
  answer.string("/s-0000000001");
  znode::Stat().write(answer);
  MultiHeader{std::to_underlying(Operation::check), false, 0}.write(answer);
  MultiHeader{std::to_underlying(Operation::set_data), false, 0}.write(answer);
  znode::Stat().write(answer);
  MultiHeader{.is_last = true}.write(answer);
  EXPECT_EQ(text_of(Operation::multi, request, ErrorCode::ok, answer.view()),
            "create /s-0000000001 persistent_sequential \nsetData /d  \n");

  codec::JuteWriter errors;
  MultiHeader{std::to_underlying(Operation::error), false, 0}.write(errors);
  errors.int32(0);
  EXPECT_EQ(text_of(Operation::multi, request, ErrorCode::ok, errors.view()), "multiOperation   failed\n");
}

TEST(audit, names_users_without_their_passwords) {
  EXPECT_EQ(user_names({{"ip", "10.0.0.1"}, {"digest", "bob:aGFzaA="}, {"sasl", "alice"}}), "10.0.0.1,bob,alice");
}

}  // namespace
}  // namespace quorate::zookeeper
