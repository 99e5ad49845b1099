//! A tiny release, which `self_test.py` changes in many ways.

mod private {
    #[derive(Clone)]
    pub struct Point {
        pub x: u32,
    }
}
pub use private::*;
pub mod facade {
    pub use crate::Node as Member;
    pub use crate::Point;
    pub use crate::{make, shout};
}

#[doc(hidden)]
pub mod __private {
    pub use crate::LIMIT;
    pub struct Pipe {
        pub width: u8,
    }
    impl Pipe {
        pub fn flush(&self) {}
    }
    pub fn plumb() {}
}
#[doc(hidden)]
pub fn hidden() {}

pub enum Colour {
    Red,
    Green,
}
pub enum Shape {
    Circle { radius: u8 },
    Line(u16),
}
#[non_exhaustive]
pub enum Open {
    First,
}
pub struct Holder<T = u8> {
    pub value: T,
    secret: i8,
}
pub type Id = u64;
pub const LIMIT: usize = 3;

pub fn unused() {}
pub mod make {}
pub const fn make() {}
pub fn show<T: Clone>(_: T, _: impl Into<u64>) {}
pub async fn fetch() {
    async {}.await
}

impl Point {
    pub fn name(&self, _: &str) -> &str {
        panic!()
    }
}

pub trait Node: Clone {
    type Message: Copy;
    fn provided(&mut self) {}
}
impl Node for Point {
    type Message = i32;
}
pub trait Watch {
    fn see(&self);
}

#[macro_export]
macro_rules! shout {
    () => {};
}
