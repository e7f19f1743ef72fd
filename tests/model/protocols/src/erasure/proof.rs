//! When a node may erase a replica: src/node/replicas/erasure_proof.h and src/ranges/service/local/range_proofs.h.
//!
//! The observed nodes keep their disks. All other nodes form the quorums, so a group is one committed log.

use stateright::{Model, Property};

use crate::search::{Expect, Search, Tier};

const NO_LOSS: &str = "a replica is erased only if the current ranges have its writes";
const FREES_SPACE: &str = "ordinary moves and merges set nothing aside";

/// The first range has the keys 0 to 2. A split gives the last two to the child, and a merge copies them one by one.
const PARENT: usize = 0;
const CHILD: usize = 1;
const REPLACEMENT: usize = 2;
const ALL_KEYS: Set = 0b111;
const CHILD_KEYS: Set = 0b110;

/// A set of keys, of observed nodes, or of writes. Write `w` of key `k` is bit `3 * w + k`.
type Set = u16;

fn writes_of(keys: Set) -> Set {
    keys * 0b001_001_001
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Bug {
    /// Version 0.6: the range table alone decides.
    TrustsTheTable,
    ComparesOnlyTerms,
    IgnoresUnknownCommit,
    TrustsOwnRemoval,
    TrustsOwnSeal,
    NewChildNeedsNoProof,
    NewChildHasNoProof,
    OneEndSuffices,
    IgnoresOutdatedOwner,
    RecoveryCountsAsSeal,
    IgnoresLaterRecovery,
    RecoveryProvesOtherKeys,
    RecoveredParentProvesChild,
    RecoveryProvesAbsorbedKeys,
    SnapshotReplacesSetAside,
    SnapshotTrustsShortLineage,
    SnapshotIgnoresFirstState,
}

#[derive(Clone, Copy, Debug, Hash, PartialEq)]
enum Command {
    Noop,
    Write(Set),
    Members(Set),
    Split,
    Seal,
    Absorb { key: u8, writes: Set },
}

#[derive(Clone, Copy, Debug, Hash, PartialEq)]
struct Entry {
    term: u8,
    /// The checksum of the leader's no-op. It differs for each leadership.
    leadership: u8,
    command: Command,
}

/// The state of a replica that has applied its entries.
#[derive(Clone, Copy, Debug, Default, Hash, PartialEq)]
struct Contents {
    keys: Set,
    writes: Set,
    members: Set,
    /// Counts the changes of the descriptor.
    epoch: u8,
    absorbed: Set,
    is_sealed: bool,
    is_recovered: bool,
}

#[derive(Clone, Debug, Hash, PartialEq)]
struct Log {
    /// The code compares these by a checksum of the split. Equal checksums imply equal states.
    first: Contents,
    entries: Vec<Entry>,
}

impl Log {
    fn contents(&self) -> Contents {
        let mut now = self.first;
        for entry in &self.entries {
            match entry.command {
                Command::Noop => {}
                Command::Write(write) => now.writes |= write,
                Command::Members(members) => (now.members, now.epoch) = (members, now.epoch + 1),
                Command::Split => {
                    (now.keys, now.writes, now.epoch) = (1, now.writes & writes_of(1), now.epoch + 1);
                }
                Command::Seal => now.is_sealed = true,
                Command::Absorb { key, writes } => {
                    (now.writes, now.absorbed) = (now.writes | writes, now.absorbed | 1 << key);
                    if now.absorbed == CHILD_KEYS {
                        (now.keys, now.absorbed, now.epoch) = (ALL_KEYS, 0, now.epoch + 1);
                    }
                }
            }
        }
        now
    }

    /// The first state of the child, if the next entry is a split.
    fn child(&self) -> Log {
        let parent = self.contents();
        let writes = parent.writes & writes_of(CHILD_KEYS);
        Log {
            first: Contents { keys: CHILD_KEYS, writes, members: parent.members, ..Contents::default() },
            entries: vec![],
        }
    }

    fn append(&mut self, command: Command) {
        self.entries.push(Entry { command, ..*self.entries.last().unwrap() });
    }
}

#[derive(Clone, Debug, Hash, PartialEq)]
struct Replica {
    log: Log,
    /// The parent's entries up to the split. They are kept in memory.
    origin: Option<Vec<Entry>>,
    is_set_aside: bool,
}

/// A history from which the keys of a range were copied.
#[derive(Clone, Debug, Hash, PartialEq)]
struct End {
    first: Contents,
    entries: Vec<Entry>,
    is_sealed: bool,
}

/// Everything that a rollback can affect.
#[derive(Clone, Debug, Default, Hash, PartialEq)]
struct Cluster {
    groups: [Option<Log>; 3],
    /// The range table, without the writes. A range that is gone has no entry.
    listed: [Option<Contents>; 3],
    ends: [Vec<End>; 3],
}

impl Cluster {
    /// False if the range's replicas were rolled back to before its listed descriptor.
    fn has_leader(&self, range: usize) -> bool {
        matches!((&self.groups[range], self.listed[range]), (Some(log), Some(listed)) if log.contents().epoch == listed.epoch)
    }

    fn log(&self, range: usize) -> &Log {
        self.groups[range].as_ref().unwrap()
    }

    fn report(&mut self, range: usize) {
        self.listed[range] = Some(Contents { writes: 0, ..self.log(range).contents() });
    }

    fn commit(&mut self, range: usize, command: Command) {
        self.groups[range].as_mut().unwrap().append(command);
        self.report(range);
    }

    fn owners_of(&self, keys: Set) -> impl Iterator<Item = (usize, Contents)> + '_ {
        (0..3).filter_map(move |range| self.listed[range].filter(|one| one.keys & keys != 0).map(|one| (range, one)))
    }

    fn writes(&self) -> Set {
        self.owners_of(ALL_KEYS).fold(0, |all, (range, _)| all | self.log(range).contents().writes)
    }
}

/// How often each kind of event may happen.
#[derive(Clone, Copy, Debug, Default, Hash, PartialEq)]
struct Budget {
    writes: u8,
    moves: u8,
    splits: u8,
    merges: u8,
    elections: u8,
    rollbacks: u8,
    recoveries: u8,
}

#[derive(Clone, Debug, Hash, PartialEq)]
struct State {
    cluster: Cluster,
    copy: Option<Box<Cluster>>,
    /// By node and range.
    replicas: Vec<[Option<Replica>; 3]>,
    left: Budget,
    leaderships: u8,
    had_disaster: bool,
    has_lost: bool,
    has_erased: bool,
}

impl State {
    fn elect(&mut self, range: usize) {
        self.leaderships += 1;
        let entries = &mut self.cluster.groups[range].as_mut().unwrap().entries;
        let term = entries.last().map_or(1, |entry| entry.term + 1);
        entries.push(Entry { term, leadership: self.leaderships, command: Command::Noop });
    }

    fn create(&mut self, range: usize, log: Log) {
        self.cluster.groups[range] = Some(log);
        self.elect(range);
        self.cluster.report(range);
    }

    fn erase(&mut self, node: usize, range: usize) {
        let writes = self.replicas[node][range].take().unwrap().log.contents().writes;
        self.has_lost |= writes & !self.cluster.writes() != 0;
        self.has_erased |= writes != 0;
    }

    fn has_set_aside(&self) -> bool {
        self.replicas.iter().flatten().flatten().any(|replica| replica.is_set_aside)
    }
}

#[derive(Clone, Debug, PartialEq)]
enum Action {
    Write {
        range: usize,
        key: u8,
    },
    /// Adds the node to the range's members, or removes it.
    Move {
        range: usize,
        node: usize,
    },
    Split,
    Seal,
    Absorb,
    Elect {
        range: usize,
    },
    CatchUp {
        node: usize,
        range: usize,
    },
    Snapshot {
        node: usize,
        range: usize,
    },
    Restart {
        node: usize,
    },
    CopyDisks,
    /// One range, or without one the whole cluster.
    RollBack {
        range: Option<usize>,
    },
    /// From an observed node's replica, or without one from another node that has only the first entry.
    Recover {
        range: usize,
        node: Option<usize>,
    },
    /// Erases the replica, or sets it aside.
    Reconcile {
        node: usize,
        range: usize,
    },
}

#[derive(Debug)]
struct Erasure {
    nodes: usize,
    budget: Budget,
    bug: Option<Bug>,
}

impl Erasure {
    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    /// `has_all()`. A lineage has only the term and the leadership of each entry.
    /// In the worst case, the replica knows of no commit. So only a recovery's history must reach the end of its log.
    fn has_all(&self, held: &[Entry], may_end_earlier: bool, own: &[Entry]) -> bool {
        let own = if self.has(Bug::IgnoresUnknownCommit) && own.len() > 1 { &own[..own.len() - 1] } else { own };
        let needed = if may_end_earlier { own.len().min(held.len()) } else { own.len() };
        let is_same = |a: &Entry, b: &Entry| {
            a.term == b.term && (a.leadership == b.leadership || self.has(Bug::ComparesOnlyTerms))
        };
        needed > 0 && needed <= held.len() && is_same(&held[needed - 1], &own[needed - 1])
    }

    /// `RangeProofs::take_proof_for()`. None if no leader responds.
    fn has_proof(&self, cluster: &Cluster, node: usize, range: usize, replica: &Replica) -> Option<bool> {
        let own = replica.log.contents();
        let is_new = replica.log.entries.is_empty();
        let is_trusted = match self.bug {
            Some(Bug::TrustsTheTable) => true,
            Some(Bug::TrustsOwnRemoval) => own.members & 1 << node == 0,
            Some(Bug::TrustsOwnSeal) => own.is_sealed,
            Some(Bug::NewChildNeedsNoProof) => is_new,
            _ => false,
        };
        let (subject, claim) = match &replica.origin {
            Some(origin) if is_new && !self.has(Bug::NewChildHasNoProof) => (PARENT, origin),
            _ => (range, &replica.log.entries),
        };
        let is_gone = cluster.listed[subject].is_none();
        let is_recovered = own.is_recovered || (is_gone && cluster.ends[subject].iter().any(|end| !end.is_sealed));
        let differs = |owner: Contents| match self.bug {
            Some(Bug::IgnoresLaterRecovery) => is_recovered && !owner.is_recovered,
            Some(Bug::RecoveryProvesOtherKeys) => !is_recovered && owner.is_recovered,
            _ => owner.is_recovered != is_recovered,
        };
        let has_other_keys = (subject != range && !self.has(Bug::RecoveredParentProvesChild))
            || (own.absorbed != 0 && !self.has(Bug::RecoveryProvesAbsorbedKeys));
        if is_trusted
            || (is_recovered && has_other_keys)
            || cluster.owners_of(own.keys).any(|(_, owner)| differs(owner))
        {
            return Some(is_trusted);
        }
        let proves = |first: Contents, held: &[Entry], may_end_earlier: bool| {
            if claim.is_empty() {
                return first == replica.log.first && !self.has(Bug::NewChildHasNoProof);
            }
            self.has_all(held, may_end_earlier, claim)
        };
        if !is_gone {
            let leader = cluster.groups[subject].as_ref().filter(|_| cluster.has_leader(subject))?;
            return Some(proves(leader.first, &leader.entries, true));
        }
        let agrees = |end: &End| proves(end.first, &end.entries, end.is_sealed || self.has(Bug::RecoveryCountsAsSeal));
        let ends = &cluster.ends[subject];
        Some(ends.iter().any(agrees) && (ends.iter().all(agrees) || self.has(Bug::OneEndSuffices)))
    }

    /// `LocalRanges::may_install_snapshot()` and `ReplicaImpl::adopts()`. The leader's lineage may have forgotten any run.
    /// A member is then quarantined, as for a fork, so it takes only a snapshot that is known to have its entries.
    fn may_replace(&self, cluster: &Cluster, node: usize, range: usize, replica: &Replica) -> Option<bool> {
        if replica.is_set_aside {
            return Some(self.has_proof(cluster, node, range, replica)? || self.has(Bug::SnapshotReplacesSetAside));
        }
        let (leader, own) = (cluster.log(range), &replica.log);
        if own.entries.is_empty() {
            return Some(own.first == leader.first || self.has(Bug::SnapshotIgnoresFirstState));
        }
        Some(self.has_all(&leader.entries, false, &own.entries) || self.has(Bug::SnapshotTrustsShortLineage))
    }

    fn recover(&self, state: &mut State, range: usize, node: Option<usize>) -> Option<()> {
        let keys = state.cluster.listed[range]?.keys;
        let copy = match node {
            Some(node) => state.replicas[node][range].as_ref()?.log.clone(),
            None => Log { entries: state.cluster.log(range).entries[..1].to_vec(), ..*state.cluster.log(range) },
        };

        let copied = copy.contents();
        let writes = copied.writes & writes_of(keys);
        if copied.keys & !keys == 0 || self.has(Bug::RecoveryProvesOtherKeys) {
            state.cluster.ends[range].push(End { first: copy.first, entries: copy.entries, is_sealed: false });
        }
        (state.cluster.groups[range], state.cluster.listed[range]) = (None, None);
        let first = Contents { keys, writes, is_recovered: true, ..Contents::default() };
        state.create(REPLACEMENT, Log { first, entries: vec![] });
        Some(())
    }

    /// None if the action is not possible.
    fn apply(&self, state: &mut State, action: Action) -> Option<()> {
        let spend = |left: &mut u8| left.checked_sub(1).map(|rest| *left = rest);
        let require = |condition: bool| condition.then_some(());
        let cluster = &mut state.cluster;
        let is_merging = !cluster.ends[CHILD].is_empty() && cluster.listed[CHILD].is_some();
        match action {
            Action::Write { range, key } => {
                let listed = cluster.listed[range]?;
                require(
                    cluster.has_leader(range)
                        && listed.keys & 1 << key != 0
                        && !cluster.log(range).contents().is_sealed,
                )?;
                spend(&mut state.left.writes)?;
                cluster.commit(range, Command::Write(1 << (3 * state.left.writes + key)));
            }
            Action::Move { range, node } => {
                require(cluster.has_leader(range))?;
                spend(&mut state.left.moves)?;
                cluster.commit(range, Command::Members(cluster.listed[range]?.members ^ 1 << node));
            }
            Action::Split => {
                // The child's id is used again only if the table has forgotten it.
                require(
                    cluster.has_leader(PARENT)
                        && cluster.listed[PARENT]?.keys == ALL_KEYS
                        && cluster.ends[CHILD].is_empty(),
                )?;
                spend(&mut state.left.splits)?;
                let child = cluster.log(PARENT).child();
                cluster.commit(PARENT, Command::Split);
                state.create(CHILD, child);
            }
            Action::Seal => {
                require(
                    cluster.has_leader(PARENT) && cluster.has_leader(CHILD) && !cluster.log(CHILD).contents().is_sealed,
                )?;
                spend(&mut state.left.merges)?;
                cluster.commit(CHILD, Command::Seal);
                let Log { first, entries } = cluster.log(CHILD).clone();
                cluster.ends[CHILD].push(End { first, entries, is_sealed: true });
            }
            Action::Absorb => {
                require(
                    cluster.has_leader(PARENT) && cluster.has_leader(CHILD) && cluster.log(CHILD).contents().is_sealed,
                )?;
                let key = if cluster.log(PARENT).contents().absorbed == 0 { 1 } else { 2 };
                let writes = cluster.log(CHILD).contents().writes & writes_of(1 << key);
                cluster.commit(PARENT, Command::Absorb { key, writes });
                if key == 2 {
                    (cluster.groups[CHILD], cluster.listed[CHILD]) = (None, None);
                }
            }
            Action::Elect { range } => {
                require(cluster.has_leader(range))?;
                spend(&mut state.left.elections)?;
                state.elect(range);
            }
            Action::CatchUp { node, range } => {
                let (leader, replicas) = (cluster.groups[range].as_ref()?, &mut state.replicas[node]);
                let own = &mut replicas[range].as_mut()?.log;
                require(own.first == leader.first && leader.entries.starts_with(&own.entries))?;
                require((own.contents().members | cluster.listed[range]?.members) & 1 << node != 0)?;
                let (next, child) = (*leader.entries.get(own.entries.len())?, own.child());
                own.entries.push(next);
                let origin = Some(own.entries.clone());
                if next.command == Command::Split && cluster.listed[CHILD].is_some() {
                    replicas[CHILD].get_or_insert(Replica { log: child, origin, is_set_aside: false });
                }
            }
            Action::Snapshot { node, range } => {
                require(cluster.has_leader(range) && cluster.listed[range]?.members & 1 << node != 0)?;
                let log = cluster.log(range).clone();
                if let Some(replica) = &state.replicas[node][range] {
                    require(self.may_replace(cluster, node, range, replica)?)?;
                    state.erase(node, range);
                }
                state.replicas[node][range] = Some(Replica { log, origin: None, is_set_aside: false });
            }
            Action::Restart { node } => {
                state.replicas[node][CHILD].as_mut()?.origin.take()?;
            }
            Action::CopyDisks => {
                require(state.copy.is_none() && state.left.rollbacks > 0)?;
                state.copy = Some(Box::new(cluster.clone()));
            }
            Action::RollBack { range } => {
                let copy = state.copy.take()?;
                spend(&mut state.left.rollbacks)?;
                match range {
                    Some(range) => cluster.groups[range] = Some(cluster.listed[range].and(copy.groups[range].clone())?),
                    None => *cluster = *copy,
                }
                for one in (0..3).filter(|one| range.is_none_or(|range| range == *one)) {
                    if state.cluster.groups[one].is_some() {
                        state.elect(one);
                    }
                }
                state.had_disaster = true;
            }
            Action::Recover { range, node } => {
                require(range != REPLACEMENT && !is_merging)?;
                spend(&mut state.left.recoveries)?;
                state.had_disaster = true;
                self.recover(state, range, node)?;
            }
            Action::Reconcile { node, range } => {
                let replica = state.replicas[node][range].as_mut()?;
                let is_gone = cluster.listed[range].is_none()
                    && (range == PARENT || cluster.listed[REPLACEMENT].is_some() || !cluster.ends[range].is_empty());
                require(is_gone || cluster.listed[range]?.members & 1 << node == 0)?;
                let have_leaders =
                    cluster.owners_of(replica.log.contents().keys).all(|(owner, _)| cluster.has_leader(owner));
                require(have_leaders || self.has(Bug::IgnoresOutdatedOwner))?;
                if self.has_proof(cluster, node, range, replica)? {
                    state.erase(node, range);
                } else {
                    replica.is_set_aside = true;
                }
            }
        }
        Some(())
    }
}

impl Model for Erasure {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let mut state = State {
            cluster: Cluster::default(),
            copy: None,
            replicas: vec![Default::default(); self.nodes],
            left: self.budget,
            leaderships: 0,
            had_disaster: false,
            has_lost: false,
            has_erased: false,
        };
        let first = Contents { keys: ALL_KEYS, members: (1 << self.nodes) - 1, ..Contents::default() };
        state.create(PARENT, Log { first, entries: vec![] });
        for replicas in &mut state.replicas {
            replicas[PARENT] =
                Some(Replica { log: state.cluster.log(PARENT).clone(), origin: None, is_set_aside: false });
        }
        vec![state]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        let may_roll_back = state.copy.is_some();
        actions.extend([Action::Split, Action::Seal, Action::Absorb, Action::CopyDisks]);
        actions.extend(may_roll_back.then_some(Action::RollBack { range: None }));
        actions.extend((0..self.nodes).map(|node| Action::Restart { node }));
        for range in 0..3 {
            for node in (0..self.nodes).filter(|node| state.replicas[*node][range].is_some()) {
                actions.extend([Action::CatchUp { node, range }, Action::Reconcile { node, range }]);
            }
            if state.cluster.listed[range].is_none() {
                continue;
            }
            let left = state.left;
            actions.extend(may_roll_back.then_some(Action::RollBack { range: Some(range) }));
            actions.extend((left.elections > 0).then_some(Action::Elect { range }));
            actions.extend((0..3).filter(|_| left.writes > 0).map(|key| Action::Write { range, key }));
            actions.extend((left.recoveries > 0).then_some(Action::Recover { range, node: None }));
            for node in 0..self.nodes {
                actions.push(Action::Snapshot { node, range });
                actions.extend((left.moves > 0).then_some(Action::Move { range, node }));
                actions.extend((left.recoveries > 0).then_some(Action::Recover { range, node: Some(node) }));
            }
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut next = state.clone();
        self.apply(&mut next, action).map(|()| next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(NO_LOSS, |_, state: &State| !state.has_lost),
            Property::always(FREES_SPACE, |_, state: &State| state.had_disaster || !state.has_set_aside()),
            Property::sometimes("a replica with writes is erased", |_, state: &State| state.has_erased),
            Property::sometimes("a replica is set aside", |_, state: &State| state.has_set_aside()),
        ]
    }
}

pub fn searches() -> Vec<Search> {
    let one = Budget { writes: 1, rollbacks: 1, ..Budget::default() };
    let moves = Budget { writes: 2, moves: 2, elections: 1, ..one };
    let splits = Budget { moves: 2, splits: 2, ..one };
    let merges = Budget { splits: 1, merges: 2, ..one };
    let recoveries = Budget { splits: 1, recoveries: 1, ..one };
    let lost_target = Budget { merges: 1, rollbacks: 0, ..recoveries };
    let clean = |name: &str, tier, nodes, budget| {
        Search::new(&format!("erasure/{name}"), tier, Expect::Clean, Erasure { nodes, budget, bug: None })
    };
    let mut searches = vec![
        clean("moves", Tier::Gate, 1, moves),
        clean("splits", Tier::Gate, 1, splits),
        clean("merges", Tier::Gate, 1, merges),
        clean("recoveries", Tier::Gate, 1, Budget { moves: 1, ..recoveries }),
        clean("everything", Tier::Slow, 1, Budget { moves: 1, merges: 1, ..recoveries }),
        clean("repeated", Tier::Slow, 1, Budget { moves: 1, merges: 2, ..splits }),
        clean("two-nodes", Tier::Slow, 2, Budget { moves: 1, splits: 1, ..one }),
    ];
    for (bug, budget, invariant) in [
        (Bug::TrustsTheTable, moves, NO_LOSS),
        (Bug::ComparesOnlyTerms, moves, NO_LOSS),
        (Bug::IgnoresUnknownCommit, moves, NO_LOSS),
        (Bug::TrustsOwnRemoval, moves, NO_LOSS),
        (Bug::SnapshotReplacesSetAside, moves, NO_LOSS),
        (Bug::SnapshotTrustsShortLineage, moves, NO_LOSS),
        (Bug::SnapshotIgnoresFirstState, splits, NO_LOSS),
        (Bug::NewChildNeedsNoProof, splits, NO_LOSS),
        (Bug::NewChildHasNoProof, splits, FREES_SPACE),
        (Bug::TrustsOwnSeal, merges, NO_LOSS),
        (Bug::OneEndSuffices, merges, NO_LOSS),
        (Bug::IgnoresOutdatedOwner, merges, NO_LOSS),
        (Bug::IgnoresLaterRecovery, lost_target, NO_LOSS),
        (Bug::RecoveryCountsAsSeal, Budget { moves: 1, splits: 0, ..recoveries }, NO_LOSS),
        (Bug::RecoveryProvesOtherKeys, recoveries, NO_LOSS),
        (Bug::RecoveredParentProvesChild, recoveries, NO_LOSS),
        (Bug::RecoveryProvesAbsorbedKeys, Budget { merges: 1, ..recoveries }, NO_LOSS),
    ] {
        let model = Erasure { nodes: 1, budget, bug: Some(bug) };
        searches.push(Search::new(&format!("erasure/bug/{bug:?}"), Tier::Gate, Expect::Violation(invariant), model));
    }
    searches
}
