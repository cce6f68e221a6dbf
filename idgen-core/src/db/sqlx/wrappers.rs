//! Lets sqlx read and write `Old`, `New` and `Public` like the value inside, on every database.

use sqlx::encode::IsNull;
use sqlx::error::BoxDynError;
use sqlx::{Database, Decode, Encode, Type};

macro_rules! transparent {
    ($Wrapper:ident $(: $Bound:path)?) => {
        impl<T: Type<DB> $(+ $Bound)?, DB: Database> Type<DB> for $Wrapper<T> {
            fn type_info() -> DB::TypeInfo {
                T::type_info()
            }

            fn compatible(ty: &DB::TypeInfo) -> bool {
                T::compatible(ty)
            }
        }

        impl<'q, T: Encode<'q, DB> $(+ $Bound)?, DB: Database> Encode<'q, DB> for $Wrapper<T> {
            fn encode_by_ref(&self, buffer: &mut DB::ArgumentBuffer) -> Result<IsNull, BoxDynError> {
                self.0.encode_by_ref(buffer)
            }

            fn produces(&self) -> Option<DB::TypeInfo> {
                self.0.produces()
            }

            fn size_hint(&self) -> usize {
                self.0.size_hint()
            }
        }

        impl<'r, T: Decode<'r, DB> $(+ $Bound)?, DB: Database> Decode<'r, DB> for $Wrapper<T> {
            fn decode(value: DB::ValueRef<'r>) -> Result<Self, BoxDynError> {
                T::decode(value).map(Self)
            }
        }
    };
}

each_wrapper!(transparent);
