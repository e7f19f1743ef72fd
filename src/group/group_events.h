#pragma once
// The events that a group reports to its service. Called on the loop.

#include <cstdint>
#include <string_view>

#include "base/ids.h"
#include "consensus/contract/effect.h"
#include "group/state_machine/command.h"

namespace quorate::group {

/// Progress of a snapshot transfer, for log lines: reported at its start, at its end, and at intervals in between.
struct SnapshotEvent {
  enum class What : std::uint8_t { sending, sent, not_sent, receiving, received, not_received };
  What what = What::sending;
  NodeId peer;
  LogIndex index;
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
  std::uint64_t wire_bytes = 0;  ///< after compression
  Duration took{};
  std::string_view reason;          ///< set only for not_received
  std::uint64_t missing_bytes = 0;  ///< see SnapshotEnd
};

class GroupEvents {
 public:
  virtual ~GroupEvents() = default;
  virtual void on_role_changed(const consensus::RoleChanged& change) = 0;
  /// Called when a proposal or a read has ended without a result; see consensus::Dropped.
  virtual void on_dropped(RequestId request_id, consensus::Dropped::Outcome outcome) = 0;
  /// Called when this replica has applied the first entry of `term`. Every entry of an earlier term is now applied,
  /// covered by a snapshot, or lost forever. Called only for protocols that guarantee this (ids_identify_prefix).
  virtual void on_term_applied(Term /*term*/) {}
  /// Called when a read may be served, because this replica has applied the log up to its read index.
  virtual void on_read_ready(RequestId request_id) = 0;
  /// Delivers a message that the same group's service on another node has sent.
  virtual void on_service_message(NodeId from, Buffer message) = 0;
  /// The bytes of a client's write that this node has received and not yet answered. Empty if there is no such write.
  [[nodiscard]] virtual ByteView pending_request(const RequestOrigin& /*origin*/) const { return {}; }
  virtual void on_peer_down(NodeId node) = 0;
  /// See consensus::ConfigurationChanged: called when the configuration takes effect, and again when it is committed.
  virtual void on_configuration_changed(const consensus::ConfigurationChanged& /*change*/) {}
  /// Called when a requested membership change was refused and not appended to the log.
  virtual void on_reconfiguration_refused(RequestId /*request_id*/, consensus::ReconfigureRefusal /*reason*/) {}
  virtual void on_snapshot_event(const SnapshotEvent& /*event*/) {}
  /// Called when other members have restored all data that this replica lost to disk damage (consensus::Loss).
  virtual void on_loss_repaired() {}
  /// True if clients currently read or watch this replica's local state; see Replica::note_local_read().
  [[nodiscard]] virtual bool has_local_readers() const { return false; }
  /// While this is false, the replica starts no election on a timeout. It still votes.
  [[nodiscard]] virtual bool may_campaign() const { return true; }
};

}  // namespace quorate::group
