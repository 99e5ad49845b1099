//! The macros that turn declarations of structs and enums into settings.
//!
//! A field is written as `name: Type = default, in low..=high;`:
//!
//! - `= default` is for keys that users may leave out.
//! - `, in low..=high` limits the value, or the length of a text or list.
//! - `, flat`, in place of a range, puts the keys of a nested struct into the same table.
//!
//! Doc comments become the descriptions in the JSON Schema and in listings.

/// The functions that the expanded macros call. There is a call for each of some thousand keys, so none is inlined.
#[doc(hidden)]
pub mod support {
    pub use crate::settings::names::{about, kebab, kebab_len, plain};
    use crate::settings::{
        Field, Fields, Keys, Node, Problem, Problems, Setting, Settings, Shape, Span, Table, Value,
    };

    /// Reads a table whose keys all belong to `T`.
    pub fn read<T: Settings>(node: &Node, problems: &mut Problems) -> Option<T> {
        // Only a problem needs the shape, which takes far longer to make than the table takes to read.
        let shape = if node.table().is_some() { Shape::Table(Fields::default()) } else { T::shape() };
        let mut keys = Keys::of(node, &shape, problems)?;
        let value = T::take(&mut keys);
        keys.finish();
        value
    }

    /// Reads the short form of settings that can also be a table.
    pub fn read_short<T: Setting>(node: &Node, whole: &Shape, problems: &mut Problems) -> Option<T> {
        let mut found = Problems::default();
        let value = T::read(node, &mut found);
        let also = |problem: &Problem| Problem { expected: Some(whole.to_string()), ..problem.clone() };
        problems.extend(found.list().iter().map(also));
        value
    }

    /// Writes a table whose keys all belong to `T`.
    pub fn write<T: Settings>(value: &T) -> Option<Value> {
        let mut table = Table::default();
        value.put(&mut table);
        Some(Value::Table(table))
    }

    /// Writes one key.
    #[inline(never)]
    pub fn put<T: Setting>(table: &mut Table, name: &str, value: &T) {
        if let Some(value) = value.write() {
            table.insert(name, Span::default(), Node::unwritten(value));
        }
    }

    /// Describes one key.
    #[inline(never)]
    pub fn describe<T: Setting>(
        fields: &mut Fields,
        name: &str,
        doc: &[&str],
        shape: Shape,
        default: Option<T>,
    ) {
        let required = default.is_none();
        add_field(fields, name, doc, shape, required, default.and_then(|default| default.write()));
    }

    #[inline(never)]
    fn add_field(
        fields: &mut Fields,
        name: &str,
        doc: &[&str],
        shape: Shape,
        required: bool,
        default: Option<Value>,
    ) {
        let (about, default) = (about(doc), default.map(|value| value.to_string()));
        fields.plain.push(Field { name: name.into(), about, shape, required, default });
    }
}

/// Declares a struct whose fields are the keys of a table. The module [`settings`](mod@crate::settings) has
/// an example.
///
/// Each field ends with a semicolon: `name: Type = default, in low..=high;`. The default and the range are
/// optional. With `, flat` in place of a range, the keys of a nested struct are in the same table.
/// The doc comments are the descriptions that users see.
///
/// - `struct Name or Short as path` also accepts a value of the type `Short`, which the function `path` turns
///   into the struct.
/// - `verify = path;` after the braces names a function that checks the whole struct. Its type is
///   `fn(&Self) -> Result<(), (&'static str, String)>`. Its error is the wrong key and a message that
///   continues the key's name, such as "must be odd".
///
/// The struct has `Clone`, `Debug` and `PartialEq`, and also `Default` if every field has a default.
#[macro_export]
macro_rules! settings {
    (
        $(#[$attr:ident $($attr_rest:tt)*])*
        $vis:vis struct $name:ident $(or $short:ty as $from:path)? {
            $(
                $(#[$fattr:ident $($frest:tt)*])*
                $fvis:vis $field:ident : $type:ty $(= $default:expr)? $(, $how:ident $($range:expr)?)? ;
            )*
        }
        $(verify = $verify:path;)?
    ) => {
        $(#[$attr $($attr_rest)*])*
        #[derive(Clone, Debug, PartialEq)]
        $vis struct $name {
            $( $(#[$fattr $($frest)*])* $fvis $field: $type, )*
        }

        $crate::__default! { $name { $( $field: $type $(= $default)?; )* } }

        impl $crate::settings::Settings for $name {
            fn fields() -> $crate::settings::Fields {
                let mut fields = $crate::settings::Fields::default();
                $(
                    $crate::__describe!(
                        fields, $field: $type, [$($default)?], [$($how $($range)?)?], [$([$fattr $($frest)*])*]
                    );
                )*
                fields
            }
            fn take(keys: &mut $crate::settings::Keys<'_>) -> ::core::option::Option<Self> {
                $( let $field: ::core::option::Option<$type> =
                    $crate::__take!(keys, $field: $type, [$($default)?], [$($how $($range)?)?]); )*
                let value = Self { $( $field: $field?, )* };
                $( if let ::core::result::Result::Err((key, message)) = $verify(&value) {
                    keys.inconsistent(key, &message);
                    return ::core::option::Option::None;
                } )?
                ::core::option::Option::Some(value)
            }
            fn put(&self, table: &mut $crate::settings::Table) {
                $( $crate::__put!(table, $field, &self.$field, [$($how $($range)?)?]); )*
            }
            #[inline]
            fn read_files_of_keys(
                &mut self,
                _files: &dyn $crate::distribution::Files,
                _problems: &mut $crate::settings::Problems,
            ) {
                $( $crate::settings::Setting::read_files(&mut self.$field, _files, _problems); )*
            }
        }

        $crate::__setting! { $name $(or $short as $from)? }
    };
    // No match: look at each field to find the mistake.
    (
        $(#[$attr:ident $($attr_rest:tt)*])*
        $vis:vis struct $name:ident $(or $short:ty as $from:path)? { $($fields:tt)* } $($after:tt)*
    ) => {
        $crate::__wrong_field! { $($fields)* }
    };
}

/// Finds the field that `settings!` cannot parse, and reports a comma at its end. The compiler reports any
/// other mistake.
#[doc(hidden)]
#[macro_export]
macro_rules! __wrong_field {
    () => {
        ::core::compile_error!("after the braces, `settings!` accepts only `verify = path;`");
    };
    (
        $(#[$fattr:ident $($frest:tt)*])*
        $fvis:vis $field:ident : $type:ty $(= $default:expr)? $(, $how:ident $($range:expr)?)? ;
        $($fields:tt)*
    ) => {
        $crate::__wrong_field! { $($fields)* }
    };
    (
        $(#[$fattr:ident $($frest:tt)*])*
        $fvis:vis $field:ident : $type:ty $(= $default:expr)? , $($fields:tt)*
    ) => {
        ::core::compile_error!(::core::concat!(
            "the field `", ::core::stringify!($field), "` must end with a semicolon, not with a comma: `",
            ::core::stringify!($field), ": ", ::core::stringify!($type), $(" = ", ::core::stringify!($default),)? ";`"
        ));
    };
}

/// Declares an enum that users write as a table. A tag in the table chooses the variant, as in
/// `{ kind = "crash", at = "5s" }`. The module [`settings`](mod@crate::settings) has an example.
///
/// Write `enum Name by "tag" { Variant { fields } }`. The fields, `or Short as path` and `verify` are the
/// same as in [`settings!`](crate::settings!). The value of the tag is the variant's name in kebab-case, or
/// `"text"` if you write `Variant = "text" { fields }`.
///
/// The enum has `Clone`, `Debug` and `PartialEq`.
#[macro_export]
macro_rules! variants {
    (
        $(#[$attr:ident $($attr_rest:tt)*])*
        $vis:vis enum $name:ident by $tag:literal $(or $short:ty as $from:path)? {
            $(
                $(#[$vattr:ident $($vrest:tt)*])*
                $variant:ident $(= $text:literal)? {
                    $(
                        $(#[$fattr:ident $($frest:tt)*])*
                        $field:ident : $type:ty
                            $(= $default:expr)? $(, $how:ident $($range:expr)?)? ;
                    )*
                } $(,)?
            )*
        }
        $(verify = $verify:path;)?
    ) => {
        $(#[$attr $($attr_rest)*])*
        #[derive(Clone, Debug, PartialEq)]
        $vis enum $name {
            $(
                $(#[$vattr $($vrest)*])*
                $variant { $( $(#[$fattr $($frest)*])* $field: $type, )* },
            )*
        }

        impl $name {
            /// The value of the tag for this variant, as users write it.
            #[allow(dead_code)]
            #[must_use]
            $vis const fn name(&self) -> &'static str {
                match self {
                    $( Self::$variant { .. } => $crate::__name!($variant $($text)?), )*
                }
            }
        }

        impl $crate::settings::Settings for $name {
            fn fields() -> $crate::settings::Fields {
                let variants = ::std::vec![$( {
                    #[allow(unused_mut)]
                    let mut fields = $crate::settings::Fields::default();
                    $(
                        $crate::__describe!(
                            fields, $field: $type, [$($default)?], [$($how $($range)?)?], [$([$fattr $($frest)*])*]
                        );
                    )*
                    $crate::settings::Variant {
                        name: $crate::__name!($variant $($text)?).into(),
                        about: $crate::__about!($([$vattr $($vrest)*])*),
                        fields,
                    }
                } ),*];
                let tagged = $crate::settings::Tagged { tag: $tag.into(), variants };
                $crate::settings::Fields { plain: ::std::vec::Vec::new(), tagged: ::std::vec![tagged] }
            }
            fn take(keys: &mut $crate::settings::Keys<'_>) -> ::core::option::Option<Self> {
                const NAMES: &[&str] = &[$( $crate::__name!($variant $($text)?) ),*];
                let chosen = NAMES[keys.tag($tag, NAMES)?];
                let value = 'chosen: {
                    $( if chosen == $crate::__name!($variant $($text)?) {
                        $( let $field: ::core::option::Option<$type> =
                            $crate::__take!(keys, $field: $type, [$($default)?], [$($how $($range)?)?]); )*
                        break 'chosen Self::$variant { $( $field: $field?, )* };
                    } )*
                    return ::core::option::Option::None;
                };
                $( if let ::core::result::Result::Err((key, message)) = $verify(&value) {
                    keys.inconsistent(key, &message);
                    return ::core::option::Option::None;
                } )?
                ::core::option::Option::Some(value)
            }
            fn put(&self, table: &mut $crate::settings::Table) {
                $crate::settings::support::put(table, $tag, &::std::string::String::from(self.name()));
                match self {
                    $( Self::$variant { $( $field, )* } => {
                        $( $crate::__put!(table, $field, $field, [$($how $($range)?)?]); )*
                    } )*
                }
            }
            #[inline]
            fn read_files_of_keys(
                &mut self,
                _files: &dyn $crate::distribution::Files,
                _problems: &mut $crate::settings::Problems,
            ) {
                match self {
                    $( Self::$variant { $( $field, )* } => {
                        $( $crate::settings::Setting::read_files($field, _files, _problems); )*
                    } )*
                }
            }
        }

        $crate::__setting! { $name $(or $short as $from)? }
    };
}

/// Declares a plain enum that users write as text: the variant's name in kebab-case, or `"text"` if you write
/// `Variant = "text"`. The module [`settings`](mod@crate::settings) has an example.
///
/// The enum has the constant `ALL`, the function `name`, `Display`, and all traits that a plain enum can
/// derive, except `Default` and those of serde.
#[macro_export]
macro_rules! choice {
    (
        $(#[$attr:ident $($attr_rest:tt)*])*
        $vis:vis enum $name:ident {
            $(
                $(#[$vattr:ident $($vrest:tt)*])*
                $variant:ident $(= $text:literal)?
            ),* $(,)?
        }
    ) => {
        $(#[$attr $($attr_rest)*])*
        #[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
        $vis enum $name {
            $( $(#[$vattr $($vrest)*])* $variant, )*
        }

        #[allow(dead_code)]
        impl $name {
            /// All variants, in order.
            $vis const ALL: &'static [Self] = &[$( Self::$variant ),*];

            /// The variant's name, as users write it.
            #[must_use]
            $vis const fn name(self) -> &'static str {
                match self {
                    $( Self::$variant => $crate::__name!($variant $($text)?), )*
                }
            }
        }

        impl ::core::fmt::Display for $name {
            fn fmt(&self, f: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
                f.pad(self.name())
            }
        }

        impl $crate::settings::Setting for $name {
            fn shape() -> $crate::settings::Shape {
                $crate::settings::Shape::Choice(::std::vec![$( $crate::settings::Choice {
                    name: $crate::__name!($variant $($text)?).into(),
                    about: $crate::__about!($([$vattr $($vrest)*])*),
                } ),*])
            }
            fn read(
                node: &$crate::settings::Node,
                problems: &mut $crate::settings::Problems,
            ) -> ::core::option::Option<Self> {
                let Some(text) = node.text() else {
                    problems.push($crate::settings::Problem::wrong_type(node, &Self::shape()));
                    return ::core::option::Option::None;
                };
                let chosen = Self::ALL.iter().copied().find(|choice| choice.name() == text);
                if chosen.is_none() {
                    let valid = Self::ALL.iter().map(|choice| choice.name());
                    problems.push($crate::settings::Problem::unknown(node.span, "choice", text, valid));
                }
                chosen
            }
            fn write(&self) -> ::core::option::Option<$crate::settings::Value> {
                ::core::option::Option::Some($crate::settings::Value::Text(self.name().into()))
            }
        }
    };
}

/// Makes a setting of a type that users write as text. The type needs `FromStr`, with an error that has
/// `Display`, and `Display` in a form that `FromStr` accepts.
///
/// The literal describes valid texts, and follows the word "expected" in messages:
/// ``written! { Selector: "a selector such as `leader` or `random(2)`" }``.
#[macro_export]
macro_rules! written {
    ($name:ty : $form:expr) => {
        impl $crate::settings::Setting for $name {
            fn shape() -> $crate::settings::Shape {
                $crate::settings::Shape::Text {
                    form: $form.into(),
                    min_len: 0,
                    max_len: $crate::settings::TEXT_MAX,
                }
            }
            fn read(
                node: &$crate::settings::Node,
                problems: &mut $crate::settings::Problems,
            ) -> ::core::option::Option<Self> {
                // The index of a node, say, needs no quotes.
                let whole = match &node.value {
                    $crate::settings::Value::Integer(value) => {
                        ::std::string::ToString::to_string(value).parse().ok()
                    }
                    _ => ::core::option::Option::None,
                };
                if whole.is_some() {
                    return whole;
                }
                let problem = match node.text() {
                    None => $crate::settings::Problem::wrong_type(node, &Self::shape()),
                    Some(text) if text.len() > $crate::settings::TEXT_MAX => {
                        $crate::settings::Problem::new(node.span, "this text is too long").expected($form)
                    }
                    Some(text) => match text.parse::<Self>() {
                        Ok(value) => return ::core::option::Option::Some(value),
                        Err(error) => $crate::settings::Problem::new(node.span, ::std::format!("{error}"))
                            .expected($form),
                    },
                };
                problems.push(problem);
                ::core::option::Option::None
            }
            fn write(&self) -> ::core::option::Option<$crate::settings::Value> {
                let text = ::std::string::ToString::to_string(self);
                ::core::option::Option::Some($crate::settings::Value::Text(text))
            }
        }
    };
}

/// Implements `Setting` for a type that has `Settings`.
#[doc(hidden)]
#[macro_export]
macro_rules! __setting {
    ($name:ident $(or $short:ty as $from:path)?) => {
        impl $crate::settings::Setting for $name {
            fn shape() -> $crate::settings::Shape {
                let table = $crate::settings::Shape::Table(<Self as $crate::settings::Settings>::fields());
                $( let table = $crate::settings::Shape::Either(::std::vec![
                    <$short as $crate::settings::Setting>::shape(),
                    table,
                ]); )?
                table
            }
            fn read(
                node: &$crate::settings::Node,
                problems: &mut $crate::settings::Problems,
            ) -> ::core::option::Option<Self> {
                $( if node.table().is_none() {
                    let short = $crate::settings::support::read_short(node, &Self::shape(), problems);
                    return short.map(|short: $short| $from(short));
                } )?
                $crate::settings::support::read(node, problems)
            }
            fn write(&self) -> ::core::option::Option<$crate::settings::Value> {
                $crate::settings::support::write(self)
            }
            #[inline]
            fn read_files(
                &mut self,
                files: &dyn $crate::distribution::Files,
                problems: &mut $crate::settings::Problems,
            ) {
                $crate::settings::Settings::read_files_of_keys(self, files, problems);
            }
        }
    };
}

/// Implements `Default` if every field has a default.
#[doc(hidden)]
#[macro_export]
macro_rules! __default {
    ($name:ident { $( $field:ident : $type:ty = $default:expr; )* }) => {
        impl ::core::default::Default for $name {
            fn default() -> Self {
                Self { $( $field: $default, )* }
            }
        }
    };
    ($name:ident { $($fields:tt)* }) => {};
}

/// Describes one field.
#[doc(hidden)]
#[macro_export]
macro_rules! __describe {
    ($fields:ident, $field:ident : $type:ty, [], [flat], $attrs:tt) => {
        $fields.extend(<$type as $crate::settings::Settings>::fields())
    };
    ($fields:ident, $field:ident : $type:ty, [$($default:expr)?], [$(in $range:expr)?], [$([$attr:ident $($rest:tt)*])*]) => {
        $crate::settings::support::describe::<$type>(
            &mut $fields,
            $crate::settings::support::plain(stringify!($field)),
            &[$( $crate::__line!($attr $($rest)*) ),*],
            $crate::__shape!($type $(, $range)?),
            $crate::__optional!($($default)?),
        )
    };
}

/// Reads one field.
#[doc(hidden)]
#[macro_export]
macro_rules! __take {
    ($keys:ident, $field:ident : $type:ty, [], [flat]) => {
        <$type as $crate::settings::Settings>::take($keys)
    };
    ($keys:ident, $field:ident : $type:ty, [$($default:expr)?], []) => {
        $keys.field::<$type>(
            $crate::settings::support::plain(stringify!($field)),
            $crate::__optional!($($default)?),
        )
    };
    ($keys:ident, $field:ident : $type:ty, [$($default:expr)?], [in $range:expr]) => {
        $keys.limited::<$type>(
            $crate::settings::support::plain(stringify!($field)),
            $crate::__optional!($($default)?),
            &($range),
        )
    };
}

/// Writes one field.
#[doc(hidden)]
#[macro_export]
macro_rules! __put {
    ($table:ident, $field:ident, $value:expr, [flat]) => {
        $crate::settings::Settings::put($value, $table)
    };
    ($table:ident, $field:ident, $value:expr, [$($how:tt)*]) => {
        $crate::settings::support::put($table, $crate::settings::support::plain(stringify!($field)), $value)
    };
}

/// The shape of a field, with its range if it has one.
#[doc(hidden)]
#[macro_export]
macro_rules! __shape {
    ($type:ty) => {
        <$type as $crate::settings::Setting>::shape()
    };
    ($type:ty, $range:expr) => {
        <$type as $crate::settings::Limits>::limited(&($range))
    };
}

/// Turns an optional expression into an `Option`.
#[doc(hidden)]
#[macro_export]
macro_rules! __optional {
    () => {
        ::core::option::Option::None
    };
    ($default:expr) => {
        ::core::option::Option::Some($default)
    };
}

/// The text of the doc comments among attributes.
#[doc(hidden)]
#[macro_export]
macro_rules! __about {
    ($([$attr:ident $($rest:tt)*])*) => {
        $crate::settings::support::about(&[$( $crate::__line!($attr $($rest)*) ),*])
    };
}

/// The text of one attribute if it is a doc comment, else an empty text.
#[doc(hidden)]
#[macro_export]
macro_rules! __line {
    (doc = $text:literal) => {
        $text
    };
    ($($other:tt)*) => {
        ""
    };
}

/// A variant's name, as users write it.
#[doc(hidden)]
#[macro_export]
macro_rules! __name {
    ($variant:ident $text:literal) => {
        $text
    };
    ($variant:ident) => {{
        const LEN: usize = $crate::settings::support::kebab_len(stringify!($variant));
        const NAME: [u8; LEN] = $crate::settings::support::kebab(stringify!($variant));
        match ::core::str::from_utf8(&NAME) {
            Ok(name) => name,
            Err(_) => stringify!($variant),
        }
    }};
}
