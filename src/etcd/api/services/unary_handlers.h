#pragma once
// The stateless handlers. Their calls are rare, so they use generated protobuf code.

#include "etcd/api/pending_requests.h"

namespace quorate::etcd {

namespace handle {

// member_service.cc
void member_list(Request& request);
void member_add(Request& request);
void member_remove(Request& request);
void member_update(Request& request);
void member_promote(Request& request);
void add_learner(Request& request);
void set_voters(Request& request);
void describe(Request& request);

// maintenance_service.cc
void status(Request& request);
void defragment(Request& request);
void hash(Request& request);
void move_leader(Request& request);
void downgrade(Request& request);

// operator_service.cc
void inspect(Request& request);
void command(Request& request);

}  // namespace handle
}  // namespace quorate::etcd
