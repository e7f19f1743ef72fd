//! Whether a rollback may have torn transactions: src/ranges/service/rollback_watch.h.
//!
//! Any two nodes are the majority of some range. So writes may be lost once two disks are rolled back at one time.

use stateright::{Model, Property};

use crate::search::{Expect, Search, Tier};

const NOT_SILENT: &str = "if writes may be lost, there is a finding";
const NO_FALSE_ALARM: &str = "one rolled-back disk among running nodes leaves no finding";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Bug {
    /// Version 0.6.
    NeverNotes,
    AlwaysNotes,
    RepairDoesNotWait,
    CountsPresentIncarnation,
    SeesUnsoundNodes,
    SeesWhileUnsound,
}

#[derive(Clone, Debug, Hash, PartialEq)]
struct Node {
    incarnation: u8,
    /// The node knows of a rollback of its disk that is not repaired. This is stored, unlike the rest.
    is_unsound: bool,
    has_judged: bool,
    /// `NodeHeartbeat::first_seen`, for each other node.
    first_seen: Vec<Option<u8>>,
}

#[derive(Clone, Debug, Hash, PartialEq)]
struct State {
    nodes: Vec<Node>,
    restarts_left: u8,
    may_have_lost: bool,
    is_noted: bool,
}

impl State {
    fn restart(&mut self, node: usize) {
        let node = &mut self.nodes[node];
        (node.incarnation, node.has_judged) = (node.incarnation + 1, false);
        node.first_seen.fill(None);
    }
}

#[derive(Clone, Debug, PartialEq)]
enum Action {
    Heartbeat {
        from: usize,
        to: usize,
    },
    Restart {
        node: usize,
    },
    /// The other nodes notice it.
    RestoreOne {
        node: usize,
    },
    /// Only the copies in this set are old enough to be noticed. By the premise, it is not empty.
    RestoreAll {
        noticed: u8,
    },
    Judge {
        node: usize,
    },
    Repair {
        node: usize,
    },
}

#[derive(Debug)]
struct Torn {
    nodes: usize,
    /// Includes the restores.
    restarts: u8,
    bug: Option<Bug>,
}

impl Torn {
    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    /// `RollbackWatch::is_rollback_harmless()`.
    fn is_harmless(&self, state: &State, node: usize) -> bool {
        let has_kept_running = |other: &Node| {
            let is_earlier = |seen| seen != state.nodes[node].incarnation || self.has(Bug::CountsPresentIncarnation);
            other.first_seen[node].is_some_and(is_earlier)
        };
        let have_all = (0..self.nodes).all(|other| other == node || has_kept_running(&state.nodes[other]));
        (have_all && !self.has(Bug::AlwaysNotes)) || self.has(Bug::NeverNotes)
    }

    /// None if the action is not possible.
    fn apply(&self, state: &mut State, action: Action) -> Option<()> {
        let require = |condition: bool| condition.then_some(());
        if matches!(action, Action::Restart { .. } | Action::RestoreOne { .. } | Action::RestoreAll { .. }) {
            state.restarts_left = state.restarts_left.checked_sub(1)?;
        }
        match action {
            Action::Heartbeat { from, to } => {
                // A node may serve for a moment before the witness of its rollback connects.
                let is_early = self.has(Bug::CountsPresentIncarnation);
                require(!state.nodes[from].is_unsound || is_early || self.has(Bug::SeesUnsoundNodes))?;
                require(!state.nodes[to].is_unsound || self.has(Bug::SeesWhileUnsound))?;
                let incarnation = state.nodes[from].incarnation;
                state.nodes[to].first_seen[from].get_or_insert(incarnation);
            }
            Action::Restart { node } => state.restart(node),
            Action::RestoreOne { node } => {
                state.restart(node);
                state.nodes[node].is_unsound = true;
                state.may_have_lost |= state.nodes.iter().filter(|one| one.is_unsound).count() > 1;
            }
            Action::RestoreAll { noticed } => {
                for node in 0..self.nodes {
                    state.restart(node);
                    state.nodes[node].is_unsound = noticed & 1 << node != 0;
                }
                (state.may_have_lost, state.is_noted) = (true, false);
            }
            Action::Judge { node } => {
                require(state.nodes[node].is_unsound && !state.nodes[node].has_judged)?;
                state.is_noted |= !self.is_harmless(state, node);
                state.nodes[node].has_judged = true;
            }
            Action::Repair { node } => {
                let node = &mut state.nodes[node];
                require(node.has_judged || self.has(Bug::RepairDoesNotWait))?;
                (node.is_unsound, node.has_judged) = (false, false);
            }
        }
        Some(())
    }
}

impl Model for Torn {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let node = Node { incarnation: 0, is_unsound: false, has_judged: false, first_seen: vec![Some(0); self.nodes] };
        vec![State {
            nodes: vec![node; self.nodes],
            restarts_left: self.restarts,
            may_have_lost: false,
            is_noted: false,
        }]
    }

    fn actions(&self, _: &State, actions: &mut Vec<Action>) {
        actions.extend((1..1 << self.nodes).map(|noticed| Action::RestoreAll { noticed }));
        for node in 0..self.nodes {
            actions.extend([
                Action::Restart { node },
                Action::RestoreOne { node },
                Action::Judge { node },
                Action::Repair { node },
            ]);
            actions.extend((0..self.nodes).filter(|to| *to != node).map(|to| Action::Heartbeat { from: node, to }));
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut next = state.clone();
        self.apply(&mut next, action).map(|()| next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            // An unsound node is a finding too.
            Property::always(NOT_SILENT, |_, state: &State| {
                !state.may_have_lost || state.is_noted || state.nodes.iter().any(|node| node.is_unsound)
            }),
            Property::always(NO_FALSE_ALARM, |_, state: &State| {
                !state.is_noted || state.nodes.iter().filter(|node| node.incarnation > 0).count() > 1
            }),
            Property::sometimes("a rollback is noted", |_, state: &State| state.is_noted),
        ]
    }
}

pub fn searches() -> Vec<Search> {
    let mut searches = vec![
        Search::new("torn/three-nodes", Tier::Gate, Expect::Clean, Torn { nodes: 3, restarts: 3, bug: None }),
        Search::new("torn/four-nodes", Tier::Slow, Expect::Clean, Torn { nodes: 4, restarts: 2, bug: None }),
    ];
    for (bug, invariant) in [
        (Bug::NeverNotes, NOT_SILENT),
        (Bug::AlwaysNotes, NO_FALSE_ALARM),
        (Bug::RepairDoesNotWait, NOT_SILENT),
        (Bug::CountsPresentIncarnation, NOT_SILENT),
        (Bug::SeesUnsoundNodes, NOT_SILENT),
        (Bug::SeesWhileUnsound, NOT_SILENT),
    ] {
        let model = Torn { nodes: 3, restarts: 3, bug: Some(bug) };
        searches.push(Search::new(&format!("torn/bug/{bug:?}"), Tier::Gate, Expect::Violation(invariant), model));
    }
    searches
}
