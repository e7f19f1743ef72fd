#include "backup/run/source_cluster.h"

#include <algorithm>

#include "base/text.h"
#include "codec/crc32c.h"

namespace quorate::backup {
namespace {

constexpr auto kElectionPollInterval = std::chrono::milliseconds(250);

}  // namespace

Status Access::status() const {
  if (refusals.empty()) {
    return {};
  }
  return fail(refusals.front().code, "not every member accepts its login: " + refusals.front().text);
}

Status SourceCluster::refresh(Duration timeout) {
  // If the discovery fails, the known members can still say why, for example that the password has changed.
  const Status discovered = discover();
  std::string timeline;
  for (const KnownService& service : services_) {
    Archiver probe(env.members(), store,
                   {.service = service.source, .timeline = timeline, .lacks_quorum = settings.lacks_quorum});
    const Result<Response> head = head_of(probe, discovered ? timeout : Duration());
    QUORATE_TRY(head);
    timeline_ = timeline = head->timeline;
  }
  return discovered;
}

Status SourceCluster::discover() {
  std::vector<std::string> endpoints = settings.endpoints;
  for (const std::string& member : members_) {
    if (std::ranges::count(endpoints, member) == 0) {
      endpoints.push_back(member);
    }
  }
  const Result<Discovery> found = env.discover(endpoints);
  QUORATE_TRY(found);
  if (!found->members.empty()) {
    members_ = found->members;
  }
  return select_services(found->services);
}

Status SourceCluster::select_services(const std::set<std::string>& served) {
  const auto wanted = settings.services.empty() ? served : std::set(settings.services.begin(), settings.services.end());
  for (const std::string& name : wanted) {
    if (std::ranges::count(settings.known_services, name, &KnownService::name) == 0) {
      return fail(ErrorCode::invalid, "this version cannot back up the service " + name, "see --services");
    }
    if (!served.contains(name)) {
      return fail(ErrorCode::invalid, "--services: the cluster serves " + join(served, ", ") + ", but not " + name);
    }
  }
  services_ = settings.known_services;
  std::erase_if(services_, [&](const KnownService& one) { return !wanted.contains(one.name); });
  return {};
}

Result<Response> SourceCluster::head_of(Archiver& archiver, Duration timeout) {
  const Instant deadline = env.now() + timeout;
  for (bool is_first = true;; is_first = false) {
    Result<Response> head = archiver.head();
    if (head) {
      read_time_ms_ = head->time_ms;
      read_at_ = env.now();
      return head;
    }
    const bool may_wait = env.now() < deadline && !env.is_interrupted();
    if (head.error().code != ErrorCode::busy || !may_wait) {
      return head;
    }
    if (is_first) {
      env.warn("waiting: " + head.error().text);
    }
    env.sleep(kElectionPollInterval);
  }
}

Access SourceCluster::check_access() {
  std::set<std::string> sources;
  for (const KnownService& service : services_) {
    sources.insert(service.source);
  }
  Access access;
  for (std::size_t member = 0; !sources.empty() && member < env.members().size(); ++member) {
    std::size_t accepted = 0;
    for (const std::string& source : sources) {
      const Result<Response> head = env.members().call(member, source, {.kind = Request::Kind::head});
      if (head) {
        ++accepted;
      } else if (head.error().lacks_rights()) {
        access.refusals.push_back(head.error());
      } else {
        access.has_absent_member = true;
        break;
      }
    }
    access.has_accepting_member = access.has_accepting_member || accepted == sources.size();
  }
  return access;
}

std::int64_t SourceCluster::time_ms() const {
  return read_time_ms_ + (env.now() - read_at_) / std::chrono::milliseconds(1);
}

void SourceCluster::tell_all(const std::string& source, const Request& request) {
  for (std::size_t member = 0; member < env.members().size(); ++member) {
    static_cast<void>(env.members().call(member, source, request));
  }
}

void SourceCluster::report(const Failures& failures, std::chrono::milliseconds ttl) {
  if (services_.empty()) {
    return;
  }
  const std::string& source = services_.front().source;
  Request request{.kind = Request::Kind::report, .service = source, .max_age_ms = ttl.count()};
  request.reporter = (settings.is_continuous ? "run-" : "create-") + hex(codec::crc32c(settings.repository));
  for (const auto& [task, error] : failures) {
    std::string reason = error.text;
    reason.resize(std::min(reason.size(), health::BackupFailure::kMaxReasonBytes));
    request.failures.push_back({task, std::move(reason)});
  }
  tell_all(source, request);
}

}  // namespace quorate::backup
