//! The operator's commands in the `Fleet` model, as lists of atomic steps.

use super::state::{Door, NEW_TOKEN, Namespace, SOURCE, State, TARGET};
use super::{Change, Fleet, Guard};

/// How many ticks the windows of an incarnation begin after it was first seen: the sum of the
/// margins.
const WAIT: u8 = 4;

/// One read or conditional write of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// The source records that the fleet is leaving.
    Seal,
    /// The target records that the fleet is arriving.
    Close,
    /// The source records that the fleet has left.
    Leave,
    /// The command checks that the source's server is the one that it has sealed.
    Confirm,
    /// The namespace of this store gets a new token, and the format that stops released programs.
    Fence(usize),
    /// The command reads the source's mark and clock.
    Read,
    /// The command writes the mark to the target.
    Copy,
    /// The target's namespace gets a new incarnation, which waits as after a loss.
    Wait,
    /// The target notes the arrival, and opens.
    Open,
    /// The source's range loses the node id.
    Narrow,
    /// The operator waits until the source's windows have ended.
    Settle,
    /// The target's namespace gets a new incarnation, whose windows begin now.
    Skip,
    /// The target's range gains the node id.
    Widen,
}

impl Fleet {
    /// The steps of the operator's command, in order.
    pub(super) fn steps(&self) -> &'static [Step] {
        use Step::{
            Close, Confirm, Copy, Fence, Leave, Narrow, Open, Read, Seal, Settle, Skip, Wait, Widen,
        };
        match (self.change, self.without) {
            (Change::Nothing, _) => &[],
            (Change::Range, _) => &[Narrow, Fence(SOURCE), Settle, Skip, Widen, Fence(TARGET)],
            (Change::Move, Some(Guard::Seal)) => {
                &[Close, Fence(TARGET), Fence(SOURCE), Read, Copy, Wait, Open]
            }
            (Change::Move, Some(Guard::CopyFirst)) => {
                &[Seal, Close, Fence(TARGET), Fence(SOURCE), Read, Leave, Confirm, Wait, Open, Copy]
            }
            (Change::Move, _) => {
                &[Seal, Close, Fence(TARGET), Fence(SOURCE), Read, Copy, Leave, Confirm, Wait, Open]
            }
        }
    }

    /// Takes the next step of a run. Returns `None` if the command refuses to go on.
    pub(super) fn command(&self, state: &mut State, number: usize, step: Step) -> Option<()> {
        let mut run = state.runs[number];
        let clocks = [SOURCE, TARGET].map(|store| self.clock(state, store));
        let [sealed, server] = state.stores.map(|store| store.server);
        let [source, target] = state.stores.each_mut().map(|store| &mut store.data);
        match step {
            Step::Seal => match source.door {
                Door::Leaving(id) | Door::Left(id) => (run.id, run.server) = (id, sealed),
                _ => {
                    (run.id, run.server) = (u8::from(number > 0), sealed);
                    source.door = Door::Leaving(run.id);
                }
            },
            Step::Close if target.door == Door::Arrived(run.id) => return None,
            Step::Close => target.door = Door::Arriving(run.id),
            Step::Leave if source.door == Door::Leaving(run.id) => source.door = Door::Left(run.id),
            Step::Leave => (source.door == Door::Left(run.id)).then_some(())?,
            Step::Confirm if sealed != run.server && !self.lacks(Guard::SameServer) => return None,
            Step::Confirm => state.is_source_done = true,
            Step::Fence(store) => self.fence(&mut state.stores[store].data.namespace),
            Step::Read => {
                (run.mark, run.clock) = (source.namespace.map(|_| source.mark), clocks[SOURCE])
            }
            Step::Copy => {
                if let Some(mark) = run.mark {
                    // A paused run can get here after another run has opened the target.
                    let first_seen = (!self.lacks(Guard::Wait)).then_some(clocks[TARGET]);
                    let new = Namespace { token: NEW_TOKEN, server, first_seen, is_fenced: true };
                    target.namespace.get_or_insert(new);
                    let least = if self.lacks(Guard::OnlyRaise) { 0 } else { target.mark };
                    target.mark = mark.max(least);
                }
            }
            Step::Wait | Step::Settle if self.lacks(Guard::Wait) => {}
            Step::Settle => state.now += WAIT,
            Step::Skip if self.lacks(Guard::Past) => {}
            Step::Skip => {
                if let Some(namespace) = &mut target.namespace {
                    let first_seen = namespace.first_seen.max(clocks[TARGET].checked_sub(WAIT));
                    *namespace = Namespace { token: NEW_TOKEN, first_seen, ..*namespace };
                }
            }
            Step::Wait => {
                let source = if self.lacks(Guard::SourceClock) { 0 } else { run.clock };
                if let Some(namespace) = &mut target.namespace {
                    let first_seen = namespace.first_seen.max(Some(source.max(clocks[TARGET])));
                    *namespace = Namespace { token: NEW_TOKEN, server, first_seen, ..*namespace };
                }
            }
            Step::Open if target.door != Door::Arriving(run.id) => return None,
            Step::Open => target.door = Door::Arrived(run.id),
            Step::Narrow => source.has_node = false,
            Step::Widen => target.has_node = true,
        }
        run.done += 1;
        state.runs[number] = run;
        Some(())
    }

    fn fence(&self, namespace: &mut Option<Namespace>) {
        let Some(namespace) = namespace else { return };
        namespace.is_fenced = !self.lacks(Guard::Format);
        if !self.lacks(Guard::Token) {
            namespace.token = NEW_TOKEN;
        }
    }
}
