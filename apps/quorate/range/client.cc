#include "range/client.h"

#include <algorithm>
#include <cstdio>
#include <thread>
#include <utility>

#include "base/text.h"
#include "ranges/admin/range_map.h"
#include "service/operator_call.h"

namespace quorate::range_cli {
namespace {

/// The timeout of a call must cover the server's request timeout plus the call's own timeout.
constexpr client::CallLimits kRangeLimits{.call_timeout_ms = 15'000, .allows_large_responses = true};

template <class Response>
Status take_response(std::optional<Response> decoded, Response& response) {
  if (!decoded) {
    return fail(ErrorCode::invalid, "the member's response is malformed");
  }
  response = std::move(*decoded);
  return {};
}

}  // namespace

RangeClient::RangeClient(std::string_view endpoints, const client::Security& security, std::chrono::seconds timeout)
    : cluster_(endpoints, security, kRangeLimits), timeout_(timeout) {}

Status RangeClient::connect(std::optional<ranges::KeySpaceKind> wanted) {
  std::vector<std::string> reasons;
  while (reasons.size() < cluster_.endpoints().size()) {
    const Status requested = fetch_key_spaces(wanted);
    if (requested || requested.error().code != ErrorCode::busy) {
      QUORATE_TRY(requested);
      learn_endpoints();
      return {};
    }
    reasons.push_back(requested.error().text);
  }
  return fail(ErrorCode::io, join(reasons, "; ") + (reasons.empty() ? "" : ". ") +
                                 "--endpoints needs the client URL of a member, as for `quorate status`, not its "
                                 "address for TiKV's clients");
}

Status RangeClient::fetch_key_spaces(std::optional<ranges::KeySpaceKind> wanted) {
  key_spaces_.clear();
  for (const ranges::KeySpaceKind kind : ranges::kKeySpaceKinds) {
    if (wanted.value_or(kind) != kind) {
      continue;
    }
    use(kind);
    const Result<std::string> response = call_this_member(Access::any_user, ranges::kNodesCall, "");
    if (response || response.error().code != ErrorCode::foreign) {
      QUORATE_TRY(take_nodes(response));
      key_spaces_.push_back(kind);
    }
  }
  if (key_spaces_.empty()) {
    return leave_member_without(wanted);
  }
  use(key_spaces_.front());
  return {};
}

void RangeClient::learn_endpoints() {
  const Result<std::string> response = cluster_.call(cluster_.current(), kDescribeMethod, "");
  const std::optional<MembershipView> view = response ? doctor::read_membership_view(*response) : std::nullopt;
  if (!view) {
    return;  // the given endpoints still work
  }
  for (const v1::MemberDescription& member : view->members) {
    const std::string endpoint = member.client_urls().empty() ? "" : endpoint_of_url(member.client_urls(0));
    if (!endpoint.empty()) {
      cluster_.add_endpoint(endpoint);
    }
  }
}

Result<std::string> RangeClient::call_this_member(Access access, std::string_view name, std::string_view request) {
  const std::string_view method = access == Access::root ? service::kCommandMethod : service::kInspectMethod;
  const Result<std::string> sent =
      cluster_.call_current(method, service::encode_operator_request(ranges::call_name(kind_, name), request));
  return sent ? service::decode_operator_response(*sent) : busy_unless_denied(sent.error());
}

std::unexpected<Error> RangeClient::leave_member_without(std::optional<ranges::KeySpaceKind> kind) {
  const std::string endpoint = cluster_.current();
  cluster_.use_next();
  const std::string what = kind ? std::string(ranges::adjective_of(*kind)) + " key space" : "ranges";
  const std::string flag =
      kind ? std::string(ranges::listen_flag(*kind)) : join(ranges::kKeySpaceKinds, " or ", ranges::listen_flag);
  return fail(ErrorCode::busy, endpoint + " serves no " + what + ": start all members with " + flag + " HOST:PORT");
}

Result<std::string> RangeClient::call(Access access, std::string_view name, std::string_view request) {
  Result<std::string> response = call_this_member(access, name, request);
  if (!response && response.error().code == ErrorCode::foreign) {
    return leave_member_without(kind_);
  }
  return response;
}

Result<std::string> RangeClient::call_node(NodeId node, std::string_view name, std::string_view request) {
  for (std::size_t tried = 0; tried < cluster_.endpoints().size(); ++tried) {
    const std::size_t before = cluster_.position();
    Result<std::string> response = call_this_member(Access::root, name, request);
    if (!response && response.error().code == ErrorCode::foreign) {
      cluster_.use_next();
    } else if (cluster_.position() == before || response || response.error().code != ErrorCode::busy) {
      return response;
    }
  }
  return fail(ErrorCode::busy, name_of(node) + " does not respond at any known endpoint; add its own to --endpoints");
}

Status RangeClient::repeat(const std::function<Status()>& attempt) const {
  client::RetrySchedule schedule(timeout_);
  Progress progress;
  while (true) {
    if (is_interrupted()) {
      return fail(ErrorCode::io, "interrupted");
    }
    Status done = attempt();
    if (done || done.error().code != ErrorCode::busy) {
      return done;
    }
    const std::optional<std::chrono::milliseconds> pause =
        schedule.pause_after_failure(std::chrono::steady_clock::now());
    if (!pause) {
      return fail(ErrorCode::busy, "no progress within " + std::to_string(timeout_.count()) + " s (--wait): " +
                                       done.error().text + ". Run `quorate doctor` to find the cause");
    }
    if (!is_quiet_) {
      progress.report("waiting: " + done.error().text);
    }
    std::this_thread::sleep_for(*pause);
  }
}

std::vector<std::string> RangeClient::query_all_members(std::string_view name) {
  std::vector<std::string> responses;
  for (std::size_t requested = 0; requested < cluster_.endpoints().size(); ++requested) {
    const std::size_t before = cluster_.position();
    if (Result<std::string> response = call(Access::any_user, name, "")) {
      responses.push_back(std::move(*response));
    }
    if (cluster_.position() == before) {
      cluster_.use_next();
    }
  }
  return responses;
}

Status RangeClient::run_admin_command(const ranges::AdminCommand& command) {
  const std::string request = ranges::encode_call(command);
  Status done = repeat([&]() -> Status {
    QUORATE_TRY(call(Access::root, ranges::kAdminCommandCall, request));
    return {};
  });
  if (!done && done.error().code == ErrorCode::busy) {
    done.error().text += ". The change may still happen, and it is safe to repeat the command";
  }
  return done;
}

Result<ranges::RangeList> RangeClient::list(const ranges::ListQuery& query) {
  ranges::RangeList page;
  const auto fetch = [&]() -> Status {
    const Result<std::string> response = call(Access::any_user, ranges::kListCall, ranges::encode_call(query));
    QUORATE_TRY(response);
    return take_response(ranges::decode_range_list(*response), page);
  };
  QUORATE_TRY(repeat(fetch));
  if (page.ranges.empty()) {
    return fail(ErrorCode::invalid, "the member's response has no range");
  }
  return page;
}

Status RangeClient::for_each_range(ranges::ListQuery query,
                                   const std::function<void(const ranges::RangeReport&)>& visit) {
  for (ranges::RangeId last; query.limit > 0;) {
    const Result<ranges::RangeList> page = list(query);
    QUORATE_TRY(page);
    for (const ranges::RangeReport& range : page->ranges) {
      // After a merge, a page begins with the last range of the page before it.
      if (std::exchange(last, range.descriptor.id) != range.descriptor.id && query.limit > 0) {
        visit(range);
        --query.limit;
      }
    }
    query = {.from = page->next, .limit = page->next.empty() ? 0 : query.limit};
  }
  return {};
}

Status RangeClient::take_nodes(const Result<std::string>& response) {
  QUORATE_TRY(response);
  return take_response(ranges::decode_node_list(*response), nodes_[std::to_underlying(kind_)]);
}

Status RangeClient::refresh_nodes() {
  return repeat([this] { return take_nodes(call(Access::any_user, ranges::kNodesCall, "")); });
}

Result<const ranges::NodeTotals*> RangeClient::find_node(std::string_view name) const {
  std::vector<const ranges::NodeTotals*> found;
  for (const ranges::NodeTotals& one : nodes().nodes) {
    if (one.node.name == name || hex(one.node.id.value()) == name) {
      found.push_back(&one);
    }
  }
  if (found.size() > 1) {
    return fail(ErrorCode::invalid, "several nodes are named " + std::string(name),
                "specify the node by its ID, as shown by `quorate range list-nodes`");
  }
  if (found.empty()) {
    return fail(ErrorCode::not_found, "the cluster has no node " + std::string(name) +
                                          " (it may have been removed); it has " +
                                          join(nodes().nodes, ", ", [](const auto& one) { return one.node.name; }));
  }
  return found.front();
}

Result<std::vector<NodeId>> RangeClient::find_nodes(std::string_view names) const {
  std::vector<NodeId> ids;
  for (const std::string_view name : split_items(names)) {
    const Result<const ranges::NodeTotals*> node = find_node(name);
    QUORATE_TRY(node);
    ids.push_back((*node)->node.id);
  }
  std::ranges::sort(ids);
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  return ids;
}

std::string RangeClient::name_of(NodeId node) const {
  return node.is_none() ? "" : ranges::node_name(node, nodes().nodes);
}

std::string RangeClient::names_of(const std::vector<NodeId>& nodes) const {
  std::vector<std::string> names;
  for (const NodeId node : nodes) {
    names.push_back(name_of(node));
  }
  std::ranges::sort(names);
  return join(names, ",");
}

}  // namespace quorate::range_cli
