#pragma once
// The former name of state_machine.h. Kept for backward compatibility.

#include "quorate/state_machine.h"
