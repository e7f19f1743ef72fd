#pragma once
// Finds out which user makes a call. The service and its Authorizer decide what this user may do.
//
// While authentication is off, a call without credentials costs a few branches.

#include "etcd/api/methods.h"
#include "etcd/api/status.h"
#include "etcd/service/client.h"
#include "service/answer.h"

namespace quorate::etcd {

class Api;
struct Group;

struct Admission {
  enum class Wait : std::uint8_t {
    none,
    catch_up,  ///< this member does not know the users yet
    newest,    ///< for a read round: this member may not know that the token was given out, or has ended
  };

  service::Client client;
  RpcStatus refusal;  ///< of an invalid token
  /// After the wait, the client must be identified again.
  Wait wait = Wait::none;
};

/// Delays the messages of a new stream while this node may not know its token yet. Owned by the stream.
class StreamAdmission {
 public:
  StreamAdmission(Api& api, rpc::Call& call, Group& group);
  ~StreamAdmission();
  StreamAdmission(const StreamAdmission&) = delete;
  StreamAdmission& operator=(const StreamAdmission&) = delete;

 private:
  void on_newest(std::uint64_t, const service::Answer& answer);

  rpc::Call& call_;
  Group& group_;
  service::Ticket ticket_ = 0;  ///< of the read round that it waits for
};

}  // namespace quorate::etcd
