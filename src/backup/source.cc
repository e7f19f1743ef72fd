#include "backup/source.h"

#include <algorithm>
#include <utility>

#include "backup/log_point.h"

namespace quorate::backup {
namespace {

constexpr std::size_t kPageBytes = 1U << 20;
constexpr std::size_t kMaxRequestBytes = 4096;
constexpr std::size_t kMaxCalls = 16;
constexpr std::size_t kMaxBackups = 8;
constexpr Duration kIdleTimeout = std::chrono::minutes(5);
constexpr int kBarrierElectionTimeouts = 3;

std::string cluster_timeline_of(const node::Node& node) {
  const group::Lineage lineage = group::LogReader::of(node.host().replica(node::kFirstGroup)).applied_lineage();
  return timeline_name(node.identity().cluster, lineage);
}

/// Killed commands leave their entries behind, so a full table drops the least recently used one.
void drop_unused(auto& table, Instant now) {
  std::erase_if(table, [now](const auto& one) { return now - one.second.used >= kIdleTimeout; });
  if (table.size() > kMaxBackups) {
    table.erase(std::ranges::min_element(table, {}, [](const auto& one) { return one.second.used; }));
  }
}

}  // namespace

Source::Source(node::Node& node, std::string service, GroupId group, Authorize authorize, Barrier barrier,
               Redact redact)
    : node_(node),
      service_(std::move(service)),
      group_(group),
      authorize_(std::move(authorize)),
      barrier_(std::move(barrier)),
      redact_(redact) {}

void Source::add_to(service::OperatorCalls& calls) {
  calls[call_of(service_)].check_and_serve = std::bind_front(&Source::serve, this);
  calls[call_of(service_)].is_polled = true;
  calls[call_of(service_)].needs_operator = false;
}

Status Source::admit(const std::optional<Request>& request, const service::OperatorCaller& caller) const {
  if (!request || request->kind > Request::Kind::report) {
    return fail(ErrorCode::invalid,
                "the request is malformed, or longer than " + std::to_string(kMaxRequestBytes) + " bytes");
  }
  if (node_.is_stopping() || replica().has_untrusted_state() || log().applied_lineage().runs.empty()) {
    return fail(ErrorCode::busy, "the member is starting, stopping, in repair or quarantined");
  }
  QUORATE_TRY(authorize_(caller, *request));
  return calls_.size() < kMaxCalls ? Status()
                                   : fail(ErrorCode::busy, std::to_string(kMaxCalls) + " backup calls are pending");
}

void Source::serve(const Buffer& message, const service::OperatorCaller& caller, Done done) {
  const auto request =
      message.size() > kMaxRequestBytes ? std::nullopt : codec::decode_message<Request>(message.view(), kRequestFields);
  if (const Status admitted = admit(request, caller); !admitted) {
    done(std::unexpected(admitted.error()));
    return;
  }
  const std::uint64_t number = ++last_call_;
  calls_[number] = {*request, std::move(done), clock().majority_time().earliest.unix_ms, replica().applied()};
  switch (request->kind) {
    case Request::Kind::head:
      barrier_(clock().now() + kBarrierElectionTimeouts * node_.context().election_timeout,
               service::ResponseCallback::to<&Source::on_barrier>(this, number));
      break;
    case Request::Kind::local_head: on_barrier(number, {}); break;
    case Request::Kind::open:
      replica().pin_records(Callback<group::PinnedRecords>::to<&Source::on_pinned>(this, number));
      break;
    case Request::Kind::page: read_page(number); break;
    case Request::Kind::log: read_log(number, {}); break;
    case Request::Kind::report: take_report(number, caller.is_local_root || caller.has_local_backup_role); break;
  }
}

void Source::on_barrier(std::uint64_t number, const service::Response& round) {
  if (round.outcome != service::Outcome::ok) {
    refuse(number, {ErrorCode::busy, "the member reaches no quorum of " + service_});
    return;
  }
  const Call& call = calls_.at(number);
  hold(call.request, replica().applied());
  respond(number, {.position = {replica().applied()}, .time_ms = call.arrived_ms});
}

void Source::on_pinned(std::uint64_t number, group::PinnedRecords records) {
  const std::string& backup = calls_.at(number).request.backup;
  const auto reads_old_pin = [&backup](const auto& call) {
    return call.second.request.kind == Request::Kind::page && call.second.request.backup == backup;
  };
  if (std::ranges::any_of(calls_, reads_old_pin)) {
    refuse(number, {ErrorCode::busy, "the member is still reading a page for this backup"});
    return;
  }
  pins_[backup] = {clock().now(), std::move(records.first)};
  expire(0);
  respond(number, {.position = {records.index}, .time_ms = clock().majority_time().latest.unix_ms});
}

void Source::read_page(std::uint64_t number) {
  const Request& request = calls_.at(number).request;
  const auto pin = pins_.find(request.backup);
  if (pin == pins_.end() || pin->second.is_reading || pin->second.next_page != request.number) {
    refuse(number, {ErrorCode::busy, "the member has restarted, or has dropped the backup's snapshot"});
    return;
  }
  pin->second = {clock().now(), pin->second.records, request.number + 1, true};
  node_.environment().records.read_page_in_background(
      pin->second.records, kPageBytes, Callback<Result<env::RecordPage>>::to<&Source::on_page>(this, number));
}

void Source::on_page(std::uint64_t number, Result<env::RecordPage> page) {
  const std::string& backup = calls_.at(number).request.backup;
  if (!page || page->is_last) {
    pins_.erase(backup);
  } else if (const auto pin = pins_.find(backup); pin != pins_.end()) {
    pin->second.is_reading = false;
  }
  if (!page) {
    refuse(number, page.error());
    return;
  }
  codec::Writer out;
  out.reserve(page->bytes.size());
  codec::Reader in(page->bytes);
  for (const env::RecordPage::Sizes& sizes : page->sizes) {
    out.sized_bytes(in.bytes(sizes.key).substr(group::kSpaceBytes));
    out.sized_bytes(in.bytes(sizes.value));
  }
  respond(number, {.is_last = page->is_last, .bytes = out.take()});
}

void Source::read_log(std::uint64_t number, Status fetched) {
  const Call& call = calls_.at(number);
  const LogPoint& after = call.request.position;
  const group::Lineage lineage = log().applied_lineage();
  std::vector<consensus::Entry> entries;
  if (!fetched) {
    refuse(number, fetched.error());
  } else if (after.index < log().last_discarded()) {
    refuse(number, {ErrorCode::not_found,
                    "the member has discarded the log after index " + std::to_string(after.index.value())});
  } else if (!position_in(lineage, after.index).matches(after)) {
    refuse(number,
           {ErrorCode::foreign, "the member has another history at index " + std::to_string(after.index.value())});
  } else if (after.index >= call.authorized ||
             log().read_entries(after.index.next(), call.authorized, entries,
                                Callback<Status>::to<&Source::read_log>(this, number))) {
    hold(call.request, after.index);
    codec::Writer out;
    for (const consensus::Entry& entry : entries) {
      const bool may_have_credentials = redact_ != nullptr && entry.kind == consensus::EntryKind::command;
      const std::optional<std::string> redacted = may_have_credentials ? redact_(entry.payload.view()) : std::nullopt;
      const ByteView payload = redacted ? ByteView(*redacted) : entry.payload.view();
      Entry{position_in(lineage, entry.id.index), entry.kind, payload}.write(out);
    }
    respond(number, {.position = {entries.empty() ? after.index : entries.back().id.index}, .bytes = out.take()});
  }
}

/// Root and the backup role also report for the services that have no Source.
void Source::take_report(std::uint64_t number, bool is_for_all_services) {
  const Call& call = calls_.at(number);
  const Request& report = call.request;
  hold(report, report.position.index);
  const bool may_report = is_for_all_services || report.service == service_;
  health::BackupStatus* const status = may_report ? node_.health().find_backup(report.service) : nullptr;
  if (status != nullptr && report.time_ms > 0) {
    status->on_restorable(std::min(report.time_ms, call.arrived_ms), report.max_age_ms,
                          clock().majority_time().latest.unix_ms);
  }
  if (status != nullptr && !report.reporter.empty()) {
    status->on_failures(report.reporter, report.failures, report.max_age_ms, call.arrived_ms);
  }
  respond(number, {});
}

void Source::hold(const Request& request, LogIndex archived) {
  if (!request.backup.empty() && !archived.is_none()) {
    log().hold_log({request.backup, request.repository, archived, request.kind == Request::Kind::report});
  }
}

void Source::expire(std::uint64_t) {
  drop_unused(pins_, clock().now());
  if (!pins_.empty()) {
    timer_.arm_no_later_than(clock().now() + kIdleTimeout / 10);
  }
}

void Source::respond(std::uint64_t number, Response response) {
  response.timeline = cluster_timeline_of(node_);
  response.position = position_in(log().applied_lineage(), response.position.index);
  calls_.extract(number).mapped().done(codec::encode_message(response, kResponseFields));
}

void Source::refuse(std::uint64_t number, Error error) {
  calls_.extract(number).mapped().done(std::unexpected(std::move(error)));
}

}  // namespace quorate::backup
