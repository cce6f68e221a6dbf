//! Conversions into errors that wrap other errors.
//!
//! This crate implements its errors without `thiserror`. That crate and the parser that it needs
//! take longer to compile than all of `idgen-uuid` with its `light` feature.

/// Implements `From` for each listed variant of an enum: `wraps!(Outer: Variant(Inner))`.
macro_rules! wraps {
    ($outer:ty: $($variant:ident($inner:ty)),+) => {$(
        impl From<$inner> for $outer {
            fn from(error: $inner) -> Self {
                Self::$variant(error)
            }
        }
    )+};
}

pub(crate) use wraps;
