use super::RequestResult::{Failed, Open, Succeeded, TimedOut};
use super::*;

fn request(result: RequestResult, t_s: f64, latency_ms: f64) -> TimedRequest {
    TimedRequest { kind: "read", result, t_s, latency_ms }
}

#[test]
fn a_million_requests_keep_their_number_their_outliers_and_their_failures() {
    let usual = |nth: u32| request(Succeeded, f64::from(nth) / 1000.0, 10.0 + f64::from(nth % 997));
    let mut rare = vec![
        request(Succeeded, 123.0, 9000.0),
        request(Succeeded, 456.0, 0.5),
        request(Succeeded, 456.0, 0.0),
    ];
    rare.push(TimedRequest { kind: "write", ..usual(5) });
    rare.extend((0..100).map(|nth| TimedRequest { result: Failed, ..usual(nth) }));
    let all: Vec<TimedRequest> = (0..1_000_000).map(usual).chain(rare.iter().copied()).collect();
    let marks = marks::of(&all, &Chart { log_y: true, ..Chart::default() });
    assert!(marks.len() <= marks::MARKS_MAX + 100);
    assert_eq!(marks.iter().map(|mark| mark.requests).sum::<u32>(), 1_000_104);
    for it in rare {
        let is_it = |mark: &RequestMark| {
            (mark.kind.as_str(), mark.outcome, mark.t_s, mark.latency_ms)
                == (it.kind, it.result, it.t_s, it.latency_ms)
        };
        assert!(marks.iter().any(is_it), "{it:?}");
    }
    let zoomed = marks::of(&all, &Chart { from_s: Some(2.0), to_s: Some(2.5), ..Chart::default() });
    assert_eq!(zoomed.len(), 501);
}

#[test]
fn latencies_count_where_requests_begin_and_outcomes_where_they_end() {
    let requests = [
        request(Succeeded, 0.3, 10.0),
        request(Succeeded, 0.35, 990.0),
        request(Failed, 2.0, 1.0),
        request(TimedOut, 3.0, 5000.0),
        request(Open, 9.0, 1000.0),
    ];
    let steps = |y: &str| -> Vec<_> {
        let rows = steps::of(&requests, &Chart { y: y.into(), ..Chart::default() }, 10.0).into_iter();
        rows.filter(|row| row.value > 0.0).map(|row| (row.from_s, row.value, row.marked)).collect()
    };
    assert_eq!(steps(LATENCY), [(0.3, 500.0, false), (3.0, 5000.0, true), (9.0, 1000.0, true)]);
    assert_eq!(steps(ANSWERED), [(0.3, 1.0, false), (1.3, 1.0, false)]);
    assert_eq!(steps(FAILED), [(2.0, 1.0, false), (8.0, 1.0, false)]);
}
