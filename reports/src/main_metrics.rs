//! The metrics that a report shows if its scenario asks for none. A protocol whose columns fit only some scenarios names them.

use crate::data::Data;
use crate::rows::{About, Column, Section};

const KEY: &str = "main metrics";
const SEPARATOR: &str = ", ";

/// The row of `about.csv` that names them, in descending importance.
#[must_use]
pub fn main_metrics_row(names: &[&str]) -> About {
    About { section: Section::Head, key: KEY.into(), value: names.join(SEPARATOR) }
}

/// `None` if the experiment names none.
pub(crate) fn main_metrics<'e>(data: &Data<'e>) -> Option<Vec<&'e Column>> {
    let row = data.experiment.about.iter().find(|row| row.section == Section::Head && row.key == KEY)?;
    Some(row.value.split(SEPARATOR).filter_map(|name| data.metric(name)).collect())
}
