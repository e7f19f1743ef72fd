// Decodes what the follower of etcd reads from the network and from its spool, and what a standby receives from it.

#include "etcd/files/backup/wal_commands.h"
#include "etcd/follow/raft_message.h"
#include "etcd/store/standby.h"
#include "target.h"

namespace quorate::fuzz::etcd_follower {

using etcd::follow::RaftMessage;

void run(ByteView input) {
  check_round_trip(input, etcd::follow::decode_raft_message, etcd::follow::encode_raft_message);
  check_round_trip(input, etcd::store::decode_standby_state, etcd::store::encode_standby_state);
  (void)etcd::store::decode_standby_command(input);
  etcd::backup::EtcdCommands commands({}, [](const std::string&, ByteView salt) { return std::string(salt); });
  const RaftMessage message = etcd::follow::decode_raft_message(input).value_or(RaftMessage());
  for (const auto& entry : message.entries) {
    (void)etcd::backup::changes_alarms(entry);
    (void)commands.convert(entry);
  }
}

Seeds seeds() {
  const std::string no_space("\x52\x04\x08\x01\x18\x01");
  const std::string txn_with_put("\x32\x07\x12\x05\x12\x03\x0a\x01k");
  return {encode_raft_message(RaftMessage{.type = RaftMessage::Type::append,
                                          .entries = {{1, 1, false, no_space}, {2, 1, false, txn_with_put}}})};
}

const Target kTarget("etcd_follower", seeds, run);

}  // namespace quorate::fuzz::etcd_follower
