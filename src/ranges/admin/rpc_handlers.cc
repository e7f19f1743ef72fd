#include "ranges/admin/rpc_handlers.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "ranges/admin/key_text.h"
#include "ranges/admin/range_map.h"
#include "ranges/admin/transaction_messages.h"

namespace quorate::ranges {
namespace {

constexpr std::size_t kMaxListedRanges = 2000;
constexpr std::size_t kMaxListedKeyBytes = 1U << 20;

/// Converts user keys into range bounds.
Status encode_split_keys(KeySpaceKind kind, SplitCommand& command) {
  for (std::string& key : command.keys) {
    if (key.size() > max_user_key_bytes(kind)) {
      return fail(ErrorCode::invalid, "a split key has " + std::to_string(key.size()) + " bytes; the limit is " +
                                          std::to_string(max_user_key_bytes(kind)));
    }
    key = bound_of(kind, key);
  }
  return {};
}

std::string encode_with_user_keys(KeySpaceKind kind, RecoveryPlan plan) {
  for (Copy& copy : plan.copies) {
    copy.start = user_key_of(kind, copy.start);
    copy.end = user_key_of(kind, copy.end);
  }
  return encode_call(plan);
}

// A backup reads pages, takes a timestamp without moving the clock, and sets only service safe points of backups.
bool is_any_page_request(ByteView /*request*/) { return true; }
bool asks_for_current_timestamp(ByteView request) { return decode_timestamp_call(request) == mvcc::Timestamp{0}; }
bool is_safe_point_of_backup(ByteView request) {
  const std::optional<ServiceSafePointCommand> command = decode_service_safe_point_command(request);
  return command && command->name.starts_with(kBackupSafePointPrefix);
}

}  // namespace

AdminRpcHandlers::~AdminRpcHandlers() {
  waiting_.for_each([this](const Waiting& call) {
    for (const Ticket ticket : call.tickets) {
      space_.abandon(ticket);
    }
  });
}

void AdminRpcHandlers::add_to(service::OperatorCalls& calls) {
  const auto add = [&](std::string_view name, bool needs_root, void (AdminRpcHandlers::*serve)(const Buffer&, Done)) {
    calls[call_name(kind(), name)] = {
        needs_root, [this, serve](const Buffer& request, Done done) { (this->*serve)(request, std::move(done)); }};
    calls[call_name(kind(), name)].needs_operator = false;  // they concern only the ranges
  };
  add(kNodesCall, false, &AdminRpcHandlers::serve_nodes);
  add(kListCall, false, &AdminRpcHandlers::serve_list);
  add(kMapCall, false, &AdminRpcHandlers::serve_map);
  add(kAdminCommandCall, true, &AdminRpcHandlers::serve_admin_command);
  add(kPlanCall, true, &AdminRpcHandlers::serve_plan);
  add(kHotKeysCall, true, &AdminRpcHandlers::serve_hot_keys);
  calls[call_name(kind(), kHotKeysCall)].is_polled = true;
  add(kCopiesCall, false, &AdminRpcHandlers::serve_copies);
  for (const std::string_view name : {kNodesCall, kListCall, kCopiesCall}) {
    calls[call_name(kind(), name)].is_for_recovery = true;
  }
  add(kSetAsideCall, false, &AdminRpcHandlers::serve_set_aside);
  add(kReadSetAsideCall, true, &AdminRpcHandlers::serve_read_set_aside);
  calls[call_name(kind(), kReadSetAsideCall)].is_polled = true;
  add(kDeleteSetAsideCall, true, &AdminRpcHandlers::serve_delete_set_aside);
  if (transactions_ == nullptr) {
    add(kDumpCall, true, &AdminRpcHandlers::serve_dump);
    calls[call_name(kind(), kDumpCall)].is_polled = true;
    calls[call_name(kind(), kDumpCall)].is_for_backup = is_any_page_request;
    return;
  }
  add(kReportCall, false, &AdminRpcHandlers::serve_report);
  add(kTimestampCall, true, &AdminRpcHandlers::serve_timestamp);
  add(kServiceSafePointCall, true, &AdminRpcHandlers::serve_service_safe_point);
  add(kGcCall, true, &AdminRpcHandlers::serve_gc);
  add(kPageCall, true, &AdminRpcHandlers::serve_backup_page);
  calls[call_name(kind(), kPageCall)].is_polled = true;
  calls[call_name(kind(), kPageCall)].is_for_backup = is_any_page_request;
  calls[call_name(kind(), kTimestampCall)].is_for_backup = asks_for_current_timestamp;
  calls[call_name(kind(), kServiceSafePointCall)].is_for_backup = is_safe_point_of_backup;
}

std::unexpected<Error> AdminRpcHandlers::malformed() { return fail(ErrorCode::invalid, "the request is malformed"); }

std::unexpected<Error> AdminRpcHandlers::refusal_of(const Reply& reply) {
  const char* const default_reason =
      reply.code == ReplyCode::busy ? "the range is busy" : "the range or its leader has changed";
  return fail(reply.code == ReplyCode::invalid ? ErrorCode::invalid : ErrorCode::busy,
              !reply.reason.empty() ? reply.reason : default_reason);
}

// ---- this node's view -----------------------------------------------------------------------------------

Result<const Descriptor*> AdminRpcHandlers::locate(ByteView key) const {
  if (const std::optional<RangeView> range = space_.locate(bound_of(kind(), key))) {
    return range->descriptor;
  }
  return fail(ErrorCode::busy, "this node does not know the range of the key `" + key_text(key) + "` yet");
}

NodeList AdminRpcHandlers::list_nodes() {
  const RangeStatistics& statistics = statistics_.current();
  return {.nodes = statistics.nodes, .replicas = replicas(), .ranges = statistics.ranges};
}

Result<RangeList> AdminRpcHandlers::list_ranges(const ListQuery& query) const {
  const RangeTable& range_table = space_.range_table();
  const RangeEntry* first =
      query.range.is_none() ? range_table.find(bound_of(kind(), query.from)) : range_table.find(query.range);
  if (first == nullptr && query.range.is_none()) {
    return fail(ErrorCode::busy, "there is no range yet: ranges are created once all members run with " +
                                     std::string(listen_flag(kind())));
  }
  if (first == nullptr) {
    return fail(ErrorCode::not_found, "there is no range " + std::to_string(query.range.value()) +
                                          (range_table.gone.contains(query.range) ? " any more" : "") +
                                          "; `quorate range list` shows all");
  }
  const std::vector<NodeView> nodes = space_.nodes();
  std::map<RangeId, const Step*> steps;
  for (const Step& step : space_.steps()) {
    steps.emplace(step.range, &step);
    steps.emplace(step.source, &step);
  }
  const std::map<RangeId, Blocker>& blocked = statistics_.current().blocked;
  RangeList list;
  std::size_t key_bytes = 0;
  for (auto at = range_table.ranges.find(first->descriptor.start); at != range_table.ranges.end(); ++at) {
    if (list.ranges.size() >= std::clamp<std::uint64_t>(query.limit, 1, kMaxListedRanges) ||
        key_bytes > kMaxListedKeyBytes) {
      list.next = user_key_of(kind(), at->first);
      break;
    }
    const RangeView view = space_.view_of(at->second);
    const auto step = steps.find(view.descriptor->id);
    const auto blocker = blocked.find(view.descriptor->id);
    list.ranges.push_back({.descriptor = with_user_keys(*view.descriptor),
                           .left = at == range_table.ranges.begin() ? RangeId() : std::prev(at)->second.descriptor.id,
                           .leader = view.leader,
                           .size_bytes = view.size_bytes,
                           .load = view.load,
                           .condition = condition_of(view, nodes, replicas()),
                           .step = step == steps.end() ? std::nullopt : std::optional(*step->second),
                           .pending = {view.pending.begin(), view.pending.end()},
                           .blocker = blocker == blocked.end() ? Blocker() : blocker->second});
    key_bytes += at->first.size();
  }
  return list;
}

void AdminRpcHandlers::serve_nodes(const Buffer& /*request*/, Done done) { done(encode_call(list_nodes())); }

void AdminRpcHandlers::serve_list(const Buffer& request, Done done) {
  const std::optional<ListQuery> query = decode_list_query(request.view());
  const Result<RangeList> list = query ? list_ranges(*query) : malformed();
  done(list ? Result<std::string>(encode_call(*list)) : std::unexpected(list.error()));
}

void AdminRpcHandlers::serve_map(const Buffer& request, Done done) {
  const std::optional<MapQuery> query = decode_map_query(request.view());
  done(query ? Result<std::string>(draw_map(*query, list_nodes(), space_.ranges(), space_.steps())) : malformed());
}

void AdminRpcHandlers::serve_hot_keys(const Buffer& /*request*/, Done done) {
  RangeList list;
  for (const RangeView& range : space_.ranges()) {
    if (!range.hot_key.empty() && !range.leader.is_none()) {
      list.ranges.push_back({.descriptor = with_user_keys(*range.descriptor),
                             .leader = range.leader,
                             .load = range.load,
                             .hot_key = std::string(range.hot_key)});
    }
  }
  done(encode_call(list));
}

// ---- replicas that are set aside ------------------------------------------------------------------------

Result<SetAsideQuery> AdminRpcHandlers::own_set_aside_query(const Buffer& request) const {
  std::optional<SetAsideQuery> query = decode_set_aside_query(request.view());
  if (!query) {
    return malformed();
  }
  if (query->node != self_) {
    return fail(ErrorCode::foreign, "the call is for another node");
  }
  return std::move(*query);
}

void AdminRpcHandlers::serve_set_aside(const Buffer& /*request*/, Done done) {
  SetAsideList list{.node = self_};
  for (const RangeState& state : space_.set_aside()) {
    list.ranges.push_back({.descriptor = with_user_keys(state.descriptor), .size_bytes = state.size_bytes});
  }
  done(encode_call(list));
}

void AdminRpcHandlers::serve_read_set_aside(const Buffer& request, Done done) {
  const Result<SetAsideQuery> query = own_set_aside_query(request);
  const Result<Reply> page = query ? space_.read_set_aside(query->range, query->from) : std::unexpected(query.error());
  done(page ? Result<std::string>(encode_reply(*page).view()) : std::unexpected(page.error()));
}

void AdminRpcHandlers::serve_delete_set_aside(const Buffer& request, Done done) {
  const Result<SetAsideQuery> query = own_set_aside_query(request);
  const Status deleted = query ? space_.delete_set_aside(query->range) : std::unexpected(query.error());
  done(deleted ? Result<std::string>() : std::unexpected(deleted.error()));
}

// ---- calls that wait for the key space ------------------------------------------------------------------

void AdminRpcHandlers::serve_admin_command(const Buffer& request, Done done) {
  std::optional<AdminCommand> command = decode_admin_command(request.view());
  if (!command) {
    done(malformed());
    return;
  }
  if (auto* split = std::get_if<SplitCommand>(&*command)) {
    if (const Status encoded = encode_split_keys(kind(), *split); !encoded) {
      done(std::unexpected(encoded.error()));
      return;
    }
  }
  Waiting& call = wait(std::move(done));
  call.tickets.push_back(
      space_.run_admin_command(std::move(*command), call.deadline,
                               Callback<const Status&>::to<&AdminRpcHandlers::on_command_done>(this, call.ticket)));
}

void AdminRpcHandlers::on_command_done(std::uint64_t number, const Status& status) {
  waiting_.pass(number, status ? Result<std::string>() : std::unexpected(status.error()));
}

void AdminRpcHandlers::serve_plan(const Buffer& request, Done done) {
  std::optional<AdminCommand> command = decode_admin_command(request.view());
  auto* recover = command ? std::get_if<RecoverCommand>(&*command) : nullptr;
  if (recover == nullptr) {
    done(malformed());
    return;
  }
  Waiting& call = wait(std::move(done));
  const auto to = Callback<const Result<RecoveryPlan>&>::to<&AdminRpcHandlers::on_planned>(this, call.ticket);
  call.tickets.push_back(space_.plan_recovery(std::move(*recover), call.deadline, to));
}

void AdminRpcHandlers::on_planned(std::uint64_t number, const Result<RecoveryPlan>& plan) {
  if (!plan) {
    waiting_.pass(number, std::unexpected(plan.error()));
    return;
  }
  waiting_.pass(number, encode_with_user_keys(kind(), *plan));
}

void AdminRpcHandlers::serve_copies(const Buffer& /*request*/, Done done) {
  done(encode_with_user_keys(kind(), {.copies = space_.local_copies()}));
}

/// Serves one page of a dump. The request for the first page names no range, so the range is looked up by key.
void AdminRpcHandlers::serve_dump(const Buffer& request, Done done) {
  std::optional<Request> wanted = decode_request(request);
  const Dump* dump = wanted ? std::get_if<Dump>(&wanted->operation) : nullptr;
  if (dump == nullptr) {
    done(malformed());
    return;
  }
  if (dump->view == 0) {
    const Result<const Descriptor*> range = locate(dump->from.view());
    if (!range) {
      done(std::unexpected(range.error()));
      return;
    }
    wanted->range = (*range)->id;
    wanted->version = (*range)->version;
  }
  Waiting& call = wait(std::move(done));
  call.tickets.push_back(space_.route(std::move(*wanted), call.deadline,
                                      ReplyCallback::to<&AdminRpcHandlers::on_dumped>(this, call.ticket)));
}

void AdminRpcHandlers::on_dumped(std::uint64_t number, const Reply& reply) {
  waiting_.pass(number,
                reply.code == ReplyCode::done ? Result<std::string>(encode_reply(reply).view()) : refusal_of(reply));
}

}  // namespace quorate::ranges
