//! The choice of the newest copy: src/cluster/recovery/newest_copy.h.
//!
//! Three members run Raft or Multi-Paxos. The invariants make the choice in every state, for every set of survivors.

use stateright::{Model, Property};

use crate::search::{Expect, Search, Tier};

const KEEPS_COMMITS: &str = "the source has each entry that a survivor knows to be committed";
const KEEPS_WRITES: &str = "if a majority survives and one survivor has all acknowledged writes, the source has them";

const MEMBERS: usize = 3;
const MAX_SLOTS: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Protocol {
    Raft,
    MultiPaxos,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Bug {
    IgnoresCommits,
    IgnoresTerms,
    IgnoresLength,
    /// Compares logs with independent slots as an election does.
    LastTermDecides,
    /// Takes the term in which a value was first proposed.
    IgnoresAcceptance,
}

#[derive(Clone, Copy, Debug, Hash, PartialEq)]
struct Entry {
    /// The term of its first proposal. With the slot, it identifies the value.
    term: u8,
    accepted: u8,
}

#[derive(Clone, Copy, Debug, Default, Hash, PartialEq)]
struct Member {
    term: u8,
    leads: bool,
    log: [Option<Entry>; MAX_SLOTS],
    /// The number of slots that it knows to be committed.
    committed: usize,
}

impl Member {
    /// The number of entries before the first gap.
    fn length(&self) -> usize {
        self.log.iter().take_while(|slot| slot.is_some()).count()
    }

    fn value(&self, slot: usize) -> Option<u8> {
        self.log[slot].map(|entry| entry.term)
    }

    fn last_term(&self) -> Option<u8> {
        self.value(self.length().checked_sub(1)?)
    }

    /// The number of slots at the start of both logs that have the same values.
    fn common_prefix(&self, other: &Member) -> usize {
        (0..self.length()).take_while(|slot| self.value(*slot) == other.value(*slot)).count()
    }
}

#[derive(Clone, Debug, Default, Hash, PartialEq)]
struct State {
    members: [Member; MEMBERS],
    highest_term: u8,
    chosen: [Option<u8>; MAX_SLOTS],
}

impl State {
    /// A write is acknowledged once its slot and all earlier ones are chosen.
    fn has_all_writes(&self, member: &Member) -> bool {
        self.chosen.iter().map_while(|value| *value).enumerate().all(|(slot, value)| member.value(slot) == Some(value))
    }

    fn sets_of_survivors(&self) -> impl Iterator<Item = Vec<Member>> {
        let is_in = |set: usize, node: usize| set & 1 << node != 0;
        (1..1 << MEMBERS).map(move |set| (0..MEMBERS).filter(|n| is_in(set, *n)).map(|n| self.members[n]).collect())
    }
}

#[derive(Clone, Debug, PartialEq)]
enum Action {
    Elect { candidate: usize, voter: usize },
    Append { leader: usize },
    Replicate { leader: usize, to: usize, slot: usize },
    LearnCommit { node: usize },
}

#[derive(Debug)]
struct Choice {
    protocol: Protocol,
    slots: usize,
    elections: u8,
    bug: Option<Bug>,
}

impl Choice {
    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    /// Rule 1.
    fn committed_prefix(&self, copy: &Member, all: &[Member]) -> Option<usize> {
        let prefix = all.iter().map(|other| copy.common_prefix(other).min(other.committed)).max();
        prefix.filter(|_| !self.has(Bug::IgnoresCommits))
    }

    /// Rule 2. A copy reports the terms of acceptance only for its uncommitted slots.
    fn deciding_term(&self, copy: &Member, other: &Member, all: &[Member]) -> Option<u8> {
        if self.protocol == Protocol::Raft || self.has(Bug::LastTermDecides) {
            return copy.last_term().filter(|_| !self.has(Bug::IgnoresTerms));
        }
        let slot = Some(copy.common_prefix(other)).filter(|slot| *slot < copy.length().min(other.length()))?;
        let proposed = copy.value(slot)?;
        let open = all.iter().filter(|one| one.committed <= slot).filter_map(|one| one.log[slot]);
        let accepted = open.filter(|entry| entry.term == proposed).map(|entry| entry.accepted).max();
        accepted.filter(|_| !self.has(Bug::IgnoresAcceptance)).or(Some(proposed))
    }

    /// `find_newest()`. A caller may take any of the results.
    fn newest<'a>(&self, all: &'a [Member]) -> impl Iterator<Item = &'a Member> {
        let rank = move |copy: &Member, other: &Member| {
            let length = if self.has(Bug::IgnoresLength) { 0 } else { copy.length() };
            (self.committed_prefix(copy, all), self.deciding_term(copy, other, all), length)
        };
        let is_older = move |copy: &Member, other: &Member| rank(copy, other) < rank(other, copy);
        let best = all.iter().fold(&all[0], |best, copy| if is_older(best, copy) { copy } else { best });
        all.iter().filter(move |copy| !is_older(copy, best))
    }

    /// Phase 1 of Multi-Paxos: the leader proposes the values that were accepted last, and fills the gaps.
    fn propose_again(leader: &mut Member, voter: &Member) {
        let is_used = |slot: &usize| leader.log[*slot].or(voter.log[*slot]).is_some();
        let end = (0..MAX_SLOTS).rfind(is_used).map_or(0, |last| last + 1);
        for slot in 0..end {
            let latest = [leader.log[slot], voter.log[slot]].into_iter().flatten().max_by_key(|entry| entry.accepted);
            let term = latest.map_or(leader.term, |entry| entry.term);
            leader.log[slot] = Some(Entry { term, accepted: leader.term });
        }
    }

    /// None if the action is not possible. A leader and one other member are a majority.
    fn apply(&self, state: &mut State, action: Action) -> Option<()> {
        let require = |condition: bool| condition.then_some(());
        match action {
            Action::Elect { candidate, voter } => {
                require(state.highest_term < self.elections)?;
                state.highest_term += 1;
                for node in [candidate, voter] {
                    (state.members[node].term, state.members[node].leads) = (state.highest_term, node == candidate);
                }
                let (voter, leader) = (state.members[voter], &mut state.members[candidate]);
                match self.protocol {
                    Protocol::Raft => {
                        require((leader.last_term(), leader.length()) >= (voter.last_term(), voter.length()))?;
                    }
                    Protocol::MultiPaxos => Self::propose_again(leader, &voter),
                }
            }
            Action::Append { leader } => {
                let leader = &mut state.members[leader];
                let slot = leader.length();
                require(leader.leads && slot < self.slots)?;
                leader.log[slot] = Some(Entry { term: leader.term, accepted: leader.term });
            }
            Action::Replicate { leader, to, slot } => {
                let (leader, follower) = (state.members[leader], &mut state.members[to]);
                let entry = leader.log[slot]?;
                require(leader.leads && follower.term <= leader.term)?;
                (follower.term, follower.leads) = (leader.term, false);
                let first = if self.protocol == Protocol::Raft { 0 } else { slot };
                if self.protocol == Protocol::Raft && follower.common_prefix(&leader) <= slot {
                    follower.log.fill(None);
                }
                for sent in first..=slot {
                    follower.log[sent] = leader.log[sent];
                    if entry.accepted == leader.term {
                        state.chosen[sent] = leader.value(sent);
                    }
                }
            }
            Action::LearnCommit { node } => {
                let member = &mut state.members[node];
                let value = (*state.chosen.get(member.committed)?)?;
                require(member.value(member.committed) == Some(value))?;
                member.committed += 1;
            }
        }
        Some(())
    }
}

impl Model for Choice {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        // The members are alike, so the first election needs no search.
        let mut state = State::default();
        self.apply(&mut state, Action::Elect { candidate: 0, voter: 1 }).map(|()| state).into_iter().collect()
    }

    fn actions(&self, _: &State, actions: &mut Vec<Action>) {
        for node in 0..MEMBERS {
            actions.extend([Action::Append { leader: node }, Action::LearnCommit { node }]);
            for other in (0..MEMBERS).filter(|other| *other != node) {
                actions.push(Action::Elect { candidate: node, voter: other });
                actions.extend((0..self.slots).map(|slot| Action::Replicate { leader: node, to: other, slot }));
            }
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut next = state.clone();
        self.apply(&mut next, action).map(|()| next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(KEEPS_COMMITS, |model: &Self, state: &State| {
                state.sets_of_survivors().all(|all| {
                    model.newest(&all).all(|source| all.iter().all(|one| source.common_prefix(one) >= one.committed))
                })
            }),
            Property::always(KEEPS_WRITES, |model: &Self, state: &State| {
                let can_keep =
                    |all: &Vec<Member>| 2 * all.len() > MEMBERS && all.iter().any(|m| state.has_all_writes(m));
                let keeps = |all: Vec<Member>| model.newest(&all).all(|source| state.has_all_writes(source));
                state.sets_of_survivors().filter(can_keep).all(keeps)
            }),
            Property::sometimes("a shorter log is the newest", |model: &Self, state: &State| {
                let is_shorter = |source: &Member| state.members.iter().any(|one| one.length() > source.length());
                model.newest(&state.members).any(is_shorter)
            }),
        ]
    }
}

pub fn searches() -> Vec<Search> {
    let mut searches = Vec::new();
    for (name, tier, protocol, slots, elections) in [
        ("raft", Tier::Gate, Protocol::Raft, 3, 3),
        ("multi-paxos", Tier::Gate, Protocol::MultiPaxos, 2, 3),
        ("multi-paxos/three-slots", Tier::Slow, Protocol::MultiPaxos, 3, 3),
    ] {
        let model = Choice { protocol, slots, elections, bug: None };
        searches.push(Search::new(&format!("newest-copy/{name}"), tier, Expect::Clean, model));
    }
    for (bug, protocol, invariant) in [
        (Bug::IgnoresCommits, Protocol::MultiPaxos, KEEPS_COMMITS),
        (Bug::IgnoresTerms, Protocol::Raft, KEEPS_WRITES),
        (Bug::IgnoresLength, Protocol::Raft, KEEPS_WRITES),
        (Bug::LastTermDecides, Protocol::MultiPaxos, KEEPS_WRITES),
        (Bug::IgnoresAcceptance, Protocol::MultiPaxos, KEEPS_WRITES),
    ] {
        let model = Choice { protocol, slots: 2, elections: 3, bug: Some(bug) };
        let name = format!("newest-copy/bug/{bug:?}");
        searches.push(Search::new(&name, Tier::Gate, Expect::Violation(invariant), model));
    }
    searches
}
