//! Copies one namespace to the target of a move.
//!
//! A record's *mark* is the end of its last window, and its *stamp* identifies its holder, or is 0.
//! [The parent module](super) lists the steps of a move.
//!
//! To *fence* a namespace is to fail the next renewal of each holder. A new *incarnation* of a
//! namespace does that, and can make new windows wait as after a loss. A *short counter* is a
//! scheme without time whose ticks have too few bits for such a wait. A namespace's *margins* are its
//! limits on windows and clock skew; their sum is the length of the wait.

use idgen_core::{Name, UnixTime};

use crate::rules::fleet_record::{FENCED, Fleet};
use crate::rules::records::{Contents, Records};
use crate::rules::stored_scheme::is_short_counter;
use crate::stores::notes;
use crate::stores::remote::{
    Acquisition, CLOCKS_AGREE_WITHIN, Client, Incarnation, Margins, Namespace, NamespaceSettings,
    Node, Reading, Record, Rewrite, TRIES, after,
};
use crate::{Block, StoreError};

/// What was copied of one namespace.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Copied {
    /// The namespace.
    pub namespace: Name,
    /// How many blocks of node ids have a record.
    pub records: usize,
    /// How many of these blocks have a holder.
    pub holders: usize,
    /// When the target's first windows begin.
    pub begins: UnixTime,
}

/// A namespace that has been copied, and is not open yet.
pub(super) struct CopiedNamespace {
    namespace: Name,
    /// The source's records, read after its fence.
    source: Contents,
    /// The time from which the target's wait must count, at the earliest.
    granted_until: UnixTime,
}

impl CopiedNamespace {
    /// Fails if the namespace cannot be copied. Writes nothing.
    pub(super) fn check(from: &dyn Records, to: &Client, name: Name) -> Result<(), StoreError> {
        let Some(source) = from.contents(name)? else { return Ok(()) };

        // Other schemes skip ahead in the target. For a short counter, only the marks prevent duplicates.
        if is_short_counter(&source.realm, source.now) {
            from.check_marks(name)?;
        }

        let read = to.namespaces.read(name, Some(Block::FIRST))?;
        to.namespaces.check_clocks(&read, &to.terms.margins)?;

        if let Some(existing) = &read.reading.namespace {
            to.check_realm(name, &source.realm, existing)?;
        }
        Ok(())
    }

    /// Fences the namespace in both stores, and raises the target's marks to the source's.
    pub(super) fn copy(
        from: &dyn Records,
        sealed: &Fleet,
        to: &Client,
        namespace: Name,
    ) -> Result<Option<Self>, StoreError> {
        let Some(before_fence) = from.contents(namespace)? else { return Ok(None) };
        notes::copy(from, to, namespace)?;

        // Fencing a folder removes its lock files, which are its only record of the holders. If the
        // move were interrupted then, their node ids would look free in the target. So copy the
        // records once before the fence too.
        let mut folder_holders = Vec::new();
        if before_fence.is_from_folder() {
            folder_holders
                .extend(before_fence.nodes.iter().filter(|node| node.record.has_holder()));
        }
        if !folder_holders.is_empty() {
            Self::write_to_target(to, namespace, before_fence.clone())?;
        }

        from.fence(namespace, sealed)?;
        let mut source = from.contents(namespace)?.unwrap_or_else(|| before_fence.clone());

        // These marks are final. Put back the holders that the folder has just forgotten.
        for held in folder_holders {
            if let Some(node) = source.nodes.iter_mut().find(|node| node.block() == held.block()) {
                node.record.stamp = held.record.stamp;
                node.holder = held.holder.clone();
            }
        }
        Self::write_to_target(to, namespace, source).map(Some)
    }

    /// Fences the target's namespace, and raises its marks to those of `source`.
    fn write_to_target(to: &Client, namespace: Name, source: Contents) -> Result<Self, StoreError> {
        // Holders ask for windows by their own clocks. If the source's clock is far ahead, a wait
        // from its time would stop ids for no reason. So this machine's clock caps that time.
        let now = source.now.min(after(to.server().clock().wall(), CLOCKS_AGREE_WITHIN));
        let granted_until = source.last_loss.map_or(now, |loss| loss.max(now));

        let mut copied = Self { namespace, source, granted_until };

        // If the target loses its record of the move during the copy, this format reveals that.
        copied.begin_incarnation(to, FENCED)?;
        copied.raise_marks(to)?;
        Ok(copied)
    }

    /// Gives the namespace the incarnation with which the target opens.
    pub(super) fn prepare_to_open(&self, to: &Client, fleet: &Fleet) -> Result<Copied, StoreError> {
        let format = notes::format_of(to, self.namespace, fleet)?;
        let Namespace { margins, incarnation, .. } = self.begin_incarnation(to, format)?;

        let begins = match incarnation.first_seen {
            Some(first_seen) => after(first_seen, margins.wait()),
            None => UnixTime::EPOCH,
        };
        let nodes = &self.source.nodes;
        Ok(Copied {
            namespace: self.namespace,
            records: nodes.len(),
            holders: nodes.iter().filter(|node| node.record.has_holder()).count(),
            begins,
        })
    }

    /// Gives the target's namespace this format and a new incarnation, and returns its record.
    fn begin_incarnation(&self, to: &Client, format: u64) -> Result<Namespace, StoreError> {
        let name = self.namespace;
        let realm = &self.source.realm;
        for _ in 0..TRIES {
            let read = to.namespaces.read(name, Some(Block::FIRST))?;
            let existing = read.reading.namespace.as_ref();
            let settings = match existing {
                Some(existing) => {
                    to.check_realm(name, realm, existing)?;
                    NamespaceSettings { format, ..NamespaceSettings::from_record(existing) }
                }
                None => {
                    let margins = self.source.margins.unwrap_or(to.terms.margins);
                    NamespaceSettings { format, realm, margins }
                }
            };
            let margins = settings.margins;

            let target_had_no_loss = existing.is_none() || read.reading.last_loss().is_none();
            let is_written = match &read.reading.server {
                // A recorded loss would stop a short counter for good. Its copied marks suffice.
                Some(server) if target_had_no_loss && self.is_intact_short_counter() => {
                    let token = to.server().random()?;
                    let server = server.clone();
                    let incarnation = Incarnation { token, server, first_seen: None };
                    let record = Namespace { format, realm: realm.clone(), margins, incarnation };
                    let replaces = existing.map(|existing| existing.incarnation.token);
                    to.server().rewrite(name, Rewrite { replaces, record, is_loss: false })?
                }
                _ => {
                    // The source may have granted windows that the copy lacks, so wait for them.
                    to.namespaces.record_loss(name, &read, settings, self.wait_from(&margins))?
                }
            };

            let read = to.namespaces.read(name, Some(Block::FIRST))?;
            if is_written && let Some(record) = read.reading.namespace {
                return Ok(record);
            }
        }
        Err(to.namespaces.contention_error())
    }

    /// The time from which a wait with these margins must count, to outlast the source's windows.
    fn wait_from(&self, margins: &Margins) -> UnixTime {
        // If the source's windows reach further than the target waits, start later by the
        // difference.
        after(self.granted_until, self.source.reach.saturating_sub(margins.wait()))
    }

    /// Whether the ids are a counter that has too few bits to skip a loss, and has never had one.
    /// Its marks are then complete, and are all that keeps its ids apart.
    fn is_intact_short_counter(&self) -> bool {
        self.source.last_loss.is_none() && is_short_counter(&self.source.realm, self.source.now)
    }

    /// Copies the record of each block to the target. No mark there goes down.
    fn raise_marks(&mut self, to: &Client) -> Result<(), StoreError> {
        let mut nodes = self.source.nodes.clone();
        // Held blocks come last, because a write removes the holders of overlapping blocks.
        nodes.sort_by_key(|node| (node.record.has_holder(), node.record.written));

        // Some servers allow only one block size in a namespace. Use that of the target's present
        // records, or else that of the source's latest.
        if to.server().has_one_block_size() {
            let target_nodes = to.namespaces.read(self.namespace, None)?.reading.nodes;
            let bits = target_nodes.first().or(nodes.last()).map_or(0, |node| node.bits);
            nodes =
                nodes.into_iter().flat_map(|node| self.resize_or_extend_wait(node, bits)).collect();
        }

        nodes.iter().try_for_each(|node| self.copy_record(to, node))
    }

    /// Returns records of blocks with 2^`bits` node ids that cover `node`. If the ids have a time,
    /// the target's wait covers a block of another size instead, which needs no write.
    fn resize_or_extend_wait(&mut self, node: Node, bits: u32) -> Vec<Node> {
        if node.bits == bits {
            return vec![node];
        }
        if self.source.has_time() {
            self.granted_until = self.granted_until.max(node.record.written);
            return Vec::new();
        }

        // A counter needs its mark, so give that to every overlapping block, without the holder.
        let record = Record { stamp: 0, ..node.record };
        let indices = (node.first >> bits)..=(node.last() >> bits);
        indices.map(|index| Node { first: index << bits, bits, record, ..node.clone() }).collect()
    }

    /// Raises the mark of one block, and names its holder if the target has none. A holder that the
    /// folder has forgotten stays.
    fn copy_record(&self, to: &Client, node: &Node) -> Result<(), StoreError> {
        let block = node.block();
        let is_held = node.record.has_holder();

        for _ in 0..TRIES {
            let reading = to.namespaces.read(self.namespace, Some(block))?.reading;

            // If the target has had a loss during the copy, fail, so that the move is run again.
            let Some(existing) = reading.current() else { break };
            let overlapping: Vec<_> =
                reading.nodes.iter().map(|other| (other.block(), other.record)).collect();

            let target_record = overlapping.iter().find(|(other, _)| *other == block);
            let is_copied = target_record.is_some_and(|(_, target_record)| {
                let lacks_holder = is_held && !target_record.has_holder();
                target_record.mark >= node.record.mark && !lacks_holder
            });
            if is_copied {
                return Ok(());
            }

            // A server creates records only by acquisitions, so acquire the block in its holder's
            // name.
            let earlier_holder = self.holder_to_keep(to, &reading, node);
            let holder = earlier_holder.unwrap_or(node).holder.clone();
            let records = || overlapping.iter().map(|(_, record)| record).chain([&node.record]);
            let acquisition = Acquisition {
                incarnation: existing.incarnation.token,
                block,
                stamp: if is_held || earlier_holder.is_some() { to.server().random()? } else { 0 },
                mark: records().map(|record| record.mark).max().unwrap_or(0),
                term: records().map(|record| record.term).max().unwrap_or(0),
                overlapping,
            };
            if to.server().acquire(self.namespace, acquisition, holder)?.is_some() {
                return Ok(());
            }
        }
        Err(to.namespaces.contention_error())
    }

    /// The target's record of `node`'s block, if its holder must stay although the source shows none.
    ///
    /// An earlier attempt may have copied a holder that the folder's fence has removed since. That
    /// process still runs, so its node id must not look free.
    fn holder_to_keep<'a>(
        &self,
        to: &Client,
        target: &'a Reading,
        node: &Node,
    ) -> Option<&'a Node> {
        if !self.source.is_from_folder() || node.record.has_holder() {
            return None;
        }

        let is_live = |copy: &Node| !copy.record.is_free(target.now, to.terms.time_to_live);
        target.nodes.iter().find(|copy| copy.block() == node.block() && is_live(copy))
    }
}

/// Like [`CopiedNamespace::prepare_to_open`], for a namespace that exists only in the target.
///
/// It waits too, because the source may have lost that namespace just before the move.
pub(super) fn prepare_target_only_namespace(
    to: &Client,
    fleet: &Fleet,
    name: Name,
) -> Result<(), StoreError> {
    for _ in 0..TRIES {
        let read = to.namespaces.read(name, Some(Block::FIRST))?;
        let Some(existing) = &read.reading.namespace else { return Ok(()) };
        if is_short_counter(&existing.realm, read.reading.now) {
            // It has too few bits to skip a loss, and a recorded loss would stop it for good.
            return to.fence(name, fleet);
        }

        let format = notes::format_of(to, name, fleet)?;
        let settings = NamespaceSettings { format, ..NamespaceSettings::from_record(existing) };
        if to.namespaces.record_loss(name, &read, settings, UnixTime::EPOCH)? {
            return Ok(());
        }
    }
    Err(to.namespaces.contention_error())
}
