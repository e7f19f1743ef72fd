// The audit records of calls whose course the test chooses. tests/system/test_audit.py has the ordinary ones.

#include <string>
#include <utility>
#include <vector>

#include "codec/field_writer.h"
#include "etcd/api/server/api_fixture_for_test.h"
#include "etcd/store/chunked_reply.h"

namespace quorate::etcd {
namespace {

class AuditTest : public ApiTest {
 protected:
  AuditTest() : audited(config(), service, time, time) { wire = std::make_unique<rpc::testing::Wire>(audited, http); }
  ~AuditTest() override { wire.reset(); }

  ApiConfig config() {
    ApiConfig made{.cluster = ClusterId(0xC1), .self = NodeId(7)};
    made.on_audit = [this](const json::Object& record, bool is_rate_limited) {
      limited += is_rate_limited ? 1 : 0;
      const std::string line = record.done();
      log += line.substr(line.find("\"operation\""));
    };
    const auto serve = [](const Buffer& request, const service::OperatorCall::Done& done) {
      done(request.empty() ? Result<std::string>("data") : fail(ErrorCode::permission_denied, "wrong secret"));
    };
    made.operator_calls["load"] = {.needs_root = false, .serve = serve};
    made.operator_calls["backup"] = {.needs_root = false, .serve = serve, .is_polled = true};
    return made;
  }
  std::string take() { return std::exchange(log, {}); }
  /// Puts "a" if its comparison holds. Otherwise it reads, and a nested transaction puts "b" or deletes "c".
  std::int32_t begin_txn() {
    const auto field = [](std::uint32_t number, const std::string& bytes) {
      return codec::FieldWriter().bytes(number, bytes).take();
    };
    const auto put = [&](const std::string& key) { return field(2, field(1, key) + field(2, "secret")); };
    const std::string compare = field(1, field(3, "k") + field(7, "secret"));
    const std::string nested = compare + field(2, put("b")) + field(3, field(3, field(1, "c")));
    const std::string txn =
        compare + field(2, put("a")) + field(3, field(1, field(1, "r"))) + field(3, field(4, nested));
    const std::int32_t stream = wire->client.unary("/etcdserverpb.KV/Txn", txn, {});
    run();
    return stream;
  }
  std::string inspect(std::string_view name, ByteView request = {}) {
    wire->client.unary(service::kInspectMethod, service::encode_operator_request(name, request), {});
    run();
    return take();
  }

  const std::string all_branches =
      R"("operation":"KV/Txn","changes":[{"op":"put","key":"a","conditional":true},)"
      R"({"op":"put","key":"b","conditional":true},{"op":"delete","key":"c","conditional":true}],)";
  std::string log;
  int limited = 0;
  Api audited;
};

TEST_F(AuditTest, lists_the_taken_branches) {
  begin_txn();
  pb::TxnResponse done;
  done.add_responses()->mutable_response_range();
  done.add_responses()->mutable_response_txn()->add_responses()->mutable_response_delete_range()->set_deleted(1);
  respond(0, ok(9, done));
  EXPECT_EQ(take(), R"("operation":"KV/Txn","changes":[{"op":"delete","key":"c","deleted":1}],)"
                    R"("result":"success","revision":9})");
}

TEST_F(AuditTest, a_client_cannot_hide_a_write_by_leaving) {
  wire->client.reset(begin_txn());
  run();
  EXPECT_TRUE(take().starts_with(all_branches + R"("result":"unknown")"));
  begin_txn();
  wire.reset();
  EXPECT_TRUE(take().starts_with(all_branches + R"("result":"unknown")"));
}

TEST_F(AuditTest, a_client_cannot_hide_a_write_behind_a_large_response) {
  begin_txn();
  const std::vector<Buffer> chunks = {Buffer::copy_of("\x10\x01")};
  respond(0, {.revision = 9, .streamed_reply = std::make_shared<store::ChunkedReply>(chunks)});
  EXPECT_EQ(take(), all_branches + R"("result":"success","revision":9})");
  begin_txn();
  respond(1, {.outcome = service::Outcome::failed, .failure = store::Failure::reply_dropped, .revision = 10});
  EXPECT_EQ(take(), all_branches + R"("result":"success","revision":10})");
}

TEST_F(AuditTest, only_a_write_without_effect_is_a_failure) {
  begin_txn();
  respond(0, {.outcome = service::Outcome::no_space});
  EXPECT_TRUE(take().contains(R"("result":"failure")"));
  begin_txn();
  respond(1, {.outcome = service::Outcome::no_space, .may_be_appended = true});
  EXPECT_TRUE(take().contains(R"("result":"unknown")"));
  begin_txn();
  respond(2, {.outcome = service::Outcome::timed_out});
  EXPECT_TRUE(take().contains(R"("result":"unknown")"));
  EXPECT_EQ(limited, 1);
}

TEST_F(AuditTest, records_a_polled_call_once_a_minute_and_each_denial) {
  EXPECT_EQ(inspect("load"), "");
  EXPECT_NE(inspect("backup"), "");
  EXPECT_EQ(inspect("backup"), "");
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(inspect("backup", "secret"), R"("operation":"Operator/Inspect","call":"backup","result":"denied"})");
  }
  time.instant += std::chrono::minutes(1);
  EXPECT_NE(inspect("backup"), "");
}

TEST(AuditSubjectTest, is_bounded_for_any_method) {
  const std::string put = codec::FieldWriter().bytes(1, std::string(2000, '\xff')).take();
  const std::string op = codec::FieldWriter().bytes(2, put).take();
  std::string request;
  for (int i = 0; i < 700; ++i) {
    request += codec::FieldWriter().bytes(2, op).take();
  }
  const std::string listed = audit_subject({Audit::txn, request}).fields.done();
  EXPECT_LT(listed.size(), 3'200'000U);
  EXPECT_TRUE(listed.contains(R"("omitted":)"));
  for (int audit = 0; audit <= std::to_underlying(Audit::command); ++audit) {
    for (const std::string& bytes : {request, put + request + "\xff"}) {
      EXPECT_LT(audit_subject({static_cast<Audit>(audit), bytes, std::nullopt, true}).fields.done().size(), 16'000U);
    }
  }
}

TEST(AuditSubjectTest, merges_a_split_permission_like_protobuf) {
  const std::string first = codec::FieldWriter().number(1, 2).bytes(3, "z").take();
  const std::string second = codec::FieldWriter().bytes(2, "a").take();
  const std::string request = codec::FieldWriter().bytes(1, "r").bytes(2, first).bytes(2, second).take();
  EXPECT_EQ(audit_subject({Audit::role_grant, request}).fields.done(),
            R"({"role":"r","permission":"readwrite","key":"a","range_end":"z"})");
}

TEST(AuditSubjectTest, omits_the_password_of_a_url) {
  const std::string request = codec::FieldWriter().bytes(1, "http://u:secret@host:1").take();
  EXPECT_EQ(audit_subject({Audit::member_add, request}).fields.done(), R"({"peer_urls":["@host:1"]})");
}

}  // namespace
}  // namespace quorate::etcd
