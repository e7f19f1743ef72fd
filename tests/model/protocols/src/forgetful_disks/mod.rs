//! One group whose disks are rolled back or damaged while its voters change. See docs/internals/models.md.
//!
//! `state.rs` has the state, `rules.rs` the protocol, and `searches.rs` the bounds. This file has the invariants.

mod rules;
mod searches;
mod state;

use stateright::{Model, Property};

use rules::Action;
pub use searches::searches;
use state::{Budget, Disk, Entry, Log, Node, Observer, Set, State, Trust};

const KEEPS_WRITES: &str = "no acknowledged write is lost";
const KEEPS_COMMITS: &str = "no member overwrites what it knows to be committed";
const ONE_SERVES: &str = "two leaders that meet do not both go on";
const HEALS: &str = "with unchanged voters, a rollback heals once all members run";

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fault {
    /// The disk goes back to a copy. The member learns that only from a prover.
    Rollback,
    /// The same, but the member notices it by itself. The model lets it lose more than one write.
    DamagedLastWrite,
    LostEntries,
    LostFrames,
}

/// Each switch takes one rule out. The page lists which of them a release had.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Bug {
    /// A rolled-back member does not wait for a voter whose removal is uncommitted.
    WaitsForLatestVoters,
    WaitsForMajority,
    /// A rolled-back member votes for a candidate whose voters lack the most recent log.
    SupportsOutdatedVoters,
    VotesInFull,
    NoUnanimousElection,
    OverwritesCommit,
    IgnoresDisjointFork,
    ServesIfUnclear,
    /// After a damaged last write, a member asks nobody for the terms in which it may have voted.
    TailAsksNobody,
    ForgetsLogEnd,
    VotesWithoutPromises,
    AcknowledgesWithoutPromises,
    AsksNoTerms,
    /// A member that has lost its promises does not ask a voter whose removal is uncommitted.
    AsksLatestVoters,
    /// These two take a premise out of the guarantee, to show that it is needed.
    PromisesWithoutWitness,
    PromisesHiddenVoter,
}

#[derive(Clone, Copy, Debug)]
pub struct Group {
    members: usize,
    /// The first so many members vote at the start. The others are learners.
    voters: usize,
    budget: Budget,
    faults: &'static [Fault],
    /// A rolled-back member may start while no prover is reachable.
    may_start_unaware: bool,
    bugs: &'static [Bug],
}

impl Group {
    fn all(&self) -> Set {
        Set::first(self.members)
    }

    /// Lets every rolled-back member hear all others, and looks for a candidate that all of them elect.
    fn heals(&self, state: &State) -> bool {
        let is_promised = state.left.changes == self.budget.changes
            && !state.observer.is_excused
            && self.faults == [Fault::Rollback]
            && self.members == self.voters;
        if !is_promised {
            return true;
        }
        let mut state = state.clone();
        self.all().members().all(|member| {
            state.nodes[member].trust == Trust::Sound || self.hear(&mut state, member, self.all()).is_some()
        }) && self.all().members().any(|candidate| self.can_elect(&state, candidate, self.all()))
    }
}

impl Model for Group {
    type State = State;
    type Action = Action;

    /// Member 0 leads, and all members have its first entry.
    fn init_states(&self) -> Vec<State> {
        let mut log = Log::default();
        log.push(Entry { term: 1, election: 0, voters: Set::first(self.voters) });
        let mut nodes = [Node::default(); state::MAX_MEMBERS];
        self.all().members().for_each(|member| nodes[member].disk = Disk { term: 1, log, commit: 1 });
        nodes[0].acknowledged = Some(self.all());
        vec![State {
            nodes,
            left: self.budget,
            observer: Observer { promised: log, commits: 1, ..Observer::default() },
        }]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        if state.observer.is_excused && !self.may_start_unaware {
            return;
        }
        let copies = state.nodes.iter().filter(|node| node.copy.is_some()).count() as u8;
        let uses_copies = self.faults.iter().any(|fault| matches!(fault, Fault::Rollback | Fault::DamagedLastWrite));
        for member in self.all().members() {
            let (node, others) = (&state.nodes[member], self.all().without(member));
            if state.left.elections > 0 {
                let voters = node.disk.possible_voters().without(member);
                actions.extend(voters.subsets().map(|by| Action::Elect { candidate: member, by: by.with(member) }));
            }
            if node.is_leader() {
                let voters = node.disk.log.voters();
                let changes = self.all().members().map(|changed| Set(voters.0 ^ 1 << changed));
                actions.extend(changes.chain([voters]).map(|voters| Action::Append { leader: member, voters }));
                actions.extend(others.members().map(|follower| Action::Replicate { leader: member, follower }));
            }
            if uses_copies && copies < state.left.faults && node.copy.is_none() && node.trust == Trust::Sound {
                actions.push(Action::Copy(member));
            }
            if state.left.faults > 0 {
                actions.extend(self.faults.iter().map(|fault| Action::Fail(member, *fault)));
            }
            if node.trust == Trust::Isolated {
                actions.extend(others.subsets().map(|heard| Action::Hear { member, heard }));
                actions.extend(self.may_start_unaware.then_some(Action::StartUnaware(member)));
            }
            if node.trust == Trust::LostPromises {
                let leaders = others.filter(|other| state.nodes[other].is_leader());
                actions.extend(leaders.members().map(|leader| Action::AskTerms { member, leader }));
            }
            actions.extend((0..member).map(|other| Action::Meet(other, member)));
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        self.apply(state, action)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let mut properties = vec![
            Property::<Self>::always(KEEPS_WRITES, |_, state| !state.observer.has_lost_write),
            Property::<Self>::always(KEEPS_COMMITS, |_, state| !state.observer.has_overwritten_commit),
            Property::<Self>::always(ONE_SERVES, |_, state| !state.observer.has_left_two_leaders),
            Property::<Self>::always(HEALS, Group::heals),
            Property::<Self>::sometimes("a repair after all faults and changes", |_, state| {
                state.observer.has_repaired && state.left.faults == 0 && state.left.changes == 0
            }),
        ];
        if self.may_start_unaware {
            properties.push(Property::<Self>::sometimes("a quarantine", |_, state| {
                state.nodes.iter().any(|node| node.trust == Trust::Quarantined)
            }));
        }
        properties
    }
}
