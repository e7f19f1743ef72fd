// The audit records of calls whose course the test chooses. tests/system/test_audit.py has the ordinary ones.

#include <string>
#include <utility>
#include <vector>

#include "codec/field_writer.h"
#include "etcd/api/server/api_fixture_for_test.h"

namespace quorate::etcd {
namespace {

class AuditTest : public ApiTest {
 protected:
  AuditTest() : audited(config(), service, time, time) { wire = std::make_unique<rpc::testing::Wire>(audited, http); }
  ~AuditTest() override { wire.reset(); }

  ApiConfig config() {
    ApiConfig made{.cluster = ClusterId(0xC1), .self = NodeId(7)};
    made.on_audit = [this](service::AuditKind kind, const json::Object& record) {
      limited += kind == service::AuditKind::effect ? 0 : 1;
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
  /// Applies the latest transaction as the store would, with `puts` times the change of `key`.
  void apply(const std::string& key, int puts = 1, store::Failure failure = store::Failure::none) {
    store::Command command;
    command.header.kind = std::to_underlying(store::CommandKind::put);  // a record without the call would say so
    command.header.request.number = service.submitted.back().ticket;
    service.write_observer->on_begin(command, 9, false);
    for (int i = 0; i < puts; ++i) {
      service.write_observer->on_put(key, 0);
    }
    service.write_observer->on_applied(command, failure, 9);
  }
  void begin_txn_and_leave() {
    wire->client.reset(begin_txn());
    run();
  }
  std::string inspect(std::string_view name, ByteView request = {}) {
    wire->client.unary(service::kInspectMethod, service::encode_operator_request(name, request), {});
    run();
    return take();
  }

  const std::string all_branches =
      R"("operation":"KV/Txn","changes":[{"op":"put","key":"a","conditional":true},)"
      R"({"op":"put","key":"b","conditional":true},{"op":"delete","key":"c","conditional":true}],)";
  const std::string put_of_a =
      R"("operation":"KV/Txn","changes":[{"op":"put","key":"a"}],"result":"success","revision":9})";
  std::string log;
  int limited = 0;
  Api audited;
};

TEST_F(AuditTest, records_the_changes_of_the_store_whatever_the_response) {
  begin_txn();
  apply("a");
  EXPECT_EQ(take(), put_of_a);
  respond(0, {.outcome = service::Outcome::failed, .failure = store::Failure::reply_dropped, .revision = 9});
  begin_txn();
  apply("a", 0);
  respond(1, ok(9, pb::TxnResponse()));
  time.pass(std::chrono::seconds(2));
  EXPECT_EQ(take(), "");
}

TEST_F(AuditTest, a_client_cannot_blur_its_record_by_leaving) {
  begin_txn_and_leave();
  apply("a");
  EXPECT_EQ(take(), put_of_a);
  begin_txn_and_leave();
  apply("a", 0, store::failure_of(auth::AuthError::permission_denied));
  EXPECT_TRUE(take().starts_with(all_branches + R"("result":"denied")"));
  begin_txn_and_leave();
  service.write_observer->on_withdrawn(service.submitted.back().ticket);
  EXPECT_TRUE(take().starts_with(all_branches + R"("result":"failure")"));
  time.pass(std::chrono::seconds(2));
  EXPECT_EQ(take(), "");
  EXPECT_EQ(limited, 2);
}

TEST_F(AuditTest, records_an_unknown_outcome_and_a_late_change) {
  begin_txn();
  respond(0, {.outcome = service::Outcome::timed_out, .may_be_appended = true});
  time.pass(std::chrono::seconds(2));
  EXPECT_TRUE(take().starts_with(all_branches + R"("result":"unknown")"));
  apply("a");
  EXPECT_EQ(take(), put_of_a);
  EXPECT_EQ(limited, 0);
}

TEST_F(AuditTest, limits_the_writes_that_cannot_take_effect) {
  begin_txn();
  respond(0, {.outcome = service::Outcome::timed_out, .may_be_appended = false});
  EXPECT_TRUE(take().contains(R"("result":"failure")"));
  service.fake_store.permission_now = store::failure_of(auth::AuthError::permission_denied);
  begin_txn_and_leave();
  time.pass(std::chrono::seconds(2));
  EXPECT_TRUE(take().contains(R"("result":"unknown")"));
  EXPECT_EQ(limited, 2);
}

TEST_F(AuditTest, continues_a_long_list_of_changes_in_further_records) {
  begin_txn();
  apply(std::string(1000, 'k'), 100);
  EXPECT_EQ(std::ranges::count(log, '['), 2);
  EXPECT_EQ(std::ranges::count(log, '{'), 100);
  EXPECT_TRUE(log.contains(R"("part":1,"more":true,"result":"success","revision":9})"));
  EXPECT_TRUE(log.ends_with(R"("part":2,"more":false,"result":"success","revision":9})"));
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

TEST(AuditSubjectTest, is_short_for_any_refusal) {
  const std::string put = codec::FieldWriter().bytes(1, std::string(2000, '\xff')).take();
  const std::string op = codec::FieldWriter().bytes(2, put).take();
  std::string request;
  for (int i = 0; i < 700; ++i) {
    request += codec::FieldWriter().bytes(2, op).take();
  }
  for (int audit = 0; audit <= std::to_underlying(Audit::command); ++audit) {
    for (const std::string& bytes : {request, put + request + "\xff"}) {
      EXPECT_LT(audit_subject({static_cast<Audit>(audit), bytes, std::nullopt, service::AuditKind::refusal})
                    .fields.done()
                    .size(),
                16'000U);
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
