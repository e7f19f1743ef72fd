#pragma once
// The interface that the TiKV API needs from its node, and the state that its handlers share.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "admission/admission.h"
#include "env/clock.h"
#include "env/loop.h"
#include "net/rpc/client_memory.h"
#include "net/rpc/server.h"
#include "ranges/service/key_space.h"
#include "ranges/transactions/transactions.h"

namespace quorate::ranges::tikv {

/// Mirrors the functions of KeySpace and Transactions, so that tests can substitute a fake.
class Ranges {
 public:
  virtual ~Ranges() = default;

  virtual Ticket submit(Request request, Instant deadline, ReplyCallback to, Duration lock_wait) = 0;
  virtual Ticket read_slice(std::uint64_t view, Instant deadline, ReplyCallback to) = 0;
  virtual void end_view(std::uint64_t view) = 0;
  virtual Ticket route(Request request, Instant deadline, ReplyCallback to) = 0;
  virtual Ticket split(SplitCommand command, Instant deadline, Callback<const Status&> to) = 0;
  virtual void abandon(Ticket ticket) = 0;

  [[nodiscard]] virtual const KeySpaceOptions& options() const = 0;
  [[nodiscard]] virtual const RangeTable& range_table() const = 0;
  [[nodiscard]] virtual RangeView view_of(const RangeEntry& entry) const = 0;
  [[nodiscard]] virtual std::optional<RangeView> locate(ByteView key) const = 0;
  [[nodiscard]] virtual std::vector<NodeView> nodes() const = 0;

  // ---- only in a transactional key space
  virtual Ticket timestamps(std::uint32_t count, Instant deadline, TimestampTo to) = 0;
  virtual Ticket raise_safe_point(mvcc::Timestamp at, Instant deadline, TimestampTo to) = 0;
  virtual Ticket raise_txn_safe_point(mvcc::Timestamp at, Instant deadline, TimestampTo to) = 0;
  virtual Ticket set_service_safe_point(std::string name, mvcc::Timestamp at, Duration ttl, Instant deadline,
                                        TimestampTo to) = 0;
  [[nodiscard]] virtual mvcc::Timestamp safe_timestamp() = 0;
  [[nodiscard]] virtual const TransactionState& transaction_state() const = 0;
  [[nodiscard]] virtual NodeId timestamp_leader() const = 0;
};

/// Owned by the Api. It outlives the Api's other components.
struct Context {
  Ranges& ranges;
  env::Loop& loop;
  const env::Clock& clock;
  ClusterId cluster;  ///< the id that members use; clients get pd_cluster()
  NodeId self;
  KeySpaceKind kind;
  admission::Admission* admission = nullptr;  ///< null: no command waits
  rpc::ClientMemory* memory = nullptr;        ///< null: nothing waits for memory
  bool is_stopping = false;

  [[nodiscard]] bool is_short(rpc::ClientMemory::Account account) const {
    return memory != nullptr && memory->is_short(account);
  }

  /// PD's cluster id, which differs for each founding and after --force-new-cluster. None until this node knows a
  /// range.
  [[nodiscard]] ClusterId pd_cluster() const {
    const RangeTable& table = ranges.range_table();
    return table.ranges.empty() ? ClusterId() : ClusterId(cluster.value() ^ table.founding_id);
  }
};

/// Sends the response of a unary call, and ends the call.
inline void finish_call(rpc::Call& call, std::string response) {
  const Buffer message = response.empty() ? Buffer() : Buffer::adopt(std::move(response));
  call.send({&message, 1});
  call.finish(rpc::Code::ok);
}

/// The version of TiKV and PD that this server reports. Clients enable features based on it.
inline constexpr std::string_view kTikvVersion = "8.5.0";
inline constexpr std::string_view kStopping = "quorate: this node is stopping";
inline constexpr std::string_view kNoClusterId = "quorate: this node does not know its cluster id yet";
inline constexpr std::string_view kNotRead = "quorate: the client has not read its earlier responses";

}  // namespace quorate::ranges::tikv
