//! The shortest scenario for a question gives the textbook's answer.

use serde::Deserialize;

use crate::fixture::{Fixture, Record};

/// Student's t for the 10 default seeds, at 95 %.
const T: f64 = 2.262;
/// The formulas leave out most of the default delays of messages and syncs.
const DELAYS: f64 = 0.01;

#[derive(Deserialize)]
struct Questions {
    question: Vec<Question>,
}

#[derive(Deserialize)]
struct Question {
    about: String,
    /// A column of `runs.csv`, or the ratio of two.
    figure: String,
    answer: f64,
    scenario: String,
}

fn value(run: &Record, figure: &str) -> f64 {
    figure
        .split(" / ")
        .map(|name| run.get(name).parse::<f64>().unwrap())
        .reduce(|one, other| one / other)
        .unwrap()
}

#[test]
fn each_formula_lies_in_the_interval_of_the_default_seeds() {
    let fixture = Fixture::new("textbook");
    let questions: Questions = toml::from_str(include_str!("textbook.toml")).unwrap();
    let mut missed = Vec::new();
    for (nth, Question { about, figure, answer, scenario }) in questions.question.iter().enumerate() {
        fixture.write("a.toml", scenario).run("a.toml", &nth.to_string(), &["--no-report"]);
        let values: Vec<f64> =
            fixture.table(&format!("{nth}/runs.csv")).iter().map(|run| value(run, figure)).collect();
        assert_eq!(values.len(), 10);
        let mean = values.iter().sum::<f64>() / 10.0;
        let half_width = T * (values.iter().map(|value| (value - mean).powi(2)).sum::<f64>() / 90.0).sqrt();
        println!("{mean:.4} ± {half_width:.4} for {answer}: {about}");
        if (mean - answer).abs() > half_width + DELAYS * answer {
            missed.push(about);
        }
    }
    assert!(missed.is_empty(), "{missed:#?}");
}
