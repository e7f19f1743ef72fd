#pragma once
// The rules that a run can break, in the words that a user of `simulate` reads. README.md lists them by id.

#include <string_view>

namespace quorate::library::simulated {

/// Rules are compared by their addresses.
struct Rule {
  std::string_view id;  ///< for `quorate sim`; never shown to a user of the library
  std::string_view statement;
  std::string_view usual_causes;
};

// ---- Replicas differ. A run reports the first two, and a replay tells which of the others is broken.

inline constexpr Rule kSameReplies = {
    "LB-1", "All members must give the same reply to a command, also after a restart.",
    "apply() uses something other than the state, the command and the Step, or save() and load() lose something."};
inline constexpr Rule kSameState = {"LB-2", "All members must have the same state, also after a restart.",
                                    kSameReplies.usual_causes};
inline constexpr Rule kDeterministic = {
    "LB-1", "The reply and the new state may depend only on the old state, the command and the Step.",
    "a clock, a random number, the process id, the host name, an address, an uninitialized field, or a static "
    "variable. Use Step::time, Step::random or Step::index instead."};
inline constexpr Rule kSameInAllProcesses = {
    "LB-1", "A state machine must behave the same in every process.",
    "a static or global variable that is initialized with a random number or the time, or the address of a function, "
    "a global or a string literal. Use Step::random, or keep the value in the state."};
inline constexpr Rule kRestorable = {
    "LB-2", "A state machine that has loaded a saved state must behave like the one that saved it.",
    "save() or load() leaves out a field, rounds a floating-point number, or splits a string at a space; or load() "
    "does not rebuild an index."};
inline constexpr Rule kFrozen = {"LB-2", "The function that freeze() returns must write the state as of that call.",
                                 "it captures `this` or shares data with the state machine, instead of a copy."};
inline constexpr Rule kFrozenFiles = {
    "LB-2", "The files of a frozen view must keep the state of its commit until it is released.",
    "a later commit() changes bytes of the view, as a checkpoint or a compaction does, or the view lacks a file."};
inline constexpr Rule kCommitted = {
    "LB-2", "A state machine that is opened from its files must have exactly the state of the last commit().",
    "apply() writes to the files before commit(), commit() leaves out a field or its index, or freeze() or copy_to() "
    "leaves out a file."};
inline constexpr Rule kCompatible = {
    "LB-1", "The old and the new class must behave the same until Step::version increases.",
    "the new apply() does not check Step::version, or one class cannot load what the other saves."};
inline constexpr Rule kReadOnly = {
    "LB-2", "A read must not change the state, because it runs on only one member.",
    "a const function changes a mutable field or data behind a pointer, such as the order of an LRU list, or removes "
    "expired entries."};
inline constexpr Rule kSameReads = {
    "LB-2", "A read must return the same result on all members that have applied the same commands.",
    "it uses a clock, the order of an unordered container, or a value that save() and load() lose or round."};
inline constexpr Rule kSameDigests = {
    "LB-2", "Equal states must have the same replica_digest(), because a member with another one stops.",
    "it uses an address or the order of an unordered container, or load() does not rebuild a running hash."};

// ---- One replica is enough to break these.

inline constexpr Rule kNoFailure = {
    "LB-5", "The functions of a state machine must not fail, because that stops the group on the member.",
    "apply() throws on an invalid command instead of replying with an error, or load() expects another format than "
    "save() writes."};
inline constexpr Rule kInvariant = {"LB-5", "SimulateOptions::invariant must hold after each command.",
                                    "apply() lacks a check, or changes part of the state before it rejects a command."};
inline constexpr Rule kModel = {"LB-5", "The state machine must reply as SimulateOptions::model does.",
                                "a bug in apply() or in the model, or a model that captures its state by reference."};
inline constexpr Rule kUsableOptions = {
    "LB-5", "The workload must generate valid commands, and it, the invariant and the model must not throw.",
    "a bug in the test, or in check()."};
inline constexpr Rule kSecondProcess = {
    "LB-5", "With SimulateOptions::separate_processes, a second start of the program must reach the same call.",
    "the program reads its standard input, needs a port or a lock that the first process holds, or depends on the "
    "result of an earlier simulation; or the state machine crashes in the second process."};

/// Stands for all rules that the library itself must keep.
inline constexpr Rule kLibrary = {
    "", "The cluster must apply each command at most once, answer each call, and recover from faults.",
    "a bug in Quorate, unless the state machine corrupts memory or files. Please report it."};

}  // namespace quorate::library::simulated
