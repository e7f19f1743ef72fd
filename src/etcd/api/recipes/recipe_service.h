#pragma once
// etcd's Lock and Election services. Each call is served by a Recipe object, which makes ordinary key and lease
// requests on the client's behalf.
//
// Invariants:
//   1. A client that disconnects while waiting for a lock or for leadership leaves no key behind.
//   2. If such a request fails, the client gets its error text with the code UNKNOWN, as in etcd.
// Owned by the Api, on the loop.

#include "etcd/api/call_list.h"
#include "etcd/api/pending_requests.h"

namespace quorate::etcd {

class Recipe;

class RecipeService {
 public:
  /// `server` handles the calls that a recipe makes to etcd's other services, such as Txn and Watch.
  RecipeService(ApiContext& api, const Group& group, rpc::Handler& server);
  ~RecipeService();
  RecipeService(const RecipeService&) = delete;
  RecipeService& operator=(const RecipeService&) = delete;

  void lock(Request& request);
  void unlock(Request& request);
  void campaign(Request& request);
  void proclaim(Request& request);
  void resign(Request& request);
  void leader(Request& request);
  void observe(Request& request);
  /// Ends the calls that are blocked on other clients, such as a Lock call that is waiting for the lock's holder.
  void drain();
  void shut_down();
  /// Ends all calls, as a crash would. A contender keeps its key, and so its place when it retries on another member.
  /// This member could not tell when a deletion takes effect, and a late one would release a lock that is held.
  void send_clients_away();
  [[nodiscard]] std::size_t count() const { return recipes_.size(); }

  // ---- for recipes
  [[nodiscard]] ApiContext& api() { return api_; }
  [[nodiscard]] rpc::Handler& server() { return server_; }
  [[nodiscard]] Term term() const { return group_.term(); }
  /// Destroys the recipe, and ends its call if the client is still connected.
  void end(Recipe& recipe, RpcStatus status);

 private:
  template <class Kind, class Message>
  void begin(Request& request);

  ApiContext& api_;
  const Group& group_;
  rpc::Handler& server_;
  CallList<Recipe> recipes_;
};

}  // namespace quorate::etcd
