//! The table `[policy]` of scenario, cluster and node files.

use seedbed_contract::policy::Identity;
use seedbed_contract::settings::{Node, Problem, Problems, Setting, Shape, Span, Spanned, Table, Value};

const PARAMS: &str = "params";

/// The policies that a file names, with their parameters. Only the protocol knows which kinds exist.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PolicySpec {
    pub(crate) choices: Vec<PolicyChoice>,
    /// A table for each kind.
    pub(crate) params: Table,
}

/// One line such as `node = "least-loaded"`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct PolicyChoice {
    pub(crate) kind: Spanned<String>,
    pub(crate) name: Spanned<String>,
}

impl PolicySpec {
    /// The name of the table.
    pub const KEY: &'static str = "policy";

    /// The table that chooses these policies again.
    #[must_use]
    pub fn of(identities: &[Identity]) -> Self {
        let mut spec = Self::default();
        for Identity { kind, name, params, .. } in identities {
            spec.choices.push(PolicyChoice { kind: kind.clone().into(), name: name.clone().into() });
            spec.params.insert(kind, Span::default(), Node::unwritten(params.into()));
        }
        spec
    }

    /// Returns true if it says nothing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.choices.is_empty() && self.params.is_empty()
    }

    /// The names of its policies.
    pub fn names(&self) -> impl Iterator<Item = &Spanned<String>> {
        self.choices.iter().map(|choice| &choice.name)
    }

    pub(crate) fn choice(&self, kind: &str) -> Option<&PolicyChoice> {
        self.choices.iter().find(|choice| choice.kind.value == kind)
    }
}

impl Setting for PolicySpec {
    fn shape() -> Shape {
        Shape::Map(Box::new(Shape::Any))
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        let mut spec = Self::default();
        for entry in table_of(node, "`policy.KIND = \"NAME\"`", problems)?.entries() {
            if entry.key != PARAMS {
                let kind = Spanned { span: entry.span, value: entry.key.clone() };
                spec.choices.push(PolicyChoice { kind, name: Setting::read(&entry.node, problems)? });
                continue;
            }
            let form = "`policy.params.KIND.PARAMETER = VALUE`";
            spec.params = table_of(&entry.node, form, problems)?.clone();
            for of_kind in spec.params.entries() {
                table_of(&of_kind.node, form, problems)?;
            }
        }
        Some(spec)
    }

    fn write(&self) -> Option<Value> {
        let mut table = Table::default();
        for PolicyChoice { kind, name } in &self.choices {
            table.insert(kind, kind.span, Node { span: name.span, value: Value::Text(name.value.clone()) });
        }
        if !self.params.is_empty() {
            table.insert(PARAMS, Span::default(), Node::unwritten(Value::Table(self.params.clone())));
        }
        (!table.is_empty()).then_some(Value::Table(table))
    }
}

fn table_of<'a>(node: &'a Node, form: &str, problems: &mut Problems) -> Option<&'a Table> {
    if node.table().is_none() {
        problems
            .push(Problem::wrong_type(node, &PolicySpec::shape()).expected(format!("a table, as in {form}")));
    }
    node.table()
}
