#pragma once
// The former name of state_machine.h. It stays, so that existing programs compile.

#include "quorate/state_machine.h"
