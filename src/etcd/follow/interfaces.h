#pragma once
// The calls that the follower's procedures make to etcd, to the standby and to the learner. The command implements
// these interfaces with gRPC and threads, and the simulator with a model of etcd and a simulated cluster.
//
// All calls block. After a failure, a change may or may not take effect. Failures with the codes `io` and `busy` are
// temporary.

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "etcd/follow/raft_message.h"
#include "etcd/service/standby_calls.h"

namespace quorate::etcd::follow {

[[nodiscard]] inline bool is_temporary(const Error& error) { return error.is_io() || error.code == ErrorCode::busy; }

[[nodiscard]] inline bool is_https(std::string_view url) { return url.starts_with("https:"); }

/// The data of either cluster.
class ComparedData {
 public:
  struct Hash {
    std::uint32_t hash = 0;
    std::int64_t compact_revision = 0;
  };
  struct Key {
    std::string key;
    std::string key_value;  ///< the encoded mvccpb.KeyValue
    friend bool operator==(const Key&, const Key&) = default;
  };

  virtual ~ComparedData() = default;
  /// Maintenance.HashKV.
  [[nodiscard]] virtual Result<Hash> hash(std::int64_t revision) = 0;
  /// Returns the first few keys that are not below `from`, in order; none only if there are no more.
  [[nodiscard]] virtual Result<std::vector<Key>> read_keys(const std::string& from, std::int64_t revision) = 0;
  /// Describes each lease, user and role in one line. The read is linearizable.
  [[nodiscard]] virtual Result<std::set<std::string>> list_leases_and_users() = 0;
};

struct EtcdStatus {
  std::int64_t revision = 0;  ///< linearizable
  std::uint64_t commit = 0;   ///< a commit index that includes `revision`
  std::uint64_t cluster = 0;
  std::string version{};
  std::uint64_t database_bytes = 0;
  std::uint64_t term = 0;
};

/// How etcd serves its clients.
struct EtcdSetup {
  std::string version{};
  bool has_auth = false;
  bool may_have_v2_keys = false;
  bool needs_tls = false;
  bool needs_client_certificate = false;
  /// The endpoints whose v2 keys or flags could not be read.
  std::vector<std::string> unchecked_endpoints{};
};

class Etcd : public ComparedData {
 public:
  struct Member {
    std::uint64_t id = 0;
    std::string name{};  ///< empty if the member has never started; the follower publishes no name
    std::vector<std::string> peer_urls{};
    bool is_learner = false;
  };
  enum class Process : std::uint8_t {
    running,
    silent,   ///< accepts connections, but does not respond
    stopped,  ///< its host refuses connections
    unknown,  ///< its host is unreachable
  };
  /// The state of one member, which may be stale.
  struct LocalStatus {
    std::vector<Member> members{};  ///< read before the other fields
    std::uint64_t id = 0;
    std::uint64_t leader = 0;  ///< 0: none
    std::uint64_t term = 0;
    std::uint64_t commit = 0;
    std::int64_t revision = 0;
    bool has_corrupt_alarm = false;
  };

  [[nodiscard]] virtual Result<EtcdStatus> status() = 0;
  [[nodiscard]] virtual Result<EtcdSetup> setup() = 0;
  /// Needs no quorum. All calls go to the same member, until one fails or use_next_member() is called.
  [[nodiscard]] virtual Result<LocalStatus> local_status() = 0;
  virtual void use_next_member() = 0;
  /// Sends a message of the learner, outside its usual exchange with the leader.
  [[nodiscard]] virtual Status send(const Member& to, const RaftMessage& message) = 0;
  /// Needs no quorum.
  [[nodiscard]] virtual Result<std::vector<Member>> members() = 0;
  [[nodiscard]] virtual Status add_member(const std::string& peer_url, bool is_learner) = 0;
  [[nodiscard]] virtual Status remove_member(std::uint64_t id) = 0;
  /// Linearizable.
  [[nodiscard]] virtual Result<std::vector<store::Alarm>> alarms() = 0;
  [[nodiscard]] virtual Status set_alarm(store::Alarm alarm, bool is_active) = 0;
  [[nodiscard]] virtual Process probe(const std::string& peer_url) = 0;
};

class StandbyCluster : public ComparedData {
 public:
  /// An advertised client URL, as the follower finds it.
  struct ClientUrl {
    enum class Server : std::uint8_t { none, etcd, other, unreachable };
    std::string url{};
    Server server = Server::none;
    std::string certificate_error{};  ///< why a client would refuse the member at this URL
  };
  struct Member : StandbySetup {
    std::string error{};  ///< why the member has not responded; only its name is then known
    std::vector<ClientUrl> client_urls{};
  };

  /// Asks each member. Member::client_urls is filled only with `probes_urls`.
  [[nodiscard]] virtual Result<std::vector<Member>> members(bool probes_urls) = 0;
  /// Writes as a client does, but changes no key.
  [[nodiscard]] virtual Status write_through(const std::string& client_url) = 0;
  /// The call of etcd/service/standby_calls.h.
  [[nodiscard]] virtual Result<StandbyStatus> write(std::span<const store::StandbyCommand> commands) = 0;
  /// Waits for the applier for a moment.
  virtual void pause() = 0;

  [[nodiscard]] Result<StandbyStatus> status() { return write({}); }
  [[nodiscard]] Result<StandbyStatus> write_one(const store::StandbyCommand& command) { return write({&command, 1}); }
};

inline constexpr std::string_view kPromoted = "somebody has promoted the follower to a voter, and it cannot vote";

struct LogStatus {
  std::uint64_t base_index = 0;  ///< see Spool
  std::uint64_t last_index = 0;
  std::uint64_t etcd_commit = 0;
  std::uint64_t term = 0;
  std::uint64_t messages = 0;        ///< the number of messages from leaders
  bool has_space = true;             ///< if false, the learner ignores all messages
  bool has_unspooled_alarm = false;  ///< an entry after `last_index` raises or disarms an alarm
  /// Set once the learner has stopped. With the code `io`, a new process can continue. With `foreign`, the learner must
  /// be removed from etcd; keep passing messages to it until then.
  std::optional<Error> stop_reason{};
};

/// The committed entries of etcd's log.
class EtcdLog {
 public:
  virtual ~EtcdLog() = default;
  [[nodiscard]] virtual LogStatus status() = 0;
  /// Returns a batch of the entries after index `after`; see Spool::read().
  [[nodiscard]] virtual Result<std::vector<EtcdEntry>> read(std::uint64_t after) = 0;
  /// Allows the entries up to `index` to be deleted.
  [[nodiscard]] virtual Status release(std::uint64_t index) = 0;
};

}  // namespace quorate::etcd::follow
