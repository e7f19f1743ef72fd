#include "ranges/tikv/api.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>

#include "codec/field_writer.h"

namespace quorate::tikv {
namespace {

struct BatchCall {};
struct HealthCall {};
/// The call is refused at its first message. Raw clients open the stream of timestamps, but never ask for one.
struct MissingCall {
  std::string_view text;
};

struct MethodRow {
  std::string_view path;
  std::variant<Command, PdCall, BatchCall, HealthCall, MissingCall> call;
  bool is_stream = false;
};

constexpr std::string_view kTransactional = "/tikvpb.Tikv/Kv";  ///< stands for all paths that begin so

constexpr MethodRow kMethodRows[] = {
    {"/tikvpb.Tikv/BatchCommands", BatchCall{}, true},
    {"/tikvpb.Tikv/RawGet", Command::get},
    {"/tikvpb.Tikv/RawBatchGet", Command::batch_get},
    {"/tikvpb.Tikv/RawPut", Command::put},
    {"/tikvpb.Tikv/RawBatchPut", Command::batch_put},
    {"/tikvpb.Tikv/RawDelete", Command::erase},
    {"/tikvpb.Tikv/RawBatchDelete", Command::batch_erase},
    {"/tikvpb.Tikv/RawScan", Command::scan},
    {"/tikvpb.Tikv/RawDeleteRange", Command::erase_range},
    {"/tikvpb.Tikv/RawGetKeyTTL", Command::get_ttl},
    {"/tikvpb.Tikv/RawCompareAndSwap", Command::compare_and_swap},
    {"/tikvpb.Tikv/RawChecksum", Command::checksum},
    {"/pdpb.PD/GetMembers", PdCall::members},
    {"/pdpb.PD/GetClusterInfo", PdCall::cluster_info},
    {"/pdpb.PD/GetRegion", PdCall::region},
    {"/pdpb.PD/GetPrevRegion", PdCall::previous_region},
    {"/pdpb.PD/GetRegionByID", PdCall::region_by_id},
    {"/pdpb.PD/ScanRegions", PdCall::scan_regions},
    {"/pdpb.PD/GetStore", PdCall::store},
    {"/pdpb.PD/GetAllStores", PdCall::all_stores},
    {"/pdpb.PD/SplitRegions", PdCall::split_regions},
    {"/grpc.health.v1.Health/Check", HealthCall{}},
    {"/pdpb.PD/Tso", MissingCall{kNoTransactions}, true},
    {kTransactional, MissingCall{kNoTransactions}},
    {"/keyspacepb.Keyspace/LoadKeyspace", MissingCall{kNoApiV2}},
};

}  // namespace

rpc::ServerLimits port_limits(rpc::ServerLimits general) {
  general.max_message_bytes = 4 * ranges::kMaxWriteBytes;  // one message of a stream has many commands
  general.max_partial_bytes = 2 * general.max_message_bytes;
  general.max_concurrent_streams = 1024;  // as TiKV
  general.max_http_body_bytes = 4U << 10;
  general.idle_keepalive_min_time = general.keepalive_min_time;  // the Java client always pings, every 10 s
  return general;
}

Api::Api(Context context, PdMember self)
    : context_(std::move(context)), commands_(context_), streams_(context_, commands_), pd_(context_, std::move(self)) {
  for (const MethodRow& row : kMethodRows) {
    const auto id = static_cast<std::uint32_t>(methods_.size());
    methods_[row.path] = {
        .path = std::string(row.path), .client_streams = row.is_stream, .server_streams = row.is_stream, .id = id};
  }
}

void Api::begin_to_stop() {
  context_.is_stopping = true;
  streams_.drain();
}

const rpc::Method* Api::find(std::string_view path) const {
  const auto found = methods_.find(path.starts_with(kTransactional) ? kTransactional : path);
  return found == methods_.end() ? nullptr : &found->second;
}

bool Api::serves(std::string_view service) const {
  const std::string prefix = "/" + std::string(service) + "/";
  return std::ranges::any_of(kMethodRows, [&](const MethodRow& row) { return row.path.starts_with(prefix); });
}

void Api::on_call(rpc::Call& call) {
  if (!std::holds_alternative<BatchCall>(kMethodRows[call.method().id].call)) {
    return;
  }
  if (context_.is_stopping) {
    call.finish(rpc::Code::unavailable, kStopping);
  } else {
    streams_.open(call);
  }
}

void Api::on_message(rpc::Call& call, Buffer message) {
  const auto& kind = kMethodRows[call.method().id].call;
  if (std::holds_alternative<BatchCall>(kind)) {
    call.owner->on_message(call, context_.requests.counted(std::move(message)));
  } else if (const Command* const command = std::get_if<Command>(&kind)) {
    commands_.start(*command, context_.requests.counted(std::move(message)), call);
  } else if (const PdCall* const pd_call = std::get_if<PdCall>(&kind)) {
    pd_.serve(*pd_call, call, std::move(message));
  } else if (const MissingCall* const missing = std::get_if<MissingCall>(&kind)) {
    call.finish(rpc::Code::unimplemented, missing->text);
  } else {
    constexpr std::uint64_t kServing = 1, kNotServing = 2;
    context_.answers.finish(call, codec::FieldWriter().number(1, context_.is_stopping ? kNotServing : kServing).take());
  }
}

void Api::on_half_close(rpc::Call& call) {
  if (call.owner == nullptr) {
    call.finish(rpc::Code::ok);
  } else {
    call.owner->on_half_close(call);
  }
}

void Api::on_call_gone(rpc::Call& call) {
  if (call.owner != nullptr) {
    call.owner->on_call_gone(call);
  }
}

/// Tools read the version of the API from a store's status address.
void Api::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  const std::string_view path = std::string_view(request.target).substr(0, request.target.find('?'));
  rpc::HttpResponse response;
  if (request.method == "GET" && path == "/config") {
    response.content_type = "application/json";
    response.body = R"({"storage":{"api-version":1,"enable-ttl":true}})";
  } else if (request.method != "GET" || path != "/status") {
    response.status = 404;
    response.body = "This port is for TiKV's clients. Metrics and the cluster's page are at the client URLs.\n";
  }
  responder->respond(std::move(response));
}

}  // namespace quorate::tikv
