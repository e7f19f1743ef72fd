#include "etcd/http/http_endpoints.h"

#include <algorithm>

#include "base/text.h"
#include "net/rpc/gzip.h"

namespace quorate::etcd::http {
namespace {

constexpr Duration kReadTimeout = std::chrono::seconds(5);

constexpr std::int32_t kNoSpaceAlarm = 1;
constexpr std::int32_t kCorruptAlarm = 2;

constexpr std::string_view kNoProfiles =
    "quorate is not a Go program, so it has no Go profiles. Use perf (perf record -g -p PID), /metrics and "
    "/debug/vars. See docs/operating/monitoring.md#cpu-profiles.\n";

// The encoding of etcdserverpb.RangeRequest{key: "health", limit: 1}, without and with `serializable` set.
constexpr std::string_view kLinearizableRead = "\x0A\x06health\x18\x01";
constexpr std::string_view kSerializableRead = "\x0A\x06health\x18\x01\x38\x01";

std::string_view text_of(service::Outcome outcome) {
  using service::Outcome;
  switch (outcome) {
    case Outcome::ok: return {};
    case Outcome::no_leader: return "etcdserver: no leader";
    case Outcome::leader_changed: return "etcdserver: leader changed";
    case Outcome::timed_out:
    case Outcome::timed_out_leader_lost:
    case Outcome::timed_out_connection: return "etcdserver: request timed out";
    case Outcome::too_many_requests: return "etcdserver: too many requests";
    case Outcome::corrupt: return "etcdserver: corrupt cluster";
    case Outcome::stopped: return "etcdserver: server stopped";
    default: break;  // the remaining outcomes have no text of their own
  }
  return "the read failed";
}

/// With `nonzero=NAME,NAME`, keeps only the series whose names begin with one of these, and whose values are not 0.
std::string select_metrics(std::string text, const quorate::http::Target& target) {
  const auto wanted = std::ranges::find(target.query, "nonzero", [](const auto& field) { return field.first; });
  if (wanted == target.query.end()) {
    return text;
  }
  constexpr std::size_t kMaxNames = 16;  // bounds the work
  auto names = split_items(wanted->second);
  names.resize(std::min(names.size(), kMaxNames));
  std::string selected = "# Selected series\n";
  for (const std::string_view line : split_items(text, '\n')) {
    if (!line.ends_with(" 0") && std::ranges::any_of(names, [line](auto name) { return line.starts_with(name); })) {
      selected.append(line).push_back('\n');
    }
  }
  return selected;
}

}  // namespace

HttpEndpoints::HttpEndpoints(KvService& service, const env::Clock& clock, std::function<std::string()> metrics,
                             Versions versions)
    : service_(service),
      clock_(clock),
      metrics_(std::move(metrics)),
      versions_(std::move(versions)),
      serializable_read_(*this, kSerializableRead),
      linearizable_read_(*this, kLinearizableRead) {}

HttpEndpoints::~HttpEndpoints() = default;

HttpEndpoints::Read::Read(HttpEndpoints& owner, std::string_view request)
    : check([this, request, &clock = owner.clock_] {
        ticket_ = service_.range(Buffer::copy_of(request), Client::node(clock.now() + kReadTimeout),
                                 service::ResponseCallback::to<&Read::on_response>(this));
      }),
      service_(owner.service_) {}

HttpEndpoints::Read::~Read() {
  if (ticket_ != 0) {
    service_.abandon(ticket_);
  }
}

void HttpEndpoints::Read::on_response(std::uint64_t, const service::Response& response) {
  ticket_ = 0;
  check.finish(text_of(response.outcome));
}

void HttpEndpoints::on_request(rpc::HttpRequest request, std::shared_ptr<rpc::HttpResponder> responder) {
  const quorate::http::Target target = quorate::http::parse_target(request.target);
  const std::string& path = target.path;
  if (vars_ && path == "/debug/vars") {
    responder->respond({.content_type = "application/json; charset=utf-8", .body = vars_()});
    return;
  }
  if (serves_profiles_ && path.starts_with("/debug/pprof")) {
    responder->respond({.status = 501, .body = std::string(kNoProfiles)});
    return;
  }
  const bool is_probe =
      path == "/livez" || path == "/readyz" || path.starts_with("/livez/") || path.starts_with("/readyz/");
  const bool is_report = path == "/health" || path == "/version" || path == "/metrics";
  const bool is_stop_check = stop_check_ && path == "/can-stop";
  const bool is_page = is_report || is_probe || is_stop_check;
  if (!is_page) {
    responder->respond({.status = 404, .body = "404 page not found\n"});
    return;
  }
  if (request.method != "GET" && !(request.method == "HEAD" && path == "/metrics")) {
    responder->respond({.status = 405, .body = "Method Not Allowed\n", .headers = {{"Allow", "GET"}}});
    return;
  }
  if (path == "/version") {
    responder->respond({.content_type = "application/json",
                        .body = R"({"etcdserver":")" + versions_.server + R"(","etcdcluster":")" + versions_.cluster +
                                R"(","storage":")" + versions_.storage + R"(","quorate":")" +
                                std::to_string(service_.cluster_version()) + "\"}"});
  } else if (path == "/metrics") {
    ++counts_.metrics_reads;
    responder->respond(rpc::gzip_if_accepted(request, {.content_type = "text/plain; version=0.0.4; charset=utf-8",
                                                       .body = select_metrics(metrics_(), target)}));
  } else if (path == "/can-stop") {
    stop_check_(std::move(responder));
  } else if (path == "/health") {
    begin_health(target, std::move(responder));
  } else if (path.starts_with("/livez")) {
    begin_checks(target, "/livez", {{.check = Check::serializable_read, .name = "serializable_read"}},
                 std::move(responder));
  } else {
    begin_checks(target, "/readyz", readiness_checks(), std::move(responder));
  }
}

std::vector<HttpEndpoints::Outcome> HttpEndpoints::readiness_checks() const {
  std::vector<Outcome> checks = {{.check = Check::data_corruption, .name = "data_corruption"},
                                 {.check = Check::serializable_read, .name = "serializable_read"},
                                 {.check = Check::linearizable_read, .name = "linearizable_read"},
                                 {.check = Check::non_learner, .name = "non_learner"}};
  for (ServiceCheck& service : services_ ? services_() : std::vector<ServiceCheck>()) {
    checks.push_back({.check = Check::service, .name = std::move(service.name), .failure = std::move(service.failure)});
  }
  return checks;
}

bool HttpEndpoints::has_alarm(std::int32_t type) const {
  const std::vector<store::Alarm> alarms = service_.store().alarms();
  return std::any_of(alarms.begin(), alarms.end(), [&](const store::Alarm& alarm) { return alarm.type == type; });
}

void HttpEndpoints::begin_health(const quorate::http::Target& target, std::shared_ptr<rpc::HttpResponder> responder) {
  const bool is_serializable = target.is_true("serializable");
  std::string failure;
  if (has_alarm(kNoSpaceAlarm) && !target.has_value("exclude", "NOSPACE")) {
    failure = "ALARM NOSPACE";
  } else if (has_alarm(kCorruptAlarm) && !target.has_value("exclude", "CORRUPT")) {
    failure = "ALARM CORRUPT";
  } else if (service_.status().loss.kind != consensus::Loss::Kind::none) {
    failure = "LOG DAMAGED: WAITING FOR REPAIR FROM PEERS";
  } else if (!is_serializable && service_.status().leader.is_none()) {
    failure = "RAFT NO LEADER";
  }
  if (!failure.empty()) {
    responder->respond(health_page(failure));
    return;
  }
  Probe probe{.is_health = true};
  probe.outcomes.push_back({.check = is_serializable ? Check::serializable_read : Check::linearizable_read});
  run(std::move(probe), std::move(responder));
}

void HttpEndpoints::begin_checks(const quorate::http::Target& target, std::string_view root,
                                 std::vector<Outcome> checks, std::shared_ptr<rpc::HttpResponder> responder) {
  std::string_view wanted = std::string_view(target.path).substr(root.size());
  if (wanted.starts_with('/')) {
    wanted.remove_prefix(1);
  }
  Probe probe{.type = root.substr(1), .verbose = target.has("verbose")};
  for (Outcome& check : checks) {
    if (wanted.empty() || check.name == wanted) {
      check.excluded = wanted.empty() && target.has_value("exclude", check.name);
      probe.outcomes.push_back(std::move(check));
    }
  }
  if (probe.outcomes.empty()) {
    responder->respond({.status = 404, .body = "404 page not found\n"});
    return;
  }
  run(std::move(probe), std::move(responder));
}

HttpEndpoints::Read* HttpEndpoints::check_locally(Outcome& outcome) {
  if (outcome.excluded) {
    return nullptr;
  }
  switch (outcome.check) {
    case Check::service: break;
    case Check::non_learner: outcome.failure = service_.is_learner() ? "not supported for learner" : ""; break;
    case Check::data_corruption: outcome.failure = has_alarm(kCorruptAlarm) ? "alarm activated: CORRUPT" : ""; break;
    case Check::serializable_read:
      // A member that is catching up is alive; restarting it would only delay it.
      return service_.catch_up_state() == service::Outcome::ok ? &serializable_read_ : nullptr;
    case Check::linearizable_read:
      if (!service_.serving().sends_clients_away(clock_.now())) {
        return &linearizable_read_;
      }
      outcome.failure = service_.serving().reason();
      break;
  }
  return nullptr;
}

void HttpEndpoints::run(Probe probe, std::shared_ptr<rpc::HttpResponder> responder) {
  for (; probe.next < probe.outcomes.size(); ++probe.next) {
    if (Read* const read = check_locally(probe.outcomes[probe.next]); read != nullptr) {
      read->check.wait(std::move(responder),
                       [this, waiting = std::move(probe)](auto resumed, std::string_view failure) mutable {
                         waiting.outcomes[waiting.next++].failure = failure;
                         run(std::move(waiting), std::move(resumed));
                       });
      return;
    }
  }
  if (!probe.is_health) {
    count(probe);
    responder->respond(checks_page(probe));
    return;
  }
  const std::string& failure = probe.outcomes.front().failure;
  responder->respond(health_page(failure.empty() ? "" : "RANGE ERROR:" + failure));
}

void HttpEndpoints::count(const Probe& probe) {
  for (const Outcome& outcome : probe.outcomes) {
    if (!outcome.excluded) {
      HealthCounts::Check& check = counts_.checks[{probe.type, outcome.name}];
      check.is_ok = outcome.failure.empty();
      ++(check.is_ok ? check.successes : check.failures);
    }
  }
}

rpc::HttpResponse HttpEndpoints::health_page(std::string_view failure) {
  ++(failure.empty() ? counts_.successes : counts_.failures);
  if (failure.empty()) {
    return {.body = R"({"health":"true","reason":""})"};
  }
  return {.status = 503, .body = R"({"health":"false","reason":")" + std::string(failure) + "\"}\n"};
}

rpc::HttpResponse HttpEndpoints::checks_page(const Probe& probe) {
  std::string lines;
  bool has_failed = false;
  for (const Outcome& outcome : probe.outcomes) {
    const std::string& name = outcome.name;
    if (outcome.excluded) {
      lines += "[+]" + name + " excluded: ok\n";
    } else if (outcome.failure.empty()) {
      lines += "[+]" + name + " ok\n";
    } else {
      lines += "[-]" + name + " failed: " + outcome.failure + "\n";
      has_failed = true;
    }
  }
  if (has_failed) {
    return {.status = 503, .body = std::move(lines)};
  }
  return {.body = probe.verbose ? lines + "ok\n" : "ok\n"};
}

}  // namespace quorate::etcd::http
