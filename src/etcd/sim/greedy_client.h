#pragma once
// A greedy user who sends bursts of requests on several connections, and a modest user who sends one after each burst.
// Both pass the server's admission. They change no key.
//
// Invariants. This class checks the first three, and the workload checks the last:
//   FS-1. Only a few greedy requests are admitted while a modest one waits in the same queue.
//   FS-2. No request keeps waiting while none is in progress.
//   FS-3. The admitted requests exceed no share of the client memory by more than one request.
//   FS-4. Once the faults are repaired, every request ends, and the admission holds nothing any more.
// Owned by the store's service, on the node's loop.

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "admission/admission.h"
#include "admission/memory/memory_accounts.h"
#include "etcd/service/cost/request_estimate.h"
#include "etcd/service/kv_service.h"

namespace quorate::sim {

class GreedyClient {
 public:
  using Fail = std::function<void(const std::string&)>;

  GreedyClient(etcd::KvService& service, const group::Environment& environment, Fail fail);
  ~GreedyClient();

  /// True if no request waits or is in progress, and all memory has been returned.
  [[nodiscard]] bool is_idle() const;

 private:
  enum class Kind : std::uint8_t { read, write, scan };
  struct Call {
    Kind kind{};
    bool is_modest = false;
    std::uint64_t admitted_before = 0;
    Ticket ticket = 0;
    admission::Admission::Waiter waiter;
    admission::Admission::Grant grant;
  };

  void tick(std::uint64_t);
  void send(Kind kind, bool is_modest, std::string_view connection);
  void on_admitted(std::uint64_t number, admission::Admission::Grant grant);
  void on_response(std::uint64_t number, const service::Response& response);

  etcd::KvService& service_;
  const env::Clock& clock_;
  const Fail fail_;
  admission::MemoryAccounts memory_;
  admission::Admission admission_;
  std::map<std::uint64_t, Call> calls_;
  std::uint64_t last_call_ = 0;
  std::map<bool, std::uint64_t> admitted_;  ///< the number of admitted scans (true) and other requests
  int bursts_left_ = 2;
  bool is_stuck_ = false;  ///< nothing was in progress at the last tick, and nothing has been admitted since
  env::Timer timer_;
};

}  // namespace quorate::sim
