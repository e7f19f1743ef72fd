#pragma once
// A member's side of backups: serves the records and the committed log of one group.
//
// Invariants:
//   1. Rights are checked at each call, and a response has no data that is newer than the state of that check.
//   2. The member never waits for the client. Pins, retained logs and pending calls are limited, and expire.
// Owned by the group's service, on the loop. Destroy it in node::Service::close().

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "backup/messages.h"
#include "env/timer.h"
#include "group/replica/log_reader.h"
#include "node/node.h"
#include "service/operator_call.h"

namespace quorate::backup {

class Source {
 public:
  using Authorize = std::function<Status(const service::OperatorCaller& caller, const Request& request)>;
  /// Starts a linearizable read in the group.
  using Barrier = std::function<void(Instant deadline, service::ResponseCallback to)>;
  /// Returns the command without its credentials, or nullopt if it has none. Both must lead to the same records.
  using Redact = std::optional<std::string> (*)(ByteView command);

  Source(node::Node& node, std::string service, GroupId group, Authorize authorize, Barrier barrier,
         Redact redact = nullptr);
  void add_to(service::OperatorCalls& calls);

 private:
  using Done = service::OperatorCall::Done;

  struct Call {
    Request request;
    Done done;
    std::int64_t arrived_ms = 0;
    LogIndex authorized;  ///< the applied index when the rights were checked
  };
  struct Pin {
    Instant used;
    std::shared_ptr<env::RecordCursor> records;
    std::uint64_t next_page = 0;
    bool is_reading = false;
  };

  [[nodiscard]] group::Replica& replica() const { return node_.host().replica(group_); }
  [[nodiscard]] group::LogReader& log() const { return group::LogReader::of(replica()); }
  [[nodiscard]] const env::Clock& clock() const { return node_.context().clock; }

  [[nodiscard]] Status admit(const std::optional<Request>& request, const service::OperatorCaller& caller) const;
  void serve(const Buffer& message, const service::OperatorCaller& caller, Done done);
  void on_barrier(std::uint64_t number, const service::Response& round);
  void on_pinned(std::uint64_t number, group::PinnedRecords records);
  void read_page(std::uint64_t number);
  void on_page(std::uint64_t number, Result<env::RecordPage> page);
  void read_log(std::uint64_t number, Status fetched);
  void take_report(std::uint64_t number, bool is_for_all_services);
  void hold(const Request& request, LogIndex archived);
  void expire(std::uint64_t);
  /// Completes the timeline and the position of the response, and sends it.
  void respond(std::uint64_t number, Response response);
  void refuse(std::uint64_t number, Error error);

  node::Node& node_;
  const std::string service_;
  const GroupId group_;
  const Authorize authorize_;
  const Barrier barrier_;
  const Redact redact_;
  std::map<std::uint64_t, Call> calls_;
  std::uint64_t last_call_ = 0;
  std::map<std::string, Pin> pins_;  ///< by backup
  env::Timer timer_{node_.context().loop, Callback<>::to<&Source::expire>(this)};
};

}  // namespace quorate::backup
