// Gives the input to the decoders of admin calls and their responses, and renders the requested map.

#include "node/health/report.h"
#include "ranges/admin/key_text.h"
#include "ranges/admin/messages.h"
#include "ranges/admin/range_map.h"
#include "ranges/admin/transaction_messages.h"
#include "service/operator_call.h"
#include "target.h"

namespace quorate::fuzz::operator_calls {

using namespace ranges;  // NOLINT(google-build-using-namespace)

const Descriptor kRange{.id = RangeId(2), .start = "a", .version = 3, .voters = {NodeId(1), NodeId(2)}};

void run(ByteView input) {
  QUORATE_ROUND_TRIP(input, decode_node_list, encode_call);
  QUORATE_ROUND_TRIP(input, decode_list_query, encode_call);
  QUORATE_ROUND_TRIP(input, decode_range_list, encode_call);
  QUORATE_ROUND_TRIP(input, decode_admin_command, encode_call);
  QUORATE_ROUND_TRIP(input, decode_recovery_plan, encode_call);
  QUORATE_ROUND_TRIP(input, decode_service_safe_point_command, encode_call);
  QUORATE_ROUND_TRIP(input, decode_page_query, encode_call);
  QUORATE_ROUND_TRIP(input, decode_transactions_report, encode_call);
  QUORATE_ROUND_TRIP(input, parse_key_text, key_text);
  (void)health::decode_report(input);
  (void)service::decode_operator_response(input);
  service::serve_operator_request({}, Buffer::copy_of(input), {}, [](const Result<std::string>&) {});
  if (const std::optional<MapQuery> query = decode_map_query(input)) {
    const std::vector<RangeView> views(input.size() % 8, RangeView{.descriptor = &kRange});
    (void)draw_map(*query, {.nodes = {NodeTotals{}}, .replicas = 3}, views, {});
  }
}

Seeds seeds() {
  const Step step{.range = RangeId(2), .voters = {NodeId(1)}, .reason = "why"};
  return {encode_call(NodeList{.nodes = {NodeTotals{}}, .replicas = 3, .ranges = 2}),
          encode_call(ListQuery{.from = "a", .limit = 10}),
          encode_call(RangeList{.ranges = {{.descriptor = kRange, .step = step}}, .next = "m"}),
          encode_call(MapQuery{.first = 1, .count = 2, .columns = 3}),
          encode_call(AdminCommand(SplitCommand{{"a", "b"}})),
          encode_call(AdminCommand(StepCommand{step})),
          encode_call(AdminCommand(RecoverCommand{RangeId(2), {NodeId(1)}})),
          encode_call(RecoveryPlan{RangeId(2), {{.start = "a", .node = NodeId(1)}}}),
          encode_call(TransactionsReport{
              .reason = "why", .service_safe_points = {ServiceSafePoint{}}, .old_locks = {OldLock{}}}),
          health::encode_report({}),
          service::encode_operator_request("ranges/list", "request"),
          "a\\x00b"};
}

const Target kTarget("operator_calls", seeds, run);

}  // namespace quorate::fuzz::operator_calls
