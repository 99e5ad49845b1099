//! The assertions that the generated code uses. The compiler decides all of them.

use std::marker::PhantomData;

/// Compiles if both types are the same.
pub(crate) fn same_type<A: ?Sized + SameAs<B>, B: ?Sized>() {}

/// `type_of(&value).is::<T>()` compiles if the value has exactly that type. A `let` with a type would allow coercions.
pub(crate) fn type_of<T: ?Sized>(_: &T) -> TypeOf<T> {
    TypeOf(PhantomData)
}

/// Compiles if a runtime can move the value to another thread.
pub(crate) fn is_send(_: impl Send) {}

pub(crate) struct TypeOf<T: ?Sized>(PhantomData<T>);

impl<T: ?Sized> TypeOf<T> {
    pub(crate) fn is<Released: ?Sized>(self)
    where
        T: SameAs<Released>,
    {
    }
}

#[diagnostic::on_unimplemented(message = "the released type is `{Released}`, but this is `{Self}`")]
pub(crate) trait SameAs<Released: ?Sized> {}

impl<T: ?Sized> SameAs<T> for T {}

/// Compiles if all these modules export the same items under these names.
macro_rules! same_items {
    ($names:tt of $($home:ident)::+, also in $others:tt) => {
        const _: () = { use ::$($home)::+::$names; };
        same_items!(@each $names, { ::$($home)::+::$names }, $others);
    };
    (@each $names:tt, $home:tt, [$($($other:ident)::+),*]) => {
        $(unambiguous!($names, $home, { ::$($other)::+::$names });)*
    };
}

/// Compiles if both paths lead to the same item.
macro_rules! same_item {
    ($($first:ident)::+, $($second:ident)::+) => {
        unambiguous!(Item, { ::$($first)::+ as Item }, { ::$($second)::+ as Item });
    };
}

/// The same for a function or macro that has the name of a module. The modules may differ.
macro_rules! same_item_beside_module {
    ($($first:ident)::+, $($second:ident)::+) => {
        // The private module hides the exported ones, which would satisfy an import although the item is gone.
        unambiguous!(Item, { ::$($first)::+ as Item }, {}, mod Item {});
        unambiguous!(Item, {}, { ::$($second)::+ as Item }, mod Item {});
        unambiguous!(Item, { ::$($first)::+ as Item }, { ::$($second)::+ as Item }, mod Item {});
    };
}

/// A name that comes from two globs is ambiguous unless both mean the same item. Unlike a comparison of types, this works
/// for traits, functions and macros, and needs no generic arguments.
macro_rules! unambiguous {
    ($names:tt, $first:tt, $second:tt $(, $shadow:item)?) => {
        const _: () = {
            #[deny(ambiguous_glob_imports)]
            mod scope {
                mod first { pub use $first; }
                mod second { pub use $second; }
                mod both { pub use super::{first::*, second::*}; $($shadow)? }
                use self::both::$names;
            }
        };
    };
}
