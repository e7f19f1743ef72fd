#pragma once
// Prepares a replica's state as a snapshot, and hands it to the SnapshotSender. Records in the storage engine are ready
// at once, but a range first waits for a slot. A FileStateMachine opens its files asynchronously.
//
// Invariant: a follower gets one snapshot at a time.
// A part of a ReplicaImpl.

#include <cstdint>
#include <map>
#include <memory>

#include "base/callback.h"
#include "consensus/contract/core.h"
#include "group/engine_writer.h"
#include "group/host_context.h"
#include "group/lineage/log_lineage.h"
#include "group/replica/retained_log.h"
#include "group/snapshot/receiver.h"
#include "group/snapshot/sender.h"
#include "group/state_machine/file_state_machine.h"

namespace quorate::group {

class SnapshotSource {
 public:
  /// The parts of the replica that make up its state.
  struct State {
    const std::unique_ptr<consensus::Core>& core;
    const RetainedLog& log;
    LogLineage& lineage;
    const EngineClient::WriteProgress& engine;
    const SnapshotReceiver& receiver;  ///< knows the generation of the records
    FileStateMachine* const& files;    ///< null if the state is in the storage engine
  };

  /// `on_failed` is called if the core has asked for a snapshot that cannot be prepared.
  SnapshotSource(GroupId group, HostContext& node, State state, SnapshotSender& sender,
                 Callback<const consensus::SnapshotSent&> on_failed)
      : group_(group), node_(node), state_(state), sender_(sender), on_failed_(on_failed) {}

  /// Sends the snapshot that the core has asked for.
  void send(NodeId to, LogIndex min_index);
  /// Sends a snapshot for which another member has asked. Does nothing while one is being sent to `to`, or the engine
  /// lacks `index`. The member asks again.
  void offer(NodeId to, LogIndex index, bool replaces_payloads);
  /// Forgets the snapshots that are still being opened.
  void cancel_openings() { openings_.clear(); }

 private:
  struct Opening {
    LogIndex min_index;
    bool replaces_payloads = false;
  };

  void send_records(NodeId to, bool replaces_payloads);
  void on_slot(std::uint64_t number);
  void open_files(NodeId to, LogIndex min_index, bool replaces_payloads);
  void on_files_opened(std::uint64_t number, std::shared_ptr<SnapshotFile> file);
  void skip(std::uint64_t number) { on_files_opened(number, nullptr); }
  [[nodiscard]] Lineage lineage_up_to(EntryId id) {
    return node_.history.is_checked ? state_.lineage.up_to(id) : Lineage();
  }

  const GroupId group_;
  HostContext& node_;
  const State state_;
  SnapshotSender& sender_;
  Callback<const consensus::SnapshotSent&> on_failed_;
  std::map<NodeId, Opening> openings_;  ///< by receiver
};

}  // namespace quorate::group
