#include "ranges/tikv/api.h"

#include <cstdint>
#include <string>
#include <utility>
#include <variant>

#include "codec/field_writer.h"

namespace quorate::ranges::tikv {
namespace {

struct MethodRow {
  std::string_view path;
  CallKind call;
  bool is_stream = false;
};

/// The gRPC methods that are not listed in kCommands.
constexpr MethodRow kMethodRows[] = {
    {"/tikvpb.Tikv/BatchCommands", BatchCall{}, true},
    {"/tikvpb.Tikv/SplitRegion", PdCall::store_split},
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
    {"/keyspacepb.Keyspace/LoadKeyspace", MissingCall{kNoApiV2}},
};

/// The methods that need a transactional key space. On the RawKV port their error points to the transactional port.
constexpr MethodRow kTransactionalRows[] = {
    {"/pdpb.PD/Tso", TimestampCall{}, true},
    {"/pdpb.PD/GetGCSafePoint", PdCall::safe_point},
    {"/pdpb.PD/UpdateGCSafePoint", PdCall::update_safe_point},
    {"/pdpb.PD/UpdateServiceGCSafePoint", PdCall::update_service_safe_point},
    {"/etcdserverpb.KV/Range", PdCall::saved_safe_point},
    {"/tikvpb.Tikv/UnsafeDestroyRange", DestroyCall{}},
    {"/tikvpb.Tikv/KvGC", MissingCall{kNoGcCommand}},
    {"/tikvpb.Tikv/KvFlush", MissingCall{kNoPipelining}},
    {"/tikvpb.Tikv/KvBufferBatchGet", MissingCall{kNoPipelining}},
    {"/tikvpb.Tikv/KvCheckSecondaryLocks",
     MissingCall{"quorate: async commit is not implemented, so no lock needs it"}},
};

}  // namespace

rpc::ServerLimits port_limits(rpc::ServerLimits general) {
  general.max_message_bytes = 4 * kMaxWriteBytes;  // one BatchCommands message carries many commands
  general.max_partial_bytes = 2 * general.max_message_bytes;
  general.max_concurrent_streams = 1024;  // as in TiKV
  general.max_http_body_bytes = 4U << 10;
  general.idle_keepalive_min_time = general.keepalive_min_time;  // the Java client always pings, every 10 s
  return general;
}

Api::Api(Context context, PdMember self)
    : context_(std::move(context)),
      commands_(context_),
      streams_(context_, commands_),
      timestamps_(context_),
      destroy_range_(context_),
      pd_(context_, std::move(self)) {
  for (const Command& command : kCommands) {
    add_method("/tikvpb.Tikv/" + std::string(command.name), &command, false);
  }
  for (const MethodRow& row : kMethodRows) {
    add_method(std::string(row.path), row.call, row.is_stream);
  }
  const bool is_raw = context_.kind == KeySpaceKind::raw;
  for (const MethodRow& row : kTransactionalRows) {
    add_method(std::string(row.path), is_raw ? MissingCall{wrong_port_text(context_.kind)} : row.call, row.is_stream);
  }
}

void Api::add_method(const std::string& path, CallKind kind, bool is_stream) {
  const auto id = static_cast<std::uint32_t>(kinds_.size());
  methods_[path] = {.path = path, .client_streams = is_stream, .server_streams = is_stream, .id = id};
  kinds_.push_back(kind);
}

void Api::begin_graceful_stop() {
  context_.is_stopping = true;
  streams_.drain();
  timestamps_.end_all();
}

const rpc::Method* Api::find(std::string_view path) const {
  const auto found = methods_.find(path);
  return found == methods_.end() ? nullptr : &found->second;
}

bool Api::serves(std::string_view service) const {
  const std::string prefix = "/" + std::string(service) + "/";
  const auto first = methods_.lower_bound(prefix);
  return first != methods_.end() && first->first.starts_with(prefix);
}

void Api::on_call(rpc::Call& call) {
  const CallKind& kind = kinds_[call.method().id];
  const bool is_batch = std::holds_alternative<BatchCall>(kind);
  if (!is_batch && !std::holds_alternative<TimestampCall>(kind)) {
    return;
  }
  if (context_.is_stopping) {
    call.finish(rpc::Code::unavailable, kStopping);
  } else if (is_batch) {
    streams_.open(call);
  } else {
    timestamps_.open(call);
  }
}

void Api::on_message(rpc::Call& call, Buffer message) {
  const CallKind& kind = kinds_[call.method().id];
  if (std::holds_alternative<BatchCall>(kind)) {
    call.owner->on_message(call, context_.requests.counted(std::move(message)));
  } else if (std::holds_alternative<TimestampCall>(kind)) {
    call.owner->on_message(call, std::move(message));
  } else if (const Command* const* const command = std::get_if<const Command*>(&kind)) {
    commands_.start(**command, context_.requests.counted(std::move(message)), call);
  } else if (const PdCall* const pd_call = std::get_if<PdCall>(&kind)) {
    pd_.serve(*pd_call, call, std::move(message));
  } else if (std::holds_alternative<DestroyCall>(kind)) {
    destroy_range_.serve(call, message.view());
  } else if (const MissingCall* const missing = std::get_if<MissingCall>(&kind)) {
    call.finish(rpc::Code::unimplemented, missing->text);
  } else {
    constexpr std::uint64_t kServing = 1, kNotServing = 2;
    context_.responses.finish(call,
                              codec::FieldWriter().number(1, context_.is_stopping ? kNotServing : kServing).take());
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

/// Serves the few HTTP endpoints that TiKV's clients use: tools read the API version from a store's status address, and
/// the Rust client's tests ask for the number of regions.
void Api::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  const std::string_view path = std::string_view(request.target).substr(0, request.target.find('?'));
  rpc::HttpResponse response;
  if (request.method == "GET" && path == "/config") {
    response.content_type = "application/json";
    response.body = R"({"storage":{"api-version":1,"enable-ttl":true}})";
  } else if (request.method == "GET" && path == "/pd/api/v1/regions") {
    response.content_type = "application/json";
    response.body = R"({"count":)" + std::to_string(context_.ranges.range_table().ranges.size()) + "}";
  } else if (request.method != "GET" || path != "/status") {
    response.status = 404;
    response.body = "This port is for TiKV's clients. Metrics and the web UI are at the client URLs.\n";
  }
  responder->respond(std::move(response));
}

}  // namespace quorate::ranges::tikv
