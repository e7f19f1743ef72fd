#include "ranges/tikv/http_api.h"

#include <algorithm>
#include <cctype>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

#include "base/text.h"
#include "codec/json.h"
#include "env/timer.h"

namespace quorate::ranges::tikv {
namespace {

constexpr std::string_view kPrefix = "/pd/api/v1/";
constexpr std::size_t kChunkBytes = 128U << 10;

rpc::HttpResponse json_response(std::string body, int status = 200) {
  return {.status = status, .content_type = "application/json; charset=UTF-8", .body = std::move(body) + "\n"};
}

std::uint64_t mebibytes(std::uint64_t bytes) { return (bytes + (1U << 20) - 1) >> 20; }

std::string upper_hex(ByteView key) {
  std::string hex = bytes_to_hex(key);
  std::ranges::transform(hex, hex.begin(), [](unsigned char digit) { return static_cast<char>(std::toupper(digit)); });
  return hex;
}

std::optional<std::string> hex_to_bytes(std::string_view digits) {
  const bool is_valid = digits.size() % 2 == 0 && digits.find_first_not_of("0123456789abcdefABCDEF") == digits.npos;
  return is_valid ? std::optional(bytes_from_hex(lower_case(digits))) : std::nullopt;
}

/// Decodes a key in a path: hexadecimal digits, or the escapes of a URL's query.
std::optional<std::string> key_in_path(std::string_view text, bool is_hex) {
  if (is_hex) {
    return hex_to_bytes(text);
  }
  std::string key;
  for (; !text.empty(); text.remove_prefix(text.front() == '%' ? 3 : 1)) {
    std::optional<std::string> byte;
    if (text.front() == '%') {
      byte = hex_to_bytes(text.substr(1, 2));
    } else {
      byte = std::string(1, text.front() == '+' ? ' ' : text.front());
    }
    if (!byte || byte->empty()) {
      return std::nullopt;
    }
    key += *byte;
  }
  return key;
}

/// Removes `prefix` from `path`, if it is there.
bool consume(std::string_view& path, std::string_view prefix) {
  const bool is_there = path.starts_with(prefix);
  path.remove_prefix(is_there ? prefix.size() : 0);
  return is_there;
}

json::Object member_json(const PdMemberUrl& member) {
  json::Object object;
  return object.text("name", member.name)
      .number("member_id", member.id.value())
      .add("client_urls", json::texts({member.url}));
}

std::string full_member_json(const PdMemberUrl& member) {
  return member_json(member)
      .add("peer_urls", json::texts({member.url}))
      .text("binary_version", "v" + std::string(kTikvVersion))
      .done();
}

std::string region_json(const RangeView& view, const std::vector<NodeView>& nodes) {
  const Descriptor& range = *view.descriptor;
  const auto peer = [&range](NodeId node) {
    json::Object object;
    object.number("id", node.value()).number("store_id", node.value());
    return range.has_voter(node)
               ? object.text("role_name", "Voter").done()
               : object.number("role", 1).text("role_name", "Learner").flag("is_learner", true).done();
  };
  std::vector<NodeId> peers = range.voters;
  peers.insert(peers.end(), range.learners.begin(), range.learners.end());
  json::Object object;
  object.number("id", range.id.value()).text("start_key", upper_hex(range.start)).text("end_key", upper_hex(range.end));
  object.add("epoch",
             json::Object().number("conf_ver", range.members_index.value()).number("version", range.version).done());
  object.add("peers", json::list(peers, peer)).add("leader", peer(reported_leader_of(view, nodes)));
  if (!view.pending.empty()) {
    object.add("pending_peers", json::list(view.pending, peer));
  }
  return object.number("approximate_size", mebibytes(view.size_bytes)).done();
}

struct StoreTotals {
  std::uint64_t leaders = 0;
  std::uint64_t leader_bytes = 0;
  std::uint64_t regions = 0;
  std::uint64_t region_bytes = 0;
};

std::string_view store_state_name(const NodeView& node) {
  if (node.is_draining) {
    return "Offline";
  }
  if (node.health == NodeView::Health::up) {
    return "Up";
  }
  if (node.health == NodeView::Health::down) {
    return "Disconnected";
  }
  return "Down";
}

std::string store_json(const NodeView& node, const NodeEntry& entry, const StoreTotals& totals) {
  std::vector<std::string> labels;
  for (const auto& [key, value] : {std::pair("zone", node.zone), std::pair("host", node.host)}) {
    if (!value.empty()) {
      labels.push_back(json::Object().text("key", key).text("value", value).done());
    }
  }
  const std::string_view state = store_state_name(node);
  json::Object store;
  store.number("id", node.id.value()).text("address", entry.address).add("labels", json::list(labels));
  store.text("version", kTikvVersion).text("status_address", entry.address).text("state_name", state);
  json::Object status;
  status.number("leader_count", totals.leaders).number("leader_size", mebibytes(totals.leader_bytes));
  status.number("region_count", totals.regions).number("region_size", mebibytes(totals.region_bytes));
  return json::Object().add("store", store.done()).add("status", status.done()).done();
}

}  // namespace

/// Sends the list of all regions, one chunk per loop iteration. Ranges may change meanwhile, so the count comes last.
class HttpApi::RegionList final : public rpc::HttpProducer {
 public:
  RegionList(HttpApi& api, std::shared_ptr<rpc::HttpResponder> responder)
      : api_(api), responder_(std::move(responder)) {
    responder_->set_producer(this);
    responder_->begin(json_response(R"({"regions":[)"));
    on_writable();
  }
  ~RegionList() override { responder_->set_producer(nullptr); }
  RegionList(const RegionList&) = delete;
  RegionList& operator=(const RegionList&) = delete;

  void on_client_gone() override { end(); }
  void on_writable() override { timer_.arm_no_later_than(api_.context_.clock.now()); }

 private:
  /// The list is destroyed in the next loop iteration. Until then it holds its turn in the admission.
  void end() {
    is_done_ = true;
    on_writable();
  }
  void add_chunk(std::uint64_t) {
    if (is_done_) {
      api_.lists_.remove_if([this](const RegionList& list) { return &list == this; });
      return;
    }
    const Ranges& ranges = api_.context_.ranges;
    const std::vector<NodeView> nodes = ranges.nodes();
    const auto& entries = ranges.range_table().ranges;
    std::string chunk;
    auto entry = entries.lower_bound(next_);
    for (; entry != entries.end() && chunk.size() < kChunkBytes; ++entry) {
      chunk += (count_++ == 0 ? "" : ",") + region_json(ranges.view_of(entry->second), nodes);
    }
    if (entry == entries.end()) {
      responder_->add(chunk + R"(],"count":)" + std::to_string(count_) + "}\n");
      responder_->end();
      end();
      return;
    }
    next_ = entry->first;
    responder_->add(std::move(chunk));
    if (!is_done_ && responder_->unsent_bytes() <= rpc::kResumeBelowBytes) {
      on_writable();
    }
  }

  HttpApi& api_;
  const std::shared_ptr<rpc::HttpResponder> responder_;
  std::string next_;
  std::size_t count_ = 0;
  bool is_done_ = false;
  env::Timer timer_{api_.context_.loop, Callback<>::to<&RegionList::add_chunk>(this)};
};

HttpApi::HttpApi(Context& context, const PdResponses& pd) : context_(context), pd_(pd) {}
HttpApi::~HttpApi() = default;

void HttpApi::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  std::string_view path = std::string_view(request.target).substr(0, request.target.find('?'));
  const bool is_for_pd = consume(path, kPrefix);
  if (request.method != "GET") {
    responder->respond(
        {.status = 405,
         .body = "This port only reads. Change ranges and nodes with `quorate range` and `quorate member`.\n",
         .headers = {{"Allow", "GET"}}});
  } else if (is_for_pd && path == "regions") {
    lists_.emplace_back(*this, std::move(responder));
  } else if (is_for_pd) {
    responder->respond(
        get(path, request.target.contains("format=hex"))
            .value_or(rpc::HttpResponse{.status = 404,
                                        .body = "This part of PD's HTTP API is not implemented. Use "
                                                "`quorate range`, `quorate status` or `quorate doctor`.\n"}));
  } else if (path == "/config") {
    responder->respond(json_response(R"({"storage":{"api-version":1,"enable-ttl":true}})"));
  } else if (path == "/status") {
    responder->respond({});
  } else {
    responder->respond(
        {.status = 404, .body = "This port is for TiKV's clients. Metrics and the web UI are at the client URLs.\n"});
  }
}

std::optional<rpc::HttpResponse> HttpApi::get(std::string_view path, bool is_hex) const {
  const Ranges& ranges = context_.ranges;
  const rpc::HttpResponse malformed = json_response(json::text("the path does not end with a valid key or id"), 400);
  if (consume(path, "region/key/")) {
    const std::optional<std::string> key = key_in_path(path, is_hex);
    return key ? region(ranges.locate(*key)) : malformed;
  }
  if (const bool is_store = consume(path, "store/"); is_store || consume(path, "region/id/")) {
    const std::optional<std::uint64_t> id = parse_number<std::uint64_t>(path);
    const RangeEntry* entry = id ? ranges.range_table().find(RangeId(*id)) : nullptr;
    if (!id) {
      return malformed;
    }
    if (is_store) {
      return stores(NodeId(*id));
    }
    return region(entry == nullptr ? std::nullopt : std::optional(ranges.view_of(*entry)));
  }
  if (path == "min-resolved-ts" && context_.kind == KeySpaceKind::transactional) {
    return json_response(safe_timestamps());
  }
  if (path == "stores" || path == "leader") {
    return path == "stores" ? stores(std::nullopt) : leader();
  }
  std::string body;
  if (path == "health") {
    body = health();
  } else if (path == "members") {
    body = members();
  } else if (path == "regions/count") {
    body = json::Object().number("count", ranges.range_table().ranges.size()).done();
  } else if (path == "config") {
    body = config();
  } else if (path == "config/replicate") {
    body = replication();
  } else if (path == "config/cluster-version") {
    body = json::text(kTikvVersion);
  } else if (path == "version") {
    body = json::Object().text("version", "v" + std::string(kTikvVersion)).done();
  }
  return body.empty() ? std::nullopt : std::optional(json_response(body));
}

rpc::HttpResponse HttpApi::leader() const {
  const std::vector<PdMemberUrl> all = pd_.member_urls();
  const auto found = std::ranges::find(all, pd_.leader(), &PdMemberUrl::id);
  return found == all.end() ? json_response(json::text("the range table has no leader"), 503)
                            : json_response(full_member_json(*found));
}

/// All nodes are reported with this node's timestamp. A stale read above a node's own one is only slower.
std::string HttpApi::safe_timestamps() const {
  const mvcc::Timestamp ts = context_.ranges.safe_timestamp();
  json::Object stores;
  for (const NodeView& node : context_.ranges.nodes()) {
    stores.number(std::to_string(node.id.value()), ts);
  }
  return json::Object()
      .number("min_resolved_ts", ts)
      .flag("is_real_time", true)
      .add("stores_min_resolved_ts", stores.done())
      .done();
}

std::string HttpApi::members() const {
  const std::vector<PdMemberUrl> all = pd_.member_urls();
  json::Object object;
  object.add("header", json::Object().number("cluster_id", context_.pd_cluster().value()).done());
  object.add("members", json::list(all, full_member_json));
  if (const auto found = std::ranges::find(all, pd_.leader(), &PdMemberUrl::id); found != all.end()) {
    object.add("leader", full_member_json(*found)).add("etcd_leader", full_member_json(*found));
  }
  return object.done();
}

std::string HttpApi::health() const {
  const std::vector<NodeView> nodes = context_.ranges.nodes();
  return json::list(pd_.member_urls(), [&](const PdMemberUrl& member) {
    const auto node = std::ranges::find(nodes, member.id, &NodeView::id);
    return member_json(member).flag("health", node != nodes.end() && node->health == NodeView::Health::up).done();
  });
}

rpc::HttpResponse HttpApi::stores(std::optional<NodeId> only) const {
  const RangeTable& table = context_.ranges.range_table();
  std::map<NodeId, StoreTotals> totals;
  for (const auto& [start, entry] : table.ranges) {
    const RangeView view = context_.ranges.view_of(entry);
    ++totals[view.leader].leaders;
    totals[view.leader].leader_bytes += view.size_bytes;
    for (const NodeId voter : view.descriptor->voters) {
      ++totals[voter].regions;
      totals[voter].region_bytes += view.size_bytes;
    }
  }
  std::vector<std::string> found;
  for (const NodeView& node : context_.ranges.nodes()) {
    if (!only || node.id == *only) {
      found.push_back(store_json(node, table.nodes.at(node.id), totals[node.id]));
    }
  }
  if (!only) {
    return json_response(json::Object().number("count", found.size()).add("stores", json::list(found)).done());
  }
  return found.empty() ? json_response(json::text("store " + std::to_string(only->value()) + " not found"), 404)
                       : json_response(found.front());
}

rpc::HttpResponse HttpApi::region(const std::optional<RangeView>& view) const {
  return view ? json_response(region_json(*view, context_.ranges.nodes()))
              : json_response(json::text("region not found"), 404);
}

std::string HttpApi::replication() const {
  json::Object object;
  object.number("max-replicas", context_.ranges.options().placement.replicas).text("location-labels", "zone,host");
  return object.text("enable-placement-rules", "false").done();
}

std::string HttpApi::config() const {
  const KeySpaceOptions& options = context_.ranges.options();
  json::Object schedule;
  schedule.number("max-merge-region-size", mebibytes(options.placement.merge_max_bytes));
  schedule.text("max-store-down-time", std::to_string(options.dead_after / std::chrono::seconds(1)) + "s");
  const PdMemberUrl self = pd_.member_urls().front();
  json::Object object;
  object.text("name", self.name).text("advertise-client-urls", self.url).text("cluster-version", kTikvVersion);
  return object.add("schedule", schedule.done()).add("replication", replication()).done();
}

}  // namespace quorate::ranges::tikv
