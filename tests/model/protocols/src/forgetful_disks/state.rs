//! The state of one group whose disks may forget: logs, terms, and what each member knows of its own loss.

use std::fmt;

pub const MAX_MEMBERS: usize = 4;
const MAX_ENTRIES: usize = 8;

pub type Member = usize;

/// A set of members.
#[derive(Clone, Copy, Default, Hash, PartialEq)]
pub struct Set(pub u8);

impl Set {
    pub fn first(count: usize) -> Set {
        Set((1 << count) - 1)
    }
    pub fn has(self, member: Member) -> bool {
        self.0 >> member & 1 == 1
    }
    pub fn with(self, member: Member) -> Set {
        Set(self.0 | 1 << member)
    }
    pub fn without(self, member: Member) -> Set {
        Set(self.0 & !(1 << member))
    }
    pub fn contains(self, other: Set) -> bool {
        other.0 & !self.0 == 0
    }
    pub fn is_majority_of(self, voters: Set) -> bool {
        2 * (self.0 & voters.0).count_ones() > voters.0.count_ones()
    }
    pub fn members(self) -> impl Iterator<Item = Member> {
        (0..MAX_MEMBERS).filter(move |member| self.has(*member))
    }
    pub fn subsets(self) -> impl Iterator<Item = Set> {
        (0..=self.0).map(Set).filter(move |subset| self.contains(*subset))
    }
    pub fn filter(self, keeps: impl Fn(Member) -> bool) -> Set {
        self.members().filter(|member| keeps(*member)).fold(Set(0), Set::with)
    }
}

impl fmt::Debug for Set {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        write!(out, "{{{}}}", self.members().map(|member| member.to_string()).collect::<String>())
    }
}

/// Every entry stands for a write of a client, also a leader's first one and a change of voters.
#[derive(Clone, Copy, Default, Hash, PartialEq)]
pub struct Entry {
    pub term: u8,
    /// The number of the election. It stands for the random no-op that tells two leaders of one term apart.
    pub election: u8,
    /// The voters from this entry on.
    pub voters: Set,
}

/// The last term and the length of a log. Elections compare logs in this order.
pub type End = (u8, u8);

#[derive(Clone, Copy, Default, Hash, PartialEq)]
pub struct Log {
    entries: [Entry; MAX_ENTRIES],
    len: u8,
}

impl Log {
    pub fn entries(&self) -> &[Entry] {
        &self.entries[..self.len as usize]
    }
    pub fn len(&self) -> u8 {
        self.len
    }
    pub fn push(&mut self, entry: Entry) {
        self.entries[self.len as usize] = entry;
        self.len += 1;
    }
    pub fn prefix(&self, len: u8) -> Log {
        let mut prefix = Log::default();
        self.entries()[..len as usize].iter().for_each(|entry| prefix.push(*entry));
        prefix
    }
    pub fn starts_with(&self, prefix: &Log) -> bool {
        self.entries().starts_with(prefix.entries())
    }
    pub fn end(&self) -> End {
        (self.entries().last().map_or(0, |entry| entry.term), self.len)
    }
    pub fn voters(&self) -> Set {
        self.entries().last().map_or(Set(0), |entry| entry.voters)
    }
}

impl fmt::Debug for Log {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        let texts: Vec<_> = self.entries().iter().map(|entry| format!("t{}{:?}", entry.term, entry.voters)).collect();
        write!(out, "[{}]", texts.join(" "))
    }
}

#[derive(Clone, Copy, Default, Hash, PartialEq)]
pub struct Disk {
    pub term: u8,
    pub log: Log,
    /// How many entries the member knows to be committed.
    pub commit: u8,
}

impl Disk {
    pub fn committed(&self) -> Log {
        self.log.prefix(self.commit)
    }
    /// The voters of the last committed membership and of all later ones.
    pub fn possible_voters(&self) -> Set {
        let from = self.commit.saturating_sub(1) as usize;
        Set(self.log.entries()[from..].iter().fold(0, |all, entry| all | entry.voters.0))
    }
    pub fn has_committed_in_its_term(&self) -> bool {
        self.committed().end().0 == self.term
    }
    /// `group::find_fork`: they have committed different entries, or one term has two leaders.
    pub fn has_forked_from(&self, other: &Disk) -> bool {
        let common = self.commit.min(other.commit);
        let has_rival = |own: &Entry| {
            other.log.entries().iter().any(|entry| entry.term == own.term && entry.election != own.election)
        };
        self.log.prefix(common) != other.log.prefix(common) || self.log.entries().iter().any(has_rival)
    }
}

/// A member's knowledge of its own disk.
#[derive(Clone, Copy, Debug, Default, Hash, PartialEq)]
pub enum Trust {
    #[default]
    Sound,
    /// Its disk was rolled back. It takes part in nothing.
    Isolated,
    /// Its votes are conditional. After a rollback, `newest` is the most recent log that it has heard of.
    Uncertain {
        newest: Option<(Member, End)>,
    },
    /// `Loss::tail`: it has lost entries, and knows where its log ended.
    LostEntries {
        end: End,
    },
    /// `Loss::promises`: it has lost its log and its votes.
    LostPromises,
    Quarantined,
}

#[derive(Clone, Copy, Default, Hash, PartialEq)]
pub struct Node {
    pub disk: Disk,
    pub trust: Trust,
    /// Only on a leader: the members that have acknowledged its whole log.
    pub acknowledged: Option<Set>,
    /// An earlier state of `disk`, to which it may go back.
    pub copy: Option<Disk>,
    pub has_served_unaware: bool,
}

impl Node {
    pub fn is_leader(&self) -> bool {
        self.acknowledged.is_some()
    }
}

/// How many of each bounded action are left.
#[derive(Clone, Copy, Debug, Hash, PartialEq)]
pub struct Budget {
    pub elections: u8,
    pub writes: u8,
    pub changes: u8,
    pub faults: u8,
}

/// Only the invariants read this, and no rule of the protocol.
#[derive(Clone, Copy, Default, Hash, PartialEq)]
pub struct Observer {
    /// The acknowledged writes, as far as one of their voters still has them.
    pub promised: Log,
    /// Bit n: a leader has committed `promised` up to its entry n, counted from 0.
    pub commits: u8,
    /// The voters whose addition all earlier voters have lost.
    pub hidden_voters: Set,
    /// A premise of the guarantee does not hold in this run.
    pub is_excused: bool,
    pub has_lost_write: bool,
    pub has_overwritten_commit: bool,
    pub has_left_two_leaders: bool,
    pub has_repaired: bool,
}

#[derive(Clone, Hash, PartialEq)]
pub struct State {
    pub nodes: [Node; MAX_MEMBERS],
    pub left: Budget,
    pub observer: Observer,
}

impl fmt::Debug for State {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        for (member, node) in self.nodes.iter().enumerate().filter(|(_, node)| **node != Node::default()) {
            let Disk { term, log, commit } = node.disk;
            write!(out, "{member}: term {term} {log:?} commit {commit}")?;
            if node.trust != Trust::Sound {
                write!(out, " {:?}", node.trust)?;
            }
            write!(out, "{} | ", if node.is_leader() { " leader" } else { "" })?;
        }
        write!(out, "promised {:?}", self.observer.promised)
    }
}
