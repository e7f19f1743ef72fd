#pragma once
// Watches the files that the member's next start and its next handshakes depend on: the TLS files of all ports, and the
// files with its settings. It checks them again when one changes. The rules are in node/health/file_findings.h.
//
// Invariant: the loop never waits for a file, because a thread reads them. A pipe is never read a second time.
// Owned by the daemon, on the loop, while its node runs.

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "env/posix/loop.h"
#include "env/posix/worker_thread.h"
#include "env/timer.h"
#include "node/health/report.h"
#include "server/config/options.h"
#include "server/listen/tls_port.h"

namespace quorate::server {

class FileMonitor {
 public:
  /// `options` and `loop` outlive this object.
  FileMonitor(const ServerOptions& options, std::vector<TlsPort> ports, posix::EventLoop& loop);

  /// Adds the results of the last check.
  void add_to(health::NodeReport& report) const;

 private:
  struct Results {
    std::vector<health::CertificateReport> certificates;
    std::string start_refusal;
    std::vector<std::uint64_t> allowed_peer_names;
  };

  void on_tick(std::uint64_t);
  // These three run on the thread.
  [[nodiscard]] std::string take_fingerprint() const;
  void check_if_due();
  void check_port(const TlsPort& port, Results& results);

  const ServerOptions& options_;
  posix::EventLoop& loop_;
  std::vector<TlsPort> ports_;
  std::vector<std::string> paths_;  ///< of the ports

  // Only the thread uses these.
  std::string fingerprint_;
  std::optional<std::chrono::steady_clock::time_point> retry_at_;  ///< set while there is a defect
  std::map<std::string, std::string> first_rejections_;            ///< by port and file

  mutable std::mutex mutex_;
  Results results_;  ///< guarded by `mutex_`
  std::atomic<bool> is_checking_{false};
  std::optional<posix::WorkerThread> thread_;  ///< none if there are no files. It ends before the members above
  env::Timer timer_{loop_, Callback<>::to<&FileMonitor::on_tick>(this)};
};

}  // namespace quorate::server
