//! The actions, and the rules that enable them. Each rule names the code that it stands for.

use super::state::{Disk, Entry, Log, Member, Observer, Set, State, Trust};
use super::{Bug, Fault, Group};

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Action {
    /// The members of `by` vote for the candidate, which appends its no-op.
    Elect {
        candidate: Member,
        by: Set,
    },
    /// The leader appends a write. If `voters` are not its present ones, that is a change of voters.
    Append {
        leader: Member,
        voters: Set,
    },
    /// The follower gets the leader's log and commit index. The leader gets its acknowledgement, and may commit.
    Replicate {
        leader: Member,
        follower: Member,
    },
    /// The state of the disk to which a fault will go back.
    Copy(Member),
    Fail(Member, Fault),
    /// An isolated member has the reports of `heard`.
    Hear {
        member: Member,
        heard: Set,
    },
    /// A rolled-back member reaches no prover, and goes on as if it were sound.
    StartUnaware(Member),
    /// A member that has lost its promises has the leader's log, and asks the voters for their terms.
    AskTerms {
        member: Member,
        leader: Member,
    },
    /// Two members with different histories exchange their claims.
    Meet(Member, Member),
}

impl Group {
    fn has(&self, bug: Bug) -> bool {
        self.bugs.contains(&bug)
    }

    /// The voters that a member must hear if it may have forgotten something: `LogSummary::former_voters`.
    fn voters_to_hear(&self, disk: &Disk, bug: Bug) -> Set {
        if self.has(bug) {
            disk.log.voters()
        } else {
            disk.possible_voters()
        }
    }

    /// The state after `action`; none if the rules do not allow it.
    pub fn apply(&self, before: &State, action: Action) -> Option<State> {
        let mut state = before.clone();
        match action {
            Action::Elect { candidate, by } => self.elect(&mut state, candidate, by)?,
            Action::Append { leader, voters } => self.append(&mut state, leader, voters)?,
            Action::Replicate { leader, follower } => self.replicate(&mut state, leader, follower)?,
            Action::Copy(member) => state.nodes[member].copy = Some(state.nodes[member].disk),
            Action::Fail(member, fault) => self.fail(&mut state, member, fault)?,
            Action::Hear { member, heard } => self.hear(&mut state, member, heard)?,
            Action::StartUnaware(member) => {
                state.nodes[member].trust = Trust::Sound;
                state.nodes[member].has_served_unaware = true;
                state.observer.is_excused |= !self.has(Bug::PromisesWithoutWitness);
            }
            Action::AskTerms { member, leader } => self.ask_terms(&mut state, member, leader)?,
            Action::Meet(one, other) => self.meet(&mut state, one, other)?,
        }
        let keeps_commit = |one: Member| state.nodes[one].disk.log.starts_with(&before.nodes[one].disk.committed());
        let is_fault = matches!(action, Action::Fail(..));
        state.observer.has_overwritten_commit |= !is_fault && !self.all().members().all(keeps_commit);
        (state != *before).then_some(state)
    }

    // ---- consensus

    /// True if the core of `member` gets the messages of `sender`, or may campaign if it is the sender.
    /// `ReplicaImpl::check_lineage`, `LineageExchange::has_outdated_voters`.
    fn listens(&self, state: &State, member: Member, sender: Member) -> bool {
        let (own, other) = (&state.nodes[member], &state.nodes[sender].disk);
        let is_outdated = match own.trust {
            Trust::Isolated | Trust::Quarantined => return false,
            Trust::Uncertain { newest: Some((owner, end)) } => {
                end > own.disk.log.end() && end > other.log.end() && !other.log.voters().has(owner)
            }
            _ => false,
        };
        let has_forked = own.disk.has_forked_from(other);
        !has_forked && (!is_outdated || self.has(Bug::SupportsOutdatedVoters))
    }

    fn grants_vote(&self, state: &State, voter: Member, candidate: Member) -> bool {
        let end = state.nodes[candidate].disk.log.end();
        let may_vote = match state.nodes[voter].trust {
            Trust::LostEntries { end: former } => voter != candidate && (end >= former || self.has(Bug::ForgetsLogEnd)),
            Trust::LostPromises => voter != candidate && self.has(Bug::VotesWithoutPromises),
            _ => true,
        };
        may_vote && end >= state.nodes[voter].disk.log.end() && self.listens(state, voter, candidate)
    }

    /// `ReplicatedLogCore::check_campaign`.
    pub fn can_elect(&self, state: &State, candidate: Member, by: Set) -> bool {
        let disk = &state.nodes[candidate].disk;
        let is_conditional =
            |voter: Member| matches!(state.nodes[voter].trust, Trust::Uncertain { .. }) && !self.has(Bug::VotesInFull);
        let has_sound_majority = by.filter(|voter| !is_conditional(voter)).is_majority_of(disk.log.voters());
        let is_unanimous = by.contains(disk.log.voters()) && !self.has(Bug::NoUnanimousElection);
        disk.possible_voters().has(candidate)
            && (has_sound_majority || is_unanimous)
            && by.members().all(|voter| self.grants_vote(state, voter, candidate))
    }

    fn elect(&self, state: &mut State, candidate: Member, by: Set) -> Option<()> {
        self.can_elect(state, candidate, by).then_some(())?;
        let term = by.members().map(|voter| state.nodes[voter].disk.term).max()? + 1;
        for voter in by.members() {
            state.nodes[voter].disk.term = term;
            state.nodes[voter].acknowledged = None;
        }
        let leader = &mut state.nodes[candidate];
        state.observer.has_repaired |= leader.trust != Trust::Sound;
        leader.trust = Trust::Sound;
        leader.disk.log.push(Entry { term, election: state.left.elections, voters: leader.disk.log.voters() });
        leader.acknowledged = Some(Set(0).with(candidate));
        state.left.elections -= 1;
        Self::advance_commit(state, candidate);
        Some(())
    }

    /// Raft's rules for a change: one at a time, and only after a commit in the leader's term.
    fn append(&self, state: &mut State, leader: Member, voters: Set) -> Option<()> {
        let node = &mut state.nodes[leader];
        let last = *node.disk.log.entries().last()?;
        let is_change = voters != last.voters;
        let may_change = node.disk.has_committed_in_its_term() && node.disk.committed().voters() == last.voters;
        (last.voters.has(leader) && voters != Set(0) && (!is_change || may_change)).then_some(())?;
        let left = if is_change { &mut state.left.changes } else { &mut state.left.writes };
        *left = left.checked_sub(1)?;
        node.disk.log.push(Entry { voters, ..last });
        node.acknowledged = Some(Set(0).with(leader));
        Self::advance_commit(state, leader);
        Some(())
    }

    fn replicate(&self, state: &mut State, leader: Member, follower: Member) -> Option<()> {
        let sent = state.nodes[leader].disk;
        (sent.term >= state.nodes[follower].disk.term && self.listens(state, follower, leader)).then_some(())?;
        let node = &mut state.nodes[follower];
        node.acknowledged = None;
        if !sent.log.starts_with(&node.disk.committed()) {
            // `ReplicaImpl::process_effect(Persist)`
            if !self.has(Bug::OverwritesCommit) {
                node.trust = Trust::Quarantined;
                return Some(());
            }
            node.disk.commit = 0;
        }
        node.disk = Disk { commit: sent.commit.max(node.disk.commit), ..sent };
        // `settle_tail`, `LogRepair::is_complete`
        let is_repaired = match node.trust {
            Trust::Uncertain { .. } => sent.has_committed_in_its_term(),
            Trust::LostEntries { end } => sent.has_committed_in_its_term() || sent.log.end() >= end,
            _ => false,
        };
        if is_repaired {
            node.trust = Trust::Sound;
            state.observer.has_repaired = true;
        }
        if node.trust != Trust::LostPromises || self.has(Bug::AcknowledgesWithoutPromises) {
            let leading = &mut state.nodes[leader];
            leading.acknowledged = leading.acknowledged.map(|members| members.with(follower));
            Self::advance_commit(state, leader);
        }
        Some(())
    }

    fn advance_commit(state: &mut State, leader: Member) {
        let node = &mut state.nodes[leader];
        if !node.acknowledged.is_some_and(|members| members.is_majority_of(node.disk.log.voters())) {
            return;
        }
        node.disk.commit = node.disk.log.len();
        let observer = &mut state.observer;
        if node.disk.log.starts_with(&observer.promised) {
            observer.promised = node.disk.log;
            // Only a later fault reads them, so they need not tell other states apart.
            observer.commits = if state.left.faults > 0 { observer.commits | 1 << (node.disk.commit - 1) } else { 0 };
        } else if !observer.promised.starts_with(&node.disk.log) {
            observer.has_lost_write |= !observer.is_excused;
        }
    }

    // ---- faults

    fn fail(&self, state: &mut State, member: Member, fault: Fault) -> Option<()> {
        let node = &mut state.nodes[member];
        let before = node.disk;
        (node.trust == Trust::Sound).then_some(())?;
        match fault {
            Fault::Rollback => (node.disk, node.trust) = (node.copy.take()?, Trust::Isolated),
            Fault::DamagedLastWrite => {
                let trust =
                    if self.has(Bug::TailAsksNobody) { Trust::Uncertain { newest: None } } else { Trust::Isolated };
                (node.disk, node.trust) = (node.copy.take()?, trust);
            }
            Fault::LostEntries => {
                node.disk = Disk { term: before.term, log: before.log.prefix(1), commit: 1 };
                node.trust = Trust::LostEntries { end: before.log.end() };
            }
            Fault::LostFrames => {
                node.disk = Disk { term: 1, log: before.log.prefix(1), commit: 1 };
                node.trust = Trust::LostPromises;
            }
        }
        node.acknowledged = None;
        state.left.faults -= 1;
        // A leader forgets the acknowledgements of a member that has restarted.
        for node in &mut state.nodes {
            node.acknowledged = node.acknowledged.map(|members| members.without(member));
        }
        Self::forget_writes_without_copy(state);
        if matches!(fault, Fault::Rollback | Fault::DamagedLastWrite) {
            state.observer.hidden_voters.0 |= Self::hidden_voters(state, &before.log).0;
            if state.nodes.iter().any(|node| matches!(node.trust, Trust::Uncertain { .. })) {
                self.require_hidden_voters(state, Set(0));
            }
        }
        Some(())
    }

    fn holders(state: &State, log: &Log, among: Set) -> Set {
        among.filter(|member| state.nodes[member].disk.log.starts_with(log))
    }

    /// No protocol can keep a commit of which all voters have lost the last entry.
    fn forget_writes_without_copy(state: &mut State) {
        let Observer { mut promised, commits, .. } = state.observer;
        while commits >> (promised.len() - 1) & 1 == 0 || Self::holders(state, &promised, promised.voters()) == Set(0) {
            promised = promised.prefix(promised.len() - 1);
        }
        state.observer.promised = promised;
        state.observer.commits = if state.left.faults > 0 { commits & u8::MAX >> (8 - promised.len()) } else { 0 };
    }

    /// The voters that `lost` has added by an entry that no earlier voter has any more.
    fn hidden_voters(state: &State, lost: &Log) -> Set {
        let hidden_by = |len: u8| {
            let (earlier, change) = (lost.prefix(len - 1).voters(), lost.prefix(len));
            change.voters().filter(|voter| !earlier.has(voter) && Self::holders(state, &change, earlier) == Set(0))
        };
        Set((2..=lost.len()).fold(0, |all, len| all | hidden_by(len).0))
    }

    /// The second premise. Nobody knows that it must wait for a hidden voter, so that voter must be reachable.
    fn require_hidden_voters(&self, state: &mut State, heard: Set) {
        let is_missed = !heard.contains(state.observer.hidden_voters);
        state.observer.is_excused |= is_missed && !self.has(Bug::PromisesHiddenVoter);
    }

    // ---- repairs

    /// `LineageExchange::voter_reports`, `CoreDriver::continue_rollback_recovery`.
    pub fn hear(&self, state: &mut State, member: Member, heard: Set) -> Option<()> {
        let disk_of = |one: Member| &state.nodes[one].disk;
        let reports = |one: Member| {
            state.nodes[one].trust != Trust::Quarantined && !disk_of(one).has_forked_from(disk_of(member))
        };
        heard.members().all(reports).then_some(())?;
        let known = heard.with(member);
        let candidates = known.filter(|one| disk_of(one).possible_voters().has(one));
        let order = |one: &Member| (disk_of(*one).log.end(), disk_of(*one).commit);
        let awaited = self.voters_to_hear(disk_of(known.members().max_by_key(order)?), Bug::WaitsForLatestVoters);
        let is_enough = self.has(Bug::WaitsForMajority) && known.is_majority_of(awaited);
        (known.contains(awaited) || is_enough).then_some(())?;
        let newest = candidates.members().max_by_key(order).map(|owner| (owner, disk_of(owner).log.end()));
        let term = known.members().map(|one| disk_of(one).term).max()?;
        state.nodes[member].disk.term = term;
        state.nodes[member].trust = Trust::Uncertain { newest };
        self.require_hidden_voters(state, known);
        Some(())
    }

    /// `LogRepair::is_complete`. A higher term would make the member leave this leader.
    fn ask_terms(&self, state: &mut State, member: Member, leader: Member) -> Option<()> {
        let (own, led) = (state.nodes[member].disk, state.nodes[leader].disk);
        let asked = self.voters_to_hear(&own, Bug::AsksLatestVoters);
        let is_highest = asked.members().all(|voter| state.nodes[voter].disk.term <= own.term);
        (own == led && own.has_committed_in_its_term() && (is_highest || self.has(Bug::AsksNoTerms))).then_some(())?;
        state.nodes[member].trust = Trust::Sound;
        state.observer.has_repaired = true;
        Some(())
    }

    /// `HistoryGuard::on_quorum_claim`. Only leaders claim here; in the code their followers do too.
    fn meet(&self, state: &mut State, one: Member, other: Member) -> Option<()> {
        let nodes = state.nodes;
        nodes[one].disk.has_forked_from(&nodes[other].disk).then_some(())?;
        let are_disjoint = nodes[one].disk.log.voters().0 & nodes[other].disk.log.voters().0 == 0;
        for (own, peer) in [(one, other), (other, one)] {
            let is_clear = nodes[own].has_served_unaware != nodes[peer].has_served_unaware;
            let prevails = if is_clear { nodes[peer].has_served_unaware } else { self.has(Bug::ServesIfUnclear) };
            let is_ignored = are_disjoint && self.has(Bug::IgnoresDisjointFork);
            if nodes[peer].is_leader() && !(nodes[own].is_leader() && prevails) && !is_ignored {
                state.nodes[own].trust = Trust::Quarantined;
                state.nodes[own].acknowledged = None;
            }
        }
        state.observer.has_left_two_leaders |= state.nodes[one].is_leader() && state.nodes[other].is_leader();
        Some(())
    }
}
