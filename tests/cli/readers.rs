//! All readers of tables treat a row that holds no data alike, and `seedbed check` shows what they have read.

use crate::fixture::{CommandOutput, Fixture};

/// A scenario that reads `in.csv`, and the titles of a name and two numbers that suit it.
struct Reader {
    noun: &'static str,
    titles: &'static str,
    scenario: &'static str,
    /// What `check` shows of the row `a,10,21`, without and with a row that says `min` and `min`.
    first_row: [&'static str; 2],
}

const READERS: [Reader; 6] = [
    Reader {
        noun: "job",
        titles: "name,arrival,duration",
        scenario: "protocol = 'tasks'\nworkload = { kind = 'trace', file = 'in.csv', command.jobs = 'in.csv' }",
        first_row: ["arrival 0s, duration 21s", "arrival 0s, duration 21min"],
    },
    Reader {
        noun: "arrival",
        titles: "name,arrival,other",
        scenario: "protocol = 'tasks'\nworkload = { kind = 'trace', file = 'in.csv' }",
        first_row: ["10s", "10min"],
    },
    Reader {
        noun: "outage",
        titles: "host,down,up",
        scenario: "protocol = 'raft'\nfault = [{ kind = 'churn-trace', file = 'in.csv' }]",
        first_row: ["a is down from 10s to 21s", "a is down from 10min to 21min"],
    },
    Reader {
        noun: "sample",
        titles: "name,latency,other",
        scenario: "protocol = 'raft'\nnetwork.latency = { distribution = 'empirical', file = 'in.csv' }",
        first_row: ["10ms", "10min"],
    },
    Reader {
        noun: "task",
        titles: "task,m1,m2",
        scenario: "protocol = 'tasks'\n[workload]\nkind = 'constant'\nevery = '1s'\ncommand.workflow = { shape = 'file', times = 'in.csv' }",
        first_row: ["\"a\" takes 10s, 21s", "\"a\" takes 10min, 21min"],
    },
    Reader {
        noun: "request",
        titles: "key,time,ttl",
        scenario: "protocol = 'cache'\nworkload = { kind = 'closed', clients = 1, command.trace = 'in.csv' }",
        first_row: ["a", "a"],
    },
];

impl Reader {
    /// In `layout`, `TITLES` stands for the titles, and `AB` and `CD` for two rows each.
    fn check(&self, fixture: &Fixture, layout: &str, separator: &str) -> CommandOutput {
        let text = layout
            .replace("TITLES", self.titles)
            .replace("AB", "a,10,21\nb,20,34")
            .replace("CD", "c,35,47\nd,48,63");
        fixture.write("in.csv", text.replace(',', separator));
        fixture.write("in.toml", format!("cluster.nodes = 5\nrun.duration = '2h'\n{}", self.scenario));
        fixture.seedbed(["check", "in.toml"])
    }
}

#[test]
fn all_readers_treat_odd_rows_alike() {
    let fixture = Fixture::new("readers-odd-rows");
    for (layout, rows, warnings, note) in [
        ("TITLES\nAB\nCD\nTotal,113,165", 4, 0, "summary rows: line 6"),
        ("TITLES\nAB\nTotal,30,55\nCD", 4, 0, "summary rows: line 4"),
        ("TITLES\nAB\nCD\nAverage,28.3,41.3", 4, 0, "summary rows: line 6"),
        ("TITLES\nAB\nCD\nSum,113,165\nMax,48,63", 4, 0, "summary rows: line 6, 7"),
        ("TITLES\nAB\nCD\nmax,70,90", 5, 1, ""),
        ("TITLES\nAB\nCD\n\"\",113,165", 5, 1, ""),
        ("TITLES\nAB\n#2,25,40\nCD", 4, 1, "comments: line 4"),
        ("TITLES\nAB\n# the second day\nCD", 4, 0, "comments: line 4"),
        ("TITLES\n---- ----\nAB\nCD", 4, 0, "separator lines: line 2"),
        ("TITLES\n----,----,----\nAB\nCD\n=====", 4, 0, "separator lines: line 2, 7"),
        ("TITLES\nAB\nCD\n(4 rows)", 4, 0, "footers: line 6"),
        ("TITLES\nAB\nCD\n4 rows in set (0.01 sec)", 4, 0, "footers: line 6"),
        ("TITLES\nAB\nTITLES\nCD", 4, 0, "repeated titles: line 4"),
        ("TITLES\n-,-,-\nAB\nCD", 4, 0, ""),
        ("TITLES\n-,min,min\nAB\nCD", 4, 0, ""),
        (
            "Export\nTITLES\n-,min,min\n---\nAB\n(2 rows)\nTITLES\n-,min,min\nCD\nTotal,113,165",
            4,
            0,
            "title rows: line 1",
        ),
    ] {
        for reader in &READERS {
            for separator in [",", ";", "\t", "|", " "] {
                let told = reader.check(&fixture, layout, separator);
                let first_row = reader.first_row[usize::from(layout.contains("min"))];
                let expected = [
                    &format!(" {rows} {}s", reader.noun),
                    &format!("{} 1: {first_row}\n", reader.noun),
                    note,
                ];
                let is_right = expected.iter().all(|part| told.out.contains(part))
                    && told.err.lines().count() == warnings;
                assert!(is_right, "{layout:?} with {separator:?} as {}s: {told:?}", reader.noun);
            }
        }
    }
}

#[test]
fn check_names_unused_columns() {
    let fixture = Fixture::new("readers-unused");
    // Each column of run times is a worker.
    for reader in READERS.iter().filter(|reader| reader.noun != "task") {
        let told = reader.check(&fixture, "TITLES,res\na,10,21,4\nb,20,34,2", ",");
        assert!(
            told.out.split_once("not used: ").is_some_and(|(_, unused)| unused.contains("\"res\"")),
            "{told:?}"
        );
    }
}

#[test]
fn rows_and_titles_that_only_look_special_keep_their_meaning() {
    let fixture = Fixture::new("readers-lookalikes");
    for (noun, text, expected) in [
        ("arrival", "seconds_of_day\n36000\n36060", "2 arrivals over 60s"),
        ("arrival", "time,user\n1700000000,a\n1700000100,b\n1700090000,mean", " 3 arrivals"),
        ("task", "TITLES\ngemm,4,9\n3mm,5,2\nmedian,7,1", " 3 tasks"),
        ("task", "task,cpu (s/task),NO\na,4,9\nb,5,2", "takes 4s, 9s"),
        ("task", "# times in ms\n1 2 0\n4\n9", "takes 4ms, 9ms"),
        ("job", "JobID,Submit,Duration\n1,0,5\n1.1,3,5", " 2 jobs"),
        (
            "job",
            "$ sacct\nUser Submit    Elapsed\n---- ------ ----------\n ann      0 28-00:00:+\n          0   00:01:00",
            "duration 28d",
        ),
        ("request", "key,size\nfoo,10\nbar,10\nmax,10", " 3 requests"),
        ("request", "key,size\nfoo,10\nbar,20\nfoo,10\nTotal requests,3", " 3 requests"),
    ] {
        let told = READERS.iter().find(|reader| reader.noun == noun).unwrap().check(&fixture, text, ",");
        assert!(told.out.contains(expected), "{text:?}: {told:?}");
    }
}

#[test]
fn check_shows_the_latencies_between_the_regions_in_use() {
    let fixture = Fixture::new("readers-map");
    fixture.write("in.toml", "protocol = 'raft'\nnetwork = { map = 'map.txt', regions = ['a', 'c'] }");
    for (map, back, is_bare) in [
        ("a b 40ms\na c 70ms\nb c 90ms", "70ms", false),
        ("a b 40ms\na c 70\nc a 80ms", "80ms", true),
        (",a,c\na,0,70ms\nc,1s,0", "1s", false),
        (
            "graph [ node [ id 0 label \"a\" ] node [ id 1 label \"c\" ] edge [ source 0 target 1 latency 70 ] ]",
            "70ms",
            false,
        ),
    ] {
        let told = fixture.write("map.txt", map).seedbed(["check", "in.toml"]);
        assert!(told.out.contains(&format!("pair 1: a to c takes 70ms, and back {back}\n")), "{told:?}");
        assert_eq!(
            (told.out.contains("pair 2"), told.out.contains("bare numbers")),
            (false, is_bare),
            "{told:?}"
        );
    }
}

#[test]
fn check_says_what_jobs_take_and_what_they_lack() {
    let fixture = Fixture::new("readers-needs");
    let scenario = "protocol = 'tasks'\ncluster.nodes = 3\n\
                    params.worker = [{ cores = 8, ram = '4GiB' }, { cores = 2, ram = '64GiB' }]\n\
                    workload = { kind = 'constant', every = '1s', command = { jobs = 'in.csv', cores = 2 } }";
    fixture.write("in.toml", scenario);
    for (table, expected) in [
        ("duration,processors_req\n5,9", "each job takes 2 cores unless `columns.cores`"),
        ("duration,cores\n5,11", "needs 11 cores, and can get 10: check `params.worker`."),
        ("duration,cores,ram\n5,3,8GiB", "needs 3 cores, and can get 2 on workers with its 8GiB"),
        (
            "duration,cores,ram\n5,1,65GiB",
            "needs 65GiB of memory on a worker, and the largest has 64GiB: check `params.worker`, or write `columns.ram = false`",
        ),
    ] {
        let told = fixture.write("in.csv", table).seedbed(["check", "in.toml"]);
        assert!(told.out.contains(expected) || told.err.contains(expected), "{told:?}");
        assert_eq!(told.out.contains("each job takes"), !table.contains("cores"), "{told:?}");
    }
}
