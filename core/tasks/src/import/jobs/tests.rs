use proptest::prelude::*;
use seedbed_contract::settings::{self, Node, Setting, Span, Table, Value};

use super::*;

/// The keys of `columns`, written as JSON.
fn keys(json: &str) -> JobColumns {
    fn node(value: &serde_json::Value) -> Node {
        Node::unwritten(match value {
            serde_json::Value::Object(object) => {
                let mut table = Table::default();
                object.iter().for_each(|(key, value)| table.insert(key, Span::default(), node(value)));
                Value::Table(table)
            }
            serde_json::Value::Array(items) => Value::List(items.iter().map(node).collect()),
            serde_json::Value::String(text) => Value::Text(text.clone()),
            serde_json::Value::Bool(is) => Value::Bool(*is),
            number => number.as_i64().map_or_else(|| Value::Number(number.as_f64().unwrap()), Value::Integer),
        })
    }
    let keys: JobColumns = settings::read(&node(&serde_json::from_str(json).unwrap())).unwrap();
    let again: JobColumns = settings::read(&Node::unwritten(keys.write().unwrap())).unwrap();
    assert_eq!(again, keys, "the written keys are read as the same");
    keys
}

fn jobs(text: &str, json: &str) -> (Vec<Job>, Reading) {
    let (jobs, reading) = read(text, Some(&keys(json))).unwrap_or_else(|error| panic!("{text:?}: {error}"));
    (jobs.list, reading)
}

/// The arrival and the run time of each job, in seconds.
fn times(jobs: &[Job]) -> Vec<(f64, f64)> {
    jobs.iter().map(|job| (job.arrival.as_secs_f64(), job.run.unwrap().as_secs_f64())).collect()
}

#[test]
fn every_quantity_is_found_by_its_title() {
    let text = "id,arrival,duration,cores,ram,user,estimate,priority,deadline,note\n7,10,2.5,4,2097152,ann,3,9,60,hi\n";
    let (read, reading) = read(text, None).unwrap();
    let expected = Job {
        input: None,
        output: None,
        name: JobName::Line(2),
        arrival: Duration::ZERO,
        run: Some(Duration::from_millis(2500)),
        estimate: Some(Duration::from_secs(3)),
        cores: Some(4),
        ram: Some(Ram { size: Bytes(2 << 20), scope: RamScope::Worker, nodes: None }),
        user: Some(UserId::named("ann")),
        priority: Some(9),
        deadline: Some(Duration::from_secs(60)),
        tasks: 1,
    };
    assert_eq!(read.list, [expected]);
    assert_eq!(reading.doubts, [""; 0]);
}

#[test]
fn times_are_read_in_the_forms_that_tables_have() {
    for (text, json) in [
        ("submit_time,duration\n100,90\n130,1.5", "{}"),
        ("job,submit_time,duration\na,100,90\nb,130,1.5\nTotal,230,91.5", "{}"),
        ("date,time,duration\n240229,235950,90\n240301,000020,1.5", "{}"),
        ("submit_date,duration\n45322.5,90\n45322.50034722,1.5", "{}"),
        (";Submit Time;Run Time\n0;100;90\n1;130;1,5", "{}"),
        ("arrival_ms\truntime (min)\n0\t1.5\n30000\t0.025", "{}"),
        ("submit,duration\n0,1m 30s\n30,1s 500ms", "{}"),
        ("submit,duration\n0,0h1m30s\n30,0.025m", "{}"),
        ("submit,duration\n36001,90\n36031,1.5", "{}"),
        ("created,deleted\n100,190\n130,131.5", "{}"),
        ("submitted_at,started_at,finished_at\n0,5,95\n30,95,96.5", "{}"),
        ("start_time_ms,end_time\n0,90000\n30000,31500", "{}"),
        ("app,end_timestamp,duration\na,131.5,1.5\nb,190,90", "{}"),
        ("timestamp,walltime\n1700000000,90\n1700000030,1.5", "{}"),
        ("start,end\n1700000000000,1700000090000\n1700000030000,1700000031500", "{}"),
        ("Submit|Elapsed\n2024-02-29T23:59:50|00:01:30\n2024-03-01T00:00:20|0-00:00:01.5", "{}"),
        ("start,end\n12/1/2024 23:59:50,13/1/2024 00:01:20\n13/1/2024 00:00:20,13/1/2024 00:00:21.5", "{}"),
        ("submit,duration\n20240229235950,1.5 min\n20240301000020,1500 ms", "{}"),
        ("a,0,90000\nb,30000,1500", r#"{"arrival": 2, "duration": 3, "unit": "ms"}"#),
        (
            "when,took\n0,90000\n30,1500",
            r#"{"arrival": "WHEN", "duration": {"column": "took", "unit": "ms"}}"#,
        ),
        ("submit,duration,a,b\n0,7,5,95\n30,7,95,96.5", r#"{"start": "a", "end": "b"}"#),
    ] {
        let (list, reading) = jobs(text, json);
        assert_eq!(times(&list), [(0.0, 90.0), (30.0, 1.5)], "{text:?}");
        assert_eq!(reading.doubts, [""; 0], "{text:?}");
    }
}

#[test]
fn jobs_keep_their_times_when_rows_are_skipped_and_sorted() {
    let text = "M1,3,j1,1,Terminated,500,560,50,0.5\n\
                M2,1,j1,1,Running,450,470,100,0.5\n\
                M3,1,j2,1,Terminated,420,0,100,0.5\n\
                M4,2,j3,1,Failed,400,410,250,0.25\n\
                M5,1,j4,1,Terminated,500,501,300,\n\
                M6,1,j5,1,Terminated,,9,100,1\n";
    let json = r#"{"tasks": 2, "status": 5, "start": 6, "end": 7, "cores": {"column": 8, "unit": "percent"},
                   "ram": {"column": 9, "unit": "4GiB"}}"#;
    let (list, reading) = jobs(text, json);
    assert_eq!(times(&list), [(0.0, 10.0), (100.0, 60.0), (100.0, 1.0)]);
    let needs: Vec<_> = list.iter().map(|job| (job.tasks, job.cores, job.ram.map(|ram| ram.size))).collect();
    assert_eq!(
        needs,
        [(2, Some(3), Some(Bytes(1 << 30))), (3, Some(1), Some(Bytes(2 << 30))), (1, Some(3), None)]
    );
    assert_eq!(
        reading.to_string(),
        "table, columns start = 6 in s, end = 7 in s, cores = 8 in percent, ram = 9 times 4GiB, tasks = 2 and status = 5, \
         3 jobs over 100s, arrival = start, duration = end - start, tasks: 6, rows skipped: 3 of 6 (2 unfinished, \
         1 without a start), jobs whose cores were rounded up: 2, not used: 1, 3, 4"
    );
    let (list, _) = jobs(text, r#"{"status": 5, "finished": ["terminated"], "start": 6, "end": 7}"#);
    assert_eq!(times(&list), [(0.0, 60.0), (0.0, 1.0)]);
}

#[test]
fn cores_and_memory_have_units() {
    for (text, json, cores, ram) in [
        ("duration,cpu_milli,memory_mib\n1,1500,512", "{}", 2, 512 << 20),
        ("duration,CPU (%),Memory (MiB)\n1,300,2", "{}", 3, 2 << 20),
        ("duration,cpu,memory\ns,%,MiB\n1,300,2", "{}", 3, 2 << 20),
        ("duration,cpus,mem_GB\n1,0,1.5", "{}", 1, 1_500_000_000),
        ("duration,NCPUS,ReqMem\n1,2500m,4G", "{}", 3, 4 << 30),
        ("duration,NProcs,ReqNProcs,memory\n1,4,8,16Mi", "{}", 4, 16 << 20),
        ("duration,NProcs,ReqNProcs,memory\n1,4,-1,16 MB", "{}", 4, 16_000_000),
        (
            "duration,vmcorecount,vmmemory\n1,>24,>64",
            r#"{"ram": {"column": 3, "unit": "GiB"}}"#,
            24,
            64 << 30,
        ),
        ("duration,cpu,ram\n1,0.0625,0", r#"{"cores": {"column": "cpu", "unit": 64}}"#, 4, 0),
    ] {
        let (list, reading) = jobs(text, json);
        assert_eq!(
            (list[0].cores, list[0].ram.map(|ram| ram.size)),
            (Some(cores), Some(Bytes(ram))),
            "{text:?}"
        );
        assert_eq!(reading.doubts, [""; 0], "{text:?}");
    }
    assert_eq!(jobs("duration,cpu_time,memory\n1,5,9", r#"{"ram": false}"#).0[0].ram, None);
    let (list, reading) = jobs("duration,cpu_time\n1,5", "{}");
    assert_eq!((list[0].cores, reading.remarks.last().unwrap().as_str()), (None, "not used: \"cpu_time\""));
}

#[test]
fn deadlines_are_durations_or_points_in_time() {
    for (text, json) in [
        ("arrival,duration,deadline\n0,1,50\n100,1,20", "{}"),
        ("arrival,duration,deadline\n10,1,60\n100,1,120", r#"{"due": "deadline"}"#),
        ("arrival,duration,due_date\n10,1,60\n100,1,120", "{}"),
        ("arrival,duration,deadline\n1700000000,1,1700000050\n1700000100,1,1700000120", "{}"),
        ("arrival,duration,deadline\n20240131100000,1,20240131100050\n20240131110000,1,20240131110020", "{}"),
        (
            "arrival,duration,deadline\n2024-01-31 10:00,1,2024-01-31 10:00:50\n2024-01-31 11:00,1,2024-01-31 11:00:20",
            "{}",
        ),
    ] {
        let (list, reading) = jobs(text, json);
        let deadlines: Vec<_> = list.iter().map(|job| job.deadline).collect();
        assert_eq!(deadlines, [50, 20].map(|seconds| Some(Duration::from_secs(seconds))), "{text:?}");
        assert_eq!(reading.doubts, [""; 0], "{text:?}");
    }
}

#[test]
fn a_log_gives_the_same_jobs_in_three_formats() {
    let fields = ["1 50 0 10 2 -1 -1 4 30 -1 1 7", "2 20 0 5 3 -1 -1 -1 -1 -1 1 8"];
    let lines = |more: usize| fields.map(|line| format!("{line}{}\n", " -1".repeat(more))).concat();
    let unnamed = |text: &str| -> Vec<Job> {
        let jobs = read(text, None).unwrap().0.list.into_iter();
        jobs.map(|job| Job { name: JobName::Number(0), ..job }).collect()
    };
    let swf = unnamed(&format!("; Version: 2.2\n{}", lines(6)));
    assert_eq!(times(&swf), [(0.0, 5.0), (30.0, 10.0)]);
    assert_eq!(unnamed(&lines(6)), swf);
    assert_eq!(unnamed(&format!("# Grid Workloads Format\n#\n{}", lines(17).replace(' ', "\t"))), swf);
    assert_eq!(unnamed("submit,run_time,procs,req_time,user_id\n50,10,2,30,7\n20,5,3,-1,8\n"), swf);
}

#[test]
fn a_job_of_unknown_run_time_is_skipped_and_counted() {
    let (list, reading) = jobs("arrival,duration\n0,-1\n1,\n2,5", "{}");
    assert_eq!(times(&list), [(0.0, 5.0)]);
    assert_eq!(reading.remarks, ["rows skipped: 2 of 3 (1 unfinished, 1 without a run time)"]);
}

#[test]
fn a_name_is_one_user_whatever_its_spaces() {
    let (list, _) = jobs("duration,user\n1,Ann Lee\n1,Ann\u{a0}Lee\n1,", "{}");
    let ann = Some(UserId::named("Ann Lee"));
    assert_eq!(list.iter().map(|job| job.user).collect::<Vec<_>>(), [ann, ann, None]);
}

#[test]
fn a_guess_that_may_be_wrong_names_the_key_that_settles_it() {
    for (text, doubt, json) in [
        ("duration,memory\n1,0.01", "`columns.ram = false`", r#"{"ram": false}"#),
        ("duration,cpu\n1,100\n1,50", "look like percent", r#"{"cores": {"column": 2, "unit": "cores"}}"#),
        ("submit,duration\n45322.5,9", "a spreadsheet", r#"{"arrival": {"column": 1, "unit": "d"}}"#),
        (
            "submit_date,duration\n45353.427083333,0.0625",
            "dates count days",
            r#"{"duration": {"column": 2, "unit": "d"}}"#,
        ),
        ("arrival_ms,duration\n0,100", "other times are in ms", r#"{"unit": "s"}"#),
        ("arrival,duration,deadline\n0,1,9\n5,1,12", "`columns.due = \"deadline\"`", r#"{"deadline": 3}"#),
        ("time,duration,event\n0,1,FINISH", "rows are events", r#"{"status": 3, "finished": ["FINISH"]}"#),
    ] {
        let doubts = jobs(text, "{}").1.doubts;
        assert!(matches!(&doubts[..], [only] if only.contains(doubt)), "{text:?}: {doubts:?}");
        assert_eq!(jobs(text, json).1.doubts, [""; 0], "{text:?}");
    }
    assert!(jobs("jobid|runtime\n1|00:00:05\n1.batch|00:00:05", "{}").1.doubts[0].contains("sacct"));
}

#[test]
fn a_start_of_zero_and_arrivals_beside_milliseconds_do_not_pass_in_silence() {
    let (read, _) = jobs("submit_time,start_time,end_time\n500,0,900\n510,520,530\n", "{}");
    assert_eq!(times(&read), [(0.0, 10.0)]);
    for (text, doubt) in [
        ("start,end\n419000,419010\n0,419990\n419500,419600\n", Some("line 3")),
        ("start,end\n0,30\n10,20\n", None),
        ("arrival,duration_ms\n0,500\n2500,700\n", Some("columns.arrival")),
        ("arrival,duration_ms\n1700000000,500\n1700000002,700\n", None),
    ] {
        let doubts = jobs(text, "{}").1.doubts;
        assert_eq!(doubts.len(), usize::from(doubt.is_some()), "{text}: {doubts:?}");
        assert!(doubts.concat().contains(doubt.unwrap_or_default()), "{doubts:?}");
    }
}

#[test]
fn a_mistake_gets_its_line_and_its_cause() {
    for (text, json, problem) in [
        (
            "arrival,duration\n0,1\n\n5,long",
            "{}",
            "line 4, column 3: expected a duration from 0 to 100 years",
        ),
        ("arrival,duration\n0,1\n5,-2", "{}", "in column \"duration\", found \"-2\""),
        ("arrival,duration\n0,1\n5,10:30", "{}", "line 3, column 3: expected a duration"),
        ("arrival,duration\n0,1\nsoon,1", "{}", "line 3, column 1: expected a point in time"),
        ("start,end\n0,1\n9,5", "{}", "line 3, column 3: expected an end that is 0 to 100 years after"),
        (
            "arrival,duration,cores\n0,1,1\n1,2,5,1",
            "{}",
            "line 3, column 7: expected no more cells than titles",
        ),
        ("duration,cores\n1,-4", "{}", "line 2, column 3: expected 0 to 1,000,000 cores"),
        ("duration,priority\n1,high", "{}", "line 2, column 3: expected a whole number"),
        ("time,job,event_type\n0,1,0", "{}", "If each row is an event"),
        ("M1,1,j1,5,9", "{}", "the table has no titles, and its columns are 1 to 5"),
        ("a,b\n1,2", r#"{"duration": "c"}"#, "there is no column \"c\": the table has \"a\", \"b\""),
        ("a,b\n1,2", r#"{"duration": 3}"#, "there is no column 3"),
        ("duration,runtime_s,runtime_ms\n1,1,1", r#"{"tasks": 1}"#, "may both be meant"),
        ("arrival,duration,status\n0,1,running", "{}", "no row is a job: 1 unfinished"),
        ("arrival,duration\n", "{}", "no row has a number"),
        ("start,end\n5,2024-01-31 10:00", "{}", "only one has dates"),
        ("submit,duration\n1/2/2024,1\n1/3/2024,1", "{}", "may begin with the day or the month"),
        ("submit,duration\n23:59:00,1\n00:01:00,1", "{}", "line 3, column 1: this time of day"),
        (
            "submit,duration\n0,1\n9000000000,1",
            "{}",
            "line 3, column 1: this job arrives more than 100 years",
        ),
        ("; Version: 2.2\n", "{}", "remove `columns`"),
    ] {
        let error = read(text, Some(&keys(json))).expect_err(text);
        assert!(error.contains(problem), "{text:?}: {error}");
    }
}

#[test]
fn bad_rows_are_skipped_only_on_request_and_with_a_warning() {
    let (list, reading) = jobs("start,end\n0,1\n9,5\n3,soon\n4,6", r#"{"skip_bad_rows": true}"#);
    assert_eq!(times(&list), [(0.0, 1.0), (4.0, 2.0)]);
    assert!(
        reading.doubts[0].starts_with("bad rows are skipped: 2 of 4. The first is at line 3"),
        "{reading:?}"
    );
}

#[test]
fn seconds_of_the_size_of_day_numbers_stay_seconds() {
    let (list, reading) = jobs("submit_time,duration\n36000.5,10\n36060.75,10", "{}");
    assert_eq!((times(&list), reading.doubts.len()), (vec![(0.0, 10.0), (60.25, 10.0)], 1));
}

#[test]
fn steps_and_jobs_that_never_started_are_skipped() {
    let aligned = [
        "JobID       JobName  User    Elapsed      State    AllocTRES ",
        "-------- ---------- ----- ---------- ---------- ------------ ",
        "1234_567 my n\u{e4}me 2    ann   00:01:30  COMPLETED cpu=4,node=1 ",
        "1234_56+      batch         00:01:30  COMPLETED cpu=4,node=1 ",
        "1235          other   bob   00:00:00 CANCELLED+              ",
    ];
    for text in [
        &aligned.join("\n"),
        "JobID|Elapsed|\n7_1|00:01:30|\n7_1.batch|00:01:30|\n7_1.0|00:01:00|",
        "JobID|Elapsed|NCPUS\n7+0|01:30|1\n7+0.0|01:30|1",
        "JobID,Elapsed\n7.0,00:01:30",
        "User|Elapsed|NCPUS\nann|00:01:30|4\n|00:01:30|4",
        "Submit|Start|Elapsed\n5|5|00:01:30\n6|None|00:00:00",
        "Submit|Start|End|AllocCPUS\n5|5|95|1\n6|9|9|0",
        "submit,start,duration\n5,5,90\n6,,0",
    ] {
        let (list, reading) = jobs(text, "{}");
        assert_eq!((times(&list), reading.doubts), (vec![(0.0, 90.0)], Vec::new()), "{text}");
    }
    assert_eq!(jobs("JobID|Elapsed\n7|5\n7.1|5", r#"{"format": "table"}"#).0.len(), 2);
}

#[test]
fn slurm_has_limits_in_minutes_and_states_with_remarks() {
    let text =
        "ElapsedRaw|TimelimitRaw|State|ReqMem\n5|2|CANCELLED by 1000|0?\n6|3|COMPLETED|1G\n7|4|CANCELLED+|0n";
    let (list, _) = jobs(text, r#"{"finished": ["cancelled"]}"#);
    assert_eq!(
        list.iter().map(|job| job.estimate.unwrap().as_secs_f64()).collect::<Vec<_>>(),
        [120.0, 240.0]
    );
}

#[test]
fn a_separator_within_a_cell_spoils_only_its_row() {
    for (titles, row) in [
        ("JobID|Submit|Elapsed|JobName", "ID|DAY|00:01:30|NAME"),
        ("JobID|JobName|Submit|Elapsed|ReqTRES", "ID|NAME|DAY|00:01:30|cpu=1,mem=2G,node=1"),
        ("JobID|JobName|Submit|Elapsed|NTasks|Comment|", "ID|NAME|DAY|00:01:30|||"),
        ("id,submit,duration,name", "ID,DAY,90,NAME"),
    ] {
        let (sign, advice) = if titles.contains('|') { ("|", "export without") } else { (",", "in quotes") };
        for names in [["a|b", "c", "d|e"], ["a|b|c", "d", "e|f|g|h"]] {
            let mut text = titles.to_owned();
            for (id, name) in ["1", "2", "3"].into_iter().zip(names) {
                let row = row.replace("ID", id).replace("NAME", &name.replace('|', sign));
                text += &format!("\n{}", row.replace("DAY", "2024-03-01T08:00:00"));
            }
            let error = read(&text, None).expect_err(&text);
            let parts = ["line 2,", "no more cells than titles", advice];
            assert!(parts.iter().all(|part| error.contains(part)), "{text}: {error}");
            let (list, reading) = jobs(&text, r#"{"skip_bad_rows": true}"#);
            assert_eq!((times(&list), list[0].name), (vec![(0.0, 90.0)], JobName::Line(3)), "{text}");
            assert!(reading.doubts.concat().contains("2 of 3"), "{reading:?}");
        }
    }
    // These bars move nothing that counts.
    assert_eq!(times(&jobs("JobID|Elapsed|JobName|NTasks\n7|90|a|b|", "{}").0), [(0.0, 90.0)]);
    assert_eq!(times(&jobs("Elapsed|JobName\n90|a|b|c", r#"{"duration": 1}"#).0), [(0.0, 90.0)]);
}

#[test]
fn slurm_cuts_long_limits() {
    let table = |limit: &str| format!("Elapsed Timelimit\n5 {limit}");
    for (limit, minutes) in [
        ("28-00:07:+", Some(28 * 1_440 + 7)),
        ("365-01:30+", Some(365 * 1_440 + 90)),
        ("1000-02:3+", Some(1_000 * 1_440 + 150)),
        ("Partition+", None),
        ("UNLIMI+", None),
    ] {
        let expected = minutes.map(|minutes| Duration::from_secs(60 * minutes));
        assert_eq!(jobs(&table(limit), "{}").0[0].estimate, expected, "{limit}");
    }
    for limit in ["36+", "365-0+", "01:+", "long+"] {
        assert!(read(&table(limit), None).is_err(), "{limit}");
    }
}

/// In Central Europe, the second job ran from 01:50 to 03:10, which was 20 minutes.
#[test]
fn the_documented_export_of_slurm_survives_a_change_of_the_clocks() {
    let text = "User|Submit|Start|End|Elapsed|NCPUS|Timelimit|State\n\
                u0|1711843100|None|1711843150|00:00:00|2|00:30:00|CANCELLED by 7\n\
                u1|1711843200|1711843200|1711844400|00:20:00|2|00:30:00|COMPLETED\n\
                u2|1711846200|1711846200|1711847400|00:20:00|2|00:30:00|COMPLETED\n\
                u3|1711847400|1711847400|Unknown|00:01:00|2|00:30:00|RUNNING";
    let (list, reading) = jobs(text, "{}");
    assert_eq!((times(&list), reading.doubts), (vec![(0.0, 1_200.0), (3_000.0, 1_200.0)], Vec::new()));
    let spring = jobs("JobID|Start|End\n7|2024-03-31T01:50:00|2024-03-31T03:10:00", "{}").1.to_string();
    let autumn = read("JobID|Start|End\n7|2024-10-27T02:50:00|2024-10-27T02:10:00", None).unwrap_err();
    assert!(spring.contains("export `Elapsed`") && autumn.contains("export `Elapsed`"), "{spring}\n{autumn}");
}

proptest! {
    #[test]
    fn any_table_is_read_or_refused(
        titles in "((arrival|start|end|duration|cores|ram|deadline|due|status|x),){1,5}",
        rows in "((-?[0-9]{1,21}|1e999|[0-9:. >%GMm\u{e4}-]{0,9}|2024-01-31)[,,,\n]){0,20}",
    ) {
        let _ = read(&format!("{titles}\n{rows}"), None);
    }
}

#[test]
fn only_what_held_cores_is_load_with_the_cores_that_it_held() {
    // Run time, allocated and requested processors, and status. The jobs have held 4 * 100 + 8 * 50 + 2 * 10 + 3 * 20 core-seconds.
    let rows = [
        (100, 4, 4, 1),
        (-1, -1, 8, 5),
        (50, 8, 1, 1),
        (0, 0, 8, 5),
        (10, 2, 2, 5),
        (-1, 4, 4, 0),
        (20, -1, 3, 1),
    ];
    let text = |head: &str, line: &dyn Fn(usize, (i32, i32, i32, i32)) -> String| {
        rows.iter().enumerate().fold(head.to_owned(), |text, (nth, row)| text + &line(nth + 1, *row) + "\n")
    };
    let swf = |nth, (run, held, asked, status)| {
        format!("{nth} {nth} 0 {run} {held} -1 -1 {asked} -1 -1 {status} 1 1 -1 -1 -1 -1 -1")
    };
    let sacct = |nth, (run, held, asked, status): (i32, i32, i32, i32)| {
        let (run, held) = if run < 0 { (0, 0) } else { (run, held.max(0)) };
        let state = if status == 5 { "CANCELLED by 7" } else { "FAILED" };
        format!(
            "{nth}|ann|{nth}|{run}|{asked}|{held}|{state}|10\n{nth}.0||{nth}|{run}|{asked}|{held}|{state}|5"
        )
    };
    for (form, log) in
        [
            ("Standard Workload Format", text("", &swf)),
            ("Grid Workloads Format", text("", &|nth, row| swf(nth, row) + &" -1".repeat(11))),
            (
                "table",
                text(
                    "submit,runtime,allocated_processors,requested_processors,status\n",
                    &|nth, (run, held, asked, status)| format!("{nth},{run},{held},{asked},{status}"),
                ),
            ),
            (
                "output of sacct",
                text("JobName|User|Submit|ElapsedRaw|ReqCPUS|NCPUS|State|TimelimitRaw\n", &sacct),
            ),
        ]
    {
        let (jobs, reading) = read(&log, None).unwrap_or_else(|error| panic!("{form}: {error}"));
        let core_seconds: f64 =
            jobs.list.iter().map(|job| job.run.unwrap().as_secs_f64() * f64::from(job.cores.unwrap())).sum();
        assert_eq!((reading.form.as_str(), jobs.list.len(), core_seconds), (form, 4, 880.0));
        assert!(
            reading.remarks.iter().any(|remark| remark.contains("without a start")),
            "{form}: {:?}",
            reading.remarks
        );
    }
}

#[test]
fn a_log_without_any_run_times_keeps_its_jobs() {
    let line = |nth: u32| format!("{nth} {nth} 0 -1 4 -1 -1 4 -1 -1 1 1 1 -1 -1 -1 -1 -1\n");
    let (jobs, _) = read(&(line(1) + &line(2)), None).unwrap();
    assert_eq!(jobs.list.iter().map(|job| job.run).collect::<Vec<_>>(), [None, None]);
}
