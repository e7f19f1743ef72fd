#pragma once
// The interface through which a client's connection uses the service.
//
// Owned by the service, on the loop. `connection` is the number of the caller.

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/time.h"
#include "service/answer.h"
#include "service/expiry_times.h"
#include "zookeeper/service/watch_table.h"
#include "zookeeper/service/znode_config.h"
#include "zookeeper/tree/command.h"
#include "zookeeper/tree/store.h"

namespace quorate::service {

class ConnectionHost {
 public:
  virtual ~ConnectionHost() = default;

  /// The result of each write comes with ClientConnection::on_executed(). If there is none, the connection ends.
  virtual Ticket write(std::uint64_t connection, znode::CommandKind kind, Buffer command) = 0;
  /// Calls ClientConnection::send_collected() at the end of this loop iteration.
  virtual void send_soon(std::uint64_t connection) = 0;
  /// True if all members can execute znode::CommandKind::write_batch.
  [[nodiscard]] virtual bool allows_batches() const = 0;
  /// Adds `more`, which may be negative, to the number of writes on their way through the log. For is_busy().
  virtual void count_writes(std::int64_t more) = 0;
  /// False if the client must not learn of its session yet. ClientConnection::welcome() is called when it may.
  [[nodiscard]] virtual bool may_welcome(std::uint64_t connection) = 0;
  /// Ends when this node has executed everything that is committed now: on_synced(). If that fails, the connection
  /// ends.
  virtual Ticket sync(std::uint64_t connection) = 0;
  /// Serves a client's `reconfig`: on_reconfigured().
  virtual void reconfigure(std::uint64_t connection, const std::string& identities, Buffer body) = 0;
  /// Tells the leader that the client is there: on_renewed().
  virtual Ticket renew(std::uint64_t connection, std::int64_t session, Duration patience) = 0;
  /// Calls ClientConnection::renew_if_due() soon, together with those of other connections.
  virtual void renew_soon(std::uint64_t connection) = 0;
  /// True if the request has failed in this loop iteration, and the connection was not told yet.
  [[nodiscard]] virtual bool has_failed(Ticket ticket) const = 0;
  virtual void abandon_for_client(Ticket ticket) = 0;
  /// The connection has ended. It is destroyed later in this loop iteration.
  virtual void release(std::uint64_t connection) = 0;

  /// False while the store executes a transaction in several steps. ClientConnection::resume() is called at its end.
  [[nodiscard]] virtual bool may_read(std::uint64_t connection) = 0;
  /// False after reads that took long. ClientConnection::resume() is called in the next loop iteration.
  [[nodiscard]] virtual bool has_time_to_read(std::uint64_t connection) = 0;
  /// A read has taken so much time, in units of state::Work.
  virtual void count_read(std::uint64_t work) = 0;
  [[nodiscard]] virtual const znode::Store& store() const = 0;
  [[nodiscard]] virtual WatchTable& watches() = 0;
  [[nodiscard]] virtual const ZnodeConfig& config() const = 0;
  [[nodiscard]] virtual Instant now() const = 0;
  /// True if the engine has so many requests that it may soon refuse more.
  [[nodiscard]] virtual bool is_busy() const = 0;
};

}  // namespace quorate::service
