//! Public strings of 64-bit ids, beside Sqids, which needs no key and so hides nothing.

use std::hint::black_box;
use std::rc::Rc;

use idgen::public::{Numbers, PublicIds};
use idgen_bench::{Contender, look, timed};

use crate::case::Case;

const FIRST: u64 = 925_185_859_969_687_552;
const COUNT: u64 = 64;

pub fn cases() -> Vec<Case> {
    let ours = PublicIds::<Numbers>::new("order", &"5a".repeat(32)).expect("a key");
    let ours = both("idgen", ours, PublicIds::<Numbers>::encode, |ids, text| {
        ids.decode(text).expect("an id")
    });
    let encode = |sqids: &sqids::Sqids, id| sqids.encode(&[id]).expect("a text");
    let theirs =
        both("sqids", sqids::Sqids::default(), encode, |sqids, text| sqids.decode(text)[0]);
    ours.into_iter().zip(theirs).flat_map(<[Case; 2]>::from).collect()
}

fn both<T: 'static>(
    name: &str,
    coder: T,
    encode: fn(&T, u64) -> String,
    decode: fn(&T, &str) -> u64,
) -> [Case; 2] {
    let pairs: Vec<_> = (FIRST..FIRST + COUNT).map(|id| (id, encode(&coder, id))).collect();
    let is_right = pairs.iter().all(|(id, text)| decode(&coder, text) == *id);
    let shared = Rc::new((coder, pairs));
    [("write", true), ("read", false)].map(|(task, writes)| {
        let shared = Rc::clone(&shared);
        let contender =
            Contender::timing(format!("public/{task}/text/{name}"), COUNT, move |calls| {
                let (coder, pairs) = &*shared;
                timed(|| {
                    for (id, text) in (0..calls).flat_map(|_| black_box(pairs)) {
                        if writes { look(&encode(coder, *id)) } else { look(&decode(coder, text)) }
                    }
                })
            });
        Case::new(contender, "converts between an id and its public text", move || {
            is_right.then_some(()).ok_or_else(|| "a text was misread".into())
        })
    })
}
