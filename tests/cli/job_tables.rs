//! Tables of jobs and of run times, and named users, through the whole protocol.

use crate::fixture::{Fixture, Record};

/// Runs a scenario of the scheduler once, and returns its row of `runs.csv`.
fn run(fixture: &Fixture, name: &str, keys: &str) -> Record {
    let head = "protocol = 'scheduler'\nrun = { duration = '1h', seeds = 1 }\nparams.validation = 'none'\n";
    let file = format!("{name}.toml");
    fixture.write(&file, format!("{head}{keys}")).run(&file, name, &[]);
    fixture.table(&format!("{name}/runs.csv")).remove(0)
}

#[track_caller]
fn assert_about(run: &Record, column: &str, expected: f64) {
    let found: f64 = run.get(column).parse().unwrap_or_else(|_| panic!("{column} is {:?}", run.get(column)));
    assert!((found - expected).abs() < 0.05, "{column} is {found}, and not about {expected}");
}

/// On two cores, by hand: the jobs arrive at 0, 1 and 2 s, start at 0, 10 and 15 s, and the last ends at 22 s.
#[test]
fn jobs_keep_their_arrivals_in_a_table_without_titles_order_or_all_ends() {
    let fixture = Fixture::new("job-tables-pairs");
    fixture.write("jobs.csv", "c,502,509,50\nunfinished,400,0,100\na,500,510,100\nb,501,506,150\n");
    let keys = "cluster.nodes = 2\nparams.queue = 'fifo'\nparams.worker = [{ cores = 2 }]\n\
                [workload]\nkind = 'trace'\nfile = 'jobs.csv'\nstart = '20s'\ncommand.jobs = 'jobs.csv'\n\
                command.columns = { start = 2, end = 3, cores = { column = 4, unit = 'percent' } }";
    let run = run(&fixture, "pairs", keys);
    assert_eq!(run.get("submitted"), "3");
    assert_about(&run, "wait_s.mean", (9.0 + 13.0) / 3.0);
    assert_about(&run, "makespan_s", 22.0);
}

/// One worker. The second user comes when the first one's five tasks of 60 s have had 5 s.
#[test]
fn named_groups_of_clients_are_different_users() {
    let fixture = Fixture::new("job-tables-users");
    let keys = |queue: &str| {
        format!(
            "cluster.nodes = 2\nparams.queue = '{queue}'\nworkload = [\n\
             {{ kind = 'constant', every = '1s', start = '20s', count = 1, command = {{ user = 'ann', tasks = 5, work = '60s' }} }},\n\
             {{ kind = 'constant', every = '1s', start = '25s', count = 1, command = {{ user = 'bob', work = '10s' }} }}]"
        )
    };
    assert_about(&run(&fixture, "fifo", &keys("fifo")), "slowdown.max", (295.0 + 10.0) / 10.0);
    assert_about(&run(&fixture, "fair", &keys("fair")), "slowdown.max", (55.0 + 10.0) / 10.0);
}

/// Only the second worker has room for the tasks, so they take the times of the second column, one after the other.
#[test]
fn the_columns_of_a_matrix_begin_with_the_first_worker() {
    let fixture = Fixture::new("job-tables-matrix");
    fixture.write("times.csv", "task,one,two,three\na,1,20,300\nb,2,30,400\n");
    for hubs in [1, 2, 3] {
        let keys = format!(
            "cluster.nodes = {}\nparams.replicas = {hubs}\nparams.worker = [{{}}, {{ ram = '64GiB' }}, {{}}]\n\
             [workload]\nkind = 'constant'\nevery = '1s'\nstart = '20s'\ncount = 1\nto = 'hub'\n\
             command = {{ ram = '32GiB', workflow = {{ shape = 'file', times = 'times.csv' }} }}",
            hubs + 3
        );
        assert_about(&run(&fixture, &format!("hubs-{hubs}"), &keys), "makespan_s", 50.0);
    }
}

#[test]
fn another_workload_takes_no_row_from_a_table() {
    let fixture = Fixture::new("job-tables-beside");
    fixture.write("jobs.csv", "arrival,duration\n0,10\n30,100\n");
    let keys = "cluster.nodes = 3\nworkload = [\n\
                { kind = 'trace', file = 'jobs.csv', start = '20s', command.jobs = 'jobs.csv' },\n\
                { kind = 'constant', every = '1s', start = '25s', count = 1 }]";
    let run = run(&fixture, "beside", keys);
    assert_eq!(run.get("submitted"), "3");
    assert_about(&run, "makespan_s", 130.0);
}

#[test]
fn a_hub_that_computes_takes_the_first_column_and_spare_columns_are_a_warning() {
    let fixture = Fixture::new("job-tables-hub");
    fixture.write("times.csv", "task,one,two,three\na,1,20,300\n");
    let keys = "cluster.nodes = 1\nparams.hubs_compute = true\n\
                [workload]\nkind = 'constant'\nevery = '1s'\nstart = '20s'\ncount = 1\n\
                command.workflow = { shape = 'file', times = 'times.csv' }";
    assert_about(&run(&fixture, "hub", keys), "makespan_s", 1.0);
    let told = fixture.run("hub.toml", "again", &[]);
    assert!(format!("{}{}", told.out, told.err).contains("the last columns are not used"));
}

#[test]
fn jobs_span_the_workers_of_a_class_and_one_that_fits_nowhere_is_a_warning() {
    let fixture = Fixture::new("job-tables-class");
    let keys = "cluster.nodes = 3\nclass = [{ name = 'first', count = 1 }, { name = 'big', params.worker = [{ cores = 4 }] }]\n\
                [workload]\nkind = 'trace'\nfile = 'jobs.csv'\nstart = '20s'\ncommand.jobs = 'jobs.csv'";
    fixture.write("jobs.csv", "arrival,duration,cores\n0,10,8\n1,10,4\n");
    assert_about(&run(&fixture, "class", keys), "makespan_s", 20.0);
    let warns = |name: &str| {
        let told = fixture.run("class.toml", name, &[]);
        format!("{}{}", told.out, told.err).contains("never start: 1, the first in line 3")
    };
    assert!(!warns("fitting"));
    fixture.write("jobs.csv", "arrival,duration,cores\n0,10,8\n1,10,9\n");
    assert!(warns("large"));
}

#[test]
fn the_numbers_that_pandas_writes_above_a_matrix_are_no_task() {
    let fixture = Fixture::new("job-tables-pandas");
    fixture.write("times.csv", "0,1\n1,30\n2,40\n");
    let keys = "cluster.nodes = 3\npolicy.batch = 'min-min'\n\
                [workload]\nkind = 'constant'\nevery = '1s'\nstart = '20s'\ncount = 1\n\
                command.workflow = { shape = 'file', times = 'times.csv' }";
    let run = run(&fixture, "pandas", keys);
    assert_eq!(run.get("submitted"), "2");
    assert_about(&run, "makespan_s", 3.0);
}

const TRACE: &str =
    "[workload]\nkind = 'trace'\nfile = 'jobs.csv'\nstart = '20s'\ncommand.jobs = 'jobs.csv'\n";

/// Min-min puts the third and the first task on the first worker: 20 s and 40 s.
#[test]
fn a_matrix_gives_one_makespan_in_all_its_forms() {
    let fixture = Fixture::new("job-tables-forms");
    let keys = "cluster.nodes = 3\npolicy.batch = 'min-min'\n\
                [workload]\nkind = 'constant'\nevery = '1s'\nstart = '20s'\ncount = 1\n\
                command.workflow = { shape = 'file', times = 'times.csv' }\n";
    for (name, text, more) in [
        ("braun", "3 2 0\n40\n60\n50\n30\n20\n70", ""),
        ("bare", "40\n60\n50\n30\n20\n70", "command.matrix.workers = 2"),
        ("rows", "3 2\n40 60\n50 30\n20 70", "command.matrix.format = 'braun'"),
        ("ids", "task_id,m1,m2\n3,40,60\n1,50,30\n2,20,70", ""),
        ("last", "m1,m2,JobID\n40,60,17\n50,30,9\n20,70,4", ""),
        ("index", ",m1,m2\n7,40,60\n1,50,30\n2,20,70", ""),
        ("sum", "task,m1,m2\na,40,60\nb,50,30\nc,20,70\nSum,110,160", ""),
    ] {
        fixture.write("times.csv", text);
        let run = run(&fixture, name, &format!("{keys}{more}"));
        assert_eq!(run.get("submitted"), "3", "{name}");
        assert_about(&run, "makespan_s", 60.0);
    }
    let told = fixture.write("times.csv", "3 2 0\n40\n60\n50\n30\n20").seedbed(["check", "braun.toml"]);
    assert!(told.code == 2 && told.err.contains("the 5 run times below"), "{told:?}");
}

/// Two jobs of 48 cores meet on one of three workers, so they run together if each needs at most half of its memory.
#[test]
fn the_nodes_of_a_slurm_job_share_its_memory() {
    let fixture = Fixture::new("job-tables-slurm");
    let keys = format!("cluster.nodes = 4\nparams.worker = [{{ cores = 32, ram = '128GiB' }}]\n{TRACE}");
    for (memory, nodes, makespan) in [
        ("96G", "2", 60.0),
        ("128G", "", 60.0),
        ("130G", "2", 120.0),
        ("132G", "8", 120.0),
        ("2Gc", "2", 60.0),
        ("3Gc", "2", 120.0),
        ("96Gn", "2", 120.0),
    ] {
        let row = format!("2024-03-01T08:00:00|00:01:00|48|{nodes}|{memory}\n");
        fixture.write("jobs.csv", format!("Submit|Elapsed|NCPUS|NNodes|ReqMem\n{row}{row}"));
        assert_about(&run(&fixture, memory, &keys), "makespan_s", makespan);
    }
}

#[test]
fn raw_tables_name_users_safely_in_either_order_of_priorities() {
    let fixture = Fixture::new("job-tables-raw");
    fixture
        .write("jobs.csv", "arrival,duration,priority,user\n0,5,2,group-a\n1,3,1,=1+1\n2,8,3,-5\n3,1,2,'t\n");
    for (order, users) in [
        ("highest-first", ["group-a", "-5", "''t", "'=1+1"]),
        ("lowest-first", ["group-a", "'=1+1", "''t", "-5"]),
    ] {
        let keys = format!(
            "cluster.nodes = 2\nparams.queue = 'priority'\n{TRACE}command.columns.priority_order = '{order}'"
        );
        run(&fixture, order, &keys);
        fixture.seedbed([
            "replay",
            &format!("{order}.toml"),
            "--seed",
            "0",
            "--raw",
            &format!("{order}-raw"),
        ]);
        let ended = fixture.table(&format!("{order}-raw/tasks.csv"));
        assert_eq!(ended.iter().map(|task| task.get("user_name")).collect::<Vec<_>>(), users);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn tasks_that_cannot_fit_the_memory_are_refused_before_the_run() {
    let fixture = Fixture::new("job-tables-memory");
    fixture.write("jobs.csv", format!("arrival,duration,instances\n{}", "1,100,90000\n".repeat(40)));
    fixture.write(
        "many.toml",
        format!("protocol = 'tasks'\nrun.duration = '2min'\n{TRACE}command.columns.tasks = 3"),
    );
    for (arguments, code) in
        [("check", 2), ("run --jobs 1", 2), ("replay --seed 0", 2), ("check --set workload.count=1", 0)]
    {
        let script = format!("ulimit -v 2000000 && exec \"$0\" {arguments} many.toml");
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", &script, env!("CARGO_BIN_EXE_seedbed")]).current_dir(fixture.path(""));
        let output = shell.output().expect("a shell");
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        assert_eq!(
            String::from_utf8_lossy(&output.stderr).contains("MiB of memory"),
            code == 2,
            "{output:?}"
        );
    }
}
