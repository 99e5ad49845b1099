use proptest::prelude::*;
use seedbed_contract::Duration;
use seedbed_contract::settings::Bytes;

use super::*;
use crate::dag::TaskGraph;

/// Two tasks between the dummies.
const STG: &str = "  2
  0  0  0
  1  7  1  0
  2 10  2  0  1
  3  0  2  1  2
# Made for this test
";

const SWF: &str = "\
; Version: 2.2
; Made for this test
  1    0  4  90.5  8  88.21  -1  8  120  -1  1  3  1  -1  1  1 -1 -1
  2   60 -1    30 16     -1 512 -1   -1  -1  0 -1 -1  -1 -1 -1 -1 -1
  3   60 -1     1 -1     -1 512  4   -1  1024  0 7 -1  -1 -1 -1 -1 -1
";

const WFCOMMONS: &str = r#"{
  "name": "made for this test",
  "schemaVersion": "1.5",
  "workflow": {
    "specification": {
      "tasks": [
        {"name": "split", "id": "s", "parents": [], "children": ["l", "r"],
         "inputFiles": ["in"], "outputFiles": ["a", "b"]},
        {"name": "work", "id": "l", "parents": ["s"], "children": ["j"],
         "inputFiles": ["a"], "outputFiles": ["c"]},
        {"name": "work", "id": "r", "parents": [], "children": [],
         "inputFiles": ["b", "a", "in"], "outputFiles": []},
        {"name": "join", "id": "j", "parents": ["l", "r"], "children": [],
         "inputFiles": ["c", "c"]}
      ],
      "files": [
        {"id": "in", "sizeInBytes": 1000}, {"id": "a", "sizeInBytes": 20},
        {"id": "b", "sizeInBytes": 3}, {"id": "c", "sizeInBytes": 4}
      ]
    },
    "execution": {
      "makespanInSeconds": 9,
      "executedAt": "now",
      "tasks": [
        {"id": "j", "runtimeInSeconds": 0}, {"id": "s", "runtimeInSeconds": 2.774},
        {"id": "l", "runtimeInSeconds": 1e-9}, {"id": "r", "runtimeInSeconds": 3}
      ]
    }
  }
}"#;

const UNIT: Duration = Duration::from_secs(1);

fn edges(graph: &TaskGraph) -> Vec<(u32, u32, u64)> {
    graph.edges().map(|edge| (edge.from, edge.to, edge.data.0)).collect()
}

fn works(graph: &TaskGraph) -> Vec<u64> {
    graph.tasks().map(|task| task.work.as_nanos()).collect()
}

#[test]
fn a_graph_of_the_standard_set_is_read() {
    let graph = stg(STG, Duration::from_nanos(3)).unwrap();
    assert_eq!(works(&graph), [0, 21, 30, 0]);
    assert_eq!(edges(&graph), [(0, 1, 0), (0, 2, 0), (1, 2, 0), (1, 3, 0), (2, 3, 0)]);
    assert_eq!(graph.task(2).name, "2");
}

#[test]
fn arrivals_are_read() {
    let first = Arrival {
        job: 1,
        submit: Duration::ZERO,
        run: Some(Duration::from_millis(90_500)),
        estimate: Some(Duration::from_secs(120)),
        processors: Some(8),
        user: Some(3),
        memory: None,
    };
    // What it asked for is not known: what it got is.
    let second = Arrival {
        job: 2,
        submit: Duration::from_secs(60),
        run: Some(Duration::from_secs(30)),
        estimate: None,
        processors: Some(16),
        user: None,
        memory: Some(Bytes(512 << 10)),
    };
    let third = Arrival {
        job: 3,
        submit: Duration::from_secs(60),
        run: Some(Duration::from_secs(1)),
        estimate: None,
        processors: Some(4),
        user: Some(7),
        memory: Some(Bytes(1 << 20)),
    };
    assert_eq!(swf(SWF), Ok(vec![first, second, third]));
    assert_eq!(swf("; nothing\n\n"), Ok(Vec::new()));
}

#[test]
fn a_workflow_is_read() {
    let graph = wfcommons(WFCOMMONS).unwrap();
    let names: Vec<_> = graph.tasks().map(|task| task.name.as_str()).collect();
    assert_eq!(names, ["s", "l", "r", "j"]);
    assert_eq!(works(&graph), [2_774_000_000, 1, 3_000_000_000, 0]);
    // What only one side tells counts, too; so does a file once that is named twice.
    assert_eq!(edges(&graph), [(0, 1, 20), (0, 2, 23), (1, 3, 4), (2, 3, 0)]);
    let later = WFCOMMONS.replace(r#""1.5""#, r#""1.6""#);
    assert_eq!(wfcommons(&later), Ok(graph));
}

/// What each task needs besides time: cores, memory, and data from outside.
fn needs(workflow: &Workflow) -> Vec<(Option<u32>, Option<u64>, u64)> {
    let needs = |it: &TaskNeeds| (it.cores, it.memory.map(|bytes| bytes.0), it.input.0);
    workflow.needs.iter().map(needs).collect()
}

#[test]
fn tasks_need_cores_memory_and_files_from_outside() {
    let text = WFCOMMONS.replace(
        r#"{"id": "r", "runtimeInSeconds": 3}"#,
        r#"{"id": "r", "runtimeInSeconds": 3, "coreCount": 2.0, "memoryInBytes": 7e9}"#,
    );
    let workflow = workflow(&text, UNIT).unwrap();
    let nothing = (None, None, 0);
    assert_eq!(
        needs(&workflow),
        [(None, None, 1000), nothing, (Some(2), Some(7_000_000_000), 1000), nothing]
    );
}

/// Each task has its files and its run time, and names others by their names.
const EARLY: &str = r#"{
  "name": "made for this test",
  "schemaVersion": "1.3",
  "workflow": {
    "makespan": 9,
    "executedAt": "now",
    "tasks": [
      {"name": "split_1", "id": "1", "type": "compute", "runtime": 2.5, "parents": [], "children": ["work_2"],
       "cores": 4, "memory": 2000,
       "files": [{"link": "input", "name": "in", "size": 1000}, {"link": "output", "name": "a", "size": 20}]},
      {"name": "work_2", "id": "2", "type": "compute", "runtime": 1, "parents": ["split_1"],
       "files": [{"link": "input", "name": "a", "size": 0}, {"link": "output", "name": "b", "size": 3}]},
      {"name": "join_3", "id": "3", "type": "compute", "runtime": 1,
       "files": [{"link": "input", "name": "b", "size": 3}]}
    ]
  }
}"#;

#[test]
fn earlier_versions_of_a_workflow_are_read() {
    let read = workflow(EARLY, UNIT).unwrap();
    let names: Vec<_> = read.graph.tasks().map(|task| task.name.as_str()).collect();
    assert_eq!(names, ["split_1", "work_2", "join_3"]);
    assert_eq!(works(&read.graph), [2_500_000_000, 1_000_000_000, 1_000_000_000]);
    // The last task lists no parents: it needs the one that writes its file.
    assert_eq!(edges(&read.graph), [(0, 1, 20), (1, 2, 3)]);
    assert_eq!(needs(&read), [(Some(4), Some(2_000_000), 1000), (None, None, 0), (None, None, 0)]);
    for (version, renamed) in [
        ("1.2", vec![(r#""tasks""#, r#""jobs""#)]),
        (
            "1.4",
            vec![
                (r#""runtime""#, r#""runtimeInSeconds""#),
                (r#""size""#, r#""sizeInBytes""#),
                (r#""memory": 2000"#, r#""memoryInBytes": 2000000"#),
            ],
        ),
    ] {
        let text = EARLY.replace("1.3", version);
        let text = renamed.iter().fold(text, |text, (from, to)| text.replace(from, to));
        assert_eq!(workflow(&text, UNIT).unwrap(), read, "{version}");
    }
    let both = EARLY.replace(r#""runtime": 1,"#, r#""runtime": 7, "runtimeInSeconds": 1,"#);
    assert_eq!(workflow(&both, UNIT).unwrap(), read);
    let unknown = EARLY.replace(r#"["split_1"]"#, r#"["split"]"#);
    assert_eq!(
        told(workflow(&unknown, UNIT)),
        "workflow.tasks[1].parents[0]: `split`, expected the name of one of workflow.tasks"
    );
}

#[test]
fn a_first_line_that_counts_the_dummies_is_understood() {
    let graph = stg(&STG.replacen("  2\n", "  4\n", 1), UNIT);
    assert_eq!(graph, stg(STG, UNIT));
    let least = stg("3\n0 0 0\n1 5 1 0\n2 0 1 1\n", UNIT).unwrap();
    assert_eq!((least.len(), edges(&least)), (3, vec![(0, 1, 0), (1, 2, 0)]));
}

/// Times since 1970, not in order, and a job that was swapped out: its parts follow the line of the whole.
#[test]
fn a_log_begins_with_its_first_job_and_leaves_out_parts() {
    let log = "\
3 1700000060 5 10 1 -1 -1 1 -1 -1 1 1 1 -1 -1 -1 -1 -1
1 1700000000 5 90 2 -1 -1 2 -1 -1 1 1 1 -1 -1 -1 -1 -1
1 1700000000 5 40 2 -1 -1 2 -1 -1 2 1 1 -1 -1 -1 -1 -1
1 -1 20 50 2 -1 -1 2 -1 -1 3 1 1 -1 -1 -1 -1 -1
2 1700000060 5 10 1 -1 -1 1 -1 -1 0 1 1 -1 -1 -1 -1 -1
";
    let jobs = swf(log).unwrap();
    let jobs: Vec<_> = jobs.iter().map(|job| (job.job, job.submit.as_secs_f64())).collect();
    assert_eq!(jobs, [(1, 0.0), (3, 60.0), (2, 60.0)]);
}

#[test]
fn a_workflow_of_pegasus_is_read() {
    let text = r#"<?xml version="1.0"?>
<adag xmlns="http://pegasus.isi.edu/schema/DAX" version="2.1">
  <job id="ID1" name="first" runtime="2.5">
    <uses file="in" link="input" size="1000"/><uses file="a" link="output" size="20"/>
  </job>
  <job id="ID2" name="second" runtime="1"><uses file="a" link="input" size="20"/></job>
  <child ref="ID2"><parent ref="ID1"/></child>
</adag>"#;
    let read = workflow(text, UNIT).unwrap();
    assert_eq!(read.graph.task(0).name, "first_ID1");
    assert_eq!(works(&read.graph), [2_500_000_000, 1_000_000_000]);
    assert_eq!((edges(&read.graph), needs(&read)[0].2), (vec![(0, 1, 20)], 1000));
    for (from, to, expected) in [
        (r#" runtime="1""#, "", "line 6, column 3: job `ID2` has no `runtime`, expected seconds"),
        (r#"parent ref="ID1""#, r#"parent ref="ID7""#, "line 7, column 20: `ID7`, expected the id of a job"),
        (r#"id="ID2""#, r#"id="ID1""#, "line 6, column 3: `ID1` is the id of another job already"),
        ("</adag>", "", "line 1, column 1: the root node was opened but never closed"),
    ] {
        let message = told(workflow(&text.replacen(from, to, 1), UNIT));
        assert!(message.starts_with(expected), "{message}");
    }
}

/// A DAX with jobs named 0, 1 and so on. Each has a list such as `input a, output b`. All files have 5 bytes.
fn dax(jobs: &[&str], parents: &[(usize, usize)]) -> String {
    let mut text = "<adag>\n".to_owned();
    for (id, files) in jobs.iter().enumerate() {
        text += &format!("<job id='{id}' runtime='1'>");
        for (link, file) in files.split(", ").filter_map(|uses| uses.split_once(' ')) {
            text += &format!("<uses file='{file}' link='{link}' size='5'/>");
        }
        text += "</job>\n";
    }
    for (parent, child) in parents {
        text += &format!("<child ref='{child}'><parent ref='{parent}'/></child>\n");
    }
    text + "</adag>"
}

#[test]
fn a_job_of_pegasus_waits_for_the_writers_of_its_files() {
    let found = |jobs: &[&str], parents: &[(usize, usize)]| {
        let mut found = edges(&workflow(&dax(jobs, parents), UNIT).unwrap().graph);
        found.sort_unstable();
        found
    };
    assert_eq!(found(&["input a", "output a"], &[]), [(1, 0, 5)]);
    assert_eq!(found(&["output a", "output a", "input a"], &[]), [(0, 2, 5), (1, 2, 5)]);
    assert_eq!(found(&["output a", "output a", "input a"], &[(0, 2)]), [(0, 2, 5), (1, 2, 5)]);
    assert_eq!(found(&["output a", "inout a", "input a"], &[]), [(0, 1, 5), (0, 2, 5), (1, 2, 5)]);
    // A later version of the file, and two files of one name.
    assert_eq!(found(&["output a", "input a", "output a"], &[(1, 2)]), [(0, 1, 5), (1, 2, 0)]);
    assert_eq!(
        found(&["output a", "input a", "output a", "input a"], &[(0, 1), (2, 3)]),
        [(0, 1, 5), (2, 3, 5)]
    );
    assert_eq!(needs(&workflow(&dax(&["inout a"], &[]), UNIT).unwrap())[0].2, 5);
}

#[test]
fn jobs_of_pegasus_without_an_order_are_refused() {
    for (text, expected) in [
        (dax(&["input a, output b", "input b, output a"], &[]), "needs itself"),
        (dax(&["input a", "output a"], &[(0, 1)]), "needs itself"),
        (
            dax(&["input a", "output a", "output a"], &[(0, 1), (0, 2)]),
            "line 2, column 1: job `0` needs itself",
        ),
        (dax(&["inout a", "inout a"], &[]), "needs itself"),
        (dax(&["out a"], &[]), "`out`, expected the link"),
        (dax(&["input a"], &[]).replace("'5'", "'5 MB'"), "`5 MB`, expected a size in bytes"),
        ("<adag><job id='a' runtime='1'/><dax id='b'/></adag>".into(), "a workflow within a workflow"),
    ] {
        let message = told(workflow(&text, UNIT));
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
fn a_graph_in_dot_is_read() {
    let text = "digraph G { // made for this test
  node [shape=box];
  a [size=\"3e9\", alpha=\"0.1\"]; \"b c\" [size=5e8];
  a -> \"b c\" -> d [size =\"20\"];
}";
    let graph = workflow(text, Duration::from_nanos(1_000_000_000)).unwrap().graph;
    assert_eq!(works(&graph), [3_000_000_000, 500_000_000, 1_000_000_000]);
    assert_eq!((edges(&graph), &*graph.task(1).name), (vec![(0, 1, 20), (1, 2, 20)], "b c"));
    for (from, to, expected) in [
        ("}", "", "line 4, column 1: the text ends, expected a node or `}`"),
        ("5e8", "-1", "line 3, column 1: `-1`, expected a size, at least 0"),
        ("d [", "a [", "line 5, column 1: task `b c` needs itself: it lies on a cycle"),
        ("-> d", "-> ;", "line 4, column 1: `;`, expected a node, and `->` between nodes"),
    ] {
        assert_eq!(told(workflow(&text.replacen(from, to, 1), UNIT)), expected);
    }
}

#[test]
fn defaults_ports_groups_and_subgraphs_mean_what_they_mean_in_graphviz() {
    let text = r#"strict DiGraph { graph [size="7,7"]; early; Node [shape=box, size=2e9]; edge [size=5];
  subgraph cluster_x { node [size="3" + "e9"]; a; early }
  b:s -> { a c:n:w } -> d; b -> a [size=7]; d [size=""] }"#;
    let graph = workflow(text, Duration::from_secs(1)).unwrap().graph;
    assert_eq!(works(&graph), [1, 3, 2, 2, 1].map(|seconds| seconds * 1_000_000_000));
    let mut found = edges(&graph);
    found.sort();
    assert_eq!(found, [(1, 4, 5), (2, 1, 7), (2, 3, 5), (3, 4, 5)]);
    for (text, cause) in [
        ("graph { a -- b }", "need a direction"),
        ("digraph { a } digraph { b }", "nothing after the graph"),
        ("digraph { { a b } [size=1] }", "no size after a subgraph"),
        ("digraph { subgraph s { a } b -> subgraph s { } }", "a new name for a subgraph"),
        ("digraph { subgraph s { node [size=1] } subgraph s { a } }", "a new name after a subgraph"),
    ] {
        let message = told(workflow(text, UNIT));
        assert!(message.contains(cause), "{text}: {message}");
    }
}

#[test]
fn dependencies_and_run_times_are_read_from_tables() {
    let text = "T,a,b,c\na,0,2,0\nb,,0,0.5\nc,0,0,0";
    let graph = workflow(text, UNIT).unwrap().graph;
    // At 1 Gbit/s, 125 MB take a second.
    assert_eq!(edges(&graph), [(0, 1, 250_000_000), (1, 2, 62_500_000)]);
    assert_eq!(works(&graph), [1_000_000_000; 3]);
    let seconds = |text: &str| {
        let times = times(text, &graph, UNIT).unwrap();
        let row = |row: &Vec<Duration>| row.iter().map(|time| time.as_secs_f64()).collect();
        times.iter().map(row).collect::<Vec<Vec<f64>>>()
    };
    let expected = [[1.0, 2.0], [3.0, 4.0], [5.0, 6.5]];
    // With names in any order, with other names, with numbers as names, and with numbers alone.
    for text in [
        "task,p,q\nc,5,6.5\na,1,2\nb,3,4\n",
        "TP;P_0;P_1\nT_0;1;2\nT_1;3;4\nT_2;5;6.5",
        ",p,q\n0,1,2\n1,3,4\n2,5,6.5",
        "\"\",\"0\",\"1\"\n0,1,2\n1,3,4\n2,5,6.5",
        "task,1,2\nx,1,2\ny,3,4\nz,5,6.5",
        "1 2\n3 4\n5 6.5",
        // With units, with capitals, and with a column for each task.
        "task,p,q\na,1000 ms,2\nb,3,4\nc,5,6.5",
        "task,p (ms),q (ms)\na,1000,2000\nb,3000,4000\nc,5000,6500",
        "task,p_ms,q_ms\na,1000,2000\nb,3000,4000\nc,5000,6500",
        "Run times in ms\ntask,p,q\na,1000,2000\nb,3000,4000\nc,5000,6500",
        "task,p,q\nC,5,6.5\nA,1,2\nb,3,4\n",
        "worker,b,a,c\np,3,1,5\nq,4,2,6.5",
    ] {
        assert_eq!(seconds(text), expected, "{text}");
    }
    for (text, expected) in [
        ("1,2\n3,4", "line 2, column 1: 2 rows with run times, expected one for each of 3 tasks"),
        ("1,2\n3\n5,6", "line 2, column 1: 1 run times, expected one in each of 2 columns"),
        ("1,2\n3,-4\n5,6", "line 2, column 1: expected run times of at least 0 that can be counted"),
        ("1,2\n3,no\n5,6", "line 2, column 3: expected a number, found \"no\""),
        ("", "line 1, column 1: there is nothing, expected a table"),
        (
            "task,p\nc,5\nbee,3\na,1",
            "line 3, column 1: there is no task `bee`, but others have their names here",
        ),
        ("task,p\nc,5\nb,3\nc,1", "line 4, column 1: the task `c` comes a second time"),
        (
            "worker,a,b,d\np,1,2,3\nq,1,2,3\nr,1,2,3",
            "line 1, column 1: there is no task `d`, but others have their names here",
        ),
    ] {
        assert_eq!(told(times(text, &graph, UNIT)), expected);
    }
    // As pandas writes a single column.
    assert_eq!(seconds(",0\n0,9\n1,13\n2,11"), [[9.0], [13.0], [11.0]]);
    // The names of the columns count, not their order.
    for text in ["T,c,a,b\na,0,0,2\nb,0.5,,0\nc,0,0,0", "T,a,b,c\nc,0,0,0\na,0,2,0\nb,0,0,0.5"] {
        let graph = workflow(text, UNIT).unwrap().graph;
        let names: Vec<&str> = graph.tasks().map(|task| task.name.as_str()).collect();
        let mut found: Vec<(&str, &str, u64)> = graph
            .edges()
            .map(|edge| (names[edge.from as usize], names[edge.to as usize], edge.data.0))
            .collect();
        found.sort_unstable();
        assert_eq!(found, [("a", "b", 250_000_000), ("b", "c", 62_500_000)], "{text}");
    }
    let message = told(workflow("T,a,b\na,0,1", UNIT));
    assert!(
        message.starts_with("line 2, column 1: 2 columns, expected one for each of the 1 rows"),
        "{message}"
    );
}

#[test]
fn a_task_may_be_called_like_a_summary_and_its_times_may_count_up() {
    let graph = workflow("T,a,index,total\na,0,1,0\nindex,0,0,1\ntotal,0,0,0", UNIT).unwrap().graph;
    let expected = [[1, 5], [2, 6], [3, 11]].map(|row| row.map(Duration::from_secs));
    for text in [
        "task,p,q\na,1,5\nindex,2,6\ntotal,3,11",
        "worker,a,index,total\np,1,2,3\nq,5,6,11",
        "m1,m2\n1,5\n2,6\n3,11",
    ] {
        assert_eq!(times(text, &graph, UNIT).unwrap(), expected, "{text}");
    }
}

/// What a text becomes, what it says of that.
fn told<T: std::fmt::Debug>(result: Result<T, ImportError>) -> String {
    result.expect_err("an error").to_string()
}

#[test]
fn negative_numbers_of_a_dax_count_as_0_with_a_warning() {
    let text = r#"<adag>
        <job id="a" runtime="-1.5"><uses file="f" link="output" size="-5"/><uses file="g" link="output" size="7"/></job>
        <job id="b" runtime="2"><uses file="f" link="input" size="-5"/><uses file="g" link="input" size="7"/></job>
    </adag>"#;
    let (read, reading) = workflow_with_reading(text, UNIT).unwrap();
    assert_eq!(read.graph.tasks().map(|task| task.work).collect::<Vec<_>>(), [0, 2].map(Duration::from_secs));
    assert_eq!(read.graph.edges().map(|edge| edge.data).collect::<Vec<_>>(), [Bytes(7)]);
    assert_eq!(reading.doubts, ["negative numbers count as 0 (run times: 1, sizes: 2)"]);
    assert!(workflow_with_reading(&text.replace("\"-", "\""), UNIT).unwrap().1.doubts.is_empty());
}

#[test]
fn a_damaged_graph_of_the_standard_set_is_told_by_line_and_column() {
    for (from, to, expected) in [
        (STG, "", "line 1, column 1: there is nothing, expected the number of tasks"),
        ("  2\n", "  two\n", "line 1, column 3: `two`, expected the number of tasks"),
        ("  2\n", "  2 5\n", "line 1, column 5: `5`, expected the end of the line"),
        ("  2\n", "  999999\n", "line 1, column 3: `999999`, expected at most 999998 tasks"),
        (
            "  2\n",
            "  3\n",
            "line 6, column 1: 4 tasks follow, expected 5: 3 and two dummies, or 3 with the dummies",
        ),
        (
            "  2\n",
            "  1\n",
            "line 5, column 1: 4 tasks follow, expected 3: 1 and two dummies, or 1 with the dummies",
        ),
        ("1  7", "2  7", "line 3, column 3: `2`, expected task 1, for tasks are numbered in order"),
        ("1  7", "1 -7", "line 3, column 5: `-7`, expected a processing time, a whole number"),
        (
            "1  7",
            "1  18446744074",
            "line 3, column 6: `18446744074`, expected a processing time that can be counted in nanoseconds",
        ),
        ("7  1  0", "7", "line 3, column 7: the line ends, expected how many tasks this one needs"),
        ("7  1  0", "7  x", "line 3, column 9: `x`, expected how many tasks this one needs, a whole number"),
        (
            "2  0  1",
            "2  0",
            "line 4, column 13: the line ends, expected 2 tasks that this one needs, found 1",
        ),
        ("2  0  1", "2  0  1  1", "line 4, column 18: `1`, expected the end of the line"),
        ("2  0  1", "2  0  9", "line 4, column 15: there is no task `9`, expected one from 0 to 3"),
        ("2  0  1", "2  0  +1", "line 4, column 15: `+1`, expected the number of a task, 0 to 3"),
        ("2  0  1", "2  0  0", "line 4, column 1: there are two edges from task `0` to task `2`"),
        ("2  0  1", "2  0  2", "line 4, column 1: task `2` needs itself: it lies on a cycle"),
    ] {
        assert!(STG.contains(from), "{from}");
        assert_eq!(told(stg(&STG.replacen(from, to, 1), UNIT)), expected);
    }
    // Counted, not believed.
    let huge = "1\n0 1 99999999999 0";
    let expected =
        "line 2, column 18: the line ends, expected 99999999999 tasks that this one needs, found 1";
    assert_eq!(told(stg(huge, UNIT)), expected);
}

#[test]
fn a_damaged_log_is_told_by_line_and_column() {
    let (run, job) = (" 90.5", "  1    0");
    for (from, to, expected) in [
        (run, " fast", "the run time, a number from 0 on, or -1 if it is not known"),
        (run, " -2.5", "the run time, a number from 0 on, or -1 if it is not known"),
        (run, " 1e10", "the run time, a number from 0 on, or -1 if it is not known"),
        (run, " 9.", "the run time, a number from 0 on, or -1 if it is not known"),
        (run, " 18446744074", "the run time, at most 584 years"),
        ("1  3  1", "1  3.5  1", "the user, a whole number"),
        ("1  3  1", "1  4294967296  1", "the user, at most 4294967295"),
        ("1  1 -1 -1", "1  1 -1 -1 7", "the end of the line"),
        (job, " -1    0", "the job number, which must be known"),
        (job, "  1   -1", "the submit time, which must be known"),
    ] {
        assert!(SWF.contains(from), "{from}");
        let message = told(swf(&SWF.replacen(from, to, 1)));
        assert!(message.starts_with("line 3, column "), "{message}");
        assert!(message.ends_with(&format!(", expected {expected}")), "{message}");
    }
    let cut = "; log\n1 0 4";
    assert_eq!(told(swf(cut)), "line 2, column 6: the line ends, expected the run time, field 4 of 18");
    assert_eq!(
        told(swf("\u{e4}\u{f6}  x")),
        "line 1, column 1: `\u{e4}\u{f6}`, expected the job number, a number from 0 on, or -1 if it is not known"
    );
    let long = "9".repeat(1_000);
    assert!(told(swf(&long)).len() < 200, "a stranger's word is shortened");
}

#[test]
fn a_damaged_workflow_is_told_by_its_place() {
    let tasks = "workflow.specification.tasks";
    for (from, to, expected) in [
        (r#""1.5""#, r#""2.0""#, "schemaVersion: `2.0`, expected `1.0` to `1.6`".to_owned()),
        (
            r#""specification""#,
            r#""specifications""#,
            "workflow: there is neither `specification` nor `tasks`".into(),
        ),
        (r#""1.5""#, "1.5", "line 3, column 22: invalid type: floating point `1.5`, expected a string".into()),
        (r#""id": "l", "#, "", "line 10, column 51: missing field `id`".into()),
        (r#"["s"]"#, r#"["t"]"#, format!("{tasks}[1].parents[0]: `t`, expected the id of one of {tasks}")),
        (r#"["l", "r"]"#, r#"["l", "q"]"#, format!("{tasks}[0].children[1]: `q`, expected the id of one of {tasks}")),
        (
            r#"["l", "r"], "children": []"#,
            r#"["l", "r"], "children": ["j"]"#,
            format!("{tasks}[3]: task `j` needs itself: it lies on a cycle"),
        ),
        (
            r#"["a"], "outputFiles""#,
            r#"["z"], "outputFiles""#,
            format!("{tasks}[1].inputFiles[0]: `z`, expected the id of one of workflow.specification.files"),
        ),
        (
            r#""id": "r", "parents""#,
            r#""id": "l", "parents""#,
            format!("{tasks}[2].id: `l` is the id of {tasks}[1] already, expected another"),
        ),
        (
            r#"{"id": "b""#,
            r#"{"id": "a""#,
            "workflow.specification.files[2].id: `a` is the id of workflow.specification.files[1] already, expected another".into(),
        ),
        (
            r#"{"id": "j", "runtimeInSeconds": 0}, "#,
            "",
            "workflow.execution.tasks: there is no runtime of `j`, expected one of each task".into(),
        ),
        (
            r#"{"id": "j", "run"#,
            r#"{"id": "s", "run"#,
            "workflow.execution.tasks[1].id: `s` comes twice, expected once".into(),
        ),
        (
            r#"{"id": "j", "run"#,
            r#"{"id": "k", "run"#,
            format!("workflow.execution.tasks[0].id: `k`, expected the id of one of {tasks}"),
        ),
        (
            "2.774",
            "-2.774",
            "workflow.execution.tasks[1].runtimeInSeconds: -2.774, expected seconds, at least 0".into(),
        ),
        (
            "2.774",
            "1e11",
            "workflow.execution.tasks[1].runtimeInSeconds: 100000000000, expected seconds, at least 0".into(),
        ),
    ] {
        assert!(WFCOMMONS.contains(from), "{from}");
        let damaged = WFCOMMONS.replacen(from, to, 1);
        assert_eq!(told(wfcommons(&damaged)), expected);
    }
    let sizes = WFCOMMONS.replace("20", &u64::MAX.to_string());
    let expected =
        format!("{tasks}[2]: the files together are larger than can be counted, expected less than 16 EiB");
    assert_eq!(told(wfcommons(&sizes)), expected);
    let cut = &WFCOMMONS[..90];
    assert!(told(wfcommons(cut)).starts_with("line 5, column "), "{}", told(wfcommons(cut)));
    assert!(told(wfcommons(&"[".repeat(100_000))).starts_with("line 1, column "));
}

/// A text in which every task hands every file to every other would take hours to read.
#[test]
fn too_many_files_in_common_are_refused_at_once() {
    let list = |names: &mut dyn Iterator<Item = String>| names.collect::<Vec<_>>().join(",");
    let names = |count: usize| list(&mut (0..count).map(|nth| format!("\"{nth}\"")));
    let givers = names(410);
    let files = names(400);
    let giver = |nth| format!(r#"{{"id":"{nth}","parents":[],"children":[],"outputFiles":[{files}]}}"#);
    let taker =
        |nth| format!(r#"{{"id":"t{nth}","parents":[{givers}],"children":[],"inputFiles":[{files}]}}"#);
    let tasks = list(&mut (0..410).map(giver).chain((0..410).map(taker)));
    let runs = (0..410).map(|nth| format!("{nth}")).chain((0..410).map(|nth| format!("t{nth}")));
    let runs = list(&mut runs.map(|id| format!(r#"{{"id":"{id}","runtimeInSeconds":1}}"#)));
    let sizes = list(&mut (0..400).map(|nth| format!(r#"{{"id":"{nth}","sizeInBytes":1}}"#)));
    let text = format!(
        r#"{{"schemaVersion":"1.5","workflow":{{"specification":{{"tasks":[{tasks}],"files":[{sizes}]}},
        "execution":{{"tasks":[{runs}]}}}}}}"#
    );
    let expected = "workflow.specification.tasks: 67240000 files to compare, expected at most 67108864";
    assert_eq!(told(wfcommons(&text)), expected);
}

proptest! {
    #[test]
    fn any_text_is_read_or_refused(text in "[ 0-9.#;\\-\n\\[\\]{}\",:a-z]{0,200}|.{0,60}") {
        let _ = (stg(&text, UNIT), swf(&text), wfcommons(&text), workflow(&text, UNIT));
        let _ = workflow(&format!("digraph {{{text}"), UNIT);
    }

    /// Numbers where numbers belong, so that what is read gets further.
    #[test]
    fn any_numbers_are_read_or_refused(count in 0..6_u64, rows in proptest::collection::vec(
        proptest::collection::vec(prop_oneof![0..8_u64, any::<u64>()], 0..20), 0..8)) {
        let lines = rows.iter().enumerate().map(|(index, row)| {
            let words = row.iter().map(u64::to_string).collect::<Vec<_>>().join(" ");
            format!("{index} {words}\n")
        });
        let lines: String = lines.collect();
        let _ = (stg(&format!("{count}\n{lines}"), UNIT), swf(&lines));
    }
}
