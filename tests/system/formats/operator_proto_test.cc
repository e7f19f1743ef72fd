// Compares proto/quorate/operator with the field lists that encode the admin calls.
//
// An example is a message as Quorate encodes it, and the text that protobuf must read from these bytes. Its values
// differ from each other, so that exchanged numbers show. Its enums have their last values, so that an inserted one
// shows.

#include <cstdio>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include "admission/client_usage.h"
#include "backup/messages.h"
#include "cluster/recovery/survey.h"
#include "codec/field_list.h"
#include "etcd/service/standby_calls.h"
#include "ranges/admin/messages.h"
#include "ranges/admin/transaction_messages.h"
#include "server/members/compare_calls.h"
#include "service/operator_call.h"
#include "usage/messages.h"

namespace quorate::operator_proto {
namespace {

namespace protobuf = google::protobuf;

/// The .proto files, compiled at run time. No C++ is generated from them.
class Schema {
 public:
  /// Returns false if protoc fails. It then prints the reason.
  [[nodiscard]] bool compile() {
    std::FILE* const output =
        ::popen("cd ../../../proto && protoc --include_imports -o/dev/stdout quorate/operator/*.proto", "r");
    if (output == nullptr) {
      return false;
    }
    protobuf::FileDescriptorSet compiled;
    const bool is_read = compiled.ParseFromFileDescriptor(::fileno(output));
    if (::pclose(output) != 0 || !is_read) {
      return false;
    }
    for (const protobuf::FileDescriptorProto& file : compiled.file()) {
      const protobuf::FileDescriptor* const built = pool_.BuildFile(file);
      if (built == nullptr) {
        return false;
      }
      if (file.name().starts_with("quorate/operator/")) {
        files_.push_back(built);
      }
    }
    return !files_.empty();
  }

  /// Without the imported files.
  [[nodiscard]] const std::vector<const protobuf::FileDescriptor*>& files() const { return files_; }

  /// These two return null if the type is unknown, or the input is malformed.
  [[nodiscard]] std::unique_ptr<protobuf::Message> from_bytes(const std::string& type, const std::string& bytes) {
    std::unique_ptr<protobuf::Message> message = create(type);
    return message != nullptr && message->ParseFromString(bytes) ? std::move(message) : nullptr;
  }
  [[nodiscard]] std::unique_ptr<protobuf::Message> from_text(const std::string& type, const std::string& text) {
    std::unique_ptr<protobuf::Message> message = create(type);
    return message != nullptr && protobuf::TextFormat::ParseFromString(text, message.get()) ? std::move(message)
                                                                                            : nullptr;
  }

 private:
  std::unique_ptr<protobuf::Message> create(const std::string& type) {
    const protobuf::Descriptor* descriptor = pool_.FindMessageTypeByName("quorate.v1." + type);
    return std::unique_ptr<protobuf::Message>(descriptor != nullptr ? factory_.GetPrototype(descriptor)->New()
                                                                    : nullptr);
  }

  protobuf::DescriptorPool pool_;
  protobuf::DynamicMessageFactory factory_;
  std::vector<const protobuf::FileDescriptor*> files_;
};

/// Unknown fields appear with their numbers.
std::string printed(const protobuf::Message& message) {
  std::string text;
  EXPECT_TRUE(protobuf::TextFormat::PrintToString(message, &text));
  return text;
}

using FieldSet = std::set<const protobuf::FieldDescriptor*>;

void add_declared_fields(const protobuf::Descriptor& type, FieldSet& fields) {
  for (int i = 0; i < type.field_count(); ++i) {
    fields.insert(type.field(i));
  }
  for (int i = 0; i < type.nested_type_count(); ++i) {
    add_declared_fields(*type.nested_type(i), fields);
  }
}

FieldSet declared_fields(const Schema& schema) {
  FieldSet fields;
  for (const protobuf::FileDescriptor* file : schema.files()) {
    for (int i = 0; i < file->message_type_count(); ++i) {
      add_declared_fields(*file->message_type(i), fields);
    }
  }
  return fields;
}

void erase_used_fields(const protobuf::Message& message, FieldSet& fields) {
  const protobuf::Reflection& reflection = *message.GetReflection();
  std::vector<const protobuf::FieldDescriptor*> used;
  reflection.ListFields(message, &used);
  for (const protobuf::FieldDescriptor* field : used) {
    fields.erase(field);
    if (field->message_type() == nullptr) {
      continue;
    }
    if (field->is_repeated()) {
      for (int i = 0; i < reflection.FieldSize(message, field); ++i) {
        erase_used_fields(reflection.GetRepeatedMessage(message, field, i), fields);
      }
    } else {
      erase_used_fields(reflection.GetMessage(message, field), fields);
    }
  }
}

// ---- the examples

struct Example {
  std::string type;
  std::string bytes;
  std::string text;
};

std::vector<Example> service_examples() {
  return {
      {"CallRequest", service::encode_operator_request("n", "r"), "name: 'n' request: 'r'"},
      {"CallResponse", service::encode_operator_response("r"), "response: 'r'"},
      {"CallResponse", service::encode_operator_response(fail(ErrorCode::too_many_learners, "e")),
       "code: TOO_MANY_LEARNERS error: 'e'"},
  };
}

Example survey_example() {
  cluster::Survey::Log log;
  log.group = GroupId(1);
  log.name = "l";
  log.last = {LogIndex(3), Term(4)};
  log.committed = LogIndex(5);
  log.has_leader = true;
  log.membership = {{NodeId(9)}, {NodeId(10)}, {NodeId(11)}, {{.group = 2, .node = NodeId(1), .weight = 3}}};
  log.applied = LogIndex(14);
  cluster::Survey::Log damaged;
  damaged.is_damaged = true;
  cluster::Survey::Log untrusted;
  untrusted.is_untrusted = true;
  const group::QuorumRecovery recovery{.cluster = ClusterId(11),
                                       .former_cluster_ids = 2,
                                       .survivors = {{NodeId(4), "s", true}},
                                       .lost = {NodeId(3)},
                                       .sources = {{GroupId(1), NodeId(4), {LogIndex(7), Term(8)}}},
                                       .used_range_ids = 6};
  const cluster::Survey survey{
      .cluster = ClusterId(1),
      .node = NodeId(2),
      .name = "n",
      .objection = "o",
      .members = {{NodeId(1), "m", "p", {"c"}, true}, {.is_linked = true}, {.has_other_cluster_id = true}},
      .logs = {log, damaged, untrusted},
      .recovery = recovery,
      .used_range_ids = 9};
  return {"Survey", cluster::encode_survey(survey), R"(
      cluster_id: 1 member_id: 2 name: 'n' objection: 'o' used_range_ids: 9
      members { id: 1 name: 'm' peer_urls: 'p' client_urls: 'c' will_vote: true }
      members { is_linked: true }
      members { has_other_cluster_id: true }
      logs { group: 1 name: 'l' last_index: 3 last_term: 4 commit_index: 5 has_leader: true lineage: '\0' applied_index: 14
             voters: 9 outgoing_voters: 10 learners: 11 weights { node: 1 group: 2 weight: 3 } }
      logs { is_damaged: true lineage: '\0' }
      logs { is_untrusted: true lineage: '\0' }
      recovery { cluster_id: 11 former_cluster_ids: 2 lost: 3 used_range_ids: 6
                 survivors { id: 4 peer_urls: 's' will_vote: true }
                 sources { group: 1 node: 4 last_index: 7 last_term: 8 } })"};
}

std::vector<Example> usage_examples() {
  const usage::TallyState tally{"key", {.keys = 6}, {{2, {.keys = 7}}}, {.keys = 8}};
  const std::string progress =
      "position { key: 'p' version: 9 } "
      "tally { key: 'key' of_key { keys: 6 } forks { length: 2 size { keys: 7 } } total { keys: 8 } } ";
  return {
      {"SizesRequest", usage::encode(usage::Request{"k", {"p", 9}, tally, true}),
       progress + "prefix: 'k' accepts_follower: true"},
      {"SizesPage",
       usage::encode(usage::Page{{{"n", true, {1, 2, 3, 4, 5}}}, {"p", 9}, tally, true, NodeId(10), {11, true, true}}),
       progress + "is_last: true next_member: 10 recent_seconds: 11 is_recent_estimated: true is_restricted: true "
                  "rows { name: 'n' is_key: true "
                  "size { keys: 1 live_bytes: 2 old_versions: 3 history_bytes: 4 recent_bytes: 5 } }"},
  };
}

std::vector<Example> node_examples() {
  const admission::UsageReport usage{1, {{admission::UsageTable::prefixes, "s", "n", {4, 5, 6, 7}}}, {"w"}};
  const std::vector<server::ComparableGroup> groups{{GroupId(1), "g"}};
  const node::ComparisonReport report{
      GroupId(1), node::ComparisonReport::Outcome::no_majority, LogIndex(3), 7, {NodeId(5)}, {NodeId(6)}, "d"};
  return {
      survey_example(),
      {"UsageReport", codec::encode_message(usage, admission::kUsageReportFields),
       "period_ms: 1 withheld: 'w' "
       "rows { table: PREFIXES service: 's' name: 'n' requests: 4 work_ns: 5 bytes: 6 watches: 7 }"},
      {"ComparableGroups", codec::encode_message(groups, server::kComparableGroupsFields),
       "groups { id: 1 name: 'g' }"},
      {"CompareRequest", codec::encode_message(server::CompareRequest{GroupId(1), 2}, server::kCompareRequestFields),
       "group: 1 ticket: 2"},
      {"ComparisonReport", codec::encode_message(report, node::kComparisonReportFields),
       "group: 1 outcome: NO_MAJORITY index: 3 records: 7 absent: 5 differing: 6 detail: 'd'"},
  };
}

std::vector<Example> range_view_examples() {
  using namespace ranges;
  const NodeTotals totals{.node = {NodeId(1), "n", "z", "h", NodeView::Health::dead, true},
                          .address = "a",
                          .replicas = 8,
                          .leaders = 9,
                          .size_bytes = 10,
                          .load = 11};
  const RangeReport report{.descriptor = {RangeId(1), "a", "b", 4, {NodeId(8)}, {NodeId(9)}, true, LogIndex(5)},
                           .left = RangeId(2),
                           .leader = NodeId(3),
                           .size_bytes = 4,
                           .load = 7,
                           .condition = Condition::no_majority,
                           .step = Step{Step::Kind::merge, RangeId(2), {NodeId(6)}, NodeId(4), RangeId(5), "r"},
                           .pending = {NodeId(9)},
                           .blocker = {Blocker::Goal::even_sizes, Blocker::Cause::single_key, NodeId(11)},
                           .hot_key = "h"};
  const RangeReport set_aside{.descriptor = {.id = RangeId(2), .is_manual_split = true}};
  const Copy copy{"a", "b", NodeId(3), RangeId(4), 5, LogIndex(6), {LogIndex(7), Term(8)}, LogIndex(9), true, "h"};
  return {
      {"NodeList", encode_call(NodeList{{totals}, 2, 3}), R"(
       nodes { id: 1 name: 'n' zone: 'z' host: 'h' health: DEAD is_draining: true address: 'a'
               replicas: 8 leaders: 9 size_bytes: 10 load: 11 }
       replicas: 2 ranges: 3)"},
      {"RangeList", encode_call(RangeList{{report}, "n"}), R"(
       ranges { range { id: 1 start: 'a' end: 'b' version: 4 members_index: 5 is_joint: true voters: 8 learners: 9 }
                left: 2 leader: 3 size_bytes: 4 load: 7 condition: NO_MAJORITY pending: 9 hot_key: 'h'
                step { kind: MERGE range: 2 voters: 6 leader: 4 source: 5 reason: 'r' }
                blocked_goal: EVEN_SIZES blocking_cause: SINGLE_KEY blocking_node: 11 }
       next: 'n')"},
      {"SetAsideList", encode_call(SetAsideList{NodeId(1), {set_aside}}),
       "node: 1 ranges { range { id: 2 is_manual_split: true } }"},
      {"RangeRecoveryPlan", encode_call(RecoveryPlan{RangeId(1), {copy}}), R"(
       range: 1
       cover { copies { start: 'a' end: 'b' node: 3 range: 4 version: 5 applied_index: 6 last_index: 7 last_term: 8
                        until_index: 9 is_damaged: true history: 'h' } })"},
  };
}

std::vector<Example> range_request_examples() {
  using namespace ranges;
  const auto command = [](const AdminCommand& one) { return encode_call(one); };
  const Request dump{.range = RangeId(1), .version = 2, .operation = Dump{Buffer::copy_of("f"), 3}};
  const Reply page{.pairs = {{Buffer::copy_of("k"), Buffer::copy_of("v"), 3}},
                   .ranges = {{.id = RangeId(1)}},
                   .view = 6,
                   .next = Buffer::copy_of("n")};
  return {
      {"ListQuery", encode_call(ListQuery{"f", RangeId(2), 3}), "from: 'f' range: 2 limit: 3"},
      {"MapQuery", encode_call(MapQuery{1, 2, 3}), "first: 1 count: 2 columns: 3"},
      {"SetAsideQuery", encode_call(SetAsideQuery{NodeId(1), RangeId(2), "f"}), "node: 1 range: 2 from: 'f'"},
      {"RangeCommand", command(SplitCommand{{"a", "b"}, false}), "split { keys: ['a', 'b'] is_manual: false }"},
      {"RangeCommand", command(StepCommand{{.range = RangeId(2)}}), "step { kind: MOVE range: 2 }"},
      {"RangeCommand", command(DrainCommand{NodeId(2), true}), "drain { node: 2 is_draining: true }"},
      {"RangeCommand", command(RecoverCommand{RangeId(1), {NodeId(3)}}), "recover { range: 1 lost: 3 }"},
      {"RangeCommand", command(AcknowledgeRollbackCommand{}), "acknowledge_rollback {}"},
      {"DumpRequest", std::string(encode_request(dump).view()), "range: 1 version: 2 dump { from: 'f' view: 3 }"},
      {"PairPage", std::string(encode_reply(page).view()),
       "pairs { key: 'k' value: 'v' ttl_s: 3 } ranges { id: 1 } checksum {} view: 6 next: 'n'"},
  };
}

std::vector<Example> transaction_examples() {
  using namespace ranges;
  const mvcc::Lock lock{.key = Buffer::copy_of("k"), .primary = Buffer::copy_of("p"), .start_ts = 4};
  const TransactionsReport report{.node = NodeId(1),
                                  .now = 2,
                                  .gc_blocker = GcBlocker::range,
                                  .overdue_ms = 4,
                                  .reason = "r",
                                  .safe_point = 6,
                                  .retention_ms = 7,
                                  .service_safe_points = {{"s", 2, 3}},
                                  .ranges_with_old_locks = 8,
                                  .old_locks = {{RangeId(1), lock}},
                                  .gc_backlog = 11};
  return {
      {"TxnTimestamp", encode_timestamp_call(1), "timestamp: 1"},
      {"ServiceSafePointCommand", encode_call(ServiceSafePointCommand{"s", 2, 3}),
       "service_id: 's' timestamp: 2 ttl_ms: 3"},
      {"PageQuery", encode_call(PageQuery{"f", 2}), "from: 'f' timestamp: 2"},
      {"TransactionsReport", encode_call(report), R"(
       node: 1 now: 2 gc_blocker: RANGE overdue_ms: 4 reason: 'r' safe_point: 6 retention_ms: 7
       ranges_with_old_locks: 8 gc_backlog: 11
       service_safe_points { service_id: 's' timestamp: 2 expires_ms: 3 }
       old_locks { range: 1 key: 'k' primary: 'p' start_timestamp: 4 })"},
  };
}

std::vector<Example> backup_examples() {
  const backup::Request request{.kind = backup::Request::Kind::report,
                                .backup = "b",
                                .position = {LogIndex(3), Term(4), 7},
                                .number = 6,
                                .service = "s",
                                .time_ms = -8,
                                .max_age_ms = -9,
                                .login = "l",
                                .repository = 15,
                                .reporter = "r",
                                .failures = {{health::BackupTask::window, "f"}}};
  const backup::Response response{"t", {LogIndex(2), Term(3), 4}, -5, true, "d"};
  return {
      {"BackupRequest", codec::encode_message(request, backup::kRequestFields), R"(
       kind: REPORT backup: 'b' index: 3 term: 4 leadership: 7 number: 6 service: 's' time_ms: -8 max_age_ms: -9
       login: 'l' reporter: 'r' failures { task: WINDOW reason: 'f' } repository: 15)"},
      {"BackupResponse", codec::encode_message(response, backup::kResponseFields),
       "timeline: 't' index: 2 term: 3 leadership: 4 time_ms: -5 is_last: true data: 'd'"},
  };
}

std::vector<Example> standby_examples() {
  using etcd::store::StandbyCommand;
  using etcd::store::StandbyState;
  const std::vector<StandbyCommand> commands{
      {StandbyCommand::Action::abandon, 12, 3, 4, -5, "p", {{1, 2}}, etcd::store::RevokeRules::old_etcd, 9, 10}};
  const StandbyState state{StandbyState::Phase::abandoned, 2, 15, {{1, 2}}, 4, true, 6, -7, -8, -9, "d", 12, 13, "u"};
  return {
      {"StandbyRequest", etcd::encode_standby_request(commands), R"(
       commands { action: ABANDON learner: 12 previous_index: 3 index: 4 revision: -5 payload: 'p'
                  alarms { memberID: 1 alarm: CORRUPT } revoke_rules: OLD_ETCD term_offset: 9 index_offset: 10 })"},
      {"StandbyState", etcd::store::encode_standby_state(state), R"(
       phase: ABANDONED learner: 2 index: 15 fence_index: 4 is_verified: true etcd_commit_index: 6 heartbeat_ms: -7
       compared_revision: -8 compared_ms: -9 difference: 'd' alarms { memberID: 1 alarm: CORRUPT }
       term_offset: 12 index_offset: 13 etcd_peer_urls: 'u')"},
      {"StandbySetup", etcd::encode_standby_setup({"n", {"a"}, {"l"}, {"b"}, {"e"}, true, false, 8, 9, 10}), R"(
       name: 'n' advertised_urls: 'a' listen_urls: 'l' busy_urls: 'b' errors: 'e' accepts_plaintext: true
       data_bytes: 8 free_bytes: 9 cluster_version: 10)"},
      {"StandbySetup", etcd::encode_standby_setup({.needs_client_certificate = true}),
       "needs_client_certificate: true"},
  };
}

std::vector<Example> all_examples() {
  std::vector<Example> all;
  for (const std::vector<Example>& some :
       {service_examples(), node_examples(), usage_examples(), range_view_examples(), range_request_examples(),
        transaction_examples(), backup_examples(), standby_examples()}) {
    all.insert(all.end(), some.begin(), some.end());
  }
  return all;
}

/// Only a running member encodes this message, so the test goes the other way.
constexpr const char* kStandbyStatusText = "state { learner: 4 } revision: 2 compact_revision: -3 is_over_quota: true";

class OperatorProto : public testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(schema.compile()); }

  Schema schema;
};

TEST_F(OperatorProto, ReadsWhatTheFieldListsWrite) {
  for (const Example& example : all_examples()) {
    SCOPED_TRACE(example.type);
    const auto written = schema.from_bytes(example.type, example.bytes);
    const auto expected = schema.from_text(example.type, example.text);
    ASSERT_NE(written, nullptr);
    ASSERT_NE(expected, nullptr);
    EXPECT_EQ(printed(*written), printed(*expected));
  }
}

TEST_F(OperatorProto, WritesAStandbyStatusThatTheFollowerReads) {
  const auto message = schema.from_text("StandbyStatus", kStandbyStatusText);
  ASSERT_NE(message, nullptr);
  const Result<etcd::StandbyStatus> status = etcd::decode_standby_status(message->SerializeAsString());
  ASSERT_TRUE(status);
  EXPECT_EQ(status->learner, 4U);
  EXPECT_EQ(status->revision, 2);
  EXPECT_EQ(status->compact_revision, -3);
  EXPECT_TRUE(status->is_over_quota);
}

TEST_F(OperatorProto, HasNoFieldWithoutAnExample) {
  std::vector<Example> examples = all_examples();
  examples.push_back({"StandbyStatus", "", kStandbyStatusText});
  FieldSet unused = declared_fields(schema);
  for (const Example& example : examples) {
    const auto message = schema.from_text(example.type, example.text);
    ASSERT_NE(message, nullptr) << example.type;
    erase_used_fields(*message, unused);
  }
  for (const protobuf::FieldDescriptor* field : unused) {
    ADD_FAILURE() << "no example sets " << field->full_name();
  }
}

TEST_F(OperatorProto, PacksNoList) {
  for (const protobuf::FieldDescriptor* field : declared_fields(schema)) {
    EXPECT_FALSE(field->is_packed()) << "a field list would skip " << field->full_name();
  }
}

}  // namespace
}  // namespace quorate::operator_proto
