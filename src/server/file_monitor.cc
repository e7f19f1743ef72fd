#include "server/file_monitor.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "net/tls/allowed_names.h"
#include "net/tls/certificate_files.h"
#include "net/tls/name_digests.h"
#include "node/health/file_findings.h"
#include "server/check_files.h"
#include "server/settings_source.h"

namespace quorate::server {
namespace {

constexpr Duration kFilePollInterval = std::chrono::milliseconds(200);
// A defect may end without a change: a certificate becomes valid, or descriptors become free.
constexpr auto kDefectRetryInterval = std::chrono::seconds(10);

}  // namespace

FileMonitor::FileMonitor(const ServerOptions& options, std::vector<TlsPort> ports, posix::EventLoop& loop)
    : options_(options), loop_(loop), ports_(std::move(ports)) {
  std::erase_if(ports_, [](const TlsPort& port) { return tls::has_pipe(port.settings); });
  for (const TlsPort& port : ports_) {
    std::ranges::copy(tls::files_of(port.settings), std::back_inserter(paths_));
  }
  if (!paths_.empty() || !options.source->files_of_start().empty()) {
    thread_.emplace("file checks");
    on_tick(0);
  }
}

void FileMonitor::add_to(health::NodeReport& report) const {
  const std::lock_guard lock(mutex_);
  report.start_refusal = results_.start_refusal;
  report.allowed_peer_names = results_.allowed_peer_names;
  report.certificates = results_.certificates;
  for (health::CertificateReport& certificate : report.certificates) {
    certificate.validity_s = certificate.expires_at_s - loop_.wall().unix_ms / 1000;
  }
}

void FileMonitor::on_tick(std::uint64_t) {
  if (!is_checking_.exchange(true)) {
    thread_->add([this] {
      check_if_due();
      is_checking_ = false;
    });
  }
  timer_.arm(loop_.now() + kFilePollInterval);
}

/// Includes the allowed names, because a reload may drop the member's own.
std::string FileMonitor::take_fingerprint() const {
  std::string fingerprint =
      tls::fingerprint_of_files(paths_) + tls::fingerprint_of_files(options_.source->files_of_start());
  for (const TlsPort& port : ports_) {
    const tls::AllowedNames names = tls::allowed_names_of(port.settings);
    fingerprint += join(names.common_names, ",") + "\n" + join(names.hostnames, ",") + "\n";
  }
  return fingerprint;
}

void FileMonitor::check_if_due() {
  const auto now = std::chrono::steady_clock::now();
  const std::string before = std::exchange(fingerprint_, take_fingerprint());
  if (fingerprint_ == before && (!retry_at_ || now < *retry_at_)) {
    return;
  }
  Results results;
  for (const TlsPort& port : ports_) {
    check_port(port, results);
  }
  const Result<std::optional<StoredSettings>> stored = options_.source->read_for_diagnosis();
  if (!stored && results.start_refusal.empty()) {
    results.start_refusal = stored.error().text;
  }
  for (const TlsPort& port : stored && *stored ? (*stored)->ports : ports_) {
    if (port.name == health::kPeerPort && port.is_in_use) {
      results.allowed_peer_names = tls::name_digests_of(tls::allowed_names_of(port.settings));
    }
  }
  const auto is_rejected = [](const health::CertificateReport& one) { return !one.rejection.empty(); };
  const bool has_defect = !results.start_refusal.empty() || std::ranges::any_of(results.certificates, is_rejected);
  retry_at_ = has_defect ? std::optional(now + kDefectRetryInterval) : std::nullopt;
  const std::lock_guard lock(mutex_);
  results_ = std::move(results);
}

void FileMonitor::check_port(const TlsPort& port, Results& results) {
  Result<std::vector<tls::CheckedFile>> files = check_tls_port(port);
  if (!files) {
    results.start_refusal = files.error().without_advice();
    return;
  }
  if (!port.is_in_use) {
    return;
  }
  for (tls::CheckedFile& file : *files) {
    const std::string& first = first_rejections_.try_emplace(port.name + file.path, file.rejection).first->second;
    results.certificates.push_back(
        {.port = port.name,
         .file = std::move(file.path),
         .is_authority = file.is_authority,
         .expires_at_s = file.expires_at_s,
         .rejection = file.rejection,
         .may_be_accepted = !file.is_rejection_certain && file.rejection == first,
         .keys = port.name == health::kPeerPort ? std::move(file.keys) : std::vector<std::uint64_t>(),
         .names = port.name == health::kPeerPort ? std::move(file.names) : std::vector<std::uint64_t>()});
  }
}

}  // namespace quorate::server
