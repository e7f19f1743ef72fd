#include "space/scan.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <iterator>
#include <optional>
#include <thread>
#include <utility>

#include "ranges/admin/key_text.h"
#include "ranges/hosting/flags.h"
#include "service/operator_call.h"

namespace quorate {
namespace {

constexpr int kUsagePageTimeoutMs = 10'000;
/// How long a scan waits for members that are busy, for example while a range splits or moves.
constexpr auto kMaxUsageStall = std::chrono::seconds(10);

struct ScannedService {
  std::string_view name;
  std::string_view method;  ///< the rights to ranges are in another group, so they need a ReadIndex
};
constexpr std::array<ScannedService, 4> kScannedServices{{
    {"etcd", service::kInspectMethod},
    {"zookeeper", service::kInspectMethod},
    {ranges::service_name(ranges::KeySpaceKind::raw), service::kCommandMethod},
    {ranges::service_name(ranges::KeySpaceKind::transactional), service::kCommandMethod},
}};

const health::ServiceReport* report_of_service(const NodeResponse& member, std::string_view name) {
  if (!member.view || !member.view->health) {
    return nullptr;
  }
  const std::vector<health::ServiceReport>& services = member.view->health->services;
  const auto found = std::ranges::find(services, name, &health::ServiceReport::name);
  return found == services.end() ? nullptr : &*found;
}

/// The members that run the service, in the order in which to try them. At a unix socket the caller may have more
/// rights. The leader has the latest writes.
std::vector<const NodeResponse*> members_to_scan(const std::vector<NodeResponse>& members, std::string_view name) {
  const MembershipView* const view = best_view(members);
  std::vector<const NodeResponse*> found;
  for (const NodeResponse& member : members) {
    if (report_of_service(member, name) != nullptr && view->find(member.view->node.id()) != nullptr) {
      found.push_back(&member);
    }
  }
  std::ranges::stable_sort(found, std::greater<>(), [name](const NodeResponse* member) {
    return std::pair(member->endpoint.starts_with("unix:"),
                     report_of_service(*member, name)->leader.value() == member->view->node.id());
  });
  return found;
}

Result<usage::Page> fetch_usage_page(client::FailoverClient& cluster, const std::string& endpoint,
                                     const ScannedService& scanned, const usage::Request& request) {
  const Result<std::string> response =
      cluster
          .call(endpoint, scanned.method,
                service::encode_operator_request(usage::call_of(scanned.name), usage::encode(request)))
          .and_then(service::decode_operator_response);
  if (!response && response.error().code == ErrorCode::foreign) {
    return fail(ErrorCode::foreign, endpoint + " runs a release without `quorate usage`", "upgrade the members");
  }
  QUORATE_TRY(response);
  std::optional<usage::Page> page = usage::decode_page(*response);
  if (!page) {
    return fail(ErrorCode::invalid, endpoint + " sent a malformed report");
  }
  return std::move(*page);
}

/// Chooses the member for each page.
class PageFetcher {
 public:
  PageFetcher(client::FailoverClient cluster, std::vector<const NodeResponse*> members, const ScannedService& scanned)
      : cluster_(std::move(cluster)), members_(std::move(members)), scanned_(scanned) {
    std::vector<std::string> endpoints;
    std::ranges::transform(members_, std::back_inserter(endpoints), &NodeResponse::endpoint);
    cluster_.set_endpoints(std::move(endpoints));
  }

  /// Tries each member, beginning with the current one. Returns the first error.
  Result<usage::Page> fetch(usage::Request& request) {
    const auto deadline = std::chrono::steady_clock::now() + kMaxUsageStall;
    for (;; std::this_thread::sleep_for(std::chrono::milliseconds(200))) {
      std::vector<Error> errors;
      Result<usage::Page> page;
      const bool has_page = cluster_.try_each([&](const std::string& endpoint) {
        page = fetch_usage_page(cluster_, endpoint, scanned_, request);
        if (!page) {
          errors.push_back(page.error());
          request.accepts_follower = true;
        }
        return page.has_value();
      });
      if (has_page) {
        follow(*page, request);
        return page;
      }
      if (!std::ranges::contains(errors, ErrorCode::busy, &Error::code) ||
          std::chrono::steady_clock::now() > deadline) {
        return std::unexpected(errors.front());
      }
    }
  }

 private:
  void follow(const usage::Page& page, usage::Request& request) {
    idle_redirects_ = page.position == request.position ? idle_redirects_ + 1 : 0;
    if (page.next_member.is_none()) {
      return;
    }
    const auto leader = std::ranges::find(members_, page.next_member.value(),
                                          [](const NodeResponse* member) { return member->view->node.id(); });
    if (leader != members_.end()) {
      cluster_.set_position(static_cast<std::size_t>(leader - members_.begin()));
    }
    // During an election, two members may name each other.
    request.accepts_follower |= leader == members_.end() || idle_redirects_ > members_.size();
  }

  client::FailoverClient cluster_;  ///< has the endpoints of `members_`, in their order
  const std::vector<const NodeResponse*> members_;
  const ScannedService& scanned_;
  std::size_t idle_redirects_ = 0;  ///< consecutive pages without progress
};

}  // namespace

std::vector<std::string> scannable_services(const std::vector<NodeResponse>& members) {
  std::vector<std::string> names;
  for (const ScannedService& scanned : kScannedServices) {
    if (!members_to_scan(members, scanned.name).empty()) {
      names.emplace_back(scanned.name);
    }
  }
  return names;
}

Result<usage::Report> scan_usage(ClusterClient& cluster, const std::vector<NodeResponse>& members,
                                 const std::string& service, const std::string& prefix,
                                 const std::function<Status(const usage::Report&)>& on_page) {
  const auto scanned = std::ranges::find(kScannedServices, service, &ScannedService::name);
  std::vector<const NodeResponse*> candidates = members_to_scan(members, service);
  if (scanned == kScannedServices.end() || candidates.empty()) {
    return fail(ErrorCode::not_found, "no member that responds runs this service", "see `quorate status`");
  }
  cluster.set_call_timeout(kUsagePageTimeoutMs);
  PageFetcher fetcher(cluster, std::move(candidates), *scanned);
  usage::Report report;
  for (usage::Request request{.prefix = prefix};;) {
    Result<usage::Page> page = fetcher.fetch(request);
    QUORATE_TRY(page);
    report.add(*page);
    if (page->is_last) {
      return report;
    }
    QUORATE_TRY(on_page(report));
    request.position = std::move(page->position);
    request.tally = std::move(page->tally);
  }
}

std::string usage_row_text(const usage::Row& row) {
  const bool is_plain = row.is_key || (!row.name.empty() && usage::is_separator(row.name.back()));
  return ranges::key_text(row.name) + (is_plain ? "" : "*");
}

std::string recent_period_text(const usage::Coverage& coverage) {
  return "the last " +
         (coverage.recent_seconds >= usage::kRecentSeconds ? "hour" : ranges::age_text(1000 * coverage.recent_seconds));
}

}  // namespace quorate
