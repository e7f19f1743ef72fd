#pragma once
// Records the commands that this member submits to the log (docs/internals/design/security.md#the-audit-log).
//
//   submitted --the call ends--> abandoned --1 s--> overdue, and recorded as `unknown`
//       |                            |                  |
//       +----------------------------+------------------+--> applied, and recorded with the store's own changes
//
// Invariants:
//   1. Each change that such a command makes is in a record. A long list of changes continues in further records.
//   2. A command that may be in a log, and that this member does not apply in time, is recorded as `unknown`.
//   3. Only a client with permissions can cause a record of the kind `effect`.
// Owned by the Auditor, on the loop.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "etcd/api/audit_record.h"
#include "service/audit/abandoned_writes.h"

namespace quorate::etcd {

class CommandAuditor {
 public:
  /// The call that has caused a command.
  struct Call {
    json::Object head;  ///< see audit_head()
    Audit audit = Audit::always;
    Client client{Instant()};
    Buffer request{};
    std::string error{};  ///< why the call ended before the command was applied
  };

  CommandAuditor(const service::AuditSink& sink, const store::Store& store, const env::Clock& clock, env::Loop& loop);
  /// Records the abandoned commands as `unknown`.
  ~CommandAuditor() { abandoned_.give_up_all(); }

  void on_submitted(Ticket ticket, Call call) { submitted_.emplace(ticket, std::move(call)); }
  /// Does nothing if the command was applied.
  void on_call_ended(Ticket ticket, const AuditResult& result);
  void on_withdrawn(Ticket ticket);

  // See store::EffectObserver.
  void on_begin(const store::Command& command, std::int64_t revision, bool is_from_etcd);
  void on_put(ByteView key, std::int64_t lease);
  void on_deleted(ByteView key, ByteView range_end, std::int64_t count);
  void on_applied(const store::Command& command, store::Failure failure, std::int64_t revision);

 private:
  /// The records of one effect. All have the same fields, apart from their part of the changes.
  class Records {
   public:
    Records(const service::AuditSink& sink, json::Object head, json::Object subject, AuditResult result)
        : sink_(sink), head_(std::move(head)), subject_(std::move(subject)), result_(result) {}

    void add(const KeyChange& change);
    [[nodiscard]] bool has_changes() const { return !changes_.empty(); }
    /// Writes the last record.
    void finish() { write(/*is_last=*/true); }

   private:
    void write(bool is_last);

    const service::AuditSink& sink_;
    json::Object head_;
    json::Object subject_;
    AuditResult result_;
    std::vector<std::string> changes_;
    std::size_t bytes_ = 0;
    std::size_t parts_ = 0;
  };

  [[nodiscard]] const Call* find(Ticket ticket) const;
  [[nodiscard]] std::optional<Call> take(Ticket ticket);
  [[nodiscard]] bool is_permitted(const Call& call) const;
  void on_overdue(Ticket ticket, Call call);
  void record_refusal(const Call& call, const AuditResult& result) const;

  const service::AuditSink& sink_;
  const store::Store& store_;
  std::unordered_map<Ticket, Call> submitted_;
  service::AbandonedWrites<Call> abandoned_;
  std::map<Ticket, json::Object> overdue_;  ///< the heads of the latest `unknown` records
  std::optional<Records> applying_;
};

}  // namespace quorate::etcd
