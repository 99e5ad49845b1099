//! What the machine of a server tells its program, and what a run says when the program fails.

use crate::{Folder, Ran};

const HEAD: &str = "protocol = 'servers'\nrun = { duration = '3s', seeds = 1 }\n";

fn replay(folder: &Folder, rest: &str, flags: &str) -> Ran {
    folder.write("it.toml", &format!("{HEAD}{rest}"));
    folder.run(&format!("replay it.toml --seed 0 --log -{flags}"))
}

fn python(folder: &Folder, code: &str, rest: &str) -> Ran {
    folder.write("node.py", &format!("import os, socket, sys, time\n{code}"));
    replay(folder, &format!("cluster.nodes = 1\nparams.run = 'python3 -S node.py'\n{rest}"), "")
}

/// The lines that programs have printed after this word.
fn printed<'a>(ran: &'a Ran, word: &str) -> Vec<&'a str> {
    let lines = ran.text.lines().filter(|line| line.contains(" print "));
    lines.filter_map(|line| Some(line.split_once(word)?.1.trim())).collect()
}

#[test]
fn a_sweep_varies_a_setting_of_the_program_and_the_size_of_a_class() {
    let folder = Folder::new("variables");
    let scenario = r#"
sweep = [{ name = "quorum", values = [1, 3] }, { key = "class.follower.count", name = "size", values = [2, 6] }]
params.script = true
params.lists.followers = { class = "follower", each = "{name}:{4000+index}", separator = " " }
[[class]]
name = "leader"
count = 1
params.run = "printf 'leader[%s]\\n' {quorum + 1} {followers} {quorum+index}"
[[class]]
name = "follower"
count = 1
params.run = "sh -c 'echo $HOSTNAME knows {peers}'"
"#;
    let small = replay(&folder, scenario, " --set quorum=3 --set size=2");
    assert_eq!(
        printed(small.expect(0, &["n1 knows n2", "n2 knows n1"]), "leader"),
        ["[4]", "[n1:4001]", "[n2:4002]", "[3]"]
    );
    assert!(!small.text.contains("warning"), "{}", small.text);
    replay(&folder, scenario, " --set quorum=1 --set size=6").expect(0, &["n3 knows n1,n2,n4,n5,n6"]);
    let unused = scenario.replace("\"quorum\"", "\"votes\"");
    replay(&folder, &unused, "").expect(2, &["nothing uses `{votes}`"]);
    replay(&folder, &scenario.replace("quorum", "index"), "").expect(2, &["`{index}` is a placeholder"]);
}

#[test]
fn placeholders_pass_through_a_sweep_and_unknown_ones_give_a_warning() {
    let folder = Folder::new("braces");
    let scenario = r#"
cluster.nodes = 1
params = { run = "printenv A B C D", script = true }
sweep = [{ name = "k", values = [7], set.params.env = ["A=a{index}", "B=b{{index}}", "C=c{k}", "D=d{indx}"] }]
"#;
    replay(&folder, scenario, " --set k=7")
        .expect(0, &["- a0\n", "- b0\n", "- c7\n", "`{indx}` is not a placeholder"]);
}

#[test]
fn the_line_ends_of_a_scenario_do_not_reach_its_files() {
    let scenario = "cluster.nodes = 1\nparams = { run = 'od -An -c text', script = true, files.text = \"\"\"\na\nb\\r\n\"\"\" }\n";
    replay(&Folder::new("line-ends"), &scenario.replace('\n', "\r\n"), "").expect(0, &[r"a  \n   b  \r  \n"]);
}

#[test]
fn the_monotonic_clock_counts_from_each_boot() {
    let folder = Folder::new("boots");
    let code = "uptime = float(open('/proc/uptime').read().split()[0])
assert abs(uptime - time.monotonic()) < 0.1
print('boot', open('/proc/sys/kernel/random/boot_id').read().strip(), time.monotonic())
time.sleep(9)";
    let boots = |rest: &str| {
        let ran = python(&folder, code, rest);
        let boot = |line: &&str| {
            line.split_once(' ').map(|(id, clock)| (id.to_owned(), clock.parse::<f64>().unwrap()))
        };
        printed(ran.expect(0, &[]), "boot").iter().filter_map(boot).collect::<Vec<_>>()
    };
    let crash = |disk| {
        format!("fault = [{{ kind = 'crash', target = 0, disk = '{disk}', at = '1s', lasts = '1s' }}]")
    };
    let killed = boots(&crash("nothing"));
    assert!(killed[0].0 == killed[1].0 && (killed[1].1 - killed[0].1 - 2.0).abs() < 0.1, "{killed:?}");
    for disk in ["unsynced", "everything"] {
        let rebooted = boots(&crash(disk));
        assert!(rebooted[0].0 != rebooted[1].0 && rebooted[1].1 < rebooted[0].1, "{rebooted:?}");
    }
    let two = folder.run("replay it.toml --seed 0 --log - --set cluster.nodes=2 --set fault=[]");
    let clocks: Vec<f64> =
        printed(&two, "boot").iter().map(|it| it.split_once(' ').unwrap().1.parse().unwrap()).collect();
    assert!((clocks[0] - clocks[1]).abs() > 1.0, "{clocks:?}");
}

#[test]
fn a_scenario_chooses_the_date() {
    let folder = Folder::new("date");
    let date = |rest: &str| replay(&folder, &format!("cluster.nodes = 1\nparams.script = true\n{rest}"), "");
    date("params.run = 'date -u +%F_%H'\nparams.date = '2031-02-28 13:00:00'").expect(0, &["2031-02-28_13"]);
    date("params.run = 'date'\nparams.date = '2031-02-30'").expect(2, &["not a date"]);
    date("params.run = 'echo certificate is not yet valid'").expect(0, &["set `params.date`"]);
}

#[test]
fn only_the_moment_of_a_refusal_excuses_a_failure() {
    let folder = Folder::new("moment");
    let refused = "try:\n    socket.socket(socket.AF_INET6)\nexcept OSError:\n    pass\n";
    let late = format!("{refused}time.sleep(1)\nsys.exit('IPv6 is not supported')");
    python(&folder, &late, "").expect(1, &["no-panic", "Seedbed had refused it a socket of IPv6"]);
    python(&folder, &format!("{refused}os._exit(1)"), "")
        .expect(2, &["after Seedbed refused it a socket of IPv6"]);
    // Runtimes look for this file at each start.
    python(&folder, "os.path.exists('/sys/fs/cgroup/cpu.max')\nos._exit(1)", "").expect(1, &["no-panic"]);
    python(&folder, "import package", "").expect(1, &["only what `copy` and `files` name"]);
    let coloured = python(&folder, "open('/\\x1b[31mred', 'w')", "");
    assert!(!coloured.expect(2, &["red, which is outside"]).text.contains('\u{1b}'));
}

#[test]
fn the_cause_is_shown_before_a_long_stack() {
    let folder = Folder::new("cause");
    let code = "sys.exit('FATAL: no settings' + ''.join(f'\\n\\tat frame{nth}.' for nth in range(300)))";
    python(&folder, code, "").expect(1, &["(exit status: 1): FATAL: no settings"]);
    folder.run("run it.toml --no-report").expect(1, &["FATAL: no settings\n", "at frame299.\n"]);
    folder.run("explain it.toml --seed 0").expect(0, &[]);
    assert!(folder.read("incident.html").contains("at frame150."));
}

#[test]
fn a_cluster_that_never_campaigns_has_no_excuse() {
    let folder = Folder::new("no-candidate");
    let scenario = r#"
protocol = "servers"
run = { duration = "2s", heal = "1s", leave_down = "leader" }
params.roles = { leader = "leads", follower = "follows", candidate = "campaigns" }
check = [{ eventually = "one-leader" }]
class = [
    { name = "first", count = 1, params.run = "sh -c 'echo leads; sleep 9'" },
    { name = "others", count = 2, params.run = "sh -c 'echo follows; sleep 9'" },
]"#;
    folder.write("it.toml", scenario);
    folder.run("replay it.toml --seed 0").expect(1, &["✗ eventually one-leader"]);
}
