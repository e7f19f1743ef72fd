#include "ranges/tikv/api.h"

#include <cstdint>
#include <string>
#include <utility>
#include <variant>

#include "base/match.h"
#include "codec/field_writer.h"

namespace quorate::ranges::tikv {
namespace {

constexpr std::string_view kNoMetadata = "quorate: PD's MetaStorage is empty and cannot be written; use etcd's API";
constexpr std::string_view kNoEtcdApi =
    "quorate: this port has only etcd's member list and the key of the safe point; start the nodes with "
    "--tikv-serve-etcd-api, or use the client URLs";
constexpr std::string_view kRangePath = "/etcdserverpb.KV/Range";
constexpr std::string_view kPutPath = "/etcdserverpb.KV/Put";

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
    {"/pdpb.PD/QueryRegion", PdCall::query_regions, true},
    {"/pdpb.PD/ScanRegions", PdCall::scan_regions},
    {"/pdpb.PD/BatchScanRegions", PdCall::batch_scan_regions},
    {"/pdpb.PD/GetStore", PdCall::store},
    {"/pdpb.PD/GetAllStores", PdCall::all_stores},
    {"/pdpb.PD/SplitRegions", PdCall::split_regions},
    {"/pdpb.PD/SplitAndScatterRegions", PdCall::split_and_scatter},
    {"/pdpb.PD/ScatterRegion", PdCall::scatter},
    {"/pdpb.PD/GetOperator", PdCall::get_operator},
    {"/meta_storagepb.MetaStorage/Get", PdCall::get_metadata},
    {"/meta_storagepb.MetaStorage/Watch", MetadataWatch{}, true},
    {"/meta_storagepb.MetaStorage/Put", MissingCall{kNoMetadata}},
    {"/meta_storagepb.MetaStorage/Delete", MissingCall{kNoMetadata}},
    {"/etcdserverpb.Cluster/MemberList", PdCall::etcd_members},
    {"/grpc.health.v1.Health/Check", HealthCall{}},
    {"/keyspacepb.Keyspace/LoadKeyspace", MissingCall{kNoApiV2}},
    {"/keyspacepb.Keyspace/GetAllKeyspaces", MissingCall{kNoApiV2}},
    {"/keyspacepb.Keyspace/UpdateKeyspaceState", MissingCall{kNoApiV2}},
};

/// The methods that need a transactional key space. On the RawKV port their error points to the transactional port.
constexpr MethodRow kTransactionalRows[] = {
    {"/pdpb.PD/Tso", TimestampCall{}, true},
    {"/pdpb.PD/GetGCSafePoint", SafePointCall::get_gc_safe_point},
    {"/pdpb.PD/UpdateGCSafePoint", SafePointCall::update_gc_safe_point},
    {"/pdpb.PD/UpdateServiceGCSafePoint", SafePointCall::update_service_safe_point},
    {"/pdpb.PD/GetGCState", SafePointCall::get_gc_state},
    {"/pdpb.PD/GetAllKeyspacesGCStates", SafePointCall::get_all_gc_states},
    {"/pdpb.PD/AdvanceTxnSafePoint", SafePointCall::advance_txn_safe_point},
    {"/pdpb.PD/AdvanceGCSafePoint", SafePointCall::advance_gc_safe_point},
    {"/pdpb.PD/SetGCBarrier", SafePointCall::set_barrier},
    {"/pdpb.PD/DeleteGCBarrier", SafePointCall::delete_barrier},
    {"/pdpb.PD/SetGlobalGCBarrier", SafePointCall::set_global_barrier},
    {"/pdpb.PD/DeleteGlobalGCBarrier", SafePointCall::delete_global_barrier},
    {"/tikvpb.Tikv/GetStoreSafeTS", SafeTimestampCall{}},
    {"/tikvpb.Tikv/UnsafeDestroyRange", DestroyCall{}},
    {"/tikvpb.Tikv/KvGC", MissingCall{kNoGcCommand}},
    {"/tikvpb.Tikv/KvFlush", MissingCall{kNoPipelining}},
    {"/tikvpb.Tikv/KvBufferBatchGet", MissingCall{kNoPipelining}},
};

/// Stands for each method of etcd's API if it is not served. As a stream, it fits every kind of call.
constexpr std::string_view kAnyEtcdPath = "/etcdserverpb.";

bool is_etcd_path(std::string_view path) {
  return path.starts_with(kAnyEtcdPath) || path.starts_with("/v3lockpb.") || path.starts_with("/v3electionpb.");
}

}  // namespace

rpc::ServerLimits port_limits(rpc::ServerLimits general) {
  general.max_message_bytes = 4 * kMaxWriteBytes;  // one BatchCommands message carries many commands
  general.max_concurrent_streams = 1024;           // as in TiKV
  general.max_http_body_bytes = 4U << 10;
  general.idle_keepalive_min_time = general.keepalive_min_time;  // the Java client always pings, every 10 s
  return general;
}

Api::Api(Context context, PdMember self, rpc::Handler* etcd, std::size_t max_etcd_message_bytes)
    : context_(std::move(context)),
      etcd_(etcd),
      max_etcd_message_bytes_(max_etcd_message_bytes),
      commands_(context_),
      streams_(context_, commands_),
      timestamps_(context_),
      destroy_range_(context_),
      pd_(context_, std::move(self)),
      safe_points_(context_),
      http_(context_, pd_.responses()) {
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
  if (etcd_ == nullptr) {
    for (const std::string_view path : {kRangePath, kPutPath, kAnyEtcdPath}) {
      add_method(std::string(path), MissingCall{kNoEtcdApi}, path == kAnyEtcdPath);
    }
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
  for (rpc::Call* call : std::exchange(open_streams_, {})) {
    call->finish(rpc::Code::unavailable, kStopping);
  }
}

const rpc::Method* Api::find(std::string_view path) const {
  if (const auto found = methods_.find(path); found != methods_.end()) {
    return &found->second;
  }
  if (!is_etcd_path(path)) {
    return nullptr;
  }
  if (etcd_ != nullptr) {
    return etcd_->find(path);
  }
  return find(kAnyEtcdPath);
}

bool Api::serves(std::string_view service) const {
  const std::string prefix = "/" + std::string(service) + "/";
  const auto first = methods_.lower_bound(prefix);
  return first != methods_.end() && first->first.starts_with(prefix);
}

bool Api::is_etcd_method(const rpc::Call& call) const {
  return etcd_ != nullptr && is_etcd_path(call.method().path) && !methods_.contains(call.method().path);
}

std::optional<SafePointCall> Api::safe_point_call_of(const rpc::Call& call) const {
  const std::string_view path = context_.kind == KeySpaceKind::raw ? "" : std::string_view(call.method().path);
  if (path == kRangePath) {
    return SafePointCall::get_key;
  }
  if (path == kPutPath) {
    return SafePointCall::put_key;
  }
  return std::nullopt;
}

void Api::on_call(rpc::Call& call) {
  if (is_etcd_method(call)) {
    if (!safe_point_call_of(call)) {  // otherwise its message decides who serves it
      etcd_->on_call(call);
    }
    return;
  }
  const CallKind& kind = kinds_[call.method().id];
  if (!call.method().client_streams || std::holds_alternative<MissingCall>(kind)) {
    return;
  }
  if (context_.is_stopping) {
    call.finish(rpc::Code::unavailable, kStopping);
  } else if (std::holds_alternative<BatchCall>(kind)) {
    streams_.open(call);
  } else if (std::holds_alternative<TimestampCall>(kind)) {
    timestamps_.open(call);
  } else {
    open_streams_.insert(&call);
  }
}

void Api::on_message(rpc::Call& call, Buffer message) {
  if (is_etcd_method(call) || safe_point_call_of(call)) {
    serve_etcd(call, std::move(message));
    return;
  }
  const auto respond_with = [&](std::uint64_t number) {
    constexpr std::uint32_t kOnlyField = 1;
    finish_call(call, codec::FieldWriter().number(kOnlyField, number).take());
  };
  constexpr std::uint64_t kServing = 1, kNotServing = 2;
  std::visit(
      Match{[&](BatchCall) { call.owner->on_message(call, std::move(message)); },
            [&](TimestampCall) { call.owner->on_message(call, std::move(message)); },
            [&](const Command* one) { commands_.start(*one, std::move(message), call); },
            [&](PdCall one) {
              one == PdCall::query_regions ? query_regions(call, message.view())
                                           : pd_.serve(one, call, std::move(message));
            },
            [&](SafePointCall one) { safe_points_.serve(one, call, message.view()); },
            [&](DestroyCall) { destroy_range_.serve(call, message.view()); },
            [&](SafeTimestampCall) { respond_with(context_.ranges.safe_timestamp()); },
            [&](HealthCall) { respond_with(context_.is_stopping ? kNotServing : kServing); }, [&](MetadataWatch) {},
            [&](MissingCall missing) { call.finish(rpc::Code::unimplemented, missing.text); }},
      kinds_[call.method().id]);
}

/// The key of the safe point needs no user, like the rest of TiKV's protocol.
void Api::serve_etcd(rpc::Call& call, Buffer message) {
  const std::optional<SafePointCall> kind = safe_point_call_of(call);
  if (kind && is_for_safe_point_key(*kind, message.view())) {
    safe_points_.serve(*kind, call, message.view());
  } else if (etcd_ == nullptr) {
    call.finish(rpc::Code::unimplemented, kNoEtcdApi);
  } else {
    if (kind) {
      etcd_->on_call(call);
    }
    if (message.size() <= max_etcd_message_bytes_) {
      etcd_->on_message(call, std::move(message));
      return;
    }
    etcd_->on_call_gone(call);
    call.finish(rpc::Code::resource_exhausted, "grpc: received message larger than max (" +
                                                   std::to_string(message.size()) + " vs. " +
                                                   std::to_string(max_etcd_message_bytes_) + ")");
  }
}

void Api::query_regions(rpc::Call& call, ByteView message) {
  if (const std::optional<Refusal> refusal = check_pd_request(message, context_.pd_cluster())) {
    open_streams_.erase(&call);
    call.finish(refusal->code, refusal->text);
    return;
  }
  const Buffer response = Buffer::adopt(*pd_.responses().respond(PdCall::query_regions, message, true));
  call.send({&response, 1});
}

void Api::on_half_close(rpc::Call& call) {
  if (is_etcd_method(call)) {
    etcd_->on_half_close(call);
  } else if (call.owner != nullptr) {
    call.owner->on_half_close(call);
  } else if (!std::holds_alternative<MetadataWatch>(kinds_[call.method().id])) {
    open_streams_.erase(&call);
    call.finish(rpc::Code::ok);
  }
}

void Api::on_call_gone(rpc::Call& call) {
  open_streams_.erase(&call);
  if (is_etcd_method(call)) {
    etcd_->on_call_gone(call);  // it tells the call's owner, whoever that is
  } else if (call.owner != nullptr) {
    call.owner->on_call_gone(call);
  }
}

void Api::on_writable(rpc::Call& call) {
  if (is_etcd_method(call)) {
    etcd_->on_writable(call);
  }
}

}  // namespace quorate::ranges::tikv
