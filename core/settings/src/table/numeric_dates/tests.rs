use super::{MomentColumns, spell_dates};
use crate::table::{Cell, ColumnName, Columns, Table, Unit, arrivals_with_reading};

const HOUR: f64 = 3_600.0;
const DAY: f64 = 86_400.0;

#[track_caller]
fn expect(text: &str, unit: Option<Unit>, last: f64, doubts: usize) {
    let (times, reading) = arrivals_with_reading(text, &Columns { unit, ..Columns::default() }).expect(text);
    assert_eq!(times.last().map(|time| time.as_secs_f64()), Some(last), "{text:?}: {reading}");
    assert_eq!(reading.doubts.len(), doubts, "{text:?}: {:?}", reading.doubts);
}

/// From 9:00 on February 28 to 12:00 on March 1 of a leap year.
#[test]
fn dates_and_times_of_day_may_be_numbers() {
    for text in [
        "Date,Time,Event\n240228,090000,read\n240301,120000,write",
        "LineId,Date,Time,Pid\n1,80228,90000,148\n2,80301,120000,222",
        "080228 090000 148 INFO a\n080301 120000 222 INFO b",
        "date,time\n20240228,0900\n20240301,1200",
        "date,time\n20240228.0,09:00:00\n20240301.0,12:00:00",
        "date,time\n2024-02-28,090000\n2024-03-01,120000",
        "date,time\n28022024,090000\n01032024,120000",
        "ts\n20240228T090000Z\n20240301T130000+0100",
        "ts,op\n20240228 090000,a\n20240301 120000,b",
        "ts\n20240228-09:00:00\n20240301_1200",
        "ts\n2024022809\n2024030112",
        "ts\n20240228090000250\n20240301120000250",
        "datetime\n240228090000\n240301120000",
        "Datum;Nutzer\n45350,375;a\n45352,5;b",
        "date,time\n45350,0.375\n45352,0.5",
        "date\n45350.375\n45350.41666667\n45352.5",
    ] {
        expect(text, None, 2.0 * DAY + 3.0 * HOUR, 0);
    }
    for text in ["20241231\n20250102", "date\n991231\n000102\n", "day\n45657\n45659"] {
        expect(text, None, 2.0 * DAY, 0);
    }
}

#[test]
fn a_guess_is_a_warning_until_a_unit_settles_it() {
    let days = "time\n45350.25\n45352.25";
    expect(days, None, 45_352.25, 1);
    expect(days, Some(Unit::D), 2.0 * DAY, 0);
    expect(days, Some(Unit::S), 45_352.25, 0);
    expect("date\n01022024\n01032024", None, DAY, 1);
    for (text, last) in [("date\n1\n5", 5.0), ("time\n240228\n240301", 240_301.0)] {
        expect(text, None, last, 1);
        expect(text, Some(Unit::S), last, 0);
    }
}

#[test]
fn one_wrong_date_is_named() {
    for text in ["time\n20240228\n20240230\n20240301", "date\n20240228090000\n20240230090000\n20240301090000"]
    {
        let (_, reading) = arrivals_with_reading(text, &Columns::default()).unwrap();
        assert!(reading.doubts.iter().any(|doubt| doubt.contains("`20240230")), "{:?}", reading.doubts);
    }
}

#[test]
fn deadlines_are_no_arrivals() {
    let text = "arrival_s,due_date,due_time\n0,20240301,120000\n5,20240305,130000";
    expect(text, None, 5.0, 0);
}

#[test]
fn seconds_stay_seconds() {
    expect("time\n0\n45352.25", None, 45_352.25, 0);
    expect("time\n34200.017459617\n37799.5", None, 37_799.5, 1);
    expect("time\n45351\n45352", None, 45_352.0, 0);
    expect("time\n43200\n46800", None, 46_800.0, 0);
    expect("time_s\n45350.25\n45352.25", None, 45_352.25, 0);
    expect("date\n1701011010\n1701011020", None, 10.0, 0);
}

#[test]
fn digits_that_look_like_another_form_of_dates_get_a_warning() {
    for (cells, pattern) in [
        ("1901311054 1901312254 1902011054", "YYMMDDhhmm"),
        ("202401312300 202401312400 202402012400", "YYYYMMDD"),
        ("20240131.105400 20240201.105400", "YYYYMMDD"),
        ("2.02401E+13 2.02402E+13", "YYYYMMDD"),
        ("0102241054 2102241054 2902242254", "DDMMYYhhmm"),
        ("150124105400 160124105400 170124105400", "DDMMYYhhmmss"),
    ] {
        let text = format!("date\n{}", cells.replace(' ', "\n"));
        let (_, reading) = arrivals_with_reading(&text, &Columns::default()).unwrap();
        assert!(reading.doubts.iter().any(|doubt| doubt.contains(pattern)), "{cells}: {:?}", reading.doubts);
    }
    // These digits would also fit DDMMYYhhmm.
    expect("date\n2012011510\n2012011523", None, 13.0 * HOUR, 0);
    expect("time\n1706698440\n1706702040", None, HOUR, 0);
    expect("time\n1706698440000\n1706702040000", None, HOUR, 0);
}

#[test]
fn a_zero_among_dates_is_missing() {
    for (submitted, ended) in [("20240131105900", "20240131110030"), ("45322.5", "45322.75")] {
        let text = format!("submit_date,end\n{submitted},{ended}\n{submitted},0");
        let mut table = Table::read(&text, &Columns::default(), true).unwrap();
        let body = table.body();
        let moments = MomentColumns { columns: &[0, 1], besides: &[], unit: None, advice: "" };
        let notes = spell_dates(&mut table, &body, moments);
        assert!(table.text(1, 1).starts_with("2024-01-31 "), "{}", table.text(1, 1));
        assert_eq!((table.cell(2, 1), notes.doubts), (Cell::Missing, Vec::new()));
    }
}

#[test]
fn unix_times_may_have_an_exponent() {
    expect("timestamp\n1.709370000000000000e+12\n1.709370005000000000e+12", None, 5.0, 0);
    let (times, reading) =
        arrivals_with_reading("timestamp\n1.70937E+12\n1.70938E+12", &Columns::default()).unwrap();
    assert_eq!(times[1].as_secs_f64(), 10_000.0);
    assert!(matches!(&reading.doubts[..], [only] if only.contains("lost digits")), "{:?}", reading.doubts);
}

#[test]
fn a_stray_number_does_not_turn_day_numbers_into_seconds_in_silence() {
    expect("timestamp\n45353.427083333\n45355.5\n0", None, 45_355.5, 1);
    expect("date\n0\n45353.25\n45355.25", None, 2.0 * DAY, 0);
    for stray in ["0", "2", "90708.5"] {
        let text = format!("timestamp\n45353.25\n45355.25\n{stray}");
        let keys = Columns { column: Some(ColumnName::Position(1)), ..Columns::default() };
        let doubts = arrivals_with_reading(&text, &keys).unwrap().1.doubts;
        assert!(matches!(&doubts[..], [only] if only.contains("day numbers")), "{doubts:?}");
    }
}

#[test]
fn other_numberings_of_days_get_a_warning() {
    for (cells, form) in [
        ("240302.1015 240304.0903", "YYMMDD"),
        ("739313.43 739315.38", "MATLAB"),
        ("2460371.93 2460373.88", "Julian"),
    ] {
        let text = format!("time\n{}", cells.replace(' ', "\n"));
        let doubts = arrivals_with_reading(&text, &Columns::default()).unwrap().1.doubts;
        assert!(matches!(&doubts[..], [only] if only.contains(form)), "{cells}: {doubts:?}");
    }
}

#[test]
fn the_unused_half_of_a_date_and_a_time_is_named() {
    let flights = "FL_DATE,DEP_TIME\n20240302,1015\n20240303,900\n20240304,2215";
    for (text, column, doubt) in [
        (flights, 1, Some("times of day in column \"DEP_TIME\"")),
        (flights, 2, Some("dates in column \"FL_DATE\"")),
        ("ERDAT;ERZET\n20240302;081500\n20240303;121500", 1, Some("times of day in column \"ERZET\"")),
        ("date,hour\n20240302,10\n20240303,7", 1, Some("times of day in column \"hour\"")),
        ("Date,Time\n2024-03-02,0.25\n2024-03-03,0.5", 2, Some("dates in column \"Date\"")),
        ("20240302,read,101500\n20240304,read,075138", 1, Some("times of day in column 3")),
        ("date,response_time,size\n20240302,0.25,1015\n20240303,0.5,1200", 1, None),
        ("date,offset\n20240302,1015\n20240303,1200", 2, None),
    ] {
        let keys = Columns { column: Some(ColumnName::Position(column)), ..Columns::default() };
        let doubts = arrivals_with_reading(text, &keys).expect(text).1.doubts;
        assert_eq!(doubts.len(), usize::from(doubt.is_some()), "{text:?}: {doubts:?}");
        assert!(doubt.is_none_or(|doubt| doubts[0].contains(doubt)), "{text:?}: {doubts:?}");
    }
}
