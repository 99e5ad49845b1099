use proptest::prelude::*;

use super::super::*;

fn read(text: &str) -> Map {
    Map::parse(text, &MapKeys::default()).unwrap_or_else(|error| panic!("{text:?}: {error}"))
}

/// All latencies in microseconds, row by row.
fn micros(map: &Map) -> Vec<u64> {
    let matrix = map.matrix(&(0..map.regions().len()).collect::<Vec<_>>(), Duration::ZERO).unwrap();
    matrix.one_way.iter().flatten().map(|way| way.as_nanos() / 1_000).collect()
}

#[test]
fn rows_in_any_order_with_comments_blanks_and_fractions() {
    let text = "\u{feff}# measured\r\nFrom/to, a ,b\r\n\r\nb, 1.25,0.5\r\na,0,30\r\n";
    let matrix = Matrix::from_csv(text).unwrap();
    assert_eq!(matrix.regions, ["a", "b"]);
    let micros = |from, to| matrix.between(from, to).as_nanos() / 1_000;
    assert_eq!([micros(0, 0), micros(0, 1), micros(1, 0), micros(1, 1)], [0, 30_000, 1_250, 500]);
    assert_eq!((matrix.index("b"), matrix.index("c")), (Some(1), None));
}

/// Three cities: 120.5 ms, 118 ms and 5 ms apart.
#[test]
fn one_matrix_may_be_written_in_many_ways() {
    let meant = [0, 120_500, 118_000, 120_500, 0, 5_000, 118_000, 5_000, 0];
    for text in [
        "x,tokyo,london,paris\ntokyo,0,120.5,118\nlondon,120.5,0,5\nparis,118,5,0\n",
        // Separators, decimal commas, quotes, empty columns and rows.
        "x;tokyo;london;paris\ntokyo;0;120,5;118\nlondon;120,5;0;5\nparis;118;5;0\n",
        "x\ttokyo\tlondon\tparis\ntokyo\t0\t120,5\t118\nlondon\t120,5\t0\t5\nparis\t118\t5\t0\n",
        "\"\",\"tokyo\",\"london\",\"paris\"\n\"tokyo\",\"0\",\"120,5\",\"118\"\n\"london\",\"120,5\",\"0\",\"5\"\n\"paris\",\"118\",\"5\",\"0\"\n",
        "sep=,\nx,tokyo,london,paris,,\ntokyo,0,120.5,118,,\n\nlondon,120.5,0,5,,\nparis,118,5,0,,\n,,,,,\n",
        "x tokyo london paris\ntokyo 0 120.5 118\nlondon 120.5 0 5\nparis   118 5 0\n",
        "| x | tokyo | london | paris |\n|---|---:|---:|---:|\n| tokyo | 0 | 120.5 | 118 |\n| london | 120.5 | 0 | 5 |\n| paris | 118 | 5 | 0 |\n",
        // Diagonals.
        "Source,tokyo,london,paris\ntokyo,,120.5,118\nlondon,120.5,,5\nparis,118,5,\n",
        "x,tokyo,london,paris\ntokyo,-,120.5,118\nlondon,120.5,-,5\nparis,118,5,N/A\n",
        // One half, with and without zeros, padding, and the row or column that is empty.
        "x,tokyo,london,paris\ntokyo,0,120.5,118\nlondon,,0,5\nparis,,,0\n",
        "x,tokyo,london,paris\ntokyo,0\nlondon,120.5,0\nparis,118,5,0\n",
        "x,tokyo,london,paris\ntokyo,0,120.5,118\nlondon,0,0,5\nparis,0,0,0\n",
        "x,tokyo,london,paris\ntokyo,,120.5,118\nlondon,,,5\n",
        ",tokyo,london\nlondon,120.5\nparis,118,5\n",
        // What programs add, and leave out.
        ",Source,tokyo,london,paris\n0,tokyo,0,120.5,118\n1,london,120.5,0,5\n2,paris,118,5,0\n",
        "\"tokyo\" \"london\" \"paris\"\n\"tokyo\" 0 120.5 118\n\"london\" 120.5 0 5\n\"paris\" 118 5 0\n",
        "tokyo,london,paris\n0,120.5,118\n120.5,0,5\n118,5,0\n",
        "from/to,tokyo,london,paris\n,0,120.5,118\n,120.5,0,5\n,118,5,0\n",
        ",tokyo,london,paris\n0,0,120.5,118\n1,120.5,0,5\n2,118,5,0\n",
        "tokyo,0,120.5,118\nlondon,120.5,0,5\nparis,118,5,0\n",
        "tokyo,london,paris,x\n0,120.5,118,tokyo\n120.5,0,5,london\n118,5,0,paris\n",
        "x,TOKYO,LONDON,PARIS,Remarks\ntokyo,0,120.5,118,checked\nlondon,120.5,0,5,checked\nparis,118,5,0,\n",
        // Markup, and other names above the columns.
        "|ms|tokyo|london|paris|\n|-|-|-|-|\n|**tokyo**||120.5|118|\n|**london**|120.5||**5**|\n|**paris**|118|5||\n",
        "x,`tokyo`,_london_,<b>paris</b>\n[paris](p.html),118,5,\n*tokyo*,,120.5,118\nlondon,120.5,,5\n",
        "ms,jp-1,gb-1,fr-1\ntokyo,,120.5,118\nlondon,120.5,,5\nparis,118,5,\n",
        "ms,to tokyo,to london,to paris\ntokyo,-,120.5,118\nlondon,120.5,-,5\nparis,118,5,-\n",
        "ms,1,2,3\ntokyo,,120.5,118\nlondon,120.5,,5\nparis,118,5,\n",
        "ms,T,L,P\ntokyo\nlondon,120.5\nparis,118,5\n",
        "ms,T,L,P\ntokyo,,120.5,118\nlondon,,,5\nparis\n",
        "Latency (us),T,L,P\ntokyo,,120500,118000\nlondon,120500,,5000\nparis,118000,5000,\n",
        "tokyo,,120.5,118\nlondon,120.5,,5\nparis,118,5,\n",
        // Marks for what is missing.
        "x,tokyo,london,paris\ntokyo,-1,120.5,inf\nlondon,timeout,\u{d7},5\nparis,118,-999,n.a.\n",
        // Titles and units.
        "Latencies, measured in May,,\n,,,\nx,tokyo,london,paris\ntokyo,0,120.5,118\nlondon,120.5,0,5\nparis,118,5,0\n",
        "x,tokyo,london,paris\n,us,us,us\ntokyo,0,120500,118000\nlondon,120500,0,5000\nparis,118000,5000,0\n",
        "Latency (s),tokyo,london,paris\ntokyo,0,0.1205,0.118\nlondon,0.1205,0,0.005\nparis,0.118,0.005,0\n",
        "# All in microseconds.\nx,tokyo,london,paris\ntokyo,0,120500,118000\nlondon,120500,0,5000\nparis,118000,5000,0\n",
        "x,tokyo,london,paris\ntokyo,,120.5 ms,118 ms\nlondon,120.5 ms,,5000 us\nparis,0.118 s,5 ms,\n",
        // Pairs.
        "from,to,latency\ntokyo,london,120.5\ntokyo,paris,118\nlondon,paris,5\n",
        "tokyo;london;120,5\ntokyo;paris;118\nlondon;paris;5\nparis;london;5\n",
        ",source,target,hops,latency_us\n0,tokyo,london,9,120500\n1,tokyo,paris,9,118000\n2,london,paris,3,5000\n",
        "from,from_country,to,to_country,ms\ntokyo,JP,london,GB,120.5\ntokyo,JP,paris,FR,118\nlondon,GB,paris,FR,5\n",
    ] {
        let map = read(text);
        assert_eq!(map.regions(), ["tokyo", "london", "paris"], "{text:?}");
        assert_eq!(micros(&map), meant, "{text:?}");
    }
}

#[test]
fn a_matrix_without_names_has_numbered_regions() {
    for (text, regions) in [
        ("0,20,30\n20,0,40\n30,40,0\n", ["0", "1", "2"]),
        (",20,30\n20,,40\n30,40,\n", ["0", "1", "2"]),
        ("-,20,30\n20,-,40\n30,40,-\n", ["0", "1", "2"]),
        ("NaN 20 30\n20 NaN 40\n30 40 NaN\n", ["0", "1", "2"]),
        ("-1 20 30\n20 0 40\n30 -1 0\n", ["0", "1", "2"]),
        ("x,a.1,b.1,c.1\nb-1,20,0,40\na-1,0,20,30\nc-1,30,40,0\n", ["a-1", "b-1", "c-1"]),
        ("0\n20,0\n30,40,0\n", ["0", "1", "2"]),
        ("0 20 30\n20 0 40\n30 40 0\n", ["0", "1", "2"]),
        (",0,1,2\n0,0,20,30\n1,20,0,40\n2,30,40,0\n", ["0", "1", "2"]),
        ("1,0,20,30\n2,20,0,40\n3,30,40,0\n", ["1", "2", "3"]),
        ("0,1,2\n0,20,30\n20,0,40\n30,40,0\n", ["0", "1", "2"]),
        (",7,70,700\n7,0,20,30\n70,20,0,40\n700,30,40,0\n", ["7", "70", "700"]),
        ("x,7,70,700\n7,0,20,30\n70,20,0,40\n700,30,40,0\n", ["7", "70", "700"]),
        // A list of pairs of numbers.
        ("0,1,20\n0,2,30\n1,2,40\n", ["0", "1", "2"]),
        ("from,to,ms\n0,1,20\n0,2,30\n1,2,40\n", ["0", "1", "2"]),
    ] {
        let map = read(text);
        assert_eq!(map.regions(), regions, "{text:?}");
        assert_eq!(micros(&map), [0, 20_000, 30_000, 20_000, 0, 40_000, 30_000, 40_000, 0], "{text:?}");
    }
}

#[test]
fn a_measured_matrix_may_have_numbers_on_its_diagonal() {
    for (text, regions, first) in [
        ("0 17 32 44\n19 0 21 30\n31 20 90 12\n40 33 11 0\n", 4, [0, 17_000]),
        ("1 17 32\n19 1 21\n31 20 2\n", 3, [1_000, 17_000]),
        ("0 1.5 3\n1.7 0 2\n3 2 9\n", 3, [0, 1_500]),
        ("ms,A,B\na,1,17\nb,19,2\n", 2, [1_000, 17_000]),
    ] {
        let map = read(text);
        assert_eq!((map.regions().len(), &micros(&map)[..2]), (regions, &first[..]), "{text:?}");
    }
}

#[test]
fn rows_and_columns_that_may_be_different_regions_are_refused() {
    for (text, cause) in [
        // Clients and servers; columns in another order; a half without its diagonal.
        ("ms,paris,rome\noslo,30,40\nlima,110,120\n", "write the name of each row above its column"),
        (
            "ms,L,T,P\ntokyo,120,,118\nlondon,,120,5\nparis,5,118,\n",
            "write the name of each row above its column",
        ),
        ("a\nb,1\nc,3,2\n", "write the name of each row above its column"),
        ("20\n30,40\n50,60,70\n", "name the rows and columns"),
        ("0 1 20 9\n1 2 30 9\n2 3 40 9\n3 0 50 9\n", "say `column = 3`"),
    ] {
        let error = Matrix::from_csv(text).expect_err(text).to_string();
        assert!(error.contains(cause), "{text:?}: {error}");
    }
    let row = format!("{}\n", "1 ".repeat(REGIONS_MAX + 1));
    let error = Matrix::from_csv(&row.repeat(REGIONS_MAX + 100)).unwrap_err().to_string();
    assert!(error.contains("more than 1024 regions"), "{error}");
}

#[test]
fn detours_are_the_shortest_ways_of_a_table() {
    let keys = MapKeys { detours: true, ..MapKeys::default() };
    let meant = [0, 10_000, 30_000, 10_000, 0, 20_000, 30_000, 20_000, 0];
    for text in ["a b 10\nb c 20\n", "a b 10\nb c 20\na c 99\n", "0 10 0\n10 0 20\n0 20 0\n"] {
        assert_eq!(micros(&Map::parse(text, &keys).unwrap()), meant, "{text:?}");
    }
    let apart = Map::parse("a b 10\nc d 20\n", &keys).unwrap().matrix(&[0, 2], Duration::ZERO);
    assert_eq!(apart.unwrap_err().to_string(), "there is no path from a to c");
}

#[test]
fn two_regions_without_names_are_no_decimal_numbers() {
    for text in ["0,25\n25,0\n", "0;25\n25;0\n"] {
        assert_eq!(micros(&read(text)), [0, 25_000, 25_000, 0], "{text:?}");
    }
}

#[test]
fn a_half_needs_no_diagonal() {
    let map = read(",london,paris\ntokyo,120,118\nlondon,,5\n");
    assert_eq!(map.regions(), ["london", "paris", "tokyo"]);
    assert_eq!(micros(&map), [0, 5_000, 120_000, 5_000, 0, 118_000, 120_000, 118_000, 0]);
}

#[test]
fn what_is_no_region_in_both_directions_can_be_left_out() {
    for (text, unusable) in [
        // Further rows, sums and remarks.
        ("Source,a,b\na,,120\nb,121,\nc,130,10\nd,140,20\n", "\"c\" is not one of the regions in the header"),
        ("x,a,b,Average\na,0,120,60\nb,121,0,60.5\n", "the table has no row for \"Average\""),
        ("x,a,b,Worst\na,0,120,120 (b)\nb,121,0,121 (a)\nc,1,1,1\n", "the table has no row for \"Worst\""),
        ("x,a,b\na,0,120\nb,121,0\nMedian,60,60,60\n", "\"Median\" is not one of the regions in the header"),
    ] {
        let map = read(text);
        let matrix = map.matrix(&[0, 1], Duration::ZERO).unwrap();
        let ways = [matrix.between(0, 1), matrix.between(1, 0)].map(Duration::as_millis_f64);
        assert_eq!((matrix.regions, ways), (vec!["a".to_owned(), "b".into()], [120.0, 121.0]), "{text:?}");
        let error = map.matrix(&[0, 1, 2], Duration::ZERO).unwrap_err().to_string();
        assert!(
            error.contains(unusable) && error.ends_with("leave it out of `regions`"),
            "{text:?}: {error}"
        );
    }
}

#[test]
fn remarks_below_a_matrix_are_no_regions() {
    let (full, half) = ("x,a,b\na,0,120\nb,120,0\n", "x,b,c\na,120,5\nb,,7\n");
    for (matrix, remark) in [
        (full, "\nSource: own measurements, 2024\n"),
        (half, "\nSource: own measurements, 2024\n"),
        (half, "\n\nMeasured in May\n"),
        (full, "Measured in May\n"),
    ] {
        assert_eq!(micros(&read(&format!("{matrix}{remark}"))), micros(&read(matrix)), "{matrix}{remark}");
    }
    // Empty lines between all rows.
    assert_eq!(read("x,a,b\n\na,,\n\nb,1,\n\nc,2,3\n").regions(), ["a", "b", "c"]);
}

#[test]
fn both_directions_keep_their_latencies() {
    for text in ["x,a,b\na,1,20\nb,30,2\n", "from,to,ms\na,b,20\nb,a,30\na,a,1\nb,b,2\n"] {
        assert_eq!(micros(&read(text)), [1_000, 20_000, 30_000, 2_000], "{text:?}");
    }
}

#[test]
fn only_the_regions_in_use_need_latencies() {
    let list = read("from,to,latency\ntokyo,london,\ntokyo,paris,118\nlondon,paris,5\n");
    let error = list.matrix(&[0, 1], Duration::ZERO).unwrap_err().to_string();
    assert!(error.starts_with("the table has no latency between tokyo and london"), "{error}");
    let map = read("x,a,b,c\na,0,20,\nb,21,0,5\nc,,5,0\n");
    assert!(map.matrix(&[0, 1], Duration::ZERO).is_ok());
    let error = map.matrix(&[2, 0], Duration::ZERO).unwrap_err().to_string();
    assert!(error.starts_with("the table has no latency between c and a"), "{error}");
    let error = read("x,a,b\na,0,0\nb,5,1\nc,1,1\n".replace("\nc,1,1", "").as_str());
    assert_eq!(micros(&error), [0, 5_000, 5_000, 1_000]);
    let error = read("x,a,b,c\na,0,0,2\nb,0,0,5\nc,2,5,0\n").matrix(&[0, 1], Duration::ZERO).unwrap_err();
    assert!(error.to_string().starts_with("the latency from a to b is 0"), "{error}");
}

#[test]
fn round_trips_are_halved_if_the_user_says_so() {
    let keys = |rtt| MapKeys { rtt, ..MapKeys::default() };
    for text in [
        "RTT (ms),a,b\na,,40\nb,40,\n",
        "from,to,rtt_ms\na,b,40\n",
        "Round trips of May,,\nfrom,to,ms\na,b,40\n",
        "Round trips\n\nx,a,b\na,0,40\nb,40,0\n",
    ] {
        let way = |rtt| Map::parse(text, &keys(rtt)).map(|map| micros(&map)[1]);
        assert_eq!([way(Some(true)), way(Some(false))], [Ok(20_000), Ok(40_000)], "{text:?}");
        let error = way(None).unwrap_err().to_string();
        assert!(error.contains("round trips: say `rtt = true`"), "{text:?}: {error}");
    }
    assert_eq!(
        Map::parse("x,a,b\na,0,40\nb,40,0\n", &keys(Some(true))).map(|map| micros(&map)[1]),
        Ok(20_000)
    );
}

#[test]
fn what_is_wrong_is_said_with_its_place() {
    let long = format!("x,{0},b\n{0},0,1\nb,1,0", "r".repeat(NAME_MAX + 1));
    let list = "expected a matrix whose first row and column name the regions, or a list with the columns `from`, `to` \
                and `latency`";
    for (text, error) in [
        ("", format!("line 1, column 1: {list}")),
        ("# nothing\n\n", format!("line 1, column 1: {list}")),
        ("{\"a\": {\"b\": 5}}\n", "line 1, column 1: this is JSON: write a table, such as CSV".into()),
        ("alone", format!("line 1, column 1: {list}")),
        ("x,a,,b\na,0,1,2\nb,1,0,2", "line 1, column 5: a region needs a name".into()),
        ("x,a,b, a\na,0,1,2\nb,1,0,2", "line 1, column 8: the region \"a\" stands here a second time".into()),
        (&long, format!("line 1, column 3: the name {:?}... is longer than 128 bytes", "r".repeat(40))),
        ("x,a,b\na,0,1\nc,1,0\nb,2,0", "line 3, column 1: \"c\" is not one of the regions in the header: leave it out of `regions`".into()),
        ("x,a,b\na,0,1\na,1,0", "line 3, column 1: a second row for \"a\"".into()),
        ("x,a,b,c\na,0,1,2\nb,1,0,2", "line 1, column 1: the table has no row for \"c\": leave it out of `regions`".into()),
        ("x,a,b\na,0,1,2\nb,1,0", "line 2, column 7: more than the 2 latencies of the header".into()),
        ("x,a,ä\na,0,1\nä,-2,0", "line 3, column 3: expected milliseconds from 0 to 86400000, found \"-2\"".into()),
        ("x,a,b\na,0,no\nb,1,0", "line 2, column 5: expected milliseconds from 0 to 86400000, found \"no\"".into()),
        ("x,a,b\na,0,1e300\nb,1,0", "line 2, column 5: expected milliseconds from 0 to 86400000, found \"1e300\"".into()),
        ("a,b,5\na,\"c,6\nb,c,7", "line 2, column 3: this cell begins with a quote that nothing ends".into()),
        ("a,b,5\na,b,6", "line 2, column 5: a second latency from a to b: say which counts, such as `repeats = \"median\"`".into()),
        (
            "from,to,p50,p99\na,b,5,9\na,c,6,8",
            "line 1, column 9: the latency may stand in several columns: say which, by the key `column` (found \"p50\", \
             \"p99\")"
                .into(),
        ),
    ] {
        let found = Matrix::from_csv(text).map_or_else(|error| error.to_string(), |matrix| format!("{matrix:?}"));
        assert_eq!(found, error, "{:?}", excerpt(text));
    }
    let endless = " ".repeat(TEXT_MAX + 1);
    assert_eq!(Matrix::from_csv(&endless), Err(TopologyError::TooLong { bytes: TEXT_MAX + 1 }));
    let many: String = (0..=REGIONS_MAX).map(|region| format!("a,r{region},1\n")).collect();
    assert!(Matrix::from_csv(&many).unwrap_err().to_string().ends_with("more than 1024 regions"));
}

proptest! {
    #[test]
    fn any_text_is_a_matrix_or_an_error(text in "([a-c#\"é]{0,2}[0-9.,;\r\n -]{0,6}){0,12}") {
        if let Ok(matrix) = Matrix::from_csv(&text) {
            prop_assert_eq!(matrix.one_way.len(), matrix.regions.len());
            prop_assert!(matrix.one_way.iter().all(|row| row.len() == matrix.regions.len()));
        }
    }

    #[test]
    fn what_is_written_is_read(cells in proptest::collection::vec(1_u64..86_400_000_000, 9)) {
        let micros = |cell: &u64| format!("{}.{:03}", cell / 1_000, cell % 1_000);
        let row = |(name, cells): (&str, &[u64])| {
            format!("{name},{}\n", cells.iter().map(micros).collect::<Vec<_>>().join(","))
        };
        let body: String = ["a", "b", "c"].into_iter().zip(cells.chunks(3)).map(row).collect();
        let matrix = Matrix::from_csv(&format!("From/to,a,b,c\n{body}")).unwrap();
        let read: Vec<_> = matrix.one_way.iter().flatten().map(|one_way| one_way.as_nanos() / 1_000).collect();
        prop_assert_eq!(read, cells);
    }
}

#[test]
fn several_pings_for_one_pair_become_one_latency() {
    use crate::topology::{Map, Repeats};

    let pings = "from,to,rtt (ms)\na,b,40\na,b,20\na,b,timeout\na,b,400\na,b,60\nb,a,30\n";
    for (repeats, there) in [(Repeats::Median, 25), (Repeats::Mean, 65), (Repeats::Min, 10)] {
        let keys = MapKeys { rtt: Some(true), repeats: Some(repeats), ..MapKeys::default() };
        let matrix = Map::parse(pings, &keys).unwrap().matrix(&[0, 1], Duration::ZERO).unwrap();
        assert_eq!([matrix.between(0, 1), matrix.between(1, 0)], [there, 15].map(Duration::from_millis));
    }
}
