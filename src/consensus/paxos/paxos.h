#pragma once
// Basic Paxos as a protocol core: any number of cells, each decided once.
//
// README.md in this folder has the messages, the states of a cell, and what differs from the paper and why.
// Cores run on the loop of their group's runtime.

#include "consensus/contract/protocol.h"

namespace quorate::paxos {

[[nodiscard]] const consensus::Protocol& protocol();

}  // namespace quorate::paxos
