#pragma once
// The API components that keep calls open. The method table finds their handlers here.
//
// Owned by the Api, on the loop.

#include "etcd/api/bidi_stream.h"
#include "etcd/api/recipes/recipe_service.h"
#include "etcd/api/services/auth_service.h"
#include "etcd/api/services/health_service.h"
#include "etcd/api/services/large_responses.h"
#include "etcd/api/services/snapshot_service.h"

namespace quorate::etcd {

struct Services {
  Services(ApiContext& api, const Group& group, rpc::Handler& server)
      : watches(api),
        keep_alives(api),
        auth(api),
        health(api.responder),
        snapshots(api),
        large_responses(api),
        recipes(api, group, server) {}

  BidiStreams watches;
  BidiStreams keep_alives;
  AuthService auth;
  HealthService health;
  SnapshotService snapshots;
  LargeResponses large_responses;
  RecipeService recipes;  ///< destroyed first, because its calls use all the other services
};

}  // namespace quorate::etcd
