#include "etcd/api/recipes/recipe_service.h"

#include <memory>

#include "etcd/api/recipes/contender.h"
#include "etcd/api/recipes/observer.h"
#include "etcd/api/recipes/one_step.h"
#include "etcd/api/recipes/recipe.h"
#include "etcd/election.pb.h"
#include "etcd/lock.pb.h"

namespace quorate::etcd {

RecipeService::RecipeService(ApiContext& api, const Group& group, rpc::Handler& server)
    : api_(api), group_(group), server_(server) {}
RecipeService::~RecipeService() = default;

template <class Kind, class Message>
void RecipeService::begin(Request& request) {
  Message message;
  if (!parse(message, request.message.view())) {
    request.finish(kMalformed);
    return;
  }
  if constexpr (requires { message.has_leader(); }) {
    if (!message.has_leader()) {
      request.finish({rpc::Code::unknown, "\"leader\" field must be provided"});
      return;
    }
  }
  recipes_.add(std::make_unique<Kind>(*this, request.call, message)).begin();
}

void RecipeService::lock(Request& request) { begin<Contender, v3lockpb::LockRequest>(request); }
void RecipeService::unlock(Request& request) { begin<Unlock, v3lockpb::UnlockRequest>(request); }
void RecipeService::campaign(Request& request) { begin<Contender, v3electionpb::CampaignRequest>(request); }
void RecipeService::proclaim(Request& request) { begin<Proclaim, v3electionpb::ProclaimRequest>(request); }
void RecipeService::resign(Request& request) { begin<Resign, v3electionpb::ResignRequest>(request); }
void RecipeService::leader(Request& request) { begin<Leader, v3electionpb::LeaderRequest>(request); }
void RecipeService::observe(Request& request) { begin<Observer, v3electionpb::LeaderRequest>(request); }

void RecipeService::drain() {
  for (std::size_t i = recipes_.size(); i > 0; --i) {
    recipes_[i - 1].on_drain();
  }
}

void RecipeService::shut_down() {
  while (!recipes_.empty()) {
    end(recipes_.back(), kStopped);
  }
}

void RecipeService::send_clients_away() {
  while (!recipes_.empty()) {
    if (rpc::Call* const call = recipes_.back().call()) {
      call->send_client_away();
    }
    end(recipes_.back(), api_.responder.not_serving());
  }
}

void RecipeService::end(Recipe& recipe, RpcStatus status) {
  const std::unique_ptr<Recipe> ended = recipes_.remove(recipe);
  if (ended->call() != nullptr) {
    api_.responder.finish(*ended->call(), status);
  }
}

}  // namespace quorate::etcd
