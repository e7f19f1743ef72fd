//! A change of a range's voters beside the removal of a member: src/ranges/service/voter_change_approvals.h.
//!
//! The range, the range table and the membership group have separate logs. The membership group has another leader
//! in each term. A deposed one may still respond, but commits nothing.

use stateright::{Model, Property};

use crate::search::{Expect, Search, Tier};

const KEEPS_QUORUM: &str = "a majority of the range's voters are running members";

/// A set of the nodes 0 to 3. Node 3 has no replica at first.
type Nodes = u8;
const ALL: Nodes = 0b1111;

fn has_majority(voters: Nodes, usable: Nodes) -> bool {
    2 * (voters & usable).count_ones() > voters.count_ones()
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Bug {
    /// Version 0.6: a removal checks the descriptor, and a move checks nothing.
    ChecksOnlyDescriptors,
    RespondsWithoutAnnouncement,
    RespondsDuringRemoval,
    RespondsBeforeFirstCommit,
    AcceptsEarlierTerm,
    NewLeaderDoesNotWait,
    IgnoresLagOfTable,
    WithdrawsBeforeReport,
}

#[derive(Clone, Copy, Debug, Hash, PartialEq)]
struct Descriptor {
    voters: Nodes,
    learners: Nodes,
}

#[derive(Clone, Copy, Debug, Default, Hash, PartialEq)]
struct Heartbeat {
    next_voters: Nodes,
    /// The length of the sender's range table.
    listed: usize,
    term: usize,
    /// Identifies the last announcement that the heartbeat has.
    announcement: u8,
}

/// A node that leads the membership group in one term.
#[derive(Clone, Copy, Debug, Hash, PartialEq)]
struct Leader {
    /// The length of its copy of the range table.
    listed: usize,
    heard: Heartbeat,
    /// The members when it last led, with all committed removals.
    members: Nodes,
    /// An uncommitted removal in its log.
    removes: Nodes,
    has_committed: bool,
}

#[derive(Clone, Debug, Hash, PartialEq)]
struct State {
    running: Nodes,
    members: Nodes,
    term: usize,
    leaders: Vec<Leader>,
    /// The range's committed descriptors, and how many of them the table has.
    descriptors: Vec<Descriptor>,
    listed: usize,
    /// Voters that are in the range's log, but not committed.
    proposed: Nodes,
    /// The rest is the state of the range's leader.
    known_term: usize,
    announced: Nodes,
    announcement: u8,
    response: Option<(usize, Nodes)>,
    confirmed_members: Option<Nodes>,
    moves_left: u8,
    removals_left: u8,
}

impl State {
    fn range(&self) -> Descriptor {
        *self.descriptors.last().unwrap()
    }

    fn is_reported(&self) -> bool {
        self.listed == self.descriptors.len() && self.proposed == 0
    }
}

#[derive(Clone, Debug, PartialEq)]
enum Action {
    AddLearner,
    Announce {
        voters: Nodes,
    },
    Withdraw,
    Respond {
        term: usize,
    },
    ReceiveResponse,
    ProposeVoters,
    CommitVoters,
    Report,
    SendHeartbeat {
        term: usize,
    },
    LearnTerm,
    ApplyTable,
    BeginRemoval {
        node: u8,
    },
    /// The leader commits its log.
    Commit,
    /// The next leader has the log of the leader of this term, or without one only the committed entries.
    Elect {
        log_of: Option<usize>,
    },
}

#[derive(Debug)]
struct Removal {
    moves: u8,
    removals: u8,
    terms: usize,
    bug: Option<Bug>,
}

impl Removal {
    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    /// `VoterChangeApprovals::next_voters_of()`.
    fn next_voters(&self, state: &State) -> Nodes {
        let logged = if state.proposed != 0 { state.proposed } else { state.range().voters };
        let is_listed = logged == state.descriptors[state.listed - 1].voters;
        match state.announced {
            0 if is_listed || self.has(Bug::WithdrawsBeforeReport) => 0,
            0 => logged,
            announced => announced,
        }
    }

    /// `ranges::needs()`.
    fn is_needed(&self, state: &State, node: Nodes) -> bool {
        let leader = state.leaders[state.term];
        let listed = state.descriptors[leader.listed - 1];
        let depends =
            |voters: Nodes| voters & node != 0 && !has_majority(voters, state.running & state.members & !node);
        let is_stale = (leader.heard.listed > leader.listed && !self.has(Bug::IgnoresLagOfTable))
            || (leader.heard.term < state.term && !self.has(Bug::NewLeaderDoesNotWait));
        let may_need = is_stale || depends(leader.heard.next_voters);
        listed.learners & node != 0 || depends(listed.voters) || (may_need && !self.has(Bug::ChecksOnlyDescriptors))
    }

    /// `next_stage()`: the new voters are ready, and so is a majority of all.
    fn may_become_voters(state: &State, voters: Nodes, members: Nodes) -> bool {
        let range = state.range();
        let ready = (range.voters | range.learners) & state.running & members;
        state.is_reported()
            && voters != range.voters
            && voters & !range.voters & !ready == 0
            && has_majority(voters, ready)
    }

    /// None if the action is not possible.
    fn apply(&self, state: &mut State, action: Action) -> Option<()> {
        let require = |condition: bool| condition.then_some(());
        let (range, leader) = (state.range(), state.leaders[state.term]);
        match action {
            Action::AddLearner => {
                require(state.descriptors.len() == 1 && state.proposed == 0 && state.announced == 0)?;
                state.descriptors.push(Descriptor { learners: ALL & !range.voters, ..range });
            }
            Action::Announce { voters } => {
                require(state.announced == 0 && Self::may_become_voters(state, voters, ALL))?;
                state.moves_left = state.moves_left.checked_sub(1)?;
                (state.announced, state.announcement) = (voters, state.announcement + 1);
            }
            Action::Withdraw => (state.announced, state.response, state.confirmed_members) = (0, None, None),
            Action::Respond { term } => {
                let asked = state.leaders[term];
                require(state.announced != 0 && state.confirmed_members.is_none())?;
                require(asked.heard.announcement == state.announcement || self.has(Bug::RespondsWithoutAnnouncement))?;
                require(asked.removes == 0 || self.has(Bug::RespondsDuringRemoval))?;
                require(asked.has_committed || self.has(Bug::RespondsBeforeFirstCommit))?;
                state.response = Some((term, asked.members));
            }
            Action::ReceiveResponse => {
                let (term, members) = state.response.take()?;
                if term >= state.known_term || self.has(Bug::AcceptsEarlierTerm) {
                    state.confirmed_members = Some(members);
                }
            }
            Action::ProposeVoters => {
                let members = if self.has(Bug::ChecksOnlyDescriptors) { ALL } else { state.confirmed_members? };
                require(Self::may_become_voters(state, state.announced, members))?;
                state.proposed = state.announced;
                self.apply(state, Action::Withdraw)?;
            }
            Action::CommitVoters => {
                require(state.proposed != 0)?;
                state.descriptors.push(Descriptor { voters: std::mem::take(&mut state.proposed), learners: 0 });
            }
            Action::Report => state.listed = state.descriptors.len(),
            Action::SendHeartbeat { term } => {
                let (next_voters, listed) = (self.next_voters(state), state.listed);
                state.leaders[term].heard =
                    Heartbeat { next_voters, listed, term: state.known_term, announcement: state.announcement };
            }
            Action::LearnTerm => state.known_term = state.term,
            Action::ApplyTable => state.leaders[state.term].listed = state.listed.min(leader.listed + 1),
            Action::BeginRemoval { node } => {
                let node = 1 << node;
                require(
                    leader.has_committed
                        && leader.removes == 0
                        && state.members & node != 0
                        && !self.is_needed(state, node),
                )?;
                state.removals_left = state.removals_left.checked_sub(1)?;
                state.leaders[state.term].removes = node;
            }
            Action::Commit => {
                state.members &= !leader.removes;
                state.leaders[state.term] =
                    Leader { members: state.members, removes: 0, has_committed: true, ..leader };
            }
            Action::Elect { log_of } => {
                // A log is outdated once a later leader has committed an entry.
                let is_current = |term: usize| state.leaders[term + 1..].iter().all(|later| !later.has_committed);
                require(log_of.is_none_or(is_current))?;
                let removes = log_of.map_or(0, |term| state.leaders[term].removes);
                state.term += 1;
                let next = state.leaders.get_mut(state.term)?;
                (next.members, next.removes) = (state.members, removes);
            }
        }
        Some(())
    }
}

impl Model for Removal {
    type State = State;
    type Action = Action;

    /// All nodes run, or one voter is down.
    fn init_states(&self) -> Vec<State> {
        let leader = Leader { listed: 1, heard: Heartbeat::default(), members: ALL, removes: 0, has_committed: false };
        let state_with = |running| State {
            running,
            members: ALL,
            term: 0,
            leaders: (0..self.terms).map(|term| Leader { has_committed: term == 0, ..leader }).collect(),
            descriptors: vec![Descriptor { voters: 0b0111, learners: 0 }],
            listed: 1,
            proposed: 0,
            known_term: 0,
            announced: 0,
            announcement: 0,
            response: None,
            confirmed_members: None,
            moves_left: self.moves,
            removals_left: self.removals,
        };
        vec![state_with(ALL), state_with(0b1011)]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        use Action::*;
        actions.extend([
            AddLearner,
            Withdraw,
            ReceiveResponse,
            ProposeVoters,
            CommitVoters,
            Report,
            LearnTerm,
            ApplyTable,
            Commit,
        ]);
        // One voter is replaced, or the range shrinks to two voters or one. The other choices are symmetric.
        actions.extend([0b1101, 0b0011, 0b1001, 0b0001].map(|voters| Announce { voters }));
        actions.extend((0..4).map(|node| BeginRemoval { node }));
        actions.extend((0..self.terms).map(|term| SendHeartbeat { term }));
        actions.extend((0..=state.term).flat_map(|term| [Respond { term }, Elect { log_of: Some(term) }]));
        actions.push(Elect { log_of: None });
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut next = state.clone();
        self.apply(&mut next, action)?;
        // A deposed leader checks no removal, so states that differ only in its view of the range are merged.
        for deposed in &mut next.leaders[..next.term] {
            (deposed.listed, deposed.heard) =
                (1, Heartbeat { announcement: deposed.heard.announcement, ..Heartbeat::default() });
        }
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(KEEPS_QUORUM, |_, state: &State| {
                let usable = state.running & state.members;
                has_majority(state.range().voters, usable)
                    && (state.proposed == 0 || has_majority(state.proposed, usable))
            }),
            Property::sometimes("all moves and a removal succeed", |model: &Removal, state: &State| {
                let changes = state.descriptors.windows(2).filter(|pair| pair[0].voters != pair[1].voters).count();
                changes == usize::from(model.moves) && state.members != ALL
            }),
        ]
    }
}

pub fn searches() -> Vec<Search> {
    let clean = |name: &str, tier, moves, removals, terms| {
        Search::new(&format!("removal/{name}"), tier, Expect::Clean, Removal { moves, removals, terms, bug: None })
    };
    let mut searches = vec![
        clean("two-changes", Tier::Gate, 2, 2, 1),
        clean("new-leader", Tier::Gate, 1, 1, 2),
        clean("two-changes-and-new-leader", Tier::Slow, 2, 2, 2),
        clean("three-leaders", Tier::Slow, 1, 1, 3),
    ];
    for (bug, terms) in [
        (Bug::ChecksOnlyDescriptors, 1),
        (Bug::RespondsWithoutAnnouncement, 1),
        (Bug::RespondsDuringRemoval, 1),
        (Bug::IgnoresLagOfTable, 1),
        (Bug::WithdrawsBeforeReport, 1),
        (Bug::AcceptsEarlierTerm, 2),
        (Bug::NewLeaderDoesNotWait, 2),
        (Bug::RespondsBeforeFirstCommit, 3),
    ] {
        let model = Removal { moves: 1, removals: 1, terms, bug: Some(bug) };
        let tier = if terms < 3 { Tier::Gate } else { Tier::Slow };
        searches.push(Search::new(&format!("removal/bug/{bug:?}"), tier, Expect::Violation(KEEPS_QUORUM), model));
    }
    searches
}
