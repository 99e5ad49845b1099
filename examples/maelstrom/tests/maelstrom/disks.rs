//! The disk of a simulated machine: where a crash can strike, what it leaves, and what the modes of files do.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::process::Command;

use crate::{Folder, Ran, SEEDBED};

const LOSES_NAMES: &str = "params.lose_unsynced_names = true\n";
/// In its second life, the program calls `again` instead of `first`.
const PROGRAM: &str = r#"
import os, sys, time
def put(path, text="", is_synced=True):
    with open(path, "w") as file:
        file.write(text)
        file.flush()
        if is_synced:
            os.fsync(file.fileno())
def sync(folder):
    os.fsync(os.open(folder, os.O_RDONLY))
def tree(top):
    paths = (os.path.join(folder, name) for folder, inner, files in os.walk(top) for name in inner + files)
    return " ".join(sorted(os.path.relpath(it, top) + ("/" if os.path.isdir(it) else "=" + open(it).read()) for it in paths))
CODE
if os.path.exists("/tmp/lived"):
    again()
else:
    put("/tmp/lived")
    sync("/tmp")
    first()
time.sleep(1000)
"#;

impl Folder {
    fn write_disk_scenario(&self, code: &str, rest: &str) {
        self.write("node.py", &PROGRAM.replace("CODE", code));
        let head = "protocol = \"servers\"\nrun = { duration = \"60s\", seeds = 1 }\ndisk.sync = \"1ms\"";
        let program = "params.run = \"python3 -S node.py\"";
        self.write("it.toml", &format!("{head}\ncluster.nodes = 1\n{program}\n{rest}"));
    }

    fn replay_disk(&self, code: &str, rest: &str) -> Ran {
        self.write_disk_scenario(code, rest);
        self.run("replay it.toml --seed 0 --log -")
    }
}

impl Ran {
    /// The rest of each line that has these words.
    fn rests_after(&self, words: &str) -> Vec<&str> {
        self.text.lines().filter_map(|line| Some(line.split_once(words)?.1.trim())).collect()
    }
}

fn crash(disk: &str, at: &str) -> String {
    format!(
        "fault = [{{ kind = \"crash\", target = \"all\", disk = \"{disk}\", at = \"{at}\", lasts = \"1s\" }}]\n"
    )
}

/// The nanoseconds at which the program has stood between two changes.
fn pauses(ran: &Ran) -> Vec<u64> {
    let nanos = |line: &str| {
        let seconds: f64 = line.split_whitespace().next().unwrap().trim_end_matches('s').parse().unwrap();
        (seconds * 1e9).round() as u64
    };
    ran.text.lines().filter(|line| line.contains("BetweenChanges")).map(nanos).collect()
}

#[test]
fn a_crash_strikes_between_any_two_changes() {
    let code = "
def first():
    os.mkdir('d')
    # The program's own clock is now far ahead of its machine's.
    [time.monotonic() for _ in range(500)]
    file = os.open('d/a', os.O_WRONLY | os.O_CREAT)
    os.write(file, b'12')
    os.ftruncate(file, 1)
    os.link('d/a', 'd/b')
    os.remove('d/a')
    os.rename('d/b', 'c')
    os.rmdir('d')
def again():
    print('has', tree('.'))";
    let folder = Folder::new("between");
    let undisturbed = folder.replay_disk(code, "");
    let after_crash = |at: &u64| {
        let ran = folder.replay_disk(code, &crash("nothing", &format!("{}ns", at + 1)));
        ran.expect(0, &[]).rests_after(" has ").concat()
    };
    let pauses = pauses(&undisturbed);
    assert_eq!(pauses.len(), 7);
    // After the write, and after the removal.
    assert_eq!([2, 5].map(|index| after_crash(&pauses[index])), ["d/ d/a=12", "d/ d/b=1"]);
}

#[test]
fn pauses_between_changes_are_few_and_let_no_other_thread_run() {
    let code = "
def first():
    file = os.open('log', os.O_WRONLY | os.O_CREAT)
    began = time.monotonic()
    if os.fork() == 0:
        os.write(file, b'child')
        os._exit(0)
    for _ in range(1000):
        os.write(file, b'.')
    os.wait()
    print('child at', open('log').read().index('child'), 'soon', time.monotonic() - began < 1e-4)";
    let ran = Folder::new("burst").replay_disk(code, "");
    ran.expect(0, &["child at 1000 soon True"]);
    assert!((2..20).contains(&pauses(&ran).len()), "{}", ran.text);
}

/// Each case begins with the durable files `a/x=old` and `a/y=other`, and the empty folders `b` and `e`.
const CASES: &str = "
import ctypes
AT_FDCWD, RENAME_EXCHANGE, SYS_RENAMEAT2 = -100, 2, 316
def exchange(one, other):
    assert ctypes.CDLL(None).syscall(SYS_RENAMEAT2, AT_FDCWD, one, AT_FDCWD, other, RENAME_EXCHANGE) == 0
def replace():
    put('a/new', 'new')
    os.rename('a/new', 'a/x')
def nested():
    os.mkdir('b/n')
    put('b/n/f', 'new')
    sync('b/n')
cases = dict(
    create=lambda: put('b/f', 'new'),
    create_synced=lambda: (put('b/f', 'new'), sync('b'), put('b/later')),
    other_synced=lambda: (put('b/f', 'new'), sync('a')),
    replace=replace,
    replace_synced=lambda: (replace(), sync('a')),
    remove=lambda: (os.remove('a/x'), os.rmdir('e')),
    remove_synced=lambda: (os.remove('a/x'), sync('a')),
    link=lambda: (os.link('a/x', 'b/x'), os.symlink('x', 'a/s')),
    move=lambda: os.rename('a/x', 'b/x'),
    move_to_synced=lambda: (os.rename('a/x', 'b/x'), os.remove('a/y'), sync('b')),
    move_from_synced=lambda: (os.rename('a/x', 'b/x'), sync('a')),
    move_into_new=lambda: (os.mkdir('b/n'), os.rename('a/x', 'b/n/x'), sync('b/n')),
    move_folder=lambda: (os.rename('a', 'e'), os.remove('e/y'), sync('e')),
    empty_folder=lambda: (os.rename('a/x', 'b/x'), os.remove('a/y'), os.rmdir('a'), sync('.')),
    exchange=lambda: (exchange(b'a/x', b'b'), exchange(b'e', b'e')),
    nested=nested,
    nested_synced=lambda: (nested(), sync('b')),
)
def first():
    for name in cases:
        [os.makedirs(f'{name}/{folder}') for folder in 'abe']
        put(f'{name}/a/x', 'old'), put(f'{name}/a/y', 'other')
    os.sync()
    for name, case in cases.items():
        os.chdir(f'/node/{name}')
        case()
    show('before')
def show(when):
    for name in cases:
        print(when, f'{name}:', tree(f'/node/{name}'))
def again():
    show('after')";

#[test]
fn a_power_failure_undoes_the_names_whose_directory_was_not_synced() {
    const UNCHANGED: &str = "a/ a/x=old a/y=other b/ e/";
    const MOVED: &str = "a/ a/y=other b/ b/x=old e/";
    let expected = [
        ("create", UNCHANGED),
        ("create_synced", "a/ a/x=old a/y=other b/ b/f=new e/"),
        ("other_synced", UNCHANGED),
        ("replace", UNCHANGED),
        ("replace_synced", "a/ a/x=new a/y=other b/ e/"),
        ("remove", UNCHANGED),
        ("remove_synced", "a/ a/y=other b/ e/"),
        ("link", UNCHANGED),
        ("move", UNCHANGED),
        ("move_to_synced", MOVED),
        ("move_from_synced", MOVED),
        ("move_into_new", "a/ a/y=other b/ b/n/ b/n/x=old e/"),
        ("move_folder", "a/ a/x=old b/ e/"),
        ("empty_folder", "b/ b/x=old e/"),
        ("exchange", UNCHANGED),
        ("nested", UNCHANGED),
        ("nested_synced", "a/ a/x=old a/y=other b/ b/n/ b/n/f=new e/"),
    ];
    let folder = Folder::new("names");
    let ran = folder.replay_disk(CASES, &format!("{LOSES_NAMES}{}", crash("unsynced", "29s")));
    ran.expect(0, &["has undone the rename of /node/move/a/x to /node/move/b/x"]);
    assert_eq!(ran.rests_after(" after "), expected.map(|(name, tree)| format!("{name}: {tree}")));
    let loses_nothing = [
        crash("unsynced", "29s"),
        format!("params.lose_unsynced_names = false\n{}", crash("unsynced", "1s")),
        format!("{LOSES_NAMES}{}", crash("nothing", "29s")),
        format!("{LOSES_NAMES}{}", crash("unsynced", "36s")),
    ];
    for rest in loses_nothing {
        let ran = folder.replay_disk(CASES, &rest);
        assert_eq!(
            ran.expect(0, &["after create:"]).rests_after(" after "),
            ran.rests_after(" before "),
            "{rest}"
        );
    }
}

#[test]
fn by_default_a_name_is_durable_after_any_sync_or_five_seconds() {
    let code = "
def first():
    os.mkdir('/node/before')
    put('/node/other', 'x')
    os.mkdir('/node/after')
def again():
    print('keeps:', tree('/node'))";
    let folder = Folder::new("ext4-names");
    for (at, kept) in [("4s", "before/ other=x"), ("7s", "after/ before/ other=x")] {
        assert_eq!(folder.replay_disk(code, &crash("unsynced", at)).rests_after("keeps:"), [kept], "{at}");
    }
}

#[test]
fn a_torn_write_keeps_the_first_changes_of_names() {
    let code = "
def first():
    for number in range(50):
        os.mkdir(f'/node/{number}' if number % 2 else f'/var/tmp/{number}')
def again():
    kept = sorted(map(int, os.listdir('/node') + os.listdir('/var/tmp')))
    print('keeps some first ones:', kept == list(range(len(kept))) and 0 < len(kept) < 50)";
    let rest = format!("{LOSES_NAMES}{}", crash("torn", "1s"));
    Folder::new("torn-names").replay_disk(code, &rest).expect(0, &["keeps some first ones: True"]);
}

#[test]
fn no_order_of_renames_and_syncs_loses_or_doubles_a_durable_file() {
    let code = "
import random
def walk():
    return [os.path.join(folder, name) for folder, inner, files in os.walk('.') for name in inner + files]
def is_kept(path):
    return os.path.isfile(path) and os.path.getsize(path) > 0
def first():
    dice = random.Random(0)
    [put(f'k{number}', str(number)) for number in range(5)]
    os.sync()
    for _ in range(150):
        paths = walk()
        folder = dice.choice(['.'] + [it for it in paths if os.path.isdir(it)])
        old, new = dice.choice(paths), f'{folder}/{dice.choice(\"pq\")}'
        calls = [lambda: os.mkdir(new), lambda: os.mknod(new), lambda: os.rmdir(old), lambda: is_kept(old) or os.remove(old)]
        calls += 3 * [lambda: is_kept(new) or os.rename(old, new)] + [lambda: dice.random() < 0.5 or sync(folder)]
        try:
            dice.choice(calls)()
        except OSError:
            pass
def again():
    print('kept:', *sorted(open(it).read() for it in walk() if is_kept(it)))";
    let folder = Folder::new("shuffled-names");
    for disk in ["unsynced", "torn"] {
        let ran = folder.replay_disk(code, &format!("{LOSES_NAMES}{}", crash(disk, "2s")));
        assert_eq!(ran.expect(0, &[]).rests_after("kept:"), ["0 1 2 3 4"]);
    }
}

#[test]
fn a_failure_names_what_the_power_failure_has_undone() {
    let code = "
def first():
    put('new', 'data')
    held = open('given')
    os.rename('new', 'given')
    print('links', os.fstat(held.fileno()).st_nlink)
def again():
    sys.exit(f'finds {tree(\".\")}')";
    let rest = format!("params.files.given = \"initial\"\n{LOSES_NAMES}{}", crash("unsynced", "1s"));
    let hint = "directory was not synced: the creation of /node/new; the rename of /node/new to /node/given";
    Folder::new("undone").replay_disk(code, &rest).expect(1, &["links 0", "finds given=initial", hint]);
}

#[test]
fn msync_covers_the_pages_of_its_range_in_a_shared_mapping() {
    let code = "
import ctypes, mmap
libc = ctypes.CDLL(None)
PAGE, MS_SYNC = 4096, 4
names = 'middle offset private unaligned protected twice'.split()
libc.mmap.restype = ctypes.c_void_p
def mapped(name, protection=3, flags=mmap.MAP_SHARED, offset=0):
    return libc.mmap(None, 4 * PAGE - offset, protection, flags, os.open(name, os.O_RDWR), offset)
def fill(address, pages=4):
    ctypes.memset(address, ord('n'), pages * PAGE)
    return address
def msync(address, length):
    return libc.msync(ctypes.c_void_p(address), length, MS_SYNC)
def first():
    [put(name, 'o' * 4 * PAGE) for name in names]
    msync(fill(mapped('middle')) + PAGE, PAGE + 1)
    msync(fill(mapped('offset', offset=2 * PAGE), 2), 1)
    fill(mapped('private'))
    msync(mapped('private', flags=mmap.MAP_PRIVATE), PAGE)
    print('unaligned gives', msync(fill(mapped('unaligned')) + 1, PAGE))
    address = mapped('protected', protection=1)
    libc.mprotect(ctypes.c_void_p(address), 4 * PAGE, 3)
    fill(address)
    libc.mprotect(ctypes.c_void_p(address), 4 * PAGE, 1)
    msync(address, 2 * PAGE)
    address = fill(mapped('twice'))
    msync(address, PAGE), msync(address + 3 * PAGE, PAGE)
def again():
    print('has', *(open(name).read()[::PAGE] for name in names))";
    Folder::new("msync")
        .replay_disk(code, &crash("unsynced", "1s"))
        .expect(0, &["unaligned gives -1", "has onno oono oooo oooo nnoo noon"]);
}

#[test]
fn a_copy_has_the_empty_folders_and_the_modes() {
    let folder = Folder::new("copied-modes");
    let modes =
        [("data", 0o750), ("data/wal", 0o700), ("data/key", 0o400), ("deep", 0o711), ("deep/run", 0o755)];
    ["data/wal", "deep"].iter().for_each(|path| fs::create_dir_all(folder.0.join(path)).unwrap());
    ["data/key", "deep/run"].iter().for_each(|path| folder.write(path, ""));
    for (path, mode) in modes {
        fs::set_permissions(folder.0.join(path), Permissions::from_mode(mode)).unwrap();
    }
    let code = format!(
        "def first():\n    print('modes', *(oct(os.stat(it).st_mode)[-3:] for it in {:?}))",
        modes.map(|(path, _)| path)
    );
    let rest = "params.copy = [\"data\", \"deep/run\"]";
    folder.replay_disk(&code, rest).expect(0, &["modes 750 700 600 711 755"]);
}

#[test]
fn protected_folders_disturb_nothing() {
    let code = "
def first():
    for folder in 'closed', 'listed', '/dev/shm/closed':
        os.mkdir(folder)
        put(f'{folder}/file', 'synced')
    os.sync()
    put('closed/file', 'lost', is_synced=False), put('closed/new')
    os.chmod('closed', 0), os.chmod('listed', 0o400), os.chmod('/dev/shm/closed', 0)
    print('lists', *os.listdir('listed'))
def again():
    print('mode', os.stat('closed').st_mode & 0o777)
    os.sync()
    os.chmod('closed', 0o700)
    print('has', tree('closed'), '.')";
    let folder = Folder::new("protected");
    let is_root = folder.0.metadata().unwrap().uid() == 0;
    for (disk, parts) in [("unsynced", &["mode 0", "has file=synced ."][..]), ("everything", &["lists file"])]
    {
        folder.write_disk_scenario(code, &format!("{LOSES_NAMES}{}", crash(disk, "1s")));
        let mut command = Command::new(if is_root { "setpriv" } else { SEEDBED });
        if is_root {
            // Without these, modes apply to root, too.
            command.args(["--bounding-set=-dac_override,-dac_read_search", "--inh-caps=-all", SEEDBED]);
        }
        command.args("replay it.toml --seed 0 --log -".split(' '));
        Ran::of(command.current_dir(&folder.0).env("TMPDIR", folder.0.join("tmp"))).expect(0, parts);
        for of_process in folder.0.join("tmp").read_dir().unwrap() {
            // The guardian removes the folder of the process at about this time.
            assert_eq!(of_process.unwrap().path().read_dir().map_or(0, Iterator::count), 0);
        }
    }
}

#[test]
fn a_long_listing_has_each_file_that_stays() {
    let code = "
def first():
    names = [f'{number:0200}' for number in range(300)]
    [os.mknod(name) for name in names]
    listing = os.scandir()
    seen = [next(listing).name]
    os.remove(names.pop())
    os.listdir('/tmp')
    print('is whole:', seen + [it.name for it in listing] == names == os.listdir())";
    Folder::new("listing").replay_disk(code, "").expect(0, &["is whole: True"]);
}

#[test]
fn a_file_without_a_name_counts_for_the_limit() {
    let code = "
def first():
    file = os.open('gone', os.O_WRONLY | os.O_CREAT)
    os.remove('gone')
    piece = b'x' * (8 << 20)
    for _ in range(160):
        os.write(file, piece)
        time.sleep(0.001)";
    Folder::new("nameless").replay_disk(code, "").expect(2, &["more than 1 GiB in its files"]);
}
