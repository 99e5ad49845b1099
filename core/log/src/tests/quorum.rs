//! Majorities of one and of two sets of voters. The cases are those of etcd's `quorum/testdata` (github.com/etcd-io/raft),
//! apart from the empty set, which no group here has.

use seedbed_contract::NodeId;
use seedbed_core_elections::Voters;

/// Two sets of voters, and a value for each voter in the order in which they appear first.
struct Case {
    voters: Voters,
    values: Vec<(NodeId, String)>,
    result: String,
}

/// Reads `new voters / old voters / values / result`, one case a line.
fn cases(text: &'static str) -> impl Iterator<Item = Case> {
    text.lines().map(str::trim).filter(|line| !line.is_empty()).map(|line| {
        let parts: Vec<&str> = line.split('/').map(str::trim).collect();
        let [new, old, values, result] = parts[..] else { panic!("{line}") };
        let ids = |text: &str| -> Vec<NodeId> {
            text.split_whitespace().map(|id| NodeId(id.parse().unwrap())).collect()
        };
        let (new, old) = (ids(new), ids(old));
        let mut all = new.clone();
        all.extend(old.iter().filter(|id| !new.contains(id)));
        let values: Vec<String> = values.split_whitespace().map(str::to_owned).collect();
        assert_eq!(all.len(), values.len(), "{line}");
        let values = all.into_iter().zip(values).collect();
        Case { voters: Voters::joint(&new, &old, &[]), values, result: result.to_owned() }
    })
}

#[test]
fn an_index_is_committed_when_a_majority_of_each_set_has_it() {
    let mut count = 0;
    for Case { voters, values, result } in cases(INDEXES) {
        let value = |node| values.iter().find(|(id, _)| *id == node)?.1.parse::<u64>().ok();
        let committed = voters.reached(value).unwrap_or_default();
        assert_eq!(committed.to_string(), result, "{voters:?} {values:?}");
        count += 1;
    }
    assert_eq!(count, 61);
}

#[test]
fn a_vote_is_won_with_a_majority_of_each_set_and_lost_when_none_is_left() {
    let mut count = 0;
    for Case { voters, values, result } in cases(VOTES) {
        let votes = |some: &[&str]| {
            voters.is_quorum(|node| {
                values.iter().any(|(id, vote)| *id == node && some.contains(&vote.as_str()))
            })
        };
        let outcome = match (votes(&["y"]), votes(&["y", "_"])) {
            (true, _) => "won",
            (false, true) => "pending",
            (false, false) => "lost",
        };
        assert_eq!(outcome, result, "{voters:?} {values:?}");
        count += 1;
    }
    assert_eq!(count, 56);
}

const INDEXES: &str = "
    1 / / _ / 0
    1 / / 12 / 12
    1 2 / / _ _ / 0
    1 2 / / 12 _ / 0
    1 2 / / 12 5 / 5
    1 2 3 / / _ _ _ / 0
    1 2 3 / / 12 _ _ / 0
    1 2 3 / / 12 5 _ / 5
    1 2 3 / / 12 5 6 / 6
    1 2 3 / / 12 5 4 / 5
    1 2 3 / / 5 5 _ / 5
    1 2 3 / / 5 5 12 / 5
    1 2 3 / / 100 101 103 / 101
    1 2 3 4 5 / / 101 104 103 103 _ / 103
    1 2 3 4 5 / / 101 102 103 103 _ / 102
    1 2 3 / / 100 101 99 / 100
    1 / 2 / _ _ / 0
    1 / 2 / 100 _ / 0
    1 / 2 / 13 100 / 13
    1 / 1 / _ / 0
    1 / 1 / 100 / 100
    1 3 / 2 / _ _ _ / 0
    1 3 / 2 / 100 _ _ / 0
    1 3 / 2 / 100 _ 50 / 0
    1 3 / 2 / 100 45 50 / 45
    1 2 / 2 / _ _ / 0
    1 2 / 2 / 100 _ / 0
    1 2 / 2 / _ 100 / 0
    1 2 / 2 / 50 100 / 50
    1 2 / 2 / 100 50 / 50
    1 2 / 3 4 / 50 _ _ _ / 0
    1 2 / 3 4 / 50 _ 49 _ / 0
    1 2 / 3 4 / 50 48 49 _ / 0
    1 2 / 3 4 / 50 48 49 47 / 47
    1 2 / 2 3 / _ _ _ / 0
    1 2 / 2 3 / 100 _ _ / 0
    1 2 / 2 3 / _ 100 _ / 0
    1 2 / 2 3 / _ 100 99 / 0
    1 2 / 2 3 / 101 100 99 / 99
    1 2 / 1 2 / _ _ / 0
    1 2 / 1 2 / _ 40 / 0
    1 2 / 1 2 / 41 40 / 40
    1 2 3 / 4 5 6 / _ _ _ _ _ _ / 0
    1 2 3 / 4 5 6 / 100 _ _ _ _ _ / 0
    1 2 3 / 4 5 6 / 100 _ _ 90 _ _ / 0
    1 2 3 / 4 5 6 / 100 99 _ _ _ _ / 0
    1 2 3 / 4 5 6 / _ 99 90 97 95 _ / 90
    1 2 3 / 4 5 6 / 92 99 90 97 95 _ / 92
    1 2 3 / 4 5 6 / 92 99 90 97 95 77 / 92
    1 2 3 / 1 4 5 / _ _ _ _ _ / 0
    1 2 3 / 1 4 5 / 100 _ _ _ _ / 0
    1 2 3 / 1 4 5 / 100 101 _ _ _ / 0
    1 2 3 / 1 4 5 / 100 101 100 _ _ / 0
    1 2 3 / 1 4 5 / _ 100 _ 99 98 / 0
    1 2 3 / 1 4 5 / _ 100 99 99 98 / 98
    1 2 3 / 1 4 5 / 1 100 99 99 98 / 98
    1 2 3 / 1 4 5 / 100 100 99 99 98 / 99
    1 2 3 / 2 3 4 / _ 100 99 _ / 99
    1 2 3 / 2 3 4 / 98 100 99 _ / 99
    1 2 3 / 2 3 4 / 100 _ _ 101 / 0
    1 2 3 / 2 3 4 / 100 99 _ 101 / 99
";

const VOTES: &str = "
    1 / / _ / pending
    1 / / n / lost
    123 / / y / won
    4 8 / / _ _ / pending
    4 8 / / n _ / lost
    4 8 / / y _ / pending
    4 8 / / n y / lost
    4 8 / / y y / won
    2 4 7 / / _ _ _ / pending
    2 4 7 / / n _ _ / pending
    2 4 7 / / y _ _ / pending
    2 4 7 / / n n _ / lost
    2 4 7 / / y n _ / pending
    2 4 7 / / y y _ / won
    2 4 7 / / y y n / won
    2 4 7 / / n y n / lost
    1 2 3 4 5 6 7 / / y y n y _ _ _ / pending
    1 2 3 4 5 6 7 / / _ y y _ n y n / pending
    1 2 3 4 5 6 7 / / y y n y _ n y / won
    1 2 3 4 5 6 7 / / y y _ n y n n / pending
    1 2 3 4 5 6 7 / / y y n y n n n / lost
    1 / 1 / _ / pending
    1 / 1 / y / won
    1 / 1 / n / lost
    1 / 2 / _ _ / pending
    1 / 2 / y _ / pending
    1 / 2 / y y / won
    1 / 2 / y n / lost
    1 / 2 / n _ / lost
    1 / 2 / n n / lost
    1 / 2 / n y / lost
    1 2 / 3 4 / _ _ _ _ / pending
    1 2 / 3 4 / y _ _ _ / pending
    1 2 / 3 4 / y y _ _ / pending
    1 2 / 3 4 / y y n _ / lost
    1 2 / 3 4 / y y n n / lost
    1 2 / 3 4 / y y y n / lost
    1 2 / 3 4 / y y y y / won
    1 2 / 2 3 / _ _ _ / pending
    1 2 / 2 3 / _ n _ / lost
    1 2 / 2 3 / y y _ / pending
    1 2 / 2 3 / y y n / lost
    1 2 / 2 3 / y y y / won
    1 2 / 1 2 / _ _ / pending
    1 2 / 1 2 / y _ / pending
    1 2 / 1 2 / y n / lost
    1 2 / 1 2 / n _ / lost
    1 2 / 1 2 / n n / lost
    1 2 3 / 2 3 4 / _ _ _ _ / pending
    1 2 3 / 2 3 4 / _ n _ _ / pending
    1 2 3 / 2 3 4 / _ n n _ / lost
    1 2 3 / 2 3 4 / _ y y _ / won
    1 2 3 / 2 3 4 / y y _ _ / pending
    1 2 3 / 2 3 4 / y y n _ / pending
    1 2 3 / 2 3 4 / y y n n / lost
    1 2 3 / 2 3 4 / y y n y / won
";
