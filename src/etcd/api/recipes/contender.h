#pragma once
// A client that waits for a lock (Lock), or for the leadership of an election (Campaign).
//
// The client's key determines its position in the queue. If the client gives up or its deadline passes, the key is
// deleted before the call ends. So the other clients need not wait until its lease expires.
// Owned by the RecipeService, on the loop.

#include <cstdint>
#include <string>

#include "env/timer.h"
#include "etcd/api/recipes/recipe.h"
#include "etcd/api/recipes/recipe_service.h"
#include "etcd/election.pb.h"
#include "etcd/lock.pb.h"

namespace quorate::etcd {

class Contender final : public Recipe {
 public:
  Contender(RecipeService& service, rpc::Call& call, const v3lockpb::LockRequest& request);
  Contender(RecipeService& service, rpc::Call& call, const v3electionpb::CampaignRequest& request);

  void begin() override;
  [[nodiscard]] bool on_client_gone() override;
  void on_drain() override;

 protected:
  void on_response(ByteView message) override;
  void on_failure(rpc::Code code, const std::string& text) override;

 private:
  enum class Stage : std::uint8_t {
    granting,    ///< granting a lease, because the client did not supply one
    entering,    ///< creating the key, or finding the existing one
    changing,    ///< updating the key, which already existed with a different value
    looking,     ///< looking up the predecessor: the key created most recently before this one
    waiting,     ///< waiting for the predecessor's deletion
    confirming,  ///< checking that the contender's key still exists
    leaving,     ///< deleting the contender's key before the call fails
  };

  void enter();
  void on_deadline(std::uint64_t);
  void on_entered(const etcdserverpb::TxnResponse& response);
  void find_predecessor();
  void wait_for(const std::string& key, std::int64_t revision);
  void on_deleted_before();
  void leave(rpc::Code code, std::string_view text);
  void succeed(const etcdserverpb::ResponseHeader& header);

  const bool is_lock_;
  const std::string name_;
  const std::string value_;
  std::int64_t lease_;
  env::Timer deadline_timer_{service_.api().loop, Callback<>::to<&Contender::on_deadline>(this)};
  Stage stage_ = Stage::granting;
  std::string key_;
  std::int64_t revision_ = 0;  ///< the create revision of the key
  etcdserverpb::ResponseHeader entered_;
  rpc::Code failure_ = rpc::Code::ok;
  std::string failure_text_;
};

}  // namespace quorate::etcd
