//! Computes the keystream on any processor, with the crate `aes`.
//!
//! That crate detects AES instructions by itself, whatever `IDGEN_CPU_MASK` says. Without such
//! instructions it uses a software cipher that runs in constant time.

use core::cell::Cell;

use aes::cipher::consts::U16;
use aes::cipher::inout::InOutBuf;
use aes::cipher::{
    BlockCipherEncBackend, BlockCipherEncClosure, BlockCipherEncrypt, BlockSizeUser, KeyInit,
};
use aes::{Aes128Enc, Block};

use super::group::Stamp;

/// Number of blocks that are encrypted together, as one *piece*. More blocks need more stack, and
/// are no faster.
const BLOCKS: usize = 32;

pub(super) fn fill<T>(key: &mut [u8; 16], out: &[Cell<T>], stamp: Stamp, wrap: impl Fn(u128) -> T) {
    let take = &mut |first: usize, blocks: &[Block]| {
        for (slot, block) in out[first..].iter().zip(blocks) {
            slot.set(wrap(u128::from_le_bytes(block.0) & stamp.keep | stamp.set));
        }
    };
    Step { key, count: out.len(), take }.run();
}

/// One use of a key: computes the next key, and then `count` blocks of keystream. All of this runs
/// inside a single callback from the `aes` crate. Separate calls would be slower, because the crate
/// prepares its round keys again for each call.
struct Step<'a> {
    key: &'a mut [u8; 16],
    /// Number of blocks to make.
    count: usize,
    /// Called for each piece of `BLOCKS` encrypted blocks, with the index of the piece's first
    /// block.
    take: &'a mut dyn FnMut(usize, &[Block]),
}

impl Step<'_> {
    fn run(self) {
        Aes128Enc::new((&*self.key).into()).encrypt_with_backend(self);
    }
}

impl BlockSizeUser for Step<'_> {
    type BlockSize = U16;
}

impl BlockCipherEncClosure for Step<'_> {
    #[inline(always)]
    fn call<B: BlockCipherEncBackend<BlockSize = U16>>(self, cipher: &B) {
        *self.key = [0xFF; 16];
        cipher.encrypt_block_inplace(self.key.into());
        let mut blocks = [Block::default(); BLOCKS];
        for first in (0..self.count).step_by(BLOCKS) {
            for (block, number) in blocks.iter_mut().zip(first..) {
                block.0 = (number as u128).to_le_bytes();
            }
            let (batches, rest) = InOutBuf::from(&mut blocks[..]).into_chunks();
            for batch in batches {
                cipher.encrypt_par_blocks(batch);
            }
            cipher.encrypt_tail_blocks(rest);
            (self.take)(first, &blocks);
        }
    }
}
